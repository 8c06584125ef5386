package machine

import (
	"fmt"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// drawCheck draws a check.
func drawCheck(t *rapid.T, name string, role task.Role, actions ...task.Action) task.Check {
	c := task.DefaultCheck()
	c.Name, c.Role, c.Action, c.Interval = name, role, drawOne(t, "action", actions), 1e9
	c.InitialInterval = task.Duration(draw(t, "grace", 0, 2)) * 1e9
	c.MaxConsecutiveFailures, c.MinConsecutiveSuccesses = draw(t, "failures", 0, 2), draw(t, "successes", 1, 2)
	c.MaxInconclusive, c.InconclusiveFor = draw(t, "max_inconclusive", 1, 3), 2e9
	return c
}

// drawChecks draws the checks of a process.
func drawChecks(t *rapid.T) []task.Check {
	var checks []task.Check
	if draw(t, "liveness", 0, 2) == 0 {
		checks = append(checks, drawCheck(t, "live", task.Liveness, task.Restart, task.Restart, task.NoAction, task.FailTask))
	}
	if draw(t, "readiness", 0, 2) == 0 {
		checks = append(checks, drawCheck(t, "ready", task.Readiness, task.NoAction))
	}
	if draw(t, "startup", 0, 4) == 0 {
		checks = append(checks, drawCheck(t, "up", task.Startup, task.Restart, task.NoAction))
	}
	return checks
}

// probe reports results for one of the active checks.
func (w *world) probe() {
	active := w.m.ActiveChecks()
	if want := newReference(w.task, w.entries, w.m.diskFull).activeChecks(); !reflect.DeepEqual(active, want) {
		w.t.Fatalf("the machine's active checks are\n%v, the reference's\n%v\nafter\n%s", active, want, w.dumpJournal())
	}
	if len(active) == 0 {
		return
	}
	a := drawOne(w.t, "probed check", active)
	id, run := a.CheckID, a.Run
	outcome := drawOne(w.t, "outcome", []judge.Outcome{judge.OK, judge.OK, judge.OK, judge.OK, judge.Fail, judge.Fail, judge.Inconclusive, judge.Snoozed})
	if draw(w.t, "wrong", 0, 100) == 0 {
		outcome = judge.Misconfigured
	}
	for range draw(w.t, "times", 1, 4) {
		w.buffered[a] = append(w.buffered[a], ProbeResult{At: w.instant(), Outcome: outcome, Reason: "r"})
		if stale := w.acceptsStaleResult(id, run); stale {
			w.t.Fatalf("a result of %s from a run before %d was recorded", id, run)
		}
		if r, ok := w.m.EvaluateResults(id, run, w.buffered[a]...); ok {
			delete(w.buffered, a)
			w.write(r)
			w.settle()
		}
	}
}

// checkActiveChecksVersion checks that the result of ActiveChecks changes only if ActiveChecksVersion does.
func (w *world) checkActiveChecksVersion() {
	if n, requested := w.m.ActiveChecksVersion(), w.m.ActiveChecks(); n != w.checksVersion || w.replaced {
		w.checksVersion, w.activeChecks, w.replaced = n, requested, false
	} else if !reflect.DeepEqual(requested, w.activeChecks) {
		w.t.Fatalf("ActiveChecksVersion stayed %d, but the active checks are\n%v, not\n%v\nafter\n%s", n, requested, w.activeChecks, w.dumpJournal())
	}
}

// acceptsStaleResult reports whether the machine accepts a result for an earlier run, which it
// must not.
func (w *world) acceptsStaleResult(id CheckID, run int) bool {
	if run == 0 {
		return false
	}
	_, ok := w.m.EvaluateResults(id, run-1, ProbeResult{At: w.instant(), Outcome: judge.Fail})
	return ok
}

// snooze requests a snooze or an unsnooze.
func (w *world) snooze() {
	id := CheckID{}
	p := drawOne(w.t, "process", append([]task.Process{{}}, w.task.Processes...))
	if len(p.Checks) > 0 {
		id.Process = p.Name
		id.Check = drawOne(w.t, "check", []string{"", p.Checks[0].Name})
	}
	var r Record = Unsnoozed{Process: id.Process, Check: id.Check, By: "p"}
	if draw(w.t, "unsnooze", 0, 2) > 0 {
		r = Snoozed{Process: id.Process, Check: id.Check, Until: Instant{Boot: w.now + int64(draw(w.t, "for", 1, 9))*1e9}, By: "p", Reason: "r"}
	}
	if d, err := w.m.HandleRequest(r); err == nil {
		w.write(d.Record)
	}
}

// drawHealthDependentTask draws a task of daemons that depend on each other's health, and lose it often.
func drawHealthDependentTask(t *rapid.T) task.Task {
	def := task.Task{Name: "t", FinalizationWait: 5e9}
	for i := range draw(t, "processes", 2, 4) {
		p := task.DefaultProcess()
		p.Name, p.Daemon, p.MaxFailures, p.MinDuration = fmt.Sprintf("p%d", i), true, 0, 0
		p.ReadyTimeout, p.StopTimeout = task.Duration(draw(t, "ready_timeout", 0, 15))*1e9, 2e9
		p.Checks = []task.Check{drawCheck(t, "live", task.Liveness, task.Restart, task.NoAction)}
		p.Checks[0].InitialInterval, p.Checks[0].MinConsecutiveSuccesses = 0, 1
		for j := range i {
			if draw(t, "edge", 0, 2) > 0 {
				when := drawOne(t, "when", []task.When{task.WhenReady, task.WhenHealthy, task.WhenHealthy})
				p.After = append(p.After, task.Edge{Process: fmt.Sprintf("p%d", j), When: when, OnLost: drawOne(t, "on_lost", []task.OnLost{task.LostIgnore, task.LostStop, task.LostRestart, task.LostRestart})})
			}
		}
		def.Processes = append(def.Processes, p)
	}
	return def
}

// This is TestProperties for tasks in which nearly everything depends on checks.
func TestCheckProperties(t *testing.T) {
	needs.Time(t)
	for range 2 * soak.Times(t, 1) {
		rapid.Check(t, func(t *rapid.T) { simulate(t, drawHealthDependentTask(t), 150).finish() })
	}
}

// drawCheckRecord draws a record about checks that may or may not be valid.
func drawCheckRecord(t *rapid.T, id task.RunID, boot int64) Record {
	check := CheckID{drawOne(t, "process", []string{id.Process, id.Process, ""}), drawOne(t, "check", []string{"live", "ready", "up", "health", ""})}
	switch draw(t, "record of checks", 0, 3) {
	case 0:
		return Snoozed{Process: check.Process, Check: check.Check, Until: Instant{Boot: boot}}
	case 1:
		return Unsnoozed{Process: check.Process, Check: check.Check, By: drawOne(t, "by", []string{"", "p"})}
	}
	r := Probed{CheckID: check, Run: id.Run, State: judge.State{
		Verdict: drawOne(t, "verdict", []judge.Verdict{judge.Starting, judge.Healthy, judge.Unhealthy, "x"}), Failures: draw(t, "failed", -1, 3)}}
	for range draw(t, "probes", 0, 12) {
		r.Results = append(r.Results, ProbeResult{At: Instant{Boot: boot}, Outcome: drawOne(t, "outcome", []judge.Outcome{judge.OK, judge.Fail, judge.Misconfigured, "x"})})
	}
	return r
}
