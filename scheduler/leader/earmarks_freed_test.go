package leader

import (
	"fmt"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// A task shrinks from 4 to 3 CPUs on its host, which leaves 4 free. A rollback needs one of them, and each
// executor a fraction of another.
func TestSmallerReplacementEarmarksOnlyTheDifference(t *testing.T) {
	for cpu, want := range map[int]fsm.Status{2: fsm.TaskAssigned, 3: fsm.TaskPending} {
		c := newTestCluster(t, 0)
		c.run(t, `
			offer o0 a1 0
			wait 3m
			create www/prod/web 1 service everywhere cpu=4
			start
			update www/prod/web 1 everywhere cpu=3 watch=45s
			killed #1
			decide
			start`)
		c.run(t, fmt.Sprintf("create www/prod/logs 1 service everywhere cpu=%d", cpu))
		c.run(t, "offer o1 a1 4\ndecide\nwait 10s\ndecide")
		if got := c.s.Tasks[c.taskID("#3")].Status; got != want {
			t.Errorf("another job's task with %d CPUs is %s, want %s", cpu, got, want)
		}
	}
}
