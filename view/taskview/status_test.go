package taskview

import (
	"errors"
	"io/fs"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// runningState returns a running task that is a minute old.
func runningState() machine.State {
	run := func(n int, s machine.RunState, from, to int64) machine.Run {
		return machine.Run{Run: n, State: s, Forked: seconds(from), Started: seconds(from), Ended: seconds(to)}
	}
	done, tried, live, stopping, killed := run(0, machine.RunSuccess, 1, 3), run(0, machine.RunFailed, 1, 4), run(1, machine.Running, 10, 0), run(0, machine.Running, 10, 0), run(0, machine.RunKilled, 5, 6)
	done.Exit, tried.Exit, tried.Tail = new(0), new(4), "no route\n"
	done.Rusage = machine.Rusage{User: 5e8, System: 5e8, MaxRSS: 3 << 20}
	live.Pid, live.Ready = 123, seconds(11)
	stopping.Stop = &machine.StopState{Cause: machine.CauseRestart, Signal: "TERM"}
	killed.Signal, killed.Orphans = 9, 2
	return machine.State{
		ID: "t", State: machine.Active, Since: seconds(1), Created: seconds(0),
		Counts: machine.Counts{Processes: 7, Waiting: 3, Live: 2, Finished: 1, Failed: 1, Runs: 6},
		Processes: []machine.ProcessState{
			{Name: "migrate", State: machine.RunSuccess, Retired: machine.RetiredFinished, Runs: 1, History: []machine.Run{done}},
			{Name: "web", State: machine.Running, Runs: 2, Failures: 1, History: []machine.Run{tried, live}},
			{Name: "db", State: machine.Running, Runs: 1, History: []machine.Run{stopping}},
			{Name: "fetch", State: machine.RunFailed, Retired: machine.RetiredFailed, Runs: 1, Failures: 1, History: []machine.Run{tried}},
			{Name: "load", State: machine.Waiting, WaitReasons: []string{"waits for web to succeed, which runs (run 1)"}},
			{Name: "again", State: machine.Waiting, Runs: 1, NextStart: 65e9, History: []machine.Run{killed}},
			{Name: "save", State: machine.Waiting, Final: true},
		},
	}
}

func TestStatusText(t *testing.T) {
	v := &taskdir.View{
		ID: "t", Dir: "/tasks/t", State: runningState(), Shim: 10, Supervisor: 11,
		Launch: &task.Launch{Owner: "root", User: "web", SourceFile: "t.yaml", Ports: map[string]int{"http": 80, "admin": 81},
			Job: task.JobKey{Cluster: "c", Role: "web", Environment: "prod", Name: "stack"}, Instance: 3, KnownAs: "web/t", Task: task.Task{Name: "stack"}},
	}
	s := NewStatus(v, time.Unix(60, 0))
	s.Launched = time.Time{} // its text depends on the time zone
	const want = `task t  ACTIVE, for 59s
  fetch failed: exit status 4
directory   /tasks/t
job         c/web/prod/stack, instance 3
Mesos task  "web/t"
ports       admin=81 http=80
PIDs        shim 10, supervisor 11
processes   7: 2 running, 3 waiting, 1 finished, 1 failed; 6 runs

PROCESS  STATE    RUN  FAILURES  PID  TOOK
migrate  SUCCESS  0    0              2s    exit status 0
web      RUNNING  1    1         123  50s   ready
db       RUNNING  0    0              50s   stopping with TERM: restart requested
fetch    FAILED   0    1              3s    exit status 4
load     WAITING  -    0                    waits for web to succeed, which runs (run 1)
again    WAITING  0    0              1s    run 0 KILLED signal 9 (KILL), 2 descendants still running; next run in 5s
save     WAITING  -    0                    final process
`
	if diff := cmp.Diff(want, s.Text(seconds(60))); diff != "" {
		t.Errorf("status mismatch (-want +got):\n%s", diff)
	}
	if s.Name != "stack" || s.User != "web" || len(s.Trouble) != 0 || s.Counts.Runs != 6 {
		t.Errorf("unexpected status %+v", s)
	}
	if got := strings.Join(s.Row(time.Unix(60, 0)), "|"); got != "t|ACTIVE|59s|unhealthy|1|fetch failed: exit status 4; 2 running, 3 waiting, 1 finished, 1 failed" {
		t.Errorf("got row %q", got)
	}
}

func TestStatusOfFinishedTask(t *testing.T) {
	state := runningState()
	state.State, state.Reason = machine.Failed, "fetch failed"
	state.Processes = state.Processes[3:]
	const want = `PROCESS  STATE    RUN  FAILURES  PID  TOOK
fetch    FAILED   0    1              3s    exit status 4
load     WAITING  -    0                    never ran
again    KILLED   0    0              1s    signal 9 (KILL), 2 descendants still running
save     WAITING  -    0                    never ran
`
	state.Processes[1].WaitReasons = nil // as the machine sets it
	got := NewStatus(&taskdir.View{ID: "t", State: state}, time.Unix(60, 0)).Text(seconds(60))
	if _, table, _ := strings.Cut(got, "\n\n"); table != want {
		t.Errorf("table mismatch (-want +got):\n%s", cmp.Diff(want, table))
	}
}

func TestSupervisionProblems(t *testing.T) {
	now := time.Unix(1000, 0)
	failed := machine.State{State: machine.Failed}
	active := machine.State{State: machine.Active}
	failing := &taskdir.CrashLoop{Exit: 2, Count: 3, At: now.Add(-5 * time.Second), Next: now.Add(time.Minute), Stderr: "panic: no luck\n\ngoroutine 1\n\tmain.go:3\n"}
	for _, test := range []struct {
		name string
		view taskdir.View
		want []string // expected substrings, one per problem
	}{
		{"healthy", taskdir.View{State: active, Shim: 1, Supervisor: 2}, nil},
		{"finished", taskdir.View{State: failed, CrashLoop: failing, StopRequest: &taskdir.StopRequest{}}, nil},
		{"orphaned", taskdir.View{State: active}, []string{`neither the shim nor the supervisor is running; run "dewar resume x" or "dewar kill x"`}},
		{"rebooted", taskdir.View{State: active, Rebooted: true}, []string{`the host was rebooted; run "dewar resume x"`}},
		{"quarantined", taskdir.View{State: active, Shim: 1, Quarantine: errors.New("damaged at offset 7")}, []string{`quarantined: damaged at offset 7; the task can only be killed: run "dewar kill x"`}},
		{"another user's", taskdir.View{Quarantine: fs.ErrPermission, Problems: []error{fs.ErrPermission}}, []string{"cannot read another user's task: permission denied"}},
		{"not a task", taskdir.View{Quarantine: taskdir.ErrNotTask}, []string{"not a task: no task.json"}},
		{"failing", taskdir.View{State: active, Shim: 1, CrashLoop: failing}, []string{"last failure 5s ago, retrying in 1m00s; stderr: panic: no luck; see /tasks/x/brain.log"}},
		{"given up", taskdir.View{State: active, CrashLoop: failing, StopRequest: &taskdir.StopRequest{By: "uid 0"}}, []string{
			`neither the shim nor the supervisor is running; run "dewar kill x" to complete the pending kill`,
			"status 2); last failure 5s ago; stderr:", "kill requested by uid 0"}},
		{"agent disconnected", taskdir.View{State: active, Shim: 1, Supervisor: 2, DisconnectedAt: now.Add(-3 * time.Minute)}, []string{"the Mesos agent has been disconnected for 3m00s; the task keeps running"}},
		{"kill pending", taskdir.View{State: active, Shim: 1, StopRequest: &taskdir.StopRequest{By: "uid 0", Grace: time.Minute}}, []string{"kill requested by uid 0, grace period 1m00s"}},
		{"full and torn", taskdir.View{State: machine.State{State: machine.Active, DiskFull: true}, Shim: 1, TornBytes: 9, Problems: []error{errors.New("it is a link")}}, []string{"the disk is full", "(9 bytes)", "it is a link"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			test.view.ID, test.view.Dir = "x", "/tasks/x"
			got := SupervisionProblems(&test.view, now)
			if len(got) != len(test.want) {
				t.Fatalf("got %d problems, want %d: %q", len(got), len(test.want), got)
			}
			for i, want := range test.want {
				if !strings.Contains(got[i], want) {
					t.Errorf("got %q, want it to contain %q", got[i], want)
				}
			}
		})
	}
	failing.Stderr = "some frame\n\tmain.go:3 +0x5\n"
	if got := SupervisionProblems(&taskdir.View{ID: "x", State: active, Shim: 1, CrashLoop: failing}, now); strings.Contains(got[0], "stderr:") {
		t.Errorf("problem quotes part of a stack trace: %q", got)
	}
	for _, loop := range []taskdir.CrashLoop{{Signal: 9, Stderr: "subscribed\n"}, {Error: "no such file", Stderr: "subscribed\n"}} {
		if got := SupervisionProblems(&taskdir.View{ID: "x", State: active, Shim: 1, CrashLoop: &loop}, now); strings.Contains(got[0], "stderr:") {
			t.Errorf("problem quotes an unrelated line: %q", got)
		}
	}
}

func TestRunTable(t *testing.T) {
	rows := strings.Split(RunTable(runningState().Processes, seconds(60)).String(), "\n")
	for i, want := range map[int][]string{
		1: {"migrate/0", "SUCCESS", "2s", "1s", "3.0 MB", "exit status 0"},
		2: {"web/0", "FAILED", "3s", "exit status 4"},
		3: {"web/1", "RUNNING", "50s"},
		4: {"db/0", "sent TERM: restart requested"},
		6: {"again/0", "KILLED", "signal 9 (KILL), 2 descendants still running"},
	} {
		for _, part := range want {
			if !strings.Contains(rows[i], part) {
				t.Errorf("row %d lacks %q: %q", i, part, rows[i])
			}
		}
	}
	if RunTable(nil, seconds(60)) != nil {
		t.Error("RunTable(nil) returned a table, want nil")
	}
}

// A run stopped because the plan completed is shown as stopped, during and after task
// termination.
func TestForDisplayShowsStopped(t *testing.T) {
	ended := func(cause, kill machine.Cause) machine.ProcessState {
		return machine.ProcessState{State: machine.Waiting, History: []machine.Run{{
			State: machine.RunKilled, Signal: 15, Stop: &machine.StopState{Cause: cause}, Kill: kill,
		}}}
	}
	for _, c := range []struct {
		p        machine.ProcessState
		finished bool
		want     machine.RunState
	}{
		{ended(machine.CauseCleanup, ""), false, "stopped"},
		{ended(machine.CauseCleanup, ""), true, "stopped"},
		{ended(machine.CauseCleanup, machine.CauseTimeout), true, machine.RunKilled},
		{ended(machine.CauseKill, ""), true, machine.RunKilled},
		{ended(machine.CauseRestart, ""), false, machine.Waiting},
	} {
		if got := ForDisplay(c.p, c.finished).State; got != c.want {
			t.Errorf("finished: %v, %+v: %s, want %s", c.finished, c.p.History[0], got, c.want)
		}
	}
}
