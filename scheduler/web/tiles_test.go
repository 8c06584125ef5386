package web

import (
	"fmt"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
)

// Until the only instance of a service is ready, a tile counts it as pending or as not ready.
func TestTilesCountInstanceThatIsDown(t *testing.T) {
	f := newFixture(t, service.Loop{})
	expect := func(pending, notReady int) {
		t.Helper()
		tile := func(n int, label string) string {
			if n == 1 {
				return ">1</b> instance " + label
			}
			return fmt.Sprintf(">%d</b> instances %s", n, label)
		}
		f.do("", "/?search=shop", nil).expect(200, tile(pending, "pending"), tile(notReady, "not ready"), tile(0, "failing"))
	}
	const batchKey = "www/prod/shop-load"
	f.create(batchKey, "service: false")
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: f.taskID(batchKey, 0), Agent: "a1", Host: "a1"}}) // it is not meant to serve
	f.create(shopKey, "service: true")
	expect(1, 0)
	f.propose(fsm.Event{Assigned: &fsm.Assigned{Task: f.taskID(shopKey, 0), Agent: "a1", Host: "a1"}})
	expect(0, 1)
	f.report(shopKey, 0, fsm.TaskStarting)
	expect(0, 1)
	f.report(shopKey, 0, fsm.TaskRunning)
	expect(0, 0)
	f.propose(fsm.Event{Updated: &fsm.Updated{Job: f.newJob(shopKey, "service: true", "new")}}) // it stops the task
	expect(0, 1)
	f.propose(fsm.Event{Killed: &fsm.Killed{Job: shopKey}})
	expect(0, 0)
}
