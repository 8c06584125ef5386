package taskdir

import (
	"bytes"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

func TestFinishedTaskWithDamagedTaskJSON(t *testing.T) {
	histories := map[string]func(*testTask){
		"never compacted": func(w *testTask) { w.finish() },
		"compacted before its end": func(w *testTask) {
			w.compact()
			w.finish()
		},
		"compacted after its end": func(w *testTask) {
			w.finish()
			w.compact()
		},
		"woken after its end": func(w *testTask) {
			w.finish()
			w.record(machine.Attached{Pid: 2})
		},
	}
	damages := map[string]func([]byte) []byte{
		"truncated":       func(data []byte) []byte { return data[:100] },
		"process renamed": func(data []byte) []byte { return bytes.ReplaceAll(data, []byte(`"web"`), []byte(`"wed"`)) },
	}
	for historyName, finish := range histories {
		for damageName, damage := range damages {
			t.Run(historyName+", "+damageName, func(t *testing.T) {
				w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "web", Daemon: true}).begin()
				w.start(runID("web", 0))
				w.end(runID("web", 0), 0)
				w.record(machine.KillRequested{By: "me", Shutdown: true})
				finish(w)
				intact := mustRead(t, w.dir).State
				w.editFile(w.dir.TaskJSON(), damage)

				v := mustRead(t, w.dir)
				if got, want := v.Condition(), "KILLED: "+intact.Reason; got != want {
					t.Errorf("got the condition %q, want %q", got, want)
				}
				if v.State.Since != intact.Since {
					t.Errorf("finished at %v, want %v", v.State.Since, intact.Since)
				}
				if len(v.Problems) != 1 {
					t.Errorf("got the problems %v, want one", v.Problems)
				}
				if v.Unresumable == nil {
					t.Error("Unresumable is nil, want the damage")
				}
			})
		}
	}
}

// The result of a task is known before its processes have exited. It must not be removed meanwhile.
func TestStoppingTaskWithDamagedTaskJSON(t *testing.T) {
	w := newTestTask(t, t.TempDir(), "some-1", task.Process{Name: "web"}).begin()
	w.start(runID("web", 0))
	w.record(machine.KillRequested{By: "me"}, machine.Cleaning{Result: machine.Killed})
	w.compact()
	w.writeFile(w.dir.TaskJSON(), nil)
	if v := mustRead(t, w.dir); v.Quarantine == nil {
		t.Errorf("got the condition %q, want a quarantine", v.Condition())
	}
}
