package main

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
	"github.com/dewarhq/dewar/internal/minimesos/agent"
	"github.com/dewarhq/dewar/internal/minimesos/link"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m)) }

// patience is how long to wait for something that must happen.
const patience = 60 * time.Second

// world is an agent of the test with one task, which the real programs run.
type world struct {
	testing.TB
	root   string
	agent  *agent.Agent
	master *link.Conn
	heard  []link.Message
}

func ptr[T any](v T) *T { return &v }

// launch starts an agent and lets it launch a task with one process.
func launch(t testing.TB, brain, cmdline string, options ...string) *world {
	t.Helper()
	c := &world{TB: t, root: t.TempDir()}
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
	data, err := task.Assignment{Job: task.JobKey{Name: "job"}, Task: spec}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	f := mesos.FrameworkInfo{ID: &mesos.FrameworkID{Value: "F0"}, Name: "test", Checkpoint: ptr(true)}
	e := mesos.ExecutorInfo{
		Type: mesos.ExecutorInfo_CUSTOM, ExecutorID: mesos.ExecutorID{Value: "x"}, FrameworkID: f.ID,
		Command: &mesos.CommandInfo{
			Shell: ptr(false), Value: ptr(programs.Path(t, "dewar-shim")),
			Arguments: append([]string{"dewar-shim", "--", brain}, options...),
		},
	}
	c.master.Send(link.Run{Framework: f, Executor: e, Tasks: []mesos.TaskInfo{{
		Name: "web", TaskID: mesos.TaskID{Value: "t"}, AgentID: mesos.AgentID{Value: "S0"}, Executor: &e, Data: data,
	}}})
	return c
}

// next returns the agent's next message, which must be of this type.
func next[M link.Message](c *world) M {
	c.Helper()
	for late := time.After(patience); len(c.heard) == 0; {
		select {
		case <-c.master.Ready():
			c.heard, _ = c.master.Take()
		case <-late:
			c.Fatalf("the agent sends no %T", *new(M))
		}
	}
	m, ok := c.heard[0].(M)
	if !ok {
		c.Fatalf("the agent sends %T %+v, not a %T", c.heard[0], c.heard[0], *new(M))
	}
	c.heard = c.heard[1:]
	return m
}

// told waits for an update with this state and acknowledges it.
func (c *world) told(state mesos.TaskState) mesos.TaskStatus {
	c.Helper()
	u := next[link.Update](c)
	if *u.Status.State != state {
		c.Fatalf("an update says %v, not %v: %v", u.Status.State, state, u.Status)
	}
	c.master.Send(link.Acknowledge{Framework: u.Framework, Task: u.Status.TaskID, UUID: u.Status.UUID})
	return u.Status
}

func (c *world) dir() task.Dir {
	c.Helper()
	dirs, err := filepath.Glob(filepath.Join(c.root, "slaves/*/frameworks/*/executors/*/runs/*-*"))
	if err != nil || len(dirs) != 1 {
		c.Fatalf("the container's directory is one of %q, %v", dirs, err)
	}
	return task.Dir(dirs[0])
}

func (c *world) holder(lock string) int {
	c.Helper()
	pid, err := shim.Holder(lock)
	if err != nil || pid == 0 {
		c.Fatalf("nobody holds %s: %v", lock, err)
	}
	return pid
}

func (c *world) read(path string) string {
	c.Helper()
	return content(c, path)
}

func content(t testing.TB, path string) string {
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
	c.told(mesos.TASK_STARTING)
	c.told(mesos.TASK_RUNNING)
	dir := c.dir()
	c.until("the container's stdout has what the process says", func() bool {
		return strings.Contains(c.read(string(dir)+"/stdout"), "MESOS_TASK_ID=t")
	})
	for _, path := range []string{string(dir) + "/stdout", dir.TaskJSON(), dir.BrainLog(), dir.Session()} {
		if strings.Contains(c.read(path), executor.TokenName) {
			t.Errorf("%s has the agent's token", path)
		}
	}
	c.until("shim and brain weigh little", func() bool {
		shimOwn, shimPSS := c.memory(c.holder(dir.ShimLock()))
		own, pss := c.memory(c.holder(dir.Lock()))
		small := shimOwn+own < 5000 && shimPSS+pss < 10000
		if small {
			t.Logf("own memory, and with their share of all: shim %d and %d kB, brain %d and %d kB", shimOwn, shimPSS, own, pss)
		}
		return small
	})
	c.master.Send(link.Kill{Framework: mesos.FrameworkID{Value: "F0"}, Task: mesos.TaskID{Value: "t"}})
	c.told(mesos.TASK_KILLED)
	if exited := next[link.ExecutorExited](c); exited.Status != 0 {
		t.Errorf("the container ended with %d", exited.Status)
	}
}

// Another version takes over the session and the task, with the options of the
// previous one. Neither the agent nor the task is affected.
func TestUpgradeUnderMesos(t *testing.T) {
	own := filepath.Join(t.TempDir(), "dewar-executor")
	install := func(program string) {
		t.Helper()
		if err := errors.Join(os.WriteFile(own+".new", []byte(content(t, program)), 0o755), os.Rename(own+".new", own)); err != nil {
			t.Fatal(err)
		}
	}
	install(programs.Path(t, "test/older/dewar-executor"))
	c := launch(t, own, "exec sleep 1000", "--stop-timeout", "30s")
	c.told(mesos.TASK_STARTING)
	c.told(mesos.TASK_RUNNING)
	dir := c.dir()
	for _, program := range []string{"dewar-executor", "test/older/dewar-executor"} {
		install(programs.Path(t, program))
		before := c.holder(dir.Lock())
		var said control.Upgraded
		if err := control.Do(t.Context(), dir, control.PathUpgrade, control.Upgrade{}, &said); err != nil || said.To == "" {
			t.Fatalf("the upgrade is answered %+v, %v", said, err)
		}
		c.until("another brain answers", func() bool {
			var now control.Status
			err := control.Do(t.Context(), dir, control.PathStatus, nil, &now)
			return err == nil && now.Pid != before && now.Version == said.To
		})
		c.until("the agent hears it", func() bool { // an earlier KILL would be lost, as with Mesos
			text, err := control.Fetch(t.Context(), dir, control.PathMetrics, nil)
			return err == nil && regexp.MustCompile(`(?m)^dewar_agent_connected\{.*\} 1$`).Match(text)
		})
	}
	c.master.Send(link.Kill{Framework: mesos.FrameworkID{Value: "F0"}, Task: mesos.TaskID{Value: "t"}})
	c.told(mesos.TASK_KILLED)
	if exited := next[link.ExecutorExited](c); exited.Status != 0 {
		t.Errorf("the container ended with %d: %s", exited.Status, c.read(dir.BrainLog()))
	}
}

// memory returns a process' private memory, and its proportional set size, in kB.
func (c *world) memory(pid int) (own, pss int) {
	c.Helper()
	for line := range strings.Lines(c.read("/proc/" + strconv.Itoa(pid) + "/smaps_rollup")) {
		switch f := strings.Fields(line); f[0] {
		case "Anonymous:":
			own, _ = strconv.Atoi(f[1])
		case "Pss:":
			pss, _ = strconv.Atoi(f[1])
		}
	}
	return own, pss
}

// If the container's first process is killed, all other processes are killed, too,
// including those with a session of their own, and the framework is told that the task
// has ended.
func TestShimKilledUnderMesos(t *testing.T) {
	c := launch(t, programs.Path(t, "dewar-executor"), "setsid sh -c 'echo $$ > pid; exec sleep 1000' & exec sleep 1000")
	c.told(mesos.TASK_STARTING)
	c.told(mesos.TASK_RUNNING)
	dir := c.dir()
	var stray int
	c.until("the task has a stray", func() bool {
		text, err := os.ReadFile(dir.Sandbox() + "/pid")
		stray, _ = strconv.Atoi(strings.TrimSpace(string(text)))
		return err == nil && stray != 0
	})
	brain := c.holder(dir.Lock())
	if err := syscall.Kill(c.holder(dir.ShimLock()), syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	for told := false; !told; { // the end of the executor may be reported before or after it
		u, is := next[link.Message](c).(link.Update)
		if told = is; is && *u.Status.State != mesos.TASK_LOST && *u.Status.State != mesos.TASK_FAILED {
			t.Errorf("the framework hears of %s: %s", u.Status.State, u.Status.GetMessage())
		}
	}
	c.until("nothing of it lives", func() bool {
		for _, pid := range []int{stray, brain} {
			if s, err := shim.ReadStat(pid); err == nil && !s.Dead() {
				return false
			}
		}
		return true
	})
}

// until polls for something that sends no notification.
func (c *world) until(what string, is func() bool) {
	c.Helper()
	for end := time.Now().Add(patience); !is(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			c.Fatalf("in vain waited until %s", what)
		}
	}
}
