package leader

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// startUpdateOfTwo returns a harness in which an update has started tasks #4 and #5 on two of three hosts.
func startUpdateOfTwo(format int) *harness {
	h := newHarness()
	h.s.Format = format
	start := func(task, host string) {
		h.apply(fsm.Event{Assigned: &fsm.Assigned{Task: h.taskID(task), Agent: "agent-" + host, Host: host}})
		h.command("running " + task)
	}
	h.command("create www/prod/web 3 service")
	start("#1", "host1")
	start("#2", "host2")
	start("#3", "host3")
	h.transcribe("after 10m\nupdate www/prod/web 3 cpu=2 batch=2 watch=5m\nkilled #1\nkilled #2")
	start("#4", "host1")
	start("#5", "host2")
	h.command("after 1s")
	return h
}

func TestLostHostsSurviveClockStep(t *testing.T) {
	const (
		losses = "unreachable #4\nunreachable #5\n"
		outage = "unreachable #3\nafter 1m\n" // long enough ago to excuse nothing
		step   = "after -5m\n"
	)
	for _, test := range []struct {
		name, script string
		format       int
		want         fsm.UpdateStatus
	}{
		{"losses", losses + step, fsm.Format, fsm.RollingBack},
		{"losses after an outage", outage + step + losses, fsm.Format, fsm.RollingBack},
		{"old rule", losses + step, fsm.LossRewindFormat - 1, fsm.RollingForward},
	} {
		t.Run(test.name, func(t *testing.T) {
			h := startUpdateOfTwo(test.format)
			out := h.transcribe(test.script + "after " + (fsm.LossSpread - time.Second).String())
			if got := h.s.Jobs["www/prod/web"].Update.Status; got != fsm.RollingForward {
				t.Fatalf("got %s before an outage could show itself:\n%s", got, out)
			}
			out += h.transcribe("after 1s")
			if got := h.s.Jobs["www/prod/web"].Update.Status; got != test.want {
				t.Errorf("got %s, want %s:\n%s", got, test.want, out)
			}
		})
	}
}
