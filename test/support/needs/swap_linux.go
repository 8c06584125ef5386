package needs

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"
)

const (
	swapSize = 200 << 20
	// guestSwapDir is a scratch file system that exists only in guests with -quota.
	guestSwapDir = "/vm/xfs"
)

// Swap skips t unless there is free swap. In a guest, it adds a swap file until t finishes; it
// never changes the swap of a host. It requires root.
func Swap(t testing.TB) {
	t.Helper()
	Root(t)
	var info unix.Sysinfo_t
	if unix.Sysinfo(&info) == nil && uint64(info.Freeswap)*uint64(info.Unit) >= swapSize {
		return
	}
	if _, err := os.Stat(guestSwapDir); err != nil {
		t.Skip(ReasonKernel + "swap")
	}
	file := filepath.Join(guestSwapDir, "swap")
	run := func(program string, args ...string) {
		if out, err := exec.Command(Program(t, program), args...).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", program, err, out)
		}
	}
	run("fallocate", "--length", strconv.Itoa(swapSize), file)
	t.Cleanup(func() { run("rm", file) })
	run("mkswap", file)
	run("swapon", file)
	t.Cleanup(func() { run("swapoff", file) })
}
