package machine

import (
	"fmt"
	"strings"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
)

// checkViews returns the states of all given checks, including those that have no answer
// yet.
func checkViews(checks []check, states []CheckState) []CheckState {
	var all []CheckState
	for _, c := range checks {
		if s := stateOf(states, c.def.Name); s != nil {
			all = append(all, *s)
		} else {
			all = append(all, CheckState{Name: c.def.Name})
		}
	}
	return all
}

// checks describes the checks that are not passing: those of a process and one of its runs,
// or the task's own if p is nil.
func (w *why) checks(p *process, run *Run) {
	process, checks, states := "", w.m.checks, w.m.Checks
	if p != nil {
		process, checks, states = p.def.Name, p.checks, run.Checks
	}
	for _, s := range checkViews(checks, states) {
		id := CheckID{process, s.Name}
		if s.Judged.Verdict != judge.Unhealthy && s.Judged.Failures == 0 && s.Judged.Doubts == 0 && !s.failsInGrace() {
			continue
		}
		w.say("%s", w.describeCheck(id, &s))
	}
}

// failsInGrace says that the check has never passed and that its last answer was a failure,
// which may not count yet.
func (s *CheckState) failsInGrace() bool {
	n := len(s.Answers)
	return s.Judged.Verdict == judge.Starting && n > 0 && s.Answers[n-1].Outcome == judge.Fail
}

// describeCheck describes the state of a check: "check web/readiness has been unhealthy for 12s:
// it failed 3 times in a row; the last answer: connection refused".
func (w *why) describeCheck(id CheckID, s *CheckState) string {
	said := "check " + id.String()
	switch s.Judged.Verdict {
	case judge.Starting:
		said += " is starting"
	default:
		said += fmt.Sprintf(" has been %s for %s", s.Judged.Verdict, short(max(0, time.Duration(w.now-s.Since.Boot))))
	}
	switch {
	case s.Why != "":
		said += ": " + s.Why
	case s.Judged.Failures > 0:
		said += ", and has failed " + plural(s.Judged.Failures, "time", "times") + " in a row"
	case s.failsInGrace():
		said += ", and fails, which does not count yet"
	case s.Judged.Doubts > 0:
		said += ", and was inconclusive " + plural(s.Judged.Doubts, "time", "times")
	}
	if n := len(s.Answers); n > 0 && s.Answers[n-1].Reason != "" {
		said += "; the last answer: " + s.Answers[n-1].Said()
	}
	return said
}

// snoozes says which checks of a process are snoozed and by whom; p is nil for all of the
// task.
func (w *why) snoozes(p *process) {
	for _, s := range w.m.Snoozes {
		if p != nil && !p.snoozedBy(s) {
			continue
		}
		what := "all checks are"
		switch {
		case s.Check != "":
			what = "check " + CheckID{s.Process, s.Check}.String() + " is"
		case s.Process != "":
			what = "all checks of " + named(s.Process) + " are"
		}
		w.say("%s snoozed for %s more by %s: %s", what, short(max(0, time.Duration(s.Until.Boot-w.now))), s.By, s.Reason)
	}
	if reason := w.m.snoozeFileReason(); reason != "" {
		w.say("all checks are snoozed: %s", reason)
	}
}

// snoozeFileReason returns the reason for which checks are snoozed by a file and not by a request;
// "" if there is none.
func (m *Machine) snoozeFileReason() string {
	of := func(states []CheckState) string {
		for i := range states {
			if s := &states[i]; s.lastSnoozed() && s.Answers[len(s.Answers)-1].Reason != "" {
				return s.Answers[len(s.Answers)-1].Reason
			}
		}
		return ""
	}
	reason := of(m.Checks)
	for _, i := range m.watched {
		if run := m.procs[i].live(); reason == "" && run != nil {
			reason = of(run.Checks)
		}
	}
	return reason
}

// notHealthy lists the checks that a live run has not passed: "db/up is starting, db/ready
// is unhealthy".
func (p *process) notHealthy(run *Run) string {
	var said []string
	for _, s := range checkViews(p.checks, run.Checks) {
		switch id := (CheckID{p.def.Name, s.Name}); s.Judged.Verdict {
		case judge.Starting:
			said = append(said, id.String()+" is starting")
		case judge.Unhealthy:
			said = append(said, id.String()+" is unhealthy")
		}
	}
	return strings.Join(said, ", ")
}
