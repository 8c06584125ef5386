package leader

import (
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// A new master says nothing about a dead host. Its task must not pass a watch, however long that lasts.
func TestUnconfirmedTaskDoesNotPassWatch(t *testing.T) {
	for _, format := range []int{fsm.PacedFormat, fsm.Format} {
		h := newHarness()
		h.s.Format = format
		h.run(t, "create www/prod/web 1 service\nstart\nupdate www/prod/web 1 cpu=2 overlap watch=45s\nstart")
		h.apply(fsm.Event{Woken: &fsm.Woken{Resumed: true}})
		h.execute("after 45s") // unlike run, execute lets no executor respond
		h.execute("after " + fsm.ReportTimeout.String())
		if old := h.s.Tasks[h.taskID("#1")]; old.Status != fsm.TaskRunning {
			t.Fatalf("format %d: the old task is %s, although its replacement is unconfirmed", format, old.Status)
		}
		h.run(t, "running #2\nafter 45s")
		if old := h.s.Tasks[h.taskID("#1")]; old.Status != fsm.TaskKilling {
			t.Errorf("format %d: the old task is %s after the watch of its confirmed replacement", format, old.Status)
		}
	}
}
