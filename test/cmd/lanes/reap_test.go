package main

import (
	"os/exec"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestCPUTimeIncludesOrphans(t *testing.T) {
	needs.Time(t)
	// The orphan spins until the kernel kills it for having used a second of CPU time.
	const script = `
		orphan=$(sh -c 'ulimit -t 1; while :; do :; done' >/dev/null & echo $!)
		while [ -e /proc/$orphan ]; do sleep 0.1; done
		exit 3`
	cmd := exec.Command("/proc/self/exe", reapCommand, "sh", "-c", script)
	out, err := cmd.CombinedOutput()
	if got := cmd.ProcessState.ExitCode(); got != 3 {
		t.Fatalf("got exit status %d (%v), want 3\n%s", got, err, out)
	}
	if got := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(); got < time.Second/2 {
		t.Errorf("got %v of CPU time, want about a second", got)
	}
}
