package machine

import (
	"slices"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// Asked is a check that has to be made now.
type Asked struct {
	CheckID
	Run     int  // the live run of the process; 0 for the task's check
	Snoozed bool // a user wants no verdict now
}

// CheckState is the state of a check. The state of a process' check belongs to one run.
type CheckState struct {
	Name    string      `json:"name"`
	Judged  judge.State `json:"judged"`
	Since   Instant     `json:"since,omitzero"`    // when Judged.Verdict was reached; zero: it is still starting
	Why     string      `json:"why,omitempty"`     // the rule by which the check is unhealthy
	Answers []Answer    `json:"answers,omitempty"` // the last ones, at most keptAnswers
	Counts  Answers     `json:"counts"`            // over all runs
}

// Answers counts the answers of a check by their outcome. The counters never decrease.
type Answers struct {
	OK            int `json:"ok"`
	Failed        int `json:"failed"`
	Inconclusive  int `json:"inconclusive"`
	Misconfigured int `json:"misconfigured"`
	Snoozed       int `json:"snoozed"`
	Missed        int `json:"missed"` // attempts that were left out
}

// UnhealthyVerdict is an unhealthy verdict that leads to an action.
type UnhealthyVerdict struct {
	CheckID
	Run    int     `json:"run"`
	Reason string  `json:"reason"` // "check web/liveness is unhealthy: it failed 3 times in a row, the last time because …"
	At     Instant `json:"at"`
}

// Snooze is a snooze and the time at which it began.
type Snooze struct {
	Snoozed
	At Instant `json:"at"`
}

const (
	keptAnswers = 20
	// gatheredAnswers is how many answers without effect are collected before they are
	// written as one record.
	gatheredAnswers = 10
)

// check is a check and the rule by which its answers are judged.
type check struct {
	def  task.Check
	rule judge.Rule
}

func checksOf(defs ...task.Check) []check {
	var all []check
	for _, def := range defs {
		all = append(all, check{def, judge.RuleOf(&def)})
	}
	return all
}

// setChecks collects the checks of the task and of its processes.
func (m *Machine) setChecks() {
	if m.task.Check != nil {
		m.checks = checksOf(*m.task.Check)
	}
	for i := range m.procs {
		if len(m.procs[i].checks) > 0 {
			m.watched = append(m.watched, i)
		}
	}
	if m.checked = len(m.checks)+len(m.watched) > 0; m.checked {
		m.asking = 1
	}
}

// Asking returns the checks that have to be made now, in the order of the file: those of
// live runs that are not being stopped, and the task's own as soon as an ordinary process
// has started. The other checks of a process begin when its startup checks have passed.
// There are none while the task is paused or ending.
func (m *Machine) Asking() []Asked {
	if !m.checked || m.checksSuspended() {
		return nil
	}
	var all []Asked
	add := func(process string, run int, name string) {
		id := CheckID{process, name}
		all = append(all, Asked{CheckID: id, Run: run, Snoozed: m.snoozed(id)})
	}
	for _, i := range m.watched {
		p := &m.procs[i]
		run := p.live()
		if !p.askable(run) {
			continue
		}
		up := p.startedUp(run)
		for _, c := range p.checks {
			if (c.def.Role == task.Startup) != up {
				add(p.def.Name, run.Run, c.def.Name)
			}
		}
	}
	for _, c := range m.checks {
		if m.Begun() {
			add("", 0, c.def.Name)
		}
	}
	return all
}

// Begun says that an ordinary process has been started at least once.
func (m *Machine) Begun() bool {
	return slices.ContainsFunc(m.procs, func(p process) bool { return p.started && !p.def.Final })
}

// checksSuspended says that no check is made now and that no answer counts.
func (m *Machine) checksSuspended() bool {
	return m.Phase() != Active || m.Pause != nil || m.Kill != nil || m.Sick != nil
}

// AskingChanged returns a number that changes whenever the result of Asking may have
// changed. It is always 0 for a task without checks.
func (m *Machine) AskingChanged() uint64 { return m.asking }

// reask increments asking if a record may have changed the result of Asking.
func (m *Machine) reask(r Record) {
	switch r := r.(type) {
	case TakenUp, KillAsked, Cleaning, PauseAsked, UnpauseAsked, Snapshot, SnapshotRest:
		m.asking++
	case Started:
		m.reaskOf(r.Process)
	case PreStopping:
		m.reaskOf(r.Process)
	case Stopping:
		m.reaskOf(r.Process)
	case Killing:
		m.reaskOf(r.Process)
	case Ended:
		m.reaskOf(r.Process)
	}
}

// reaskOf does so for a process: it may have checks, or be the first one to start, which
// begins the task's own checks.
func (m *Machine) reaskOf(name string) {
	p := &m.procs[m.index[name]]
	if len(p.checks) > 0 || len(m.checks) > 0 && !p.started {
		m.asking++
	}
}

func (p *process) askable(run *Run) bool {
	return run != nil && run.State == Running && !run.beingStopped() && run.Sick == nil && !p.oldBoot
}

// startedUp says that the run has passed the startup checks of its process.
func (p *process) startedUp(run *Run) bool {
	for _, c := range p.checks {
		if c.def.Role == task.Startup && run.verdict(c.def.Name) != judge.Healthy {
			return false
		}
	}
	return true
}

// healthy says that the run has passed all checks of its process. It visits each check
// once, because there may be a thousand.
func (p *process) healthy(run *Run) bool {
	passed := 0
	for i := range run.Checks {
		if run.Checks[i].Judged.Verdict == judge.Healthy {
			passed++
		}
	}
	return passed > 0 && passed == len(p.checks)
}

func (r *Run) verdict(name string) judge.Verdict {
	if s := stateOf(r.Checks, name); s != nil {
		return s.Judged.Verdict
	}
	return judge.Starting
}

func stateOf(states []CheckState, name string) *CheckState {
	for i := range states {
		if states[i].Name == name {
			return &states[i]
		}
	}
	return nil
}

// snoozed says that the check is snoozed now.
func (m *Machine) snoozed(id CheckID) bool { return m.snoozedAt(id, m.at) }

// snoozedAt says that the check was snoozed at a given time.
func (m *Machine) snoozedAt(id CheckID, at Instant) bool {
	return slices.ContainsFunc(m.Snoozes, func(s Snooze) bool { return s.Covers(id) && s.At.Boot <= at.Boot })
}

// Covers says that the snooze applies to the check.
func (s *Snoozed) Covers(id CheckID) bool {
	return s.Process == "" && s.Check == "" || s.Process == id.Process && (s.Check == "" || s.Check == id.Check)
}

// Consider returns the record to write for the answers to a check that have been collected
// since its last record, oldest first. ok is false while nothing has to be written yet: the
// answers change no verdict, begin or end no snooze and are fewer than gatheredAnswers. It
// is also false for a run whose checks are no longer made. For a readiness check a new Code
// counts as a change, because it says more than the verdict.
//
// An answer that came after a user had snoozed the check becomes Snoozed, whatever its
// outcome. A Misconfigured becomes a Fail once there has been an OK: the check is
// configured correctly then, and something that it needs has been removed.
func (m *Machine) Consider(id CheckID, run int, gathered ...Answer) (r Answered, ok bool) {
	c, was := m.toJudge(id, run)
	if c == nil || len(gathered) == 0 {
		return Answered{}, false
	}
	r = Answered{CheckID: id, Run: run, State: was.Judged}
	right := was.Counts.OK > 0
	for _, a := range gathered {
		if a.Outcome != judge.Snoozed && m.snoozedAt(id, a.At) {
			a.Outcome, ok = judge.Snoozed, true
		}
		if right = right || a.Outcome == judge.OK; right && a.Outcome == judge.Misconfigured {
			a.Outcome = judge.Fail
		}
		state, why := c.rule.Judge(r.State, a.Outcome, a.At.Boot)
		if r.State, r.Answers = state, append(r.Answers, a); why != "" {
			r.Why = why
		}
		if state.Verdict != judge.Unhealthy {
			r.Why = ""
		} else if c.acts() || a.Outcome == judge.Misconfigured {
			ok = true
			break // later answers do not matter
		}
	}
	last := r.Answers[len(r.Answers)-1]
	wakes := was.lastSnoozed() != (last.Outcome == judge.Snoozed)
	news := c.def.Role == task.Readiness && len(was.Answers) > 0 && was.Answers[len(was.Answers)-1].Code != last.Code
	return r, ok || wakes || news || r.State != was.Judged || len(gathered) >= gatheredAnswers
}

// lastSnoozed says that according to the last answer the check is snoozed.
func (s CheckState) lastSnoozed() bool {
	n := len(s.Answers)
	return n > 0 && s.Answers[n-1].Outcome == judge.Snoozed
}

// acts says that an unhealthy verdict of the check leads to an action.
func (c *check) acts() bool { return c.def.Action != task.NoAction }

// toJudge returns a check and its state. Both are nil if its answers do not count now.
func (m *Machine) toJudge(id CheckID, run int) (*check, *CheckState) {
	if m.checksSuspended() {
		return nil, nil
	}
	checks, states := m.checks, m.Checks
	if id.Process != "" {
		p, of := m.find(task.RunID{Process: id.Process, Run: run})
		if p == nil || of == nil || !p.askable(of) {
			return nil, nil
		}
		checks, states = p.checks, of.Checks
	}
	for i := range checks {
		if checks[i].def.Name == id.Check {
			if s := stateOf(states, id.Check); s != nil {
				return &checks[i], s
			}
			return &checks[i], &CheckState{}
		}
	}
	return nil, nil
}
