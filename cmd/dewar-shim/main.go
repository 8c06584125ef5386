// These settings keep the runtime from watching the CPU limit and holding its files open:
//
//go:debug containermaxprocs=0
//go:debug updatemaxprocs=0

// Command dewar-shim is the long-running parent of a task's processes. See package
// shim.
package main

import (
	"os"
	"runtime"

	"github.com/dewarhq/dewar/internal/release"
	"github.com/dewarhq/dewar/shim"
	"github.com/dewarhq/dewar/shim/protocol"
)

// The kernel sends a child's parent-death signal when the thread that forked it exits, so all
// forks happen on the main thread, which exits last.
func init() { runtime.LockOSThread() }

// version is set by the linker; see the Makefile. Without that it has no commit, because
// release.Version would link fmt.
var version = release.Number

func main() {
	if len(os.Args) == 2 && os.Args[1] == "--version" {
		if _, err := os.Stdout.WriteString("dewar-shim " + version + "\n"); err != nil {
			os.Exit(protocol.ExitSystem)
		}
		return
	}
	os.Exit(shim.Main(os.Args, os.Environ()))
}
