package daemon

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/executor"
	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/local/minimesos/agent"
	"github.com/dewarhq/dewar/local/minimesos/link"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// testTimeout is how long to wait for something that must happen.
const testTimeout = 60 * time.Second

// fixture is an agent of the test with one task, which the real programs run.
type fixture struct {
	testing.TB
	root     string
	agent    *agent.Agent
	master   *link.Conn
	received []link.Message
}

// launch starts an agent and lets it launch a task with one process.
func launch(t testing.TB, executorPath, cmdline string, options ...string) *fixture {
	t.Helper()
	return launchAssignment(t, executorPath, cmdline, func(*task.Assignment) {}, options...)
}

// launchAssignment is like launch, and lets edit change the assignment.
func launchAssignment(t testing.TB, executorPath, cmdline string, edit func(*task.Assignment), options ...string) *fixture {
	t.Helper()
	c := &fixture{TB: t, root: t.TempDir()}
	var err error
	if c.agent, err = agent.Start(agent.Config{WorkDir: c.root, Token: "the agent's secret", ShutdownGrace: time.Second, Log: t.Logf}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.agent.Close(); err != nil {
			t.Error(err)
		}
	})
	var end *link.Conn
	c.master, end = link.Pipe()
	c.agent.Connect(end)
	next[link.Register](c)
	c.master.Send(link.Registered{Agent: mesos.AgentID{Value: "S0"}})
	p := task.DefaultProcess()
	p.Name, p.Cmdline = "web", cmdline
	spec := task.DefaultTask()
	spec.Processes = []task.Process{p}
	spec.FillIn()
	assignment := task.Assignment{Job: task.JobKey{Name: "job"}, Task: spec}
	edit(&assignment)
	data, err := assignment.Encode()
	if err != nil {
		t.Fatal(err)
	}
	f := mesos.FrameworkInfo{ID: &mesos.FrameworkID{Value: "F0"}, Name: "test", Checkpoint: new(true)}
	e := mesos.ExecutorInfo{
		Type: mesos.ExecutorInfo_CUSTOM, ExecutorID: mesos.ExecutorID{Value: "x"}, FrameworkID: f.ID,
		Command: &mesos.CommandInfo{
			Shell: new(false), Value: new(programs.Path(t, "dewar-shim")),
			Arguments: append([]string{"dewar-shim", "--", executorPath}, options...),
		},
	}
	c.master.Send(link.Run{Framework: f, Executor: e, Tasks: []mesos.TaskInfo{{
		Name: "web", TaskID: mesos.TaskID{Value: "t"}, AgentID: mesos.AgentID{Value: "S0"}, Executor: &e, Data: data,
	}}})
	return c
}

// next returns the agent's next message, which must be of this type.
func next[M link.Message](c *fixture) M {
	c.Helper()
	for late := time.After(testTimeout); len(c.received) == 0; {
		select {
		case <-c.master.Ready():
			c.received, _ = c.master.Receive()
		case <-late:
			c.Fatalf("timed out waiting for a %T", *new(M))
		}
	}
	m, ok := c.received[0].(M)
	if !ok {
		c.Fatalf("got %T %+v, want a %T", c.received[0], c.received[0], *new(M))
	}
	c.received = c.received[1:]
	return m
}

// waitForState waits for an update with this state and acknowledges it.
func (f *fixture) waitForState(state mesos.TaskState) {
	f.Helper()
	got := f.acknowledge(next[link.Update](f))
	// TASK_STARTING is repeated if the task starts slowly.
	for state == mesos.TASK_RUNNING && got.GetState() == mesos.TASK_STARTING {
		got = f.acknowledge(next[link.Update](f))
	}
	if got.GetState() != state {
		f.Fatalf("got state %v, want %v: %v", got.State, state, got)
	}
}

// acknowledge acknowledges an update and returns its status.
func (f *fixture) acknowledge(u link.Update) mesos.TaskStatus {
	f.master.Send(link.Acknowledge{Framework: u.Framework, Task: u.Status.TaskID, UUID: u.Status.UUID})
	return u.Status
}

// waitForEnd returns the last status of a running task and the exit status of its container.
// They arrive in either order, because an update waits until the previous one is acknowledged.
func (f *fixture) waitForEnd() (last mesos.TaskStatus, exitStatus int32) {
	f.Helper()
	// TASK_RUNNING is repeated if the task lives long enough to become ready.
	last.State = mesos.TASK_RUNNING.Enum()
	for exited := false; !exited || last.GetState() == mesos.TASK_RUNNING; {
		switch m := next[link.Message](f).(type) {
		case link.Update:
			last = f.acknowledge(m)
		case link.ExecutorExited:
			exited, exitStatus = true, m.Status
		default:
			f.Fatalf("got %T %+v, want an update or the executor's exit", m, m)
		}
	}
	return last, exitStatus
}

func (f *fixture) dir() task.Dir {
	f.Helper()
	dirs, err := filepath.Glob(filepath.Join(f.root, "slaves/*/frameworks/*/executors/*/runs/*-*"))
	if err != nil || len(dirs) != 1 {
		f.Fatalf("got container directories %q and error %v, want one", dirs, err)
	}
	return task.Dir(dirs[0])
}

func (f *fixture) holder(lock string) int {
	f.Helper()
	pid, err := filelock.Holder(lock)
	if err != nil || pid == 0 {
		f.Fatalf("%s is not locked: %v", lock, err)
	}
	return pid
}

func (f *fixture) read(path string) string {
	f.Helper()
	return readFile(f, path)
}

func readFile(t testing.TB, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// The programs run a task for an agent and end after the agent has acknowledged its
// end. No other process learns the agent's token.
func TestUnderMesos(t *testing.T) {
	c := launch(t, programs.Path(t, "dewar-executor"), "env; echo ready > up; exec sleep 1000", "--logger-destination", "both")
	c.waitForState(mesos.TASK_STARTING)
	c.waitForState(mesos.TASK_RUNNING)
	dir := c.dir()
	c.waitFor("the container's stdout has the output of the process", func() bool {
		return strings.Contains(c.read(string(dir)+"/stdout"), "MESOS_TASK_ID=t")
	})
	for _, path := range []string{string(dir) + "/stdout", dir.TaskJSON(), dir.SupervisorLog(), dir.Session()} {
		if strings.Contains(c.read(path), executor.TokenEnv) {
			t.Errorf("%s has the agent's token", path)
		}
	}
	c.master.Send(link.Kill{Framework: mesos.FrameworkID{Value: "F0"}, Task: mesos.TaskID{Value: "t"}})
	if last, status := c.waitForEnd(); last.GetState() != mesos.TASK_KILLED || status != 0 {
		t.Errorf("the task ended with %s and the container with %d", last.State, status)
	}
}

// An agent with an explicit standard mode never trims the logs of a service.
func TestLoggerModeAndDiskLimit(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	const cmdline = "seq 400000; until grep -qs discarded .logs/web/0/*; do sleep 0.5; done"
	limit := func(a *task.Assignment) {
		a.Service = true
		a.Task.Resources = &task.Resources{Disk: 1 << 20}
	}
	for flag, want := range map[string]mesos.TaskState{"--logger-destination=file": mesos.TASK_FINISHED, "--logger-mode=standard": mesos.TASK_FAILED} {
		t.Run(flag, func(t *testing.T) {
			t.Parallel()
			c := launchAssignment(t, programs.Path(t, "dewar-executor"), cmdline, limit, flag)
			if last, _ := c.waitForEnd(); last.GetState() != want {
				t.Errorf("got %s: %s; want %s", last.State, last.GetMessage(), want)
			}
		})
	}
}

// Another version takes over the session and the task, with the options of the
// previous one. Neither the agent nor the task is affected.
func TestUpgradeUnderMesos(t *testing.T) {
	own := filepath.Join(t.TempDir(), "dewar-executor")
	install := func(program string) {
		t.Helper()
		if err := errors.Join(os.WriteFile(own+".new", []byte(readFile(t, program)), 0o755), os.Rename(own+".new", own)); err != nil {
			t.Fatal(err)
		}
	}
	install(programs.Path(t, "test/older/dewar-executor"))
	c := launch(t, own, "exec sleep 1000", "--stop-timeout", "30s")
	c.waitForState(mesos.TASK_STARTING)
	c.waitForState(mesos.TASK_RUNNING)
	dir := c.dir()
	for _, program := range []string{"dewar-executor", "test/older/dewar-executor"} {
		install(programs.Path(t, program))
		before := c.holder(dir.Lock())
		var output control.Upgraded
		if err := control.Do(t.Context(), dir, control.PathUpgrade, control.Upgrade{}, &output); err != nil || output.To == "" {
			t.Fatalf("upgrade: got %+v, %v", output, err)
		}
		c.waitFor("the new supervisor responds", func() bool {
			var now control.Status
			err := control.Do(t.Context(), dir, control.PathStatus, nil, &now)
			return err == nil && now.Pid != before && now.Version == output.To
		})
		c.waitFor("the agent receives an update", func() bool { // an earlier KILL would be lost, as with Mesos
			text, err := control.Fetch(t.Context(), dir, control.PathMetrics, nil)
			return err == nil && regexp.MustCompile(`(?m)^dewar_agent_connected\{.*\} 1$`).Match(text)
		})
	}
	c.master.Send(link.Kill{Framework: mesos.FrameworkID{Value: "F0"}, Task: mesos.TaskID{Value: "t"}})
	if last, status := c.waitForEnd(); last.GetState() != mesos.TASK_KILLED || status != 0 {
		t.Errorf("the task ended with %s and the container with %d: %s", last.State, status, c.read(dir.SupervisorLog()))
	}
}

// If the container's first process is killed, all other processes are killed, too,
// including those with a session of their own, and the framework is told that the task
// has ended.
func TestShimKilledUnderMesos(t *testing.T) {
	c := launch(t, programs.Path(t, "dewar-executor"), "setsid sh -c 'echo $$ > pid; exec sleep 1000' & exec sleep 1000")
	c.waitForState(mesos.TASK_STARTING)
	c.waitForState(mesos.TASK_RUNNING)
	dir := c.dir()
	var stray int
	c.waitFor("the task has a detached process", func() bool {
		text, err := os.ReadFile(dir.Sandbox() + "/pid")
		stray, _ = strconv.Atoi(strings.TrimSpace(string(text)))
		return err == nil && stray != 0
	})
	supervisorPID := c.holder(dir.Lock())
	if err := syscall.Kill(c.holder(dir.ShimLock()), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	if last, _ := c.waitForEnd(); last.GetState() != mesos.TASK_LOST && last.GetState() != mesos.TASK_FAILED {
		t.Errorf("unexpected update %s: %s", last.State, last.GetMessage())
	}
	c.waitFor("all processes have exited", func() bool {
		for _, pid := range []int{stray, supervisorPID} {
			if s, err := proc.ReadStat(pid); err == nil && !s.Dead() {
				return false
			}
		}
		return true
	})
}

// waitFor polls for something that sends no notification.
func (f *fixture) waitFor(what string, cond func() bool) {
	f.Helper()
	wait.UntilWithin(f, testTimeout, what, cond)
}
