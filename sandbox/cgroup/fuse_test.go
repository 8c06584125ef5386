package cgroup

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/unkillable"
	"github.com/dewarhq/dewar/test/support/wait"
)

// A process blocked on an unresponsive file system cannot be killed. Kill reports that in time,
// with the wait channel. The process dies once the file system is gone.
func TestKillUninterruptibleProcess(t *testing.T) {
	needs.Repeat(t, needs.InViews|needs.InOtherGuests)
	needs.Root(t)
	tr := newTestTree(t)
	g := tr.Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	fs := unkillable.Mount(t)
	other := startPayload(t, g, "stubborn") // is killed by the same Kill
	s := startPayload(t, g, "open "+fs.Dir+"/file")
	fs.WaitForRequest(t)
	// The first SIGKILL makes the process wait uninterruptibly, and the second finds it in that
	// state.
	for i := range 2 {
		start := time.Now()
		err := g.Kill(timeoutContext(t, time.Second))
		if elapsed := time.Since(start); elapsed > 30*time.Second {
			t.Errorf("Kill took %v", elapsed)
		}
		var stillRunning *StillRunningError
		if !errors.As(err, &stillRunning) {
			t.Fatalf("Kill: %v", err)
		}
		if i == 0 { // on a busy host, the processes may not have reacted to SIGKILL within the timeout
			other.waitKilled(t)
			wait.Until(t, "the process to wait uninterruptibly", func() bool {
				p := describeProc(s.Process.Pid)
				return p.State == "D" && p.Wchan == "request_wait_answer"
			})
			continue
		}
		if one := stillRunning.Procs[0]; len(stillRunning.Procs) != 1 || one.Pid != s.Process.Pid || one.State != "D" {
			t.Errorf("got %+v, want one process in state D", stillRunning)
		}
		if text := err.Error(); !strings.Contains(text, strconv.Itoa(s.Process.Pid)) || !strings.Contains(text, "request_wait_answer") {
			t.Errorf("neither pid nor wait channel: %s", text)
		}
		t.Log(err)
	}
	if populated, err := g.Populated(); !populated || err != nil {
		t.Errorf("populated: %v, %v", populated, err)
	}
	if err := g.Remove(timeoutContext(t, time.Second)); err == nil {
		t.Error("a cgroup with a live process was removed")
	}
	fs.Close(t)
	if err := g.Kill(timeoutContext(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	s.waitKilled(t)
}
