package mesos

import (
	"slices"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A task that cannot run fails promptly with a message, and the executor exits. The cases are
// those in which the Thermos executor could fail, and a few more.
func TestInvalidTasksFail(t *testing.T) {
	needs.Root(t) // only root can run tasks as other users
	f := newFixture(t)
	validTask := func(id string) mesos.TaskInfo { return f.task(id, process("p", f.recordRun(id, "p")+"sleep 1000")) }
	for id, c := range map[string]struct {
		change func(*mesos.TaskInfo)
		says   string
	}{
		"garbage": {func(i *mesos.TaskInfo) { i.Data = []byte("{") }, "read the assignment"},
		"future":  {func(i *mesos.TaskInfo) { i.Data = []byte(`{"version":99}`) }, "version 99"},
		"empty":   {func(i *mesos.TaskInfo) { i.Data = nil }, ""},
		"unbound": {func(i *mesos.TaskInfo) { *i = f.task("unbound", process("p", "echo {{profile.x}}")) }, "profile.x"},
		"portless": {func(i *mesos.TaskInfo) {
			*i = f.task("portless", process("p", "echo {{thermos.ports[http]}}"))
		}, "http"},
		"nobody": {func(i *mesos.TaskInfo) {
			p := process("p", "true")
			p.User = "nobody-of-that-name"
			*i = f.task("nobody", p)
		}, "nobody-of-that-name"},
		"no-program": {func(i *mesos.TaskInfo) {
			p := task.DefaultProcess()
			p.Name, p.Argv = "p", []string{"/nonexistent/server"}
			*i = f.task("no-program", p)
		}, "/nonexistent/server"},
	} {
		t.Run(id, func(t *testing.T) {
			info := validTask(id)
			c.change(&info)
			start := time.Now()
			f.launch(info)
			s := f.waitForState(id, mesos.TASK_FAILED, 20*time.Second)
			if !strings.Contains(s.GetMessage(), c.says) || s.GetMessage() == "" {
				t.Errorf("got message %q, want it to contain %q", s.GetMessage(), c.says)
			}
			isMarked := slices.ContainsFunc(s.GetLabels().GetLabels(), func(l mesos.Label) bool { return l.Key == health.UnsupportedFormatLabel })
			if want := id == "future"; isMarked != want {
				t.Errorf("has the label %s: got %t, want %t", health.UnsupportedFormatLabel, isMarked, want)
			}
			if runs := f.ledger(id, "p"); len(runs) > 0 {
				t.Errorf("got runs %v, want none", runs)
			}
			f.waitForExit("x-"+id, 20*time.Second)
			t.Logf("after %s: %s", time.Since(start).Round(time.Millisecond), s.GetMessage())
		})
	}
}

// waitForExit waits until an executor's container has exited.
func (f *fixture) waitForExit(executor string, timeout time.Duration) {
	f.t.Helper()
	f.waitForEvent("the exit of "+executor, timeout, func() bool {
		for _, f := range f.failures {
			if f.ExecutorID != nil && f.ExecutorID.Value == executor {
				return true
			}
		}
		return false
	})
}

// An executor runs only one task. A second one is rejected, and the first is unaffected.
func TestSecondTask(t *testing.T) {
	f := newFixture(t)
	f.launch(f.task("first", process("p", f.recordRun("first", "p")+"sleep 1000")))
	f.waitForState("first", mesos.TASK_RUNNING, 30*time.Second)
	f.waitForRun("first", "p")
	second := f.task("second", process("p", f.recordRun("second", "p")+"sleep 1000"))
	second.Executor = f.executor("x-first")
	f.launch(second)
	s := f.waitForState("second", mesos.TASK_FAILED, 20*time.Second)
	if !strings.Contains(s.GetMessage(), "first") {
		t.Errorf("the message does not name the running task: %s", s.GetMessage())
	}
	if len(f.liveProcesses()) != 1 || len(f.ledger("second", "p")) > 0 {
		t.Errorf("got live processes %v and runs %v of the second task, want one and none", f.liveProcesses(), f.ledger("second", "p"))
	}
	f.kill("first", time.Second)
	f.waitForState("first", mesos.TASK_KILLED, 20*time.Second)
	if want := []mesos.TaskState{mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLED}; !slices.Equal(f.states("first"), want) {
		t.Errorf("first task: got states %v", f.states("first"))
	}
}

// A KILL immediately follows the LAUNCH. The task is either not started or killed, and the
// scheduler gets TASK_KILLED.
func TestKillRightAfterLaunch(t *testing.T) {
	f := newFixture(t)
	f.launch(f.task("t", process("p", f.recordRun("t", "p")+"sleep 1000")))
	for range 100 { // whatever state the task is in
		f.kill("t", 0)
		time.Sleep(2 * time.Millisecond)
	}
	f.waitForState("t", mesos.TASK_KILLED, 20*time.Second)
	states := f.states("t")
	if first := slices.IndexFunc(states, isTerminal); states[first] != mesos.TASK_KILLED { // later KILLs get TASK_UNKNOWN
		t.Errorf("got states %v, want TASK_KILLED last", states[:first+1])
	}
	if left := f.liveProcesses(); len(left) > 0 {
		t.Errorf("processes %v are alive after TASK_KILLED", left)
	}
}
