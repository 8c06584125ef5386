package session

import (
	"testing"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"
)

// Every update of a task with a check has a check_status, as mesos.proto requires, even if the task
// was rejected.
func TestCheckStatusIsNeverMissing(t *testing.T) {
	g := newFixture()
	g.command("started")
	g.command("subscribed")
	for _, id := range []string{"t1", "t2"} {
		task := info(id)
		task.Check = &mesos.CheckInfo{Type: mesos.CheckInfo_TCP}
		g.step(received(executor.Event{Type: executor.Event_LAUNCH, Launch: &executor.Event_Launch{Task: task}}))
	}
	g.command("task-invalid It cannot be.")
	for _, u := range g.s.State().Updates {
		if s, err := unmarshalStatus(u.Status); err != nil || s.CheckStatus.GetTCP() == nil {
			t.Errorf("%s has no check_status: %v", formatStatus(u.Status), err)
		}
	}
}
