package machine

import (
	"strings"
	"testing"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"
)

// Each change makes a valid task invalid, and the master reports why.
func TestInvalidTasksAreRejected(t *testing.T) {
	negative, below, relative := mesos.DurationInfo{Nanoseconds: -1}, -1.0, "up"
	unset := &mesos.Environment{Variables: []mesos.Environment_Variable{{Name: "HOME"}}}
	for _, c := range []struct {
		spoil  func(*mesos.TaskInfo)
		reason string
	}{
		{func(t *mesos.TaskInfo) {}, ""},
		{func(t *mesos.TaskInfo) { t.TaskID.Value = "" }, "ID must not be empty"},
		{func(t *mesos.TaskInfo) { t.TaskID.Value = ".." }, "'..' is disallowed"},
		{func(t *mesos.TaskInfo) { t.TaskID.Value = "a/b" }, "'a/b' contains invalid characters"},
		{func(t *mesos.TaskInfo) { t.TaskID.Value = strings.Repeat("a", 256) }, "ID must not be greater than 255 characters"},
		{func(t *mesos.TaskInfo) { t.AgentID.Value = "another" }, "Task uses invalid agent another while agent m0-S0 is expected"},
		{func(t *mesos.TaskInfo) { t.KillPolicy = &mesos.KillPolicy{GracePeriod: &negative} }, "Task's 'kill_policy.grace_period' must be non-negative"},
		{func(t *mesos.TaskInfo) { t.MaxCompletionTime = &negative }, "Task's `max_completion_time` must be non-negative"},
		{func(t *mesos.TaskInfo) { t.Check = &mesos.CheckInfo{} }, "Task uses invalid check: CheckInfo must specify 'type'"},
		{func(t *mesos.TaskInfo) { t.Check = &mesos.CheckInfo{Type: mesos.CheckInfo_TCP} }, "Task uses invalid check: Expecting 'tcp' to be set for TCP check"},
		{func(t *mesos.TaskInfo) {
			t.Check = &mesos.CheckInfo{Type: mesos.CheckInfo_COMMAND, Command: &mesos.CheckInfo_Command{}}
		}, "Task uses invalid check: Command check must contain 'shell command'"},
		{func(t *mesos.TaskInfo) { t.HealthCheck = &mesos.HealthCheck{} }, "Task uses invalid health check: HealthCheck must specify 'type'"},
		{func(t *mesos.TaskInfo) {
			t.HealthCheck = &mesos.HealthCheck{HTTP: &mesos.HealthCheck_HTTPCheckInfo{Path: &relative}}
		}, "Task uses invalid health check: The path 'up' of HTTP health check must start with '/'"},
		{func(t *mesos.TaskInfo) {
			t.HealthCheck = &mesos.HealthCheck{HTTP: &mesos.HealthCheck_HTTPCheckInfo{}, DelaySeconds: &below}
		}, "Task uses invalid health check: Expecting 'delay_seconds' to be non-negative"},
		{func(t *mesos.TaskInfo) {
			t.HealthCheck = &mesos.HealthCheck{Command: &mesos.CommandInfo{Value: &relative, Environment: unset}}
		}, "Task uses invalid health check: Health check's `CommandInfo` is invalid: Environment variable 'HOME' of type 'VALUE' must have a value set"},
		{func(t *mesos.TaskInfo) { t.Resources = nil }, "Task uses no resources"},
		{func(t *mesos.TaskInfo) { t.Resources = resources("cpus=-1") }, "Task uses invalid resources: Invalid scalar resource: value < 0"},
		{func(t *mesos.TaskInfo) { t.Resources[0].Shared = &mesos.Resource_SharedInfo{} }, "Task uses invalid resources: disk sources and revocable or shared resources are not supported"},
		{func(t *mesos.TaskInfo) { web := "web"; t.Resources[0].Role = &web }, "Total resources cpus(allocated: *)(reservations: [(STATIC,web)])"},
		{func(t *mesos.TaskInfo) {
			t.Resources[0].AllocationInfo = withRole(t.Resources, "web")[0].AllocationInfo
		}, "Task uses invalid resources: they are allocated to web, and offered to *"},
		{func(t *mesos.TaskInfo) { t.Resources = resources("ports=3-2") }, "Task uses invalid resources: Invalid ranges resource: begin > end"},
		{func(t *mesos.TaskInfo) { t.Resources[0].Scalar = nil }, "Task uses invalid resources: Invalid scalar resource"},
		{func(t *mesos.TaskInfo) {
			t.Resources, t.Executor.Resources = resources("ports=2-4"), resources("ports=4-5")
		}, "There are overlapping resources in the task resources ports(allocated: *):[2-4] and executor resources ports(allocated: *):[4-5]"},
		{func(t *mesos.TaskInfo) { t.Command = &mesos.CommandInfo{} }, "Task should have at least one (but not both) of CommandInfo or ExecutorInfo present"},
		{func(t *mesos.TaskInfo) { t.Executor = nil }, "Task should have at least one (but not both) of CommandInfo or ExecutorInfo present"},
		{func(t *mesos.TaskInfo) { t.Executor.Command = nil }, "'ExecutorInfo.command' must be set for 'CUSTOM' executor"},
		{func(t *mesos.TaskInfo) { t.Executor, t.Command = nil, &mesos.CommandInfo{Environment: unset} }, "Task's `CommandInfo` is invalid: Environment variable 'HOME' of type 'VALUE' must have a value set"},
		{func(t *mesos.TaskInfo) { t.Executor.Command = &mesos.CommandInfo{Environment: unset} }, "Executor's `CommandInfo` is invalid: Environment variable 'HOME' of type 'VALUE' must have a value set"},
		{func(t *mesos.TaskInfo) { t.Executor.Type = mesos.ExecutorInfo_DEFAULT }, "'ExecutorInfo.command' must not be set for 'DEFAULT' executor"},
		{func(t *mesos.TaskInfo) { t.Executor.Type, t.Executor.Command = mesos.ExecutorInfo_DEFAULT, nil }, "'ExecutorInfo.type' must be 'CUSTOM'"},
		{func(t *mesos.TaskInfo) { t.Executor.ExecutorID.Value = "a/b" }, "'a/b' contains invalid characters"},
		{func(t *mesos.TaskInfo) { t.Executor.ShutdownGracePeriod = &negative }, "ExecutorInfo's 'shutdown_grace_period' must be non-negative"},
		{func(t *mesos.TaskInfo) { t.Executor.FrameworkID = &mesos.FrameworkID{Value: "x"} }, "ExecutorInfo has an invalid FrameworkID (Actual: x vs Expected: m0-0000)"},
		{func(t *mesos.TaskInfo) { t.Executor.Resources = resources("cpus=-1") }, "Executor uses invalid resources: "},
		{func(t *mesos.TaskInfo) { t.Executor.ExecutorID.Value = "known" }, "ExecutorInfo is not compatible with existing ExecutorInfo with same ExecutorID.\n"},
		{func(t *mesos.TaskInfo) { t.Resources = resources("ports=5-11") }, "Total resources ports(allocated: *):[5-11]; cpus(allocated: *):0.1; mem(allocated: *):32 required by task and its executor is more than available "},
	} {
		cluster := newCluster()
		for _, command := range []string{"register a cpus=4,mem=4096,ports=1-10", "subscribe web", "accept web m0-O0 first/known@a:cpus=1", "wait 6s"} {
			cluster.do(command)
		}
		cluster.takeOutput()
		info := cluster.task("t/x@a:cpus=1")
		x := *info.Executor
		name := "another"
		x.Name, info.Executor = &name, &x
		c.spoil(&info)
		cluster.launch(info)
		output := cluster.takeOutput()
		if c.reason == "" && !strings.Contains(output, "Run t in x") {
			t.Errorf("valid task: got %s", output)
		} else if quoted := strings.ReplaceAll(c.reason, "\n", `\n`); c.reason != "" && !strings.Contains(output, `TASK_ERROR REASON_TASK_INVALID "`+quoted) {
			t.Errorf("got %s, want %s", output, c.reason)
		}
	}
}

// launch accepts the second offer to the framework web.
func (c *cluster) launch(info mesos.TaskInfo) {
	c.step(SchedulerCall{Stream: c.frameworks["web"].stream, Call: &scheduler.Call{
		Type: scheduler.Call_ACCEPT, FrameworkID: c.frameworks["web"].info.ID, Accept: &scheduler.Call_Accept{
			OfferIDs:   []mesos.OfferID{{Value: "m0-O1"}},
			Operations: []mesos.Offer_Operation{{Type: mesos.Offer_Operation_LAUNCH, Launch: &mesos.Offer_Operation_Launch{TaskInfos: []mesos.TaskInfo{info}}}},
		},
	}})
}

func TestInvalidCallsAreRejected(t *testing.T) {
	id := &mesos.FrameworkID{Value: "x"}
	for _, c := range []struct {
		call   scheduler.Call
		reason string
	}{
		{scheduler.Call{}, "Expecting 'type' to be present"},
		{scheduler.Call{Type: scheduler.Call_SUBSCRIBE}, "Expecting 'subscribe' to be present"},
		{scheduler.Call{Type: scheduler.Call_REVIVE}, "Expecting 'framework_id' to be present"},
		{scheduler.Call{Type: scheduler.Call_REVIVE, FrameworkID: id}, ""},
		{scheduler.Call{Type: scheduler.Call_ACCEPT, FrameworkID: id}, "Expecting 'accept' to be present"},
		{scheduler.Call{Type: scheduler.Call_DECLINE, FrameworkID: id}, "Expecting 'decline' to be present"},
		{scheduler.Call{Type: scheduler.Call_KILL, FrameworkID: id}, "Expecting 'kill' to be present"},
		{scheduler.Call{Type: scheduler.Call_ACKNOWLEDGE, FrameworkID: id, Acknowledge: &scheduler.Call_Acknowledge{UUID: []byte("short")}}, "Not a valid UUID"},
	} {
		if reason := Validate(&c.call); reason != c.reason {
			t.Errorf("Validate(%v) = %q, want %q", &c.call, reason, c.reason)
		}
	}
}

// The master reports an unsupported operation if it has an id. A framework may change its
// roles.
func TestUnsupportedOperationAndRoleChange(t *testing.T) {
	c := newCluster()
	c.do("register a cpus=4,mem=4096")
	c.do("subscribe web role=x")
	web := c.frameworks["web"]
	reserve := mesos.Offer_Operation{Type: mesos.Offer_Operation_RESERVE, ID: &mesos.OperationID{Value: "r"}}
	c.step(SchedulerCall{Stream: web.stream, Call: &scheduler.Call{Type: scheduler.Call_ACCEPT, FrameworkID: web.info.ID, Accept: &scheduler.Call_Accept{
		OfferIDs: []mesos.OfferID{{Value: "m0-O0"}}, Operations: []mesos.Offer_Operation{reserve},
	}}})
	c.do("wait 6s")
	if output := c.takeOutput(); !strings.Contains(output, "UPDATE_OPERATION_STATUS") {
		t.Errorf("reservation: got %s, want UPDATE_OPERATION_STATUS", output)
	}
	info := web.info
	info.Roles = []string{"y"}
	c.step(SchedulerCall{Stream: web.stream, Call: &scheduler.Call{Type: scheduler.Call_UPDATE_FRAMEWORK, FrameworkID: web.info.ID, UpdateFramework: &scheduler.Call_UpdateFramework{FrameworkInfo: info}}})
	const want = "6s     a       UpdateFramework\n6s     web     RESCIND m0-O1\n6s     web     OFFERS m0-O2 of a: cpus(allocated: y):4; mem(allocated: y):4096;\n"
	if output := c.takeOutput(); output != want {
		t.Errorf("got:\n%swant:\n%s", output, want)
	}
}

// The executor of a group must have a framework id, and be the same for all tasks. A
// launch must not have an operation id.
func TestInvalidTaskGroupsAreRejected(t *testing.T) {
	for _, c := range []struct {
		spoil  func(*mesos.Offer_Operation)
		reason string
	}{
		{func(op *mesos.Offer_Operation) { op.LaunchGroup.Executor.FrameworkID = nil }, "'ExecutorInfo.framework_id' must be set"},
		{func(op *mesos.Offer_Operation) {
			op.LaunchGroup.TaskGroup.Tasks[0].Executor = &mesos.ExecutorInfo{ExecutorID: mesos.ExecutorID{Value: "y"}}
		}, "The `ExecutorInfo` of task 't' is different from executor 'x'"},
		{func(op *mesos.Offer_Operation) { op.ID = &mesos.OperationID{Value: "o"} }, "The `id` field cannot be set on LAUNCH_GROUP operations"},
	} {
		cluster := newCluster()
		cluster.do("register a cpus=4,mem=4096,disk=100")
		cluster.do("subscribe web")
		web := cluster.frameworks["web"]
		call := cluster.accept(web.info.ID, []string{"m0-O0", "group", "t/x@a:cpus=1"})
		c.spoil(&call.Operations[0])
		cluster.step(SchedulerCall{Stream: web.stream, Call: &scheduler.Call{Type: scheduler.Call_ACCEPT, FrameworkID: web.info.ID, Accept: call}})
		if output := cluster.takeOutput(); !strings.Contains(output, `TASK_ERROR REASON_TASK_GROUP_INVALID "`+c.reason) {
			t.Errorf("got %s, want %s", output, c.reason)
		}
	}
}
