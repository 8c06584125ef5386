package supervisor

import (
	"errors"
	"io/fs"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// Files corrupted while the task runs are fully restored when it finishes.
func TestDamagedFilesAreRestored(t *testing.T) {
	needs.Time(t)
	remove := func(path string) {
		if err := os.Remove(path); err != nil {
			t.Error(err)
		}
	}
	for name, corrupt := range map[string]func(dir task.Dir){
		"nothing":               func(task.Dir) {},
		"flipped bit":           func(dir task.Dir) { flipByte(t, dir.Journal(), 20) },
		"no journal":            func(dir task.Dir) { remove(dir.Journal()) },
		"empty journal":         func(dir task.Dir) { os.Truncate(dir.Journal(), 0) },
		"directory":             func(dir task.Dir) { replaceWithNonRegular(t, dir.Journal(), fs.ModeDir) },
		"a garbled task.json":   func(dir task.Dir) { flipByte(t, dir.TaskJSON(), 0) },
		"no task.json":          func(dir task.Dir) { remove(dir.TaskJSON()) },
		"a task.json like none": func(dir task.Dir) { replaceWithNonRegular(t, dir.TaskJSON(), fs.ModeDir) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, taskOf(shellProcess("web", "exec sleep 1000")))
			f.start()
			f.waitStarted("web")
			corrupt(f.dir)
			f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
			f.waitFor("the shim and the supervisor exit", f.daemonsExited)
			data, err := os.ReadFile(f.dir.TaskJSON())
			if err != nil {
				t.Fatal(err)
			}
			l, err := task.ReadLaunch(data)
			if err != nil {
				t.Fatal(err)
			}
			m := machine.New(l.Task)
			if err := journal.Read(f.dir.Journal(), m.Replay); err != nil {
				t.Fatal(err)
			}
			if s := m.State(); s.State != machine.Killed || strings.Join(describeRuns(s), ",") != "web/0 KILLED -1 9 " {
				t.Errorf("got %s, %q; want KILLED by SIGKILL", s.State, describeRuns(s))
			}
			if _, err := os.Lstat(f.dir.SupervisorLog()); name == "nothing" && !errors.Is(err, fs.ErrNotExist) && f.readFile("../brain.log") != "" {
				t.Errorf("supervisor log: %s", f.readFile("../brain.log"))
			}
		})
	}
}
