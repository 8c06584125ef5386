package machine

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

type failer interface {
	Helper()
	Fatal(...any)
}

// newCheckedMachine returns a task with one running process, a check of that process, and one of the
// task.
func newCheckedMachine(t failer, edit func(processCheck, globalCheck *task.Check)) (task.Task, *Machine) {
	t.Helper()
	p := task.DefaultProcess()
	p.Name, p.MinDuration = "web", 0
	processCheck, globalCheck := task.DefaultCheck(), task.DefaultCheck()
	processCheck.Name, processCheck.Action, processCheck.InitialInterval = "live", task.Restart, 0
	globalCheck.Name, globalCheck.Action, globalCheck.InitialInterval = "health", task.FailTask, 0
	edit(&processCheck, &globalCheck)
	p.Checks = []task.Check{processCheck}
	def := task.Task{Name: "t", MaxFailures: 1, Check: &globalCheck, Processes: []task.Process{p}}
	m := New(def)
	mustApply(t, m, 1, Created{Format: 1}, Attached{BootID: "b"}, Forking{web(0)}, Started{RunID: web(0), Pid: 1})
	return def, m
}

func web(run int) task.RunID { return task.RunID{Process: "web", Run: run} }

func mustApply(t failer, m *Machine, boot int64, records ...Record) {
	t.Helper()
	for _, r := range records {
		if err := m.Apply(Instant{Boot: boot}, r); err != nil {
			t.Fatal(err)
		}
	}
}

func resultAt(boot int64, o judge.Outcome) ProbeResult {
	a := ProbeResult{At: Instant{Boot: boot}, Outcome: o}
	if o != judge.OK {
		a.Reason = "r"
	}
	return a
}

var (
	webLive   = CheckID{"web", "live"}
	taskCheck = CheckID{"", "health"}
)

// A check may fail for days without an action. That is recorded once, and then in batches of
// ten results.
func TestUnhealthyIsRecordedOnce(t *testing.T) {
	_, m := newCheckedMachine(t, func(own, _ *task.Check) { own.Action = task.NoAction })
	var buffered []ProbeResult
	records := 0
	for i := range 101 {
		buffered = append(buffered, resultAt(int64(i+2), judge.Fail))
		if r, ok := m.EvaluateResults(webLive, 0, buffered...); ok {
			mustApply(t, m, int64(i+2), r)
			records, buffered = records+1, nil
		}
	}
	if records != 11 {
		t.Errorf("101 failures produced %d records, want 1 plus 10 batches of 10", records)
	}
	if d := m.Decide(Instant{Boot: 200}); len(d) > 0 {
		t.Errorf("a check with action none caused %v", d)
	}
	r, ok := m.EvaluateResults(webLive, 0, resultAt(300, judge.OK))
	if !ok || r.State.Verdict != judge.Healthy {
		t.Errorf("the next success returned %+v, %v", r, ok)
	}
}

// A misconfigured check fails the task at once, even if it was unhealthy before and has no
// action.
func TestMisconfiguredWhileUnhealthy(t *testing.T) {
	_, m := newCheckedMachine(t, func(own, _ *task.Check) { own.Action = task.NoAction })
	r, ok := m.EvaluateResults(webLive, 0, resultAt(2, judge.Fail))
	if !ok {
		t.Fatal("the failure was not recorded")
	}
	mustApply(t, m, 2, r)
	misconfigured := resultAt(3, judge.Misconfigured)
	misconfigured.Reason = "there is no port health"
	if r, ok = m.EvaluateResults(webLive, 0, misconfigured, resultAt(4, judge.OK)); !ok || len(r.Results) != 1 {
		t.Fatalf("got %+v, %v", r, ok)
	}
	mustApply(t, m, 4, r)
	d := m.Decide(Instant{Boot: 4})
	if len(d) != 1 {
		t.Fatalf("unexpected decisions: %v", d)
	}
	c, _ := d[0].Record.(Cleaning)
	if want := "check web/live is misconfigured: there is no port health"; c.Result != Failed || c.Reason != want {
		t.Errorf("got %+v, want FAILED: %s", c, want)
	}
}

// A result that arrives after a user has snoozed the check is ignored, also after the snooze.
// An earlier result counts.
func TestInFlightResultsWhenSnoozed(t *testing.T) {
	_, m := newCheckedMachine(t, func(own, _ *task.Check) { own.MaxConsecutiveFailures = 1 })
	r, _ := m.EvaluateResults(webLive, 0, resultAt(2, judge.Fail))
	mustApply(t, m, 2, r, Snoozed{Process: "web", Until: Instant{Boot: 100}, By: "p", Reason: "r"})
	if r, ok := m.EvaluateResults(taskCheck, 0, resultAt(3, judge.Fail)); !ok || r.State.Verdict != judge.Unhealthy {
		t.Errorf("a check that is not snoozed returned %+v, %v", r, ok)
	}
	r, ok := m.EvaluateResults(webLive, 0, resultAt(3, judge.Fail))
	if !ok {
		t.Fatal("during the snooze: EvaluateResults returned no record, want one")
	}
	if r.State.Failures != 1 {
		t.Fatalf("during the snooze: State.Failures = %v, want 1", r.State.Failures)
	}
	if r.Results[0].Outcome != judge.Snoozed {
		t.Fatalf("during the snooze: Results[0].Outcome = %v, want %v", r.Results[0].Outcome, judge.Snoozed)
	}
	mustApply(t, m, 3, r, Unsnoozed{Process: "web", By: "p"})
	if r, _ = m.EvaluateResults(webLive, 0, resultAt(4, judge.Fail)); r.State.Verdict != judge.Unhealthy {
		t.Errorf("after the snooze the state is %+v: the earlier failure was lost", r.State)
	}
}

// Results are ignored while the task is paused, and for a run that has ended.
func TestIgnoredResults(t *testing.T) {
	_, m := newCheckedMachine(t, func(_, _ *task.Check) {})
	assertIgnored := func(when string, id CheckID, run int) {
		t.Helper()
		if r, ok := m.EvaluateResults(id, run, resultAt(9, judge.Fail)); ok {
			t.Errorf("%s: a result was recorded: %+v", when, r)
		}
	}
	mustApply(t, m, 2, PauseRequested{"p"})
	assertIgnored("while the task is paused", webLive, 0)
	assertIgnored("while the task is paused", taskCheck, 0)
	mustApply(t, m, 3, UnpauseRequested{"p"})
	assertIgnored("for a future run", webLive, 1)
	mustApply(t, m, 4, Ended{RunID: web(0), State: RunKilled})
	assertIgnored("for a run that has exited", webLive, 0)
	mustApply(t, m, 5, Forking{web(1)})
	assertIgnored("before the run is started", webLive, 1)
	mustApply(t, m, 6, Started{RunID: web(1), Pid: 1})
	assertIgnored("for the previous run", webLive, 0)
	assertIgnored("for an unknown check", CheckID{"web", "x"}, 1)
	if _, ok := m.EvaluateResults(webLive, 1, resultAt(9, judge.Fail)); !ok {
		t.Error("no result was recorded for the live run")
	}
	mustApply(t, m, 7, RestartRequested{"web", "p"}, Stopping{RunID: web(1), Cause: CauseRestart, Signal: "TERM", Deadline: 9e9})
	assertIgnored("for a run that is being stopped", webLive, 1)
	mustApply(t, m, 8, KillRequested{Grace: 1e9})
	assertIgnored("for a task that is being killed", taskCheck, 0)
}

// After a reboot every process restarts, and so does the task's own check: its grace period
// begins again.
func TestTaskCheckResetsAfterReboot(t *testing.T) {
	_, m := newCheckedMachine(t, func(_, whole *task.Check) { whole.InitialInterval = whole.Interval })
	for i := range 2 {
		r, ok := m.EvaluateResults(taskCheck, 0, resultAt(int64(i+2), judge.OK))
		if !ok {
			break
		}
		mustApply(t, m, int64(i+2), r)
	}
	mustApply(t, m, 5, Attached{BootID: "c"}, Ended{RunID: web(0), State: RunLost}, Forking{web(1)}, Started{RunID: web(1), Pid: 2})
	s := m.State().Checks[0]
	if s.Judged != (judge.State{}) {
		t.Errorf("after the reboot: Judged = %+v, want the zero value", s.Judged)
	}
	if s.Since != (Instant{}) {
		t.Errorf("after the reboot: Since = %+v, want the zero value", s.Since)
	}
	if len(s.Results) == 0 {
		t.Error("after the reboot: got no results, want the earlier ones")
	}
	if r, ok := m.EvaluateResults(taskCheck, 0, resultAt(6, judge.Fail)); !ok || r.State.Verdict != judge.Starting {
		t.Errorf("the first failure after the reboot returned %+v, %v", r, ok)
	}
}

// A run that was stopped because it was not ready fails for that reason, even if it sends
// READY=1 before it exits.
func TestReadyTooLate(t *testing.T) {
	p := task.DefaultProcess()
	p.Name, p.ReadyTimeout = "web", 5e9
	q := task.DefaultProcess()
	q.Name, q.After = "late", []task.Edge{{Process: "web", When: task.WhenReady}}
	m := New(task.Task{MaxFailures: 1, Processes: []task.Process{p, q}})
	mustApply(t, m, 1, Created{Format: 1}, Attached{BootID: "b"}, Forking{web(0)}, Started{RunID: web(0), Pid: 1})
	mustApply(t, m, 6e9, Stopping{RunID: web(0), Cause: CauseNotReady, Signal: "TERM", Deadline: 9e9}, Ready{web(0)})
	ended := m.ExitRecord(Instant{Boot: 7e9}, Exit{RunID: web(0), Signal: 15, Signals: []int{15}})
	if ended.State != RunFailed || !strings.HasPrefix(ended.Reason, "not ready within 5") {
		t.Errorf("the run is %s: %q", ended.State, ended.Reason)
	}
}

// A paused process is not stopped because another one has died.
func TestNothingIsLostWhilePaused(t *testing.T) {
	p := task.DefaultProcess()
	p.Name, p.MaxFailures, p.MinDuration = "web", 0, 60e9
	q := task.DefaultProcess()
	q.Name, q.After = "user", []task.Edge{{Process: "web", When: task.WhenReady, OnLost: task.LostStop}}
	m := New(task.Task{MaxFailures: 1, Processes: []task.Process{p, q}})
	user := task.RunID{Process: "user"}
	mustApply(t, m, 1, Created{Format: 1}, Attached{BootID: "b"}, Forking{web(0)}, Started{RunID: web(0), Pid: 1}, Ready{web(0)},
		Forking{user}, Started{RunID: user, Pid: 2}, PauseRequested{"p"}, Ended{RunID: web(0), State: RunFailed, Signal: 9})
	if d := m.Decide(Instant{Boot: 2}); len(d) > 0 {
		t.Fatalf("unexpected decisions while paused: %v", d)
	}
	mustApply(t, m, 3, UnpauseRequested{"p"})
	d := m.Decide(Instant{Boot: 3})
	if len(d) != 1 {
		t.Fatalf("unexpected decisions after unpausing: %v", d)
	}
	if s, _ := d[0].Record.(Stopping); s.RunID != user || s.Cause != CauseDependency {
		t.Errorf("unexpected decisions after unpausing: %+v", d[0])
	}
}

func TestExtraSuccessKeepsGracePeriod(t *testing.T) {
	_, m := newCheckedMachine(t, func(c, _ *task.Check) { c.InitialInterval = 2 * c.Interval })
	id, extra := CheckID{"web", "live"}, resultAt(3, judge.OK)
	extra.Extra = true
	for i, step := range []struct {
		result ProbeResult
		want   judge.Verdict
	}{
		{resultAt(2, judge.Fail), judge.Starting},
		{extra, judge.Healthy},
		{resultAt(4, judge.Fail), judge.Healthy},
		{resultAt(5, judge.Fail), judge.Unhealthy},
	} {
		if passed := m.HasPassed(id, 0); passed != (i > 1) {
			t.Errorf("before result %d, HasPassed is %t", i, passed)
		}
		r, _ := m.EvaluateResults(id, 0, step.result)
		if r.State.Verdict != step.want {
			t.Fatalf("result %d: got verdict %q, want %q", i, r.State.Verdict, step.want)
		}
		mustApply(t, m, step.result.At.Boot, r)
	}
}

// A server that begins to listen, and then hangs, must not be reported as refusing connections.
func TestNewPhaseOfReadinessFailureIsRecorded(t *testing.T) {
	s := newService(t, func(def *task.Task) {
		c := task.DefaultCheck()
		c.Name = webLive.Check
		c.Role = task.Readiness
		c.Action = task.NoAction
		def.Processes[0].Checks = []task.Check{c}
	})
	id := task.RunID{Process: "web"}
	s.record(Forking{id})
	s.record(Started{RunID: id, Pid: 100})
	result := resultAt(600, judge.Fail)
	result.Phase = "connect"
	for range 20 {
		if r, ok := s.EvaluateResults(webLive, 0, result); ok {
			s.record(r)
		}
	}
	if _, ok := s.EvaluateResults(webLive, 0, result); ok {
		t.Error("a repeated failure is not buffered")
	}
	result.Phase = "headers"
	if _, ok := s.EvaluateResults(webLive, 0, result); !ok {
		t.Error("a failure in another phase is buffered")
	}
}
