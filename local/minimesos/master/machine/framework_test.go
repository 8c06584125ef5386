package machine

import (
	"strings"
	"testing"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"
)

// Each change makes a FrameworkInfo invalid for subscribing or for an update, and the master
// reports why. Immutable fields keep their values, or the change is rejected.
func TestFrameworkInfoValidation(t *testing.T) {
	text := func(s string) *string { return &s }
	forever := 1e10
	for _, c := range []struct {
		spoil  func(*mesos.FrameworkInfo)
		reason string // error when it subscribes again; "" if it is accepted
		not    string // error of the update; "" if it is accepted
	}{
		{func(f *mesos.FrameworkInfo) {}, "", ""},
		{func(f *mesos.FrameworkInfo) { f.Roles = []string{"x", "y"} }, "", ""},
		{func(f *mesos.FrameworkInfo) { f.Role = text("x") }, "'FrameworkInfo.role' must not be set when the framework is MULTI_ROLE capable", "Supplied FrameworkInfo is not valid: "},
		{func(f *mesos.FrameworkInfo) { f.Capabilities = nil }, "'FrameworkInfo.roles' must not be set when the framework is not MULTI_ROLE capable", "Supplied FrameworkInfo is not valid: "},
		{func(f *mesos.FrameworkInfo) { f.Roles = []string{"x", "x"} }, "'FrameworkInfo.roles' contains duplicate items: ", "Supplied FrameworkInfo is not valid: "},
		{func(f *mesos.FrameworkInfo) { f.FailoverTimeout = &forever }, "The framework failover_timeout (1e+10) is invalid", "Supplied FrameworkInfo is not valid: "},
		{func(f *mesos.FrameworkInfo) { f.Roles = []string{"a b"} }, "'FrameworkInfo.roles' contains invalid role: ", "Supplied FrameworkInfo is not valid: "},
		{func(f *mesos.FrameworkInfo) { f.Principal = text("another") }, "Changing framework's principal is not allowed.", "FrameworkInfo update is not valid: "},
		{func(f *mesos.FrameworkInfo) { f.User = "another" }, "", "FrameworkInfo update is not valid: Updating 'FrameworkInfo.user' is unsupported"},
		{func(f *mesos.FrameworkInfo) { f.Checkpoint = nil }, "", "FrameworkInfo update is not valid: Updating 'FrameworkInfo.checkpoint' is unsupported"},
	} {
		cluster := newCluster()
		cluster.do("subscribe web timeout=60")
		web := cluster.frameworks["web"]
		info := web.info
		info.Capabilities = append([]mesos.FrameworkInfo_Capability(nil), info.Capabilities...)
		c.spoil(&info)
		cluster.takeOutput()
		cluster.step(SchedulerCall{Stream: web.stream, Call: &scheduler.Call{
			Type: scheduler.Call_UPDATE_FRAMEWORK, FrameworkID: info.ID, UpdateFramework: &scheduler.Call_UpdateFramework{FrameworkInfo: info},
		}})
		if output := cluster.takeOutput(); c.not == "" && output != "" || !strings.Contains(output, c.not) {
			t.Errorf("update: got %q, want %q", output, c.not)
		}
		cluster.do("close-stream web")
		cluster.step(SchedulerCall{Stream: "web/again", Call: &scheduler.Call{
			Type: scheduler.Call_SUBSCRIBE, FrameworkID: info.ID, Subscribe: &scheduler.Call_Subscribe{FrameworkInfo: &info},
		}})
		want := "ERROR " + c.reason
		if c.reason == "" {
			want = "SUBSCRIBED m0-0000"
		}
		if output := cluster.takeOutput(); !strings.Contains(output, want) {
			t.Errorf("subscribe: got %q, want %q", output, want)
		}
		if f := cluster.m.frameworks[0]; f.info.User != "" || !f.info.GetCheckpoint() {
			t.Errorf("immutable fields changed: user %q, checkpoint %v", f.info.User, f.info.GetCheckpoint())
		}
	}
}

func TestSuppressedRolesMustBeSubscribed(t *testing.T) {
	cluster := newCluster()
	cluster.do("subscribe web role=x")
	cluster.takeOutput()
	web := cluster.frameworks["web"]
	cluster.step(SchedulerCall{Stream: "web/again", Call: &scheduler.Call{
		Type: scheduler.Call_SUBSCRIBE, FrameworkID: web.info.ID, Subscribe: &scheduler.Call_Subscribe{FrameworkInfo: &web.info, SuppressedRoles: []string{"y"}},
	}})
	if output := cluster.takeOutput(); !strings.Contains(output, "ERROR Suppressed roles { y } are not contained in the set of roles") {
		t.Error(output)
	}
}

// A new master reports the states that the previous master last sent to the scheduler, even if
// the agents have newer ones. It accepts acknowledgments of the earlier updates.
func TestNewMasterReportsLastSentState(t *testing.T) {
	c := newCluster()
	for _, command := range []string{
		"register a cpus=4,mem=4096", "subscribe web timeout=60", "accept web m0-O0 t1@a:cpus=1 t2@a:cpus=1",
		"update a t1 STARTING", "update a t2 FINISHED",
	} {
		c.do(command)
	}
	c.hosts["a"].tasks["t1"].Latest.State = mesos.TASK_RUNNING.Enum()
	for _, command := range []string{"restart", "reregister a", "subscribe web", "acknowledge web t2 a"} {
		c.do(command)
	}
	c.takeOutput()
	c.do("reconcile web t1@a t2@a")
	const want = "0s     web     UPDATE t1 TASK_STARTING REASON_RECONCILIATION \"Reconciliation: Latest task state\"\n" +
		"0s     web     UPDATE t2 TASK_GONE REASON_RECONCILIATION \"Reconciliation: Task is unknown to the agent\"\n"
	if output := c.takeOutput(); output != want {
		t.Errorf("got:\n%swant:\n%s", output, want)
	}
}
