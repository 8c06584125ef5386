package machine

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// legalCheck checks the records about checks. It accepts an Answered for a run that is
// being stopped, because whether an answer counts was decided before the record was
// written.
func (m *Machine) legalCheck(r Record) error {
	switch r := r.(type) {
	case Answered:
		if !m.hasCheck(r.CheckID) {
			return m.noCheck(r.Process, r.Check)
		}
		if r.Process != "" {
			return m.legalLive(task.RunID{Process: r.Process, Run: r.Run})
		}
	case Snoozed:
		return m.legalSnooze(r.Process, r.Check)
	case Unsnoozed:
		if err := m.legalSnooze(r.Process, r.Check); err != nil {
			return err
		}
		if !slices.ContainsFunc(m.Snoozes, func(s Snooze) bool { return r.ends(&s) }) {
			return m.notSnoozed(CheckID{r.Process, r.Check})
		}
	}
	return nil
}

func (m *Machine) legalSnooze(process, name string) error {
	switch {
	case !m.checked:
		return errors.New("the task has no checks")
	case process == "" && name == "":
		return nil
	case name != "" && m.hasCheck(CheckID{process, name}):
		return nil
	case name == "" && len(m.checksOf(process)) > 0:
		return nil
	}
	return m.noCheck(process, name)
}

// checksOf returns the checks of a process, or the task's own for "".
func (m *Machine) checksOf(process string) []check {
	if process == "" {
		return m.checks
	}
	if p, _ := m.find(task.RunID{Process: process}); p != nil {
		return p.checks
	}
	return nil
}

func (m *Machine) hasCheck(id CheckID) bool {
	return slices.ContainsFunc(m.checksOf(id.Process), func(c check) bool { return c.def.Name == id.Check })
}

func (m *Machine) noCheck(process, name string) error {
	var all []string
	for _, c := range m.checks {
		all = append(all, CheckID{"", c.def.Name}.String())
	}
	for i := range m.procs {
		for _, c := range m.procs[i].checks {
			all = append(all, CheckID{m.procs[i].def.Name, c.def.Name}.String())
		}
	}
	return fmt.Errorf("there is no check %s; there are: %s", CheckID{process, name}, strings.Join(all, ", "))
}

// String returns the check's name as users write it: "web/readiness", or "health" for the
// task's own.
func (id CheckID) String() string {
	switch {
	case id.Process == "":
		return id.Check
	case id.Check == "":
		return id.Process
	}
	return id.Process + "/" + id.Check
}

// askSnooze answers a user's request to snooze or unsnooze checks.
func (m *Machine) askSnooze(r Record) (Decision, error) {
	if m.Phase() != Active {
		return Decision{}, m.notActive()
	}
	if err := m.legalCheck(r); err != nil {
		return Decision{}, err
	}
	return Decision{Record: r}, nil
}

// foldCheck applies a record about checks.
func (m *Machine) foldCheck(r Record) {
	switch r := r.(type) {
	case Answered:
		m.answered(r)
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
	m.asking++
	var left []Snooze
	for _, s := range m.Snoozes {
		if !r.ends(&s) {
			left = append(left, s)
		}
	}
	m.Snoozes = left
}

func (p *process) snoozedBy(s Snooze) bool {
	return slices.ContainsFunc(p.checks, func(c check) bool { return s.Covers(CheckID{p.def.Name, c.def.Name}) })
}

// ends says that this record ends a snooze. The record names it with the same process and
// check. If a user asked for it and named no check, it ends all snoozes of the named
// process, or all of the task.
func (r *Unsnoozed) ends(s *Snooze) bool {
	if r.By == "" || r.Check != "" {
		return s.Process == r.Process && s.Check == r.Check
	}
	return r.Process == "" || s.Process == r.Process
}

// notSnoozed says why the named snooze cannot be ended: there is none, or the check is
// covered by a snooze of the whole process or task.
func (m *Machine) notSnoozed(id CheckID) error {
	for _, s := range m.Snoozes {
		switch {
		case !s.Covers(id):
		case s.Process == "":
			return fmt.Errorf("%s is snoozed with all checks of the task: end that snooze", id)
		default:
			return fmt.Errorf("%s is snoozed with all checks of %s: end that snooze", id, s.Process)
		}
	}
	return errors.New("nothing of it is snoozed")
}

func (m *Machine) answered(r Answered) {
	if r.Process == "" {
		m.Checks = withAnswers(m.Checks, r, m.at)
		m.markUnhealthy(r, nil)
		return
	}
	p, run := m.find(task.RunID{Process: r.Process, Run: r.Run})
	was, up := run.verdict(r.Check), p.startedUp(run)
	run.Checks = withAnswers(run.Checks, r, m.at)
	m.markUnhealthy(r, run)
	if run.verdict(r.Check) == was {
		m.reindex(m.index[r.Process]) // it may be snoozed now, or no longer
		return
	}
	if up != p.startedUp(run) {
		m.asking++
	}
	if run.Healthy == (Instant{}) && p.healthy(run) {
		run.Healthy = m.at
	}
	m.changed(m.index[r.Process])
}

// withAnswers returns the states of checks with the answers of a record added to one of
// them. It changes the states in place, because a process may have a thousand checks. Views
// have copies of the states, which share the slices of answers.
func withAnswers(states []CheckState, r Answered, at Instant) []CheckState {
	s := stateOf(states, r.Check)
	if s == nil {
		states = append(states, CheckState{Name: r.Check})
		s = &states[len(states)-1]
	}
	if r.State.Verdict != s.Judged.Verdict {
		s.Since, s.Why = at, ""
	}
	if r.Why != "" {
		s.Why = r.Why
	}
	s.Judged = r.State
	told := r.Answers[max(0, len(r.Answers)-keptAnswers):]
	s.Answers = slices.Concat(s.Answers[max(0, len(s.Answers)+len(told)-keptAnswers):], told)
	for _, a := range r.Answers {
		s.Counts.add(a.Outcome)
		s.Counts.Missed += a.Missed
	}
	return states
}

// begunAnew returns the states of checks for a target that starts anew: the verdicts are
// reset, and with them the grace period. Earlier answers are still shown.
func begunAnew(states []CheckState) []CheckState {
	states = slices.Clone(states)
	for i := range states {
		states[i].Judged, states[i].Since, states[i].Why = judge.State{}, Instant{}, ""
	}
	return states
}

// counted returns the states of checks for the next run of a process: without answers, but
// with the counters continued.
func counted(states []CheckState) []CheckState {
	var all []CheckState
	for _, s := range states {
		all = append(all, CheckState{Name: s.Name, Counts: s.Counts})
	}
	return all
}

func (a *Answers) add(o judge.Outcome) {
	switch o {
	case judge.OK:
		a.OK++
	case judge.Fail:
		a.Failed++
	case judge.Inconclusive:
		a.Inconclusive++
	case judge.Misconfigured:
		a.Misconfigured++
	case judge.Snoozed:
		a.Snoozed++
	}
}

// markUnhealthy stores an unhealthy verdict that leads to an action, for the task or for one run.
// A check that cannot be made fails the task, whatever the check's action is.
func (m *Machine) markUnhealthy(r Answered, run *Run) {
	if r.State.Verdict != judge.Unhealthy || m.Sick != nil || m.Phase() != Active {
		return
	}
	var def task.Check
	for _, c := range m.checksOf(r.Process) {
		if c.def.Name == r.Check {
			def = c.def
		}
	}
	last := Answer{}
	if n := len(r.Answers); n > 0 {
		last = r.Answers[n-1]
	}
	sick := &UnhealthyVerdict{CheckID: r.CheckID, Run: r.Run, Reason: unhealthy(r, last), At: m.at}
	switch {
	case last.Outcome == judge.Misconfigured, def.Action == task.FailTask, def.Action == task.Restart && run == nil:
		m.Sick = sick
		m.asking++
	case def.Action == task.Restart && run.Sick == nil:
		run.Sick = sick
		m.asking++
	}
}

// unhealthy returns the reason of a verdict: "check web/liveness is unhealthy: it failed 3
// times in a row; the last time: no answer within 1s".
func unhealthy(r Answered, last Answer) string {
	s := "check " + r.CheckID.String() + " is unhealthy"
	if last.Outcome == judge.Misconfigured {
		s = "check " + r.CheckID.String() + " cannot be asked"
		if last.Reason != "" {
			return s + ": " + last.Said()
		}
		return s
	}
	if r.Why != "" {
		s += ": " + r.Why
	}
	if last.Reason != "" {
		s += "; the last time: " + last.Said()
	}
	return s
}

// unsnoozing adds a record for each snooze that has expired.
func (m *Machine) unsnoozing(d []Decision, now int64) []Decision {
	for _, s := range m.Snoozes {
		if s.Until.Boot <= now {
			d = append(d, Decision{Record: Unsnoozed{Process: s.Process, Check: s.Check}})
		}
	}
	return d
}

// unsnoozeBy returns the boot time at which the first snooze expires, 0 if there is none.
func (m *Machine) unsnoozeBy() (first int64) {
	for _, s := range m.Snoozes {
		if by := max(past, s.Until.Boot); first == 0 || by < first {
			first = by
		}
	}
	return first
}
