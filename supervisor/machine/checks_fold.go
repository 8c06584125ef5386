package machine

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// This file applies the records about checks. An unhealthy verdict takes effect in the fold of the
// record that reports it, so that no crash can separate the two. The effect depends on the check's
// action:
//
//	fail_task  sets head.Unhealthy, which ends the ordinary plan as FAILED
//	restart    sets Run.Unhealthy, which stops the run and makes it FAILED;
//	           for the task-level check, it is the same as fail_task
//	none       stops nothing; the verdict still counts for edges, Health and
//	           Condition, and that of a startup check for ActiveChecks
//
// A misconfigured check fails the task, whatever its action, because no restart can repair it.
// That applies only to a check that has never succeeded; see EvaluateResults. Under a restart
// budget, the other effects may wait for permission; see budget.go.
//
// A snooze lets a user debug a process without having it restarted. It covers a check, a process
// or the whole task, and replaces an earlier snooze of exactly that scope. The covered checks keep
// their verdicts. One that is already unhealthy is left out of DeferredVerdicts, and takes no effect
// even if the task holds a grant; see Probed.Suspended.

// validateCheck validates the records about checks. It accepts a Probed for a run that is being
// stopped, because EvaluateResults has already decided that its results count.
func (m *Machine) validateCheck(r Record) error {
	switch r := r.(type) {
	case Probed:
		if !m.hasCheck(r.CheckID) {
			return m.unknownCheckError(r.Process, r.Check)
		}
		if r.Process != "" {
			return m.requireLive(task.RunID{Process: r.Process, Run: r.Run})
		}
	case Snoozed:
		return m.validateSnooze(r.Process, r.Check)
	case Unsnoozed:
		if err := m.validateSnooze(r.Process, r.Check); err != nil {
			return err
		}
		if !slices.ContainsFunc(m.Snoozes, func(s Snooze) bool { return r.cancels(&s) }) {
			return m.notSnoozedError(CheckID{r.Process, r.Check})
		}
	}
	return nil
}

func (m *Machine) validateSnooze(process, name string) error {
	switch {
	case !m.hasChecks:
		return errors.New("the task has no checks")
	case process == "" && name == "":
		return nil
	case name != "" && m.hasCheck(CheckID{process, name}):
		return nil
	case name == "" && len(m.checksOf(process)) > 0:
		return nil
	}
	return m.unknownCheckError(process, name)
}

// checksOf returns the checks of a process, or the task-level checks for "".
func (m *Machine) checksOf(process string) []check {
	if process == "" {
		return m.checks
	}
	if p, _ := m.find(task.RunID{Process: process}); p != nil {
		return p.checks
	}
	return nil
}

func (m *Machine) hasCheck(id CheckID) bool { return m.checkDef(id) != nil }

// checkDef returns the definition of a check, or nil if there is no such check.
func (m *Machine) checkDef(id CheckID) *task.Check {
	checks := m.checksOf(id.Process)
	for i := range checks {
		if checks[i].def.Name == id.Check {
			return &checks[i].def
		}
	}
	return nil
}

func (m *Machine) unknownCheckError(process, name string) error {
	var names []string
	for _, c := range m.checks {
		names = append(names, CheckID{"", c.def.Name}.String())
	}
	for i := range m.procs {
		for _, c := range m.procs[i].checks {
			names = append(names, CheckID{m.procs[i].def.Name, c.def.Name}.String())
		}
	}
	return fmt.Errorf("unknown check %s (available: %s)", CheckID{process, name}, strings.Join(names, ", "))
}

// String returns the check's name as users write it: "web/readiness", or "health" for the
// task-level check.
func (id CheckID) String() string {
	switch {
	case id.Process == "":
		return id.Check
	case id.Check == "":
		return id.Process
	}
	return id.Process + "/" + id.Check
}

// handleSnoozeRequest handles a user's request to snooze or unsnooze checks.
func (m *Machine) handleSnoozeRequest(r Record) (Decision, error) {
	if m.TaskState != Active {
		return Decision{}, m.notActiveError()
	}
	if err := m.validateCheck(r); err != nil {
		return Decision{}, err
	}
	return Decision{Record: r}, nil
}

// foldCheck applies a record about checks.
func (m *Machine) foldCheck(r Record) {
	switch r := r.(type) {
	case Probed:
		m.foldResults(r)
	case Snoozed:
		m.unsnooze(Unsnoozed{Process: r.Process, Check: r.Check})
		m.Snoozes = append(m.Snoozes, Snooze{r, m.at})
		m.reindexAll()
	case Unsnoozed:
		m.unsnooze(r)
		m.reindexAll()
	}
}

func (m *Machine) unsnooze(r Unsnoozed) {
	m.checksVersion++
	var remaining []Snooze
	for _, s := range m.Snoozes {
		if !r.cancels(&s) {
			remaining = append(remaining, s)
		}
	}
	m.Snoozes = remaining
}

func (p *process) snoozedBy(s Snooze) bool {
	return slices.ContainsFunc(p.checks, func(c check) bool { return s.Covers(CheckID{p.def.Name, c.def.Name}) })
}

// cancels reports whether this record ends a snooze. A user's request always has By. A record
// without it, which stands for an expiry or a replacement, ends only the snooze of exactly its
// scope, and so does a request that names a check. Any other request ends all snoozes of the named
// process or, without one, of the task.
func (r *Unsnoozed) cancels(s *Snooze) bool {
	if r.By == "" || r.Check != "" {
		return s.Process == r.Process && s.Check == r.Check
	}
	return r.Process == "" || s.Process == r.Process
}

// notSnoozedError explains why the named snooze cannot be ended: there is none, or the check is
// covered by a snooze of the whole process or task.
func (m *Machine) notSnoozedError(id CheckID) error {
	for _, s := range m.Snoozes {
		switch {
		case !s.Covers(id):
		case s.Process == "":
			return fmt.Errorf("%s is snoozed as part of the whole task: unsnooze the task instead", id)
		default:
			return fmt.Errorf("%s is snoozed as part of process %s: unsnooze the process instead", id, s.Process)
		}
	}
	return errors.New("no matching check is snoozed")
}

// foldResults stores the results and the verdict of a check, and lets the verdict take effect. The
// edges of the process are evaluated again only if they may have changed.
func (m *Machine) foldResults(r Probed) {
	deferred := m.budget().defers(m.checkDef(r.CheckID))
	if r.Process == "" {
		m.Checks = addResults(m.Checks, r, m.at, deferred)
		m.markUnhealthy(r, nil)
		return
	}
	p, run := m.find(task.RunID{Process: r.Process, Run: r.Run})
	prevVerdict := run.verdict(r.Check)
	startupPassed := p.passedStartup(run)
	run.Checks = addResults(run.Checks, r, m.at, deferred)
	m.markUnhealthy(r, run)
	if run.verdict(r.Check) == prevVerdict && run.Unhealthy == nil {
		m.reindex(m.index[r.Process]) // a snoozed result can suspend the run's timeouts
		return
	}
	if startupPassed != p.passedStartup(run) {
		m.checksVersion++
	}
	if run.Healthy == (Instant{}) && p.healthy(run) {
		run.Healthy = m.at
	}
	m.propagateChange(m.index[r.Process])
}

// addResults adds a record to the state of its check, which it appends to states if necessary.
// deferred is true if the check's action must wait for permission.
//
// It changes states in place, because a process may have a thousand checks. Views and snapshots
// therefore require cloneCheckStates.
func addResults(states []CheckState, r Probed, at Instant, deferred bool) []CheckState {
	s := findCheckState(states, r.Check)
	if s == nil {
		states = append(states, CheckState{Name: r.Check})
		s = &states[len(states)-1]
	}
	if r.State.Verdict != s.Judged.Verdict {
		s.Since = at
		s.Why = ""
		s.CountsAsHealthy = deferred && s.Judged.Verdict == judge.Healthy && r.State.Verdict == judge.Unhealthy
	}
	if r.Why != "" {
		s.Why = r.Why
	}
	s.Judged = r.State
	s.keepResults(r.Results)
	for _, a := range r.Results {
		s.Counts.add(a.Outcome)
		s.Counts.Missed += a.Missed
	}
	return states
}

// keepResults appends results, and drops all but the last maxKeptResults. It reuses the slice once that
// is full: allocating one for each record takes a fifth of the time to read a long journal.
func (s *CheckState) keepResults(results []ProbeResult) {
	recent := results[max(0, len(results)-maxKeptResults):]
	older := s.Results[max(0, len(s.Results)+len(recent)-maxKeptResults):]
	if len(s.Results) != maxKeptResults {
		s.Results = slices.Concat(older, recent)
		return
	}
	copy(s.Results, older)
	copy(s.Results[len(older):], recent)
}

// cloneCheckStates returns a copy that later records do not change.
func cloneCheckStates(states []CheckState) []CheckState {
	states = slices.Clone(states)
	for i := range states {
		states[i].Results = slices.Clone(states[i].Results)
	}
	return states
}

// resetVerdicts returns a copy of the task-level check states for use after a reboot. The verdicts
// and the grace period (see checks.go) begin again, and the results are kept for display.
func resetVerdicts(states []CheckState) []CheckState {
	states = slices.Clone(states)
	for i := range states {
		states[i].Judged = judge.State{}
		states[i].Since = Instant{}
		states[i].Why = ""
		states[i].CountsAsHealthy = false
	}
	return states
}

// carryOverCounts returns the check states for the next run of a process: the counters without
// the results.
func carryOverCounts(states []CheckState) []CheckState {
	var next []CheckState
	for _, s := range states {
		next = append(next, CheckState{Name: s.Name, Counts: s.Counts})
	}
	return next
}

func (c *ProbeCounts) add(o judge.Outcome) {
	switch o {
	case judge.OK:
		c.OK++
	case judge.Fail:
		c.Failed++
	case judge.Inconclusive:
		c.Inconclusive++
	case judge.Misconfigured:
		c.Misconfigured++
	case judge.Snoozed:
		c.Snoozed++
	}
}

// markUnhealthy applies the action of a check if the record's verdict is unhealthy, unless the
// action is suspended or must wait for permission. run is nil for the task-level check.
func (m *Machine) markUnhealthy(r Probed, run *Run) {
	if r.State.Verdict != judge.Unhealthy || m.Unhealthy != nil || m.TaskState != Active {
		return
	}
	last := ProbeResult{}
	if n := len(r.Results); n > 0 {
		last = r.Results[n-1]
	}
	verdict := &UnhealthyVerdict{CheckID: r.CheckID, Run: r.Run, Reason: unhealthyReason(r, last), At: m.at}
	switch def := m.checkDef(r.CheckID); {
	case last.Outcome == judge.Misconfigured:
		m.applyVerdict(verdict, task.FailTask, run)
	case !m.budget().defers(def) && !r.Suspended:
		m.applyVerdict(verdict, def.Action, run)
	}
}

// applyVerdict makes an action take effect, unless an earlier verdict has already failed the task
// or restarted the run. run is nil for the task-level check.
func (m *Machine) applyVerdict(verdict *UnhealthyVerdict, action task.Action, run *Run) {
	switch {
	case m.Unhealthy != nil:
	case action == task.FailTask, action == task.Restart && run == nil:
		m.Unhealthy = verdict
		m.checksVersion++
	case action == task.Restart && run.Unhealthy == nil:
		run.Unhealthy = verdict
		for i := range run.Checks {
			run.Checks[i].CountsAsHealthy = false
		}
		m.checksVersion++
	}
}

// unhealthyReason returns the reason of a verdict: "check web/liveness is unhealthy: 3
// consecutive failures; last probe: timed out after 1s".
func unhealthyReason(r Probed, last ProbeResult) string {
	s := "check " + r.CheckID.String() + " is unhealthy"
	if last.Outcome == judge.Misconfigured {
		s = "check " + r.CheckID.String() + " is misconfigured"
		if last.Reason != "" {
			return s + ": " + last.Describe()
		}
		return s
	}
	if r.Why != "" {
		s += ": " + r.Why
	}
	if last.Reason != "" {
		s += "; last probe: " + last.Describe()
	}
	return s
}

// appendExpiredSnoozes adds a record for each snooze that has expired.
func (m *Machine) appendExpiredSnoozes(d []Decision, now int64) []Decision {
	for _, s := range m.Snoozes {
		if s.Until.Boot <= now {
			d = append(d, Decision{Record: Unsnoozed{Process: s.Process, Check: s.Check}})
		}
	}
	return d
}

// nextSnoozeExpiry returns the boot time at which the first snooze expires, 0 if there is none.
func (m *Machine) nextSnoozeExpiry() (first int64) {
	for _, s := range m.Snoozes {
		if expiry := max(past, s.Until.Boot); first == 0 || expiry < first {
			first = expiry
		}
	}
	return first
}
