package machine

import (
	"slices"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// The loop probes checks, but the machine decides which ones, and what their results mean:
//
//	ActiveChecks ─▶ the loop probes them, and buffers the results
//	             ─▶ EvaluateResults ─▶ a Probed record, or nothing yet
//	             ─▶ Apply stores the verdict (checks_fold.go) ─▶ Decide acts on it
//
// A record for every probe would make an idle task write to its disk all the time. So results are
// recorded at once only if they could affect a later verdict, and otherwise in batches. A
// supervisor that dies loses only results that had no effect, never a failure that counts or a
// part of the grace period.
//
// The checks of a process belong to a run, and each run begins without a verdict. The task-level
// check belongs to no run, and uses the run number 0.
//
// Package judge derives the verdict from the outcomes of the probes:
//
//   - OK: min_consecutive_successes in a row make the check healthy.
//   - Fail: max_consecutive_failures + 1 in a row make it unhealthy. Failures are ignored during
//     the grace period, which is the first ⌈initial_interval / interval⌉ attempts. An attempt is a
//     result that counts as OK or Fail, except an Extra success. A starting check is also
//     unhealthy once it can no longer become healthy within judge.Rule.Attempts, which is the
//     number of those initial attempts plus max_consecutive_failures and
//     min_consecutive_successes.
//   - Inconclusive: the probe could not be made, or timed out while the process was waiting for a
//     resource such as CPU. It neither breaks nor extends a series of the other outcomes. But it
//     counts as Fail once there have been max_inconclusive (by default 10) since the last OK, and
//     inconclusive_for (5 minutes) has passed since the first of them.
//   - Misconfigured: the check itself is invalid. It is unhealthy at once.
//   - Snoozed: the check is suspended. judge.State does not change.
//
// judge.State holds the verdict and counts the attempts, the consecutive successes and failures,
// and the inconclusive results. Its only time is that of the first of those. Each counter stops at
// its threshold. So each of the first judge.Rule.Attempts attempts changes the state and is
// recorded at once. After that, a series of equal outcomes changes it only until the threshold of
// that outcome is reached.

// ActiveCheck is a check that must be probed now.
type ActiveCheck struct {
	CheckID
	Run     int  // the live run of the process; 0 for the task-level check
	Snoozed bool // a user has suspended its verdicts
}

// CheckState is the state of a check. The state of a process's check belongs to one run.
type CheckState struct {
	Name string `json:"name"`

	// Judged is the verdict, with the counters from which package judge derives the next one.
	Judged judge.State `json:"judged"`

	Since   Instant       `json:"since,omitzero"`    // when Judged.Verdict was reached; zero: it is still starting
	Why     string        `json:"why,omitempty"`     // the rule by which the check is unhealthy
	Results []ProbeResult `json:"answers,omitempty"` // the most recent results, at most maxKeptResults
	Counts  ProbeCounts   `json:"counts"`            // over all runs

	// CountsAsHealthy is true if the check has gone from healthy to unhealthy while its action had
	// to wait for the restart budget. Edges and service discovery then still treat it as healthy,
	// although the task is not ready. It is reset when the verdict changes or the run is
	// restarted.
	CountsAsHealthy bool `json:"tolerated,omitempty"`
}

// ProbeCounts counts the results of a check by outcome. The counters never decrease, except that
// those of the task-level check begin at 0 when the task starts over.
type ProbeCounts struct {
	OK            int `json:"ok"`
	Failed        int `json:"failed"`
	Inconclusive  int `json:"inconclusive"`
	Misconfigured int `json:"misconfigured"`
	Snoozed       int `json:"snoozed"`
	Missed        int `json:"missed"` // skipped probes
}

// UnhealthyVerdict is an unhealthy verdict of a check that has an action, which is to restart the
// process or to fail the task, or the verdict of any misconfigured check.
type UnhealthyVerdict struct {
	CheckID
	Run    int     `json:"run"`
	Reason string  `json:"reason"` // "check web/liveness is unhealthy: 3 consecutive failures; last probe: …"
	At     Instant `json:"at"`
}

// Snooze is a snooze and the time at which it began.
type Snooze struct {
	Snoozed
	At Instant `json:"at"`
}

const (
	maxKeptResults = 20
	// resultBatchSize is how many results without effect are buffered before they are written
	// as one record.
	resultBatchSize = 10
)

// check is a check and the rule by which its results are judged.
type check struct {
	def  task.Check
	rule judge.Rule
}

func newChecks(defs ...task.Check) []check {
	var checks []check
	for _, def := range defs {
		checks = append(checks, check{def, judge.RuleOf(&def)})
	}
	return checks
}

// initChecks collects the checks of the task and of its processes.
func (m *Machine) initChecks() {
	if m.task.Check != nil {
		m.checks = newChecks(*m.task.Check)
	}
	for i := range m.procs {
		if len(m.procs[i].checks) > 0 {
			m.checkedProcs = append(m.checkedProcs, i)
		}
	}
	m.hasChecks = len(m.checks)+len(m.checkedProcs) > 0
	if m.hasChecks {
		m.checksVersion = 1
	}
}

// ActiveChecks returns the checks that must be probed now, in file order, with the task-level
// check last.
//
// A run is probed from its start until a verdict restarts it (Run.Unhealthy) or it is being
// stopped: first only its startup checks, and once they have all passed, only its other checks.
// The task-level check is probed once an ordinary process has started. Nothing is probed while the
// task is paused or ending. A snoozed check stays active, so that its results show the snooze: the
// loop reports Snoozed for it instead of probing.
func (m *Machine) ActiveChecks() []ActiveCheck {
	if !m.hasChecks || m.checksSuspended() {
		return nil
	}
	var active []ActiveCheck
	add := func(process string, run int, name string) {
		id := CheckID{process, name}
		active = append(active, ActiveCheck{CheckID: id, Run: run, Snoozed: m.snoozed(id)})
	}
	for _, i := range m.checkedProcs {
		p := &m.procs[i]
		run := p.live()
		if !p.shouldProbe(run) {
			continue
		}
		startupPassed := p.passedStartup(run)
		for _, c := range p.checks {
			// Startup checks are active before startupPassed, and all others after it.
			if (c.def.Role == task.Startup) != startupPassed {
				add(p.def.Name, run.Run, c.def.Name)
			}
		}
	}
	for _, c := range m.checks {
		if m.HasStarted() {
			add("", 0, c.def.Name)
		}
	}
	return active
}

// HasStarted reports whether an ordinary process has been started at least once.
func (m *Machine) HasStarted() bool {
	return slices.ContainsFunc(m.procs, func(p process) bool { return p.everStarted && !p.def.Final })
}

// checksSuspended reports whether no check is probed and no result counts, because the task is
// paused, is ending or is about to end.
func (m *Machine) checksSuspended() bool {
	return m.ending() || m.Pause != nil
}

// ActiveChecksVersion returns a number that changes whenever the result of ActiveChecks may have
// changed, so that the loop need not compare that result after every record. It is always 0 for a
// task without checks.
func (m *Machine) ActiveChecksVersion() uint64 { return m.checksVersion }

// invalidateChecks increments checksVersion if a record that is about to be folded may change the
// result of ActiveChecks. The folds of verdicts and snoozes increment it themselves.
func (m *Machine) invalidateChecks(r Record) {
	switch r := r.(type) {
	case Attached, KillRequested, Cleaning, PauseRequested, UnpauseRequested, Snapshot, SnapshotRest:
		m.checksVersion++
	case Started:
		m.invalidateProcessChecks(r.Process)
	case PreStopping:
		m.invalidateProcessChecks(r.Process)
	case Stopping:
		m.invalidateProcessChecks(r.Process)
	case Killing:
		m.invalidateProcessChecks(r.Process)
	case Ended:
		m.invalidateProcessChecks(r.Process)
	}
}

// invalidateProcessChecks increments checksVersion if the process has checks, or may be the first
// one to start, which activates the task-level check.
func (m *Machine) invalidateProcessChecks(name string) {
	p := &m.procs[m.index[name]]
	mayActivateTaskCheck := len(m.checks) > 0 && !p.everStarted
	if len(p.checks) > 0 || mayActivateTaskCheck {
		m.checksVersion++
	}
}

func (p *process) shouldProbe(run *Run) bool {
	return p.isRunning(run) && !run.beingStopped() && run.Unhealthy == nil
}

// passedStartup reports whether the run has passed the startup checks of its process.
func (p *process) passedStartup(run *Run) bool {
	for _, c := range p.checks {
		if c.def.Role == task.Startup && run.verdict(c.def.Name) != judge.Healthy {
			return false
		}
	}
	return true
}

// healthy reports whether the process has checks and all of them currently pass in the run, or
// count as healthy. It counts states instead of looking up each check, because there may be a
// thousand.
func (p *process) healthy(run *Run) bool {
	passed := 0
	for i := range run.Checks {
		if run.Checks[i].passes() {
			passed++
		}
	}
	return passed > 0 && passed == len(p.checks)
}

func (r *Run) verdict(name string) judge.Verdict {
	if s := findCheckState(r.Checks, name); s != nil {
		return s.Judged.Verdict
	}
	return judge.Starting
}

func findCheckState(states []CheckState, name string) *CheckState {
	for i := range states {
		if states[i].Name == name {
			return &states[i]
		}
	}
	return nil
}

// snoozed reports whether the check is snoozed as of the last record. An expired snooze lasts
// until its Unsnoozed record.
func (m *Machine) snoozed(id CheckID) bool { return m.snoozedAt(id, m.at) }

// snoozedAt reports whether one of the current snoozes covers the check, and had begun at the
// given time.
func (m *Machine) snoozedAt(id CheckID, at Instant) bool {
	return slices.ContainsFunc(m.Snoozes, func(s Snooze) bool { return s.Covers(id) && s.At.Boot <= at.Boot })
}

// Covers reports whether the snooze applies to the check.
func (s *Snoozed) Covers(id CheckID) bool {
	if s.Process == "" && s.Check == "" { // the whole task
		return true
	}
	return s.Process == id.Process && (s.Check == "" || s.Check == id.Check)
}

// EvaluateResults judges the results that the loop has buffered for a check since its last record,
// oldest first. It does not change m. If ok is true, r must be written. Otherwise the loop keeps
// the results, and passes them again with the next one.
//
// ok is true if the results change the check's judge.State, begin or end a snooze, fill a batch,
// or include one that is rewritten to Snoozed. It is true if an unhealthy verdict takes effect; r
// then omits the results after that one. For a readiness check, it is also true for a new Code, or
// for a failure in a new Phase, because these tell users why the task is not ready. It is always
// false if the check's results no longer count.
//
// Two outcomes are rewritten. The result of a probe that was still made, but arrived during a
// user's snooze, becomes Snoozed. Misconfigured becomes Fail if the check has ever succeeded, even
// in an earlier run: the check is then configured correctly, and something that it needs has been
// removed.
func (m *Machine) EvaluateResults(id CheckID, run int, results ...ProbeResult) (r Probed, ok bool) {
	c, prev := m.lookupActiveCheck(id, run)
	if c == nil || len(results) == 0 {
		return Probed{}, false
	}
	r = Probed{CheckID: id, Run: run, State: prev.Judged}
	passedOnce := prev.Counts.OK > 0
	acts := c.hasAction() && !m.budget().defers(&c.def)
	// A verdict that was deferred can outlast the wait for permission only under a snooze. Its
	// buffered results may be older than that snooze, so they take no effect either.
	wasDeferred := prev.Judged.Verdict == judge.Unhealthy
	snoozed := m.snoozed(id) || results[len(results)-1].Outcome == judge.Snoozed
	r.Suspended = acts && wasDeferred && snoozed
	for _, result := range results {
		if result.Outcome != judge.Snoozed && m.snoozedAt(id, result.At) {
			result.Outcome = judge.Snoozed
			ok = true
		}
		passedOnce = passedOnce || result.Outcome == judge.OK
		if passedOnce && result.Outcome == judge.Misconfigured {
			result.Outcome = judge.Fail
		}
		state, reason := c.rule.Judge(r.State, result.Outcome, result.At.Boot)
		if result.Extra && result.Outcome == judge.OK {
			state = c.rule.CountSuccess(r.State)
			reason = ""
		}
		result.Extra = false
		r.State = state
		r.Results = append(r.Results, result)
		if reason != "" {
			r.Why = reason
		}
		if state.Verdict != judge.Unhealthy {
			r.Why = ""
			continue
		}
		takesEffect := acts && !r.Suspended && result.Outcome != judge.Snoozed
		if takesEffect || result.Outcome == judge.Misconfigured {
			ok = true
			break // the verdict takes effect, so a later success must not undo it
		}
	}
	changed := r.State != prev.Judged || c.isNewKind(prev, r.Results[len(r.Results)-1])
	return r, ok || changed || len(results) >= resultBatchSize
}

// isNewKind reports whether a result begins or ends a snooze or, for a readiness check, gives
// another reason than the last recorded one.
func (c *check) isNewKind(prev *CheckState, result ProbeResult) bool {
	if prev.LastSnoozed() != (result.Outcome == judge.Snoozed) {
		return true
	}
	if c.def.Role != task.Readiness || len(prev.Results) == 0 {
		return false
	}
	recorded := prev.Results[len(prev.Results)-1]
	failedElsewhere := result.Outcome == judge.Fail && result.Phase != recorded.Phase
	return result.Code != recorded.Code || failedElsewhere
}

// HasPassed reports whether a check is healthy, or has a success among its retained results. It is
// false if lookupActiveCheck does not find the check.
func (m *Machine) HasPassed(id CheckID, run int) bool {
	_, s := m.lookupActiveCheck(id, run)
	if s == nil {
		return false
	}
	succeeded := func(r ProbeResult) bool { return r.Outcome == judge.OK }
	return s.Judged.Verdict == judge.Healthy || slices.ContainsFunc(s.Results, succeeded)
}

// passes reports whether the check is healthy, or counts as healthy.
func (s *CheckState) passes() bool { return s.Judged.Verdict == judge.Healthy || s.CountsAsHealthy }

// LastSnoozed reports whether the last result was Snoozed.
func (s CheckState) LastSnoozed() bool {
	n := len(s.Results)
	return n > 0 && s.Results[n-1].Outcome == judge.Snoozed
}

// hasAction reports whether an unhealthy verdict of the check triggers an action.
func (c *check) hasAction() bool { return c.def.Action != task.NoAction }

// lookupActiveCheck returns a check and its state, which is empty before the first result. Both
// are nil if the check is unknown or its results no longer count. Unlike ActiveChecks, it also
// finds a check that waits for startup checks or for the first process, and a startup check that
// has passed.
func (m *Machine) lookupActiveCheck(id CheckID, run int) (*check, *CheckState) {
	if m.checksSuspended() {
		return nil, nil
	}
	checks, states := m.checks, m.Checks
	if id.Process != "" {
		p, target := m.find(task.RunID{Process: id.Process, Run: run})
		if p == nil || target == nil || !p.shouldProbe(target) {
			return nil, nil
		}
		checks, states = p.checks, target.Checks
	}
	for i := range checks {
		if checks[i].def.Name == id.Check {
			if s := findCheckState(states, id.Check); s != nil {
				return &checks[i], s
			}
			return &checks[i], &CheckState{}
		}
	}
	return nil, nil
}
