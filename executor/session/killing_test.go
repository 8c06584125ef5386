package session

import (
	"testing"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task/health"
)

// The supervisor reports TASK_KILLING when a user kills a task on its host. A framework without
// that state sees the task in the state that it had.
func TestKillOnHost(t *testing.T) {
	stopping := health.Summary{}.BeingStopped()
	for _, test := range []struct {
		subscribe string
		running   bool
		want      mesos.TaskState
	}{
		{"subscribed killing-capability", true, mesos.TASK_KILLING},
		{"subscribed", true, mesos.TASK_RUNNING},
		{"subscribed", false, mesos.TASK_STARTING},
	} {
		g := newFixture()
		g.play("started," + test.subscribe + ",launch t1,task-read grace=30s")
		if test.running {
			g.report(health.Summary{Ready: true, Listed: true})
		}
		g.step(StatusChanged{Status: mesos.TaskStatus{State: mesos.TASK_KILLING.Enum(), Labels: withSummary(nil, stopping)}})
		g.acknowledgeAll()
		g.play("wait 10s")
		g.checkLastUpdate(t, test.want, stopping)
	}
}
