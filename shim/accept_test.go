package shim_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A connection that cannot be accepted neither keeps the shim busy nor fills its console.
func TestAcceptWithoutDescriptors(t *testing.T) {
	f := start(t)
	pid := f.cmd.Process.Pid
	limit := prlimit(t, pid, unix.RLIMIT_NOFILE, 1)
	conn := f.dialRaw()
	countErrors := func() int {
		console, err := os.ReadFile(f.dir.Console())
		if err != nil {
			t.Fatal(err)
		}
		return strings.Count(string(console), "accept a connection")
	}
	waitFor(t, "an error", func() bool { return countErrors() > 0 })

	const period = 300 * time.Millisecond
	before := cpuTime(t, pid)
	time.Sleep(period)
	if used := cpuTime(t, pid) - before; used > period/10 || countErrors() != 1 {
		t.Errorf("the shim used %v of CPU time in %v, and printed %d errors", used, period, countErrors())
	}
	prlimit(t, pid, unix.RLIMIT_NOFILE, limit)
	if frames := readFrames(t, conn, 1); len(frames) != 1 {
		t.Error("the waiting connection got no greeting")
	}
}
