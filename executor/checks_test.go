package executor

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task"
)

// The health_check and check of a plain command run in the command's environment, and are reported
// as by Mesos' own executors. If the program of a check does not exist, the task does not end.
func TestCommandWithChecks(t *testing.T) {
	f := newFixture(t)
	f.start()
	f.waitForSubscriptions(1)
	f.launch("t1", "sleep 1000", func(info *mesos.TaskInfo) {
		info.Command.Environment = &mesos.Environment{Variables: []mesos.Environment_Variable{{Name: "CODE", Value: new("3")}}}
		info.HealthCheck = &mesos.HealthCheck{
			Type: mesos.HealthCheck_COMMAND, Command: &mesos.CommandInfo{Value: new(`test "$CODE" = 3`)}, IntervalSeconds: new(0.1),
		}
		info.Check = &mesos.CheckInfo{
			Type: mesos.CheckInfo_COMMAND, IntervalSeconds: new(0.1),
			Command: &mesos.CheckInfo_Command{Command: mesos.CommandInfo{Value: new(`test -e gone && exec /no/such/program; exit $CODE`)}},
		}
	})
	if first := f.waitForState("t1", mesos.TASK_STARTING); first.CheckStatus.GetType() != mesos.CheckInfo_COMMAND || first.CheckStatus.Command == nil {
		t.Errorf("the first update has no check status: %+v", first)
	}
	status := func(code int32) func() bool {
		return func() bool {
			last := f.updates[len(f.updates)-1]
			return last.GetHealthy() && last.CheckStatus.GetCommand().GetExitCode() == code
		}
	}
	f.waitFor("the task is healthy and the check reports status 3", status(3))
	if checks, err := os.ReadFile(f.dir.TaskJSON()); err != nil || strings.Contains(string(checks), "CODE=3") {
		t.Errorf("a variable is passed as an argument, which all users can read (error: %v): %s", err, checks)
	}
	f.launch("t2", "true") // rejected; the first task continues
	f.waitForState("t2", mesos.TASK_FAILED)
	f.kill("t1", time.Minute)
	last := f.waitForState("t1", mesos.TASK_KILLED)
	if want := "Killed by a request through Mesos; the command was killed by SIGTERM after a stop request (kill)"; last.GetMessage() != want {
		t.Errorf("got message %q, want %q", last.GetMessage(), want)
	}
	f.waitForExit()
	if states := f.states("t1"); len(states) > 5 || states[1] != mesos.TASK_RUNNING {
		t.Errorf("unexpected sequence of states: %v", states)
	}
}

// A Dewar task that has never been healthy is not reported as running, because a framework that
// updates a job would continue with the next instance.
func TestNeverHealthy(t *testing.T) {
	f := newFixture(t)
	f.start()
	f.waitForSubscriptions(1)
	p, c := task.DefaultProcess(), task.DefaultCheck()
	c.Name, c.Argv, c.Interval, c.InitialInterval = "alive", []string{"false"}, task.Duration(50*time.Millisecond), 0
	p.Name, p.Cmdline, p.Checks = "web", "sleep 1000", []task.Check{c}
	a := task.Assignment{Task: task.DefaultTask()}
	a.Task.Processes = []task.Process{p}
	data, err := a.Encode()
	if err != nil {
		t.Fatal(err)
	}
	f.launch("t1", "", func(i *mesos.TaskInfo) { i.Command, i.Data = nil, data })
	f.waitForState("t1", mesos.TASK_FAILED)
	f.waitForExit()
	if slices.Contains(f.states("t1"), mesos.TASK_RUNNING) {
		t.Errorf("unexpected sequence of states: %v", f.states("t1"))
	}
}

// An unhealthy command is killed and reported as by Mesos' own executor.
func TestUnhealthyCommand(t *testing.T) {
	f := newFixture(t)
	f.start()
	f.waitForSubscriptions(1)
	f.launch("t1", "sleep 1000", func(info *mesos.TaskInfo) {
		info.HealthCheck = &mesos.HealthCheck{
			Type: mesos.HealthCheck_COMMAND, Command: &mesos.CommandInfo{Shell: new(false), Value: new("/no/such/program")},
			IntervalSeconds: new(0.1), DelaySeconds: new(0.2), GracePeriodSeconds: new(0.0), ConsecutiveFailures: new(uint32(2)),
		}
	})
	last := f.waitForState("t1", mesos.TASK_KILLED)
	if last.Healthy == nil || *last.Healthy || last.Reason != nil {
		t.Errorf("got %+v, want healthy=false and no reason", last)
	}
	f.waitForExit()
}
