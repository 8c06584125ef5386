package master

import (
	"reflect"
	"testing"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task/health"
)

func TestReportedHealth(t *testing.T) {
	summary := health.Summary{Listed: true, Failures: 3, CrashLoop: "shipper"}
	for name, test := range map[string]struct {
		state  mesos.TaskState
		source mesos.TaskStatus_Source
		label  string
		want   fsm.Reported
	}{
		"summary":        {mesos.TASK_RUNNING, mesos.SOURCE_EXECUTOR, summary.Encode(), fsm.Reported{Status: fsm.TaskRunning, Health: &summary}},
		"older executor": {mesos.TASK_RUNNING, mesos.SOURCE_EXECUTOR, "", fsm.Reported{Status: fsm.TaskRunning, NoHealth: true}},
		"invalid label":  {mesos.TASK_RUNNING, mesos.SOURCE_EXECUTOR, `{"failures":-1}`, fsm.Reported{Status: fsm.TaskRunning, NoHealth: true}},
		"exit":           {mesos.TASK_FAILED, mesos.SOURCE_EXECUTOR, "", fsm.Reported{Status: fsm.TaskFailed}},
		"reconciliation": {mesos.TASK_RUNNING, mesos.SOURCE_MASTER, "", fsm.Reported{Status: fsm.TaskRunning}},
		"killing":        {mesos.TASK_KILLING, mesos.SOURCE_MASTER, "", fsm.Reported{Status: fsm.TaskStarting, Killing: true}},
	} {
		status := &mesos.TaskStatus{State: &test.state, Source: &test.source}
		if test.label != "" {
			status.Labels = &mesos.Labels{Labels: []mesos.Label{{Key: health.Label, Value: &test.label}}}
		}
		if got := convertStatus(status).Reported; !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: convertStatus() = %+v, want %+v", name, got, test.want)
		}
	}
}
