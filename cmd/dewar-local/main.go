// Dewar-local runs a complete cluster on this host, for evaluation: a simulated Mesos master,
// several agents and a scheduler. Users start it as "dewar local".
//
//	dewar-local [--agents N] [--demo] [FILE…]
//	dewar-local kill-agent N | freeze-agent N | return-agent N | restart-scheduler | token
//
// Exit status: 0 stopped on request; 1 with --demo: the cluster did not recover; 100 usage
// error; 111 system error.
package main

import (
	"os"

	"github.com/dewarhq/dewar/internal/release"
	"github.com/dewarhq/dewar/local/console"
)

// version is set by the linker; see the Makefile.
var version string

func main() { os.Exit(console.Main(release.Version(version), os.Args)) }
