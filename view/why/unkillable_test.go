package why

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

func TestUnkillableProcessIsNamedOnce(t *testing.T) {
	stuck := machine.Unkillable{Processes: []machine.UnkillableProcess{{Pid: 7, Command: "dd"}}}
	cleaning := machine.Cleaning{Result: machine.Killed, Reason: storedReason}
	for name, c := range map[string]struct {
		records []machine.Record
		want    int
	}{
		"active":   {[]machine.Record{stuck}, 1},
		"stopping": {[]machine.Record{stuck, cleaning}, 1},
		"clearing": {[]machine.Record{stuck, cleaning, machine.Clearing{}}, 1},
		"exited":   {[]machine.Record{stuck, machine.Unkillable{}}, 0},
	} {
		v := writeTask(t, webTask, task.Launch{}, c.records)
		for _, process := range []string{AllProcesses, "web"} {
			got := Explain(v, process, TaskOnly).String()
			if n := strings.Count(got, "process 7 (dd) was killed but has not exited"); n != c.want {
				t.Errorf("%s, process %q: named %d times, want %d:\n%s", name, process, n, c.want, got)
			}
		}
	}
}
