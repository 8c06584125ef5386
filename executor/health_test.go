package executor

import (
	"context"
	"errors"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/zookeeper"
)

// launchAssignment launches a Dewar task as t1.
func (f *fixture) launchAssignment(a task.Assignment) {
	f.Helper()
	data, err := a.Encode()
	if err != nil {
		f.Fatal(err)
	}
	f.launch("t1", "", func(i *mesos.TaskInfo) { i.Command, i.Data = nil, data })
}

// assignment returns a task of processes with default settings, given as names and command lines.
func assignment(namesAndCommands ...string) task.Assignment {
	a := task.Assignment{Task: task.DefaultTask()}
	for i := 0; i < len(namesAndCommands); i += 2 {
		p := task.DefaultProcess()
		p.Name, p.Cmdline = namesAndCommands[i], namesAndCommands[i+1]
		a.Task.Processes = append(a.Task.Processes, p)
	}
	return a
}

// summaryOf returns the summary in an update, or the zero value.
func summaryOf(s mesos.TaskStatus) (summary health.Summary) {
	for _, l := range s.GetLabels().GetLabels() {
		if l.Key == health.Label {
			summary, _ = health.Decode(l.GetValue())
		}
	}
	return summary
}

func (f *fixture) waitForSummary(what string, ok func(health.Summary) bool) {
	f.Helper()
	f.waitFor(what, func() bool { return len(f.updates) > 0 && ok(summaryOf(f.updates[len(f.updates)-1])) })
}

func TestTerminalUpdateQuotesBothStreams(t *testing.T) {
	needs.AnyUser(t)
	for name, c := range map[string]struct{ cmdline, message, output string }{
		"stdout only": {
			cmdline: "echo first; echo no config; exit 1",
			message: `); last line of stdout: "no config"`,
			output:  "no config",
		},
		"both streams": {
			cmdline: "echo no config >&2; echo goodbye; exit 1",
			message: `last line of stderr: "no config"; last line of stdout: "goodbye"`,
			output:  "stderr: no config | stdout: goodbye",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.start()
			f.waitForSubscriptions(1)
			f.launchAssignment(assignment("app", c.cmdline))
			end := f.waitForState("t1", mesos.TASK_FAILED)
			if got := end.GetMessage(); !strings.HasSuffix(got, c.message) {
				t.Errorf("message = %q, want suffix %q", got, c.message)
			}
			s := summaryOf(end)
			if s.LastFailure.Value().Output != c.output {
				t.Errorf("LastFailure.Output = %q, want %q", s.LastFailure.Value().Output, c.output)
			}
			if s.Failures != 1 {
				t.Errorf("Failures = %v, want 1", s.Failures)
			}
			if s.HostFault {
				t.Error("HostFault = true, want false")
			}
			f.waitForExit()
		})
	}
}

func TestLostShimIsHostFault(t *testing.T) {
	f := newFixture(t)
	f.start()
	f.waitForSubscriptions(1)
	f.launchAssignment(assignment("app", "exec sleep 1000"))
	f.waitForState("t1", mesos.TASK_RUNNING)
	if err := f.shim.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if s := summaryOf(f.waitForState("t1", mesos.TASK_LOST)); !s.HostFault || s.Failures != 0 {
		t.Errorf("the summary is %+v", s)
	}
	f.eventually("the executor has removed its cgroups and exited", func() bool { return len(f.processes()) == 0 })
}

func TestPullErrorsAreClassified(t *testing.T) {
	for script, want := range map[string]bool{
		`kill -9 $$`: true,
		`echo '{"transient":true}'; echo unavailable >&2; exit 111`: true,
		`echo no such image >&2; exit 111`:                          false,
	} {
		program := filepath.Join(t.TempDir(), "dewar-image")
		if err := os.WriteFile(program, []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
		_, err := useImage(context.Background(), program, "web:1")
		if got := errors.As(err, new(transientPullError)); err == nil || got != want {
			t.Errorf("%s: got %v (transient: %t), want transient: %t", script, err, got, want)
		}
	}
}

// A task stays in its ServerSet while its log shipper crashes, and leaves it when its server is down.
func TestAnnouncerFollowsListed(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	server := zookeeper.Shared(t)
	c, events, err := zk.Connect([]string{server.Addr}, 10*time.Second, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		c.Close()
		for range events {
		}
	}()
	self, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	members := func() int {
		nodes, _, err := c.Children("/aurora/" + self.Username + "/test/listed")
		if err != nil && !errors.Is(err, zk.ErrNoNode) {
			t.Fatal(err)
		}
		return len(nodes)
	}
	a := assignment("web", ": {{thermos.ports[http]}}; echo $$ >pid; exec sleep 1000", "shipper", "exit 1", "worker", "exec sleep 1000")
	a.Job, a.Ports = task.JobKey{Cluster: "c", Role: self.Username, Environment: "test", Name: "listed"}, map[string]int{"http": 31000}
	a.Task.Announce = &task.Announce{PrimaryPort: "http"}
	for i, pause := range []time.Duration{time.Hour, 100 * time.Millisecond} {
		p := &a.Task.Processes[i]
		p.Daemon, p.MaxFailures, p.MinDuration = true, 0, task.Duration(pause)
	}
	f := newFixture(t, "ZOOKEEPER="+server.Addr)
	f.start()
	f.waitForSubscriptions(1)
	f.launchAssignment(a)

	f.waitForSummary("the task is degraded", func(s health.Summary) bool { return s.Listed && s.CrashLoop == "shipper" })
	f.eventually("the task is announced", func() bool { return members() == 1 && strings.HasSuffix(f.readFile("sandbox/pid"), "\n") })
	pid, err := strconv.Atoi(strings.TrimSpace(f.readFile("sandbox/pid")))
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	f.eventually("the task is no longer announced", func() bool { return members() == 0 })
	f.waitForSummary("the task is not listed", func(s health.Summary) bool { return !s.Listed })
	f.kill("t1", time.Minute)
	f.waitForExit()
}
