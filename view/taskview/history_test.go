package taskview

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
)

// A process in a crash loop may be running at the moment when its task is killed.
func TestFailingAtKill(t *testing.T) {
	for _, c := range []struct {
		name                 string
		taskKilled, runEnded int64 // the last run starts at 6
		want                 string
	}{
		{"killed before it has recovered", 7, 8, "api failed 3 times in 5s: exit status 4"},
		{"killed after it has recovered", 60, 61, ""},
		{"stopped before the kill", 9, 8, ""},
	} {
		p := crashLoop(3)
		last := &p.History[3]
		last.State = machine.RunKilled
		last.Ended = seconds(c.runEnded)
		got := ""
		for _, f := range failingAtKill([]machine.ProcessState{p}, time.Unix(c.taskKilled, 0)) {
			got += f.String()
		}
		if got != c.want {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
		if last.State != machine.RunKilled {
			t.Errorf("%s: the caller's run has changed to %s", c.name, last.State)
		}
	}
}
