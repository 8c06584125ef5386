package master

import (
	"reflect"
	"testing"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// Every state of Mesos is accepted. An unknown task is killed if it is alive in that
// state.
func TestStatusTranslation(t *testing.T) {
	isAlive := map[mesos.TaskState]bool{mesos.TASK_STAGING: true, mesos.TASK_STARTING: true, mesos.TASK_RUNNING: true, mesos.TASK_KILLING: true}
	for number, name := range mesos.TaskState_name {
		state := mesos.TaskState(number)
		r := convertStatus(&mesos.TaskStatus{TaskID: mesos.TaskID{Value: "stranger"}, State: &state})
		o := new(fsm.State).Apply(fsm.Event{Reported: &r.Reported})
		if o.Rejection != nil || (o.Delta.Unwanted.Task != "") != isAlive[state] {
			t.Errorf("%s: got %+v %v; want no rejection, and a kill only for a live task", name, o, o.Rejection)
		}
	}
}

// A task that may still run on an unreachable agent is PARTITIONED, so its job's policy
// applies. Host failures do not count against the task.
func TestHostFaultReasons(t *testing.T) {
	for _, c := range []struct {
		state   mesos.TaskState
		reason  mesos.TaskStatus_Reason
		source  mesos.TaskStatus_Source
		status  fsm.Status
		machine bool
	}{
		{mesos.TASK_UNREACHABLE, mesos.REASON_AGENT_REMOVED, mesos.SOURCE_AGENT, fsm.TaskPartitioned, false},
		{mesos.TASK_UNKNOWN, mesos.REASON_RECONCILIATION, mesos.SOURCE_AGENT, fsm.TaskPartitioned, false},
		{mesos.TASK_GONE, mesos.REASON_RECONCILIATION, mesos.SOURCE_AGENT, fsm.TaskLost, true},
		{mesos.TASK_FAILED, mesos.REASON_EXECUTOR_TERMINATED, mesos.SOURCE_AGENT, fsm.TaskFailed, true},
		{mesos.TASK_FAILED, mesos.REASON_CONTAINER_LAUNCH_FAILED, mesos.SOURCE_AGENT, fsm.TaskFailed, true},
		{mesos.TASK_FAILED, mesos.REASON_CONTAINER_LAUNCH_FAILED, mesos.SOURCE_EXECUTOR, fsm.TaskFailed, false}, // the task asks for too much
		{mesos.TASK_FAILED, mesos.REASON_CONTAINER_UPDATE_FAILED, mesos.SOURCE_AGENT, fsm.TaskFailed, true},
		{mesos.TASK_FAILED, mesos.REASON_CONTAINER_LIMITATION_MEMORY, mesos.SOURCE_AGENT, fsm.TaskFailed, false},
		{mesos.TASK_ERROR, mesos.REASON_TASK_INVALID, mesos.SOURCE_AGENT, fsm.TaskLost, false},
	} {
		if r := convertStatus(&mesos.TaskStatus{State: &c.state, Reason: &c.reason, Source: &c.source}); r.Status != c.status || r.HostFault != c.machine {
			t.Errorf("%s, %s: got %s, %v; want %s, %v", c.state, c.reason, r.Status, r.HostFault, c.status, c.machine)
		}
	}
}

// Only the executor reports readiness, and only once its checks have a result.
func TestReady(t *testing.T) {
	for _, c := range []struct {
		source  mesos.TaskStatus_Source
		healthy *bool
		label   string
		want    *bool
	}{
		{mesos.SOURCE_EXECUTOR, nil, "", nil},
		{mesos.SOURCE_EXECUTOR, new(true), "", new(true)},
		{mesos.SOURCE_EXECUTOR, new(false), "", new(false)},
		{mesos.SOURCE_EXECUTOR, nil, "true", new(true)},
		{mesos.SOURCE_EXECUTOR, new(true), "false", new(false)},
		{mesos.SOURCE_EXECUTOR, new(false), "true", new(false)},
		{mesos.SOURCE_MASTER, new(true), "", nil},
	} {
		s := &mesos.TaskStatus{State: mesos.TASK_RUNNING.Enum(), Source: &c.source, Healthy: c.healthy}
		if c.label != "" {
			s.Labels = &mesos.Labels{Labels: []mesos.Label{{Key: readyLabel, Value: &c.label}}}
		}
		if got := convertStatus(s).Ready; !reflect.DeepEqual(got, c.want) {
			t.Errorf("%v: got %v, want %v", s, got, c.want)
		}
	}
}

// The message of Mesos' disk/du isolator does not name the directory that is too large.
func TestDiskLimitationNamesStorage(t *testing.T) {
	const message = "Disk usage (6372KB) exceeds quota (2MB)"
	for path, want := range map[string]string{
		"dewar-storage-data": "storage data exceeded its size, which this agent enforces: " + message,
		"":                   message,
	} {
		disk := mesos.Resource{Name: "disk", Disk: &mesos.Resource_DiskInfo{Volume: &mesos.Volume{ContainerPath: path}}}
		s := &mesos.TaskStatus{State: mesos.TASK_FAILED.Enum(), Message: new(message), Limitation: &mesos.TaskResourceLimitation{Resources: []mesos.Resource{disk}}}
		if got := convertStatus(s).Message; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
