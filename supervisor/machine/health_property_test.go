package machine

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// After every record of any history, the summary is consistent, its counts never decrease,
// it changes only at the announced times, and a snapshot preserves it.
func TestHealthProperties(t *testing.T) {
	needs.Time(t)
	for range soak.Times(t, 1) {
		rapid.Check(t, func(t *rapid.T) {
			w := simulate(t, restartingTask(t), 120)
			w.finish()
			m := New(w.task)
			var previous health.Summary
			for _, e := range w.entries {
				if err := m.Apply(e.At, e.Record); err != nil {
					t.Fatal(err)
				}
				h, boot := m.Health(), e.At.Boot
				current := h.At(boot)
				if current.Restarts < previous.Restarts || current.Failures < previous.Failures {
					t.Fatalf("counts decreased from %+v to %+v\n%s", previous, current, w.dumpJournal())
				}
				previous = current
				if got := restoreFromSnapshot(t, w.task, m).Health().At(boot); got != current {
					t.Fatalf("a snapshot gives %+v, want %+v\n%s", got, current, w.dumpJournal())
				}
				checkHealthOverTime(t, h, boot)
			}
		})
	}
}

// restartingTask draws a task of few processes, most of which are restarted without limit.
func restartingTask(t *rapid.T) task.Task {
	def := drawTask(t)
	def.Processes = def.Processes[:min(3, len(def.Processes))]
	for i := range def.Processes {
		if p := &def.Processes[i]; !p.Final && draw(t, "restart always", 0, 2) > 0 {
			p.Daemon, p.MaxFailures = true, 0
		}
	}
	return def
}

func checkHealthOverTime(t *rapid.T, h Health, boot int64) {
	for boot != 0 {
		s := h.At(boot)
		if s.Ready && !s.Listed {
			t.Fatalf("got %+v, want a ready task to be listed", s)
		}
		if s.Ready && s.CrashLoop != "" {
			t.Fatalf("got %+v, want a ready task to have no crash loop", s)
		}
		if s.Listed && s.Stopping {
			t.Fatalf("got %+v, want a stopping task not to be listed", s)
		}
		if s.Ready != (s.Reason == "") {
			t.Fatalf("got %+v, want a reason if and only if the task is not ready", s)
		}
		next := h.NextChange(boot)
		last := next - 1
		if next == 0 {
			last = boot + int64(3600*time.Second)
		}
		if got := h.At(last); got != s {
			t.Fatalf("the summary changed from %+v to %+v before the next change at %d", s, got, next)
		}
		boot = next
	}
}
