package supervisor

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// takenUp returns the PIDs of the supervisors in the journal.
func (w *world) takenUp() (pids []int) {
	for _, e := range w.entries() {
		if r, ok := e.Record.(machine.TakenUp); ok {
			pids = append(pids, r.Pid)
		}
	}
	return pids
}

// On request a supervisor leaves the task to the next one. That starts at once, however
// often this is repeated; after a second death the shim would wait an hour.
func TestUpgrade(t *testing.T) {
	w := newWorld(t, tasks(sh("web", tell+"exec sleep 1000")), "SUCCESSOR=next", "DEWAR_BRAIN_RETRY=0s,3600s")
	w.start()
	w.untilStarted("web")
	for n := 1; n <= 4; n++ {
		if got := w.ask(control.PathUpgrade, `{}`, 200); got != `{"from":"test","to":"next"}` {
			t.Errorf("upgrade %d: %s", n, got)
		}
		w.until("the next brain has the task", func() bool { return len(w.takenUp()) == n+1 })
	}
	if pids := w.takenUp(); len(slices.Compact(pids)) != 5 {
		t.Errorf("the brains: %v", pids)
	}
	if _, err := os.Lstat(w.dir.BrainFailing()); err == nil {
		t.Error("a brain that was replaced is said to have failed")
	}
	w.ask(control.PathKill, `{"grace":0}`, 200)
	if s := w.finished(); s.State != machine.Killed || w.text("ran") != "web/0\n" {
		t.Errorf("the task ended as %s; what ran: %q", s.State, w.text("ran"))
	}
}

func TestNoUpgrade(t *testing.T) {
	for name, c := range map[string]struct {
		nextSupervisor string
		hurt           func(task.Dir)
		want           int
		says           string
	}{
		"the same program":      {"", nil, 200, `{"from":"test"}`},
		"one that cannot":       {"!it is too old", nil, 409, "it is too old"},
		"one that cannot, too":  {"next", func(dir task.Dir) { flip(t, dir.Journal(), 20) }, 409, "damaged at offset 0"},
		"a task that is no one": {"next", func(dir task.Dir) { flip(t, dir.TaskJSON(), 0) }, 409, "read the launched task"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, tasks(sh("web", "exec sleep 1000")), "SUCCESSOR="+c.nextSupervisor)
			w.start()
			w.untilStarted("web")
			if c.hurt != nil {
				c.hurt(w.dir)
				w.kill9(w.dir.Lock())
			}
			if got := w.ask(control.PathUpgrade, `{}`, c.want); !strings.Contains(got, c.says) {
				t.Errorf("it says %s, want %s", got, c.says)
			}
			brain := w.holder(w.dir.Lock())
			w.ask(control.PathStatus, "", 200)
			if now := w.holder(w.dir.Lock()); now != brain {
				t.Errorf("brain %d has gone, and %d is there", brain, now)
			}
		})
	}
}
