package machine

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
)

// maxCauses limits the number of sentences that Why returns.
const maxCauses = 40

// Why returns the chain of causes of a process's state, or of the task's for "": sentences,
// the nearest cause first. Remaining times are computed from now; if now is zero, from the
// last record. The result is empty if there is no such process.
func (m *Machine) Why(now Instant, process string) []string {
	if now == (Instant{}) {
		now = m.at
	}
	x := explainer{m: m, now: now.Boot, seen: make(map[int]bool),
		blockers: [2]string{m.startBlocker(&m.plans[ordinary]), m.startBlocker(&m.plans[final])}}
	if process == "" {
		x.explainTask()
		x.explainOtherEvidence()
	} else if i, known := m.index[process]; known {
		x.explainProcess(i)
	}
	return x.lines
}

// explainer builds the result of Why.
type explainer struct {
	m        *Machine
	now      int64
	blockers [2]string
	seen     map[int]bool
	lines    []string
}

func (x *explainer) addf(format string, args ...any) {
	if len(x.lines) < maxCauses {
		x.lines = append(x.lines, fmt.Sprintf(format, args...))
	}
}

func (x *explainer) explainTask() {
	m := x.m
	switch {
	case m.Stage == "":
		x.addf("the task has not started")
	case m.terminal():
		x.addf("the task is %s: %s", m.Stage, m.Reason)
		x.explainFailed()
	case m.Stage == Active:
		x.addf("the task is ACTIVE: %s", x.countByState())
		if m.Pause != nil {
			x.addf("paused by %s %s ago: all processes are frozen until the task is unpaused", m.Pause.By, formatDuration(time.Duration(x.now-m.Pause.At.Boot)))
		}
		if m.ShutdownKill != nil {
			x.addf("restarted after it was stopped %s", m.ShutdownKill.describe())
		}
		if m.Disk != nil {
			x.addf("%s", m.Disk.describe())
		}
		if m.Kill != nil {
			x.addf("kill requested %s", m.Kill.describe())
		}
		if p := m.budget().view(); p != nil {
			x.addf("%s", p.Describe(x.now))
		}
		x.explainOOMKills()
		x.explainSnoozes(nil)
		x.explainChecks(nil, nil)
		for i := range m.procs {
			if run := m.procs[i].live(); run != nil {
				x.explainChecks(&m.procs[i], run)
			}
		}
		x.explainNotRunning()
	default:
		x.addf("the task is %s and will be %s: %s", m.Stage, m.Result, m.Reason)
		x.explainBudget()
		x.explainCalls()
		x.explainLiveRuns()
		x.explainFailed()
	}
}

// countByState counts the ordinary processes by state.
func (x *explainer) countByState() string {
	var c Counts
	for i := range x.m.procs {
		if p := &x.m.procs[i]; !p.def.Final {
			c.add(ProcessState{State: p.state(), Retired: p.retired})
		}
	}
	var parts []string
	for _, count := range []struct {
		n     int
		state string
	}{{c.Live, "running"}, {c.Waiting, "waiting"}, {c.Finished, "finished"}, {c.Failed, "failed"}} {
		if count.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", count.n, count.state))
		}
	}
	if len(parts) == 0 {
		return "no processes to run"
	}
	return strings.Join(parts, ", ")
}

// explainOOMKills reports the OOM kills that live runs have survived.
func (x *explainer) explainOOMKills() {
	for i := range x.m.procs {
		p := &x.m.procs[i]
		if run := p.live(); run != nil && run.OOMKilled != nil {
			x.addf("run %d of %s is running; %s", run.Run, displayName(p.def.Name), x.describeSurvivedOOM(run))
		}
	}
}

// describeSurvivedOOM describes the OOM kills that a live run has survived.
func (x *explainer) describeSurvivedOOM(run *Run) string {
	return run.OOMKilled.describe(formatDuration(max(0, time.Duration(x.now-run.OOMKilled.At.Boot))) + " ago")
}

func (x *explainer) explainNotRunning() {
	for i := range x.m.procs {
		p := &x.m.procs[i]
		if p.retired == RetiredFailed {
			x.addf("%s %s", displayName(p.def.Name), p.describeFinalFailure())
		}
		if p.retired == "" && p.live() == nil && !p.def.Final {
			for _, cause := range x.m.waitReasons(p, x.now, x.blockers) {
				x.addf("%s %s", displayName(p.def.Name), cause+x.describeRemainingDelay(p, cause))
			}
			if last := p.latest(); last != nil && last.State == RunFailed {
				x.addf("%s %s (run %d)", displayName(p.def.Name), last.DescribeExit(), last.Run)
			}
		}
	}
}

func (x *explainer) explainBudget() {
	left := time.Duration(x.m.Budget - x.now)
	switch {
	case x.m.Clearing:
		x.addf("all remaining processes are being killed")
		for _, s := range x.m.describeUnkillable() {
			x.addf("%s", s)
		}
	case left <= 0:
		x.addf("the stop deadline has passed")
	default:
		x.addf("the stop deadline is in %s", formatDuration(left))
	}
}

// explainLiveRuns describes the processes that are still alive while the task ends.
func (x *explainer) explainLiveRuns() {
	for i := range x.m.procs {
		p := &x.m.procs[i]
		if run := p.live(); run != nil {
			x.addf("run %d of %s is running%s", run.Run, displayName(p.def.Name), x.describeStop(p, run))
		}
		for _, left := range p.orphaned {
			x.addf("run %d of %s has %s", left.Run, displayName(p.def.Name), text.Count(left.Orphans, "leftover process"))
		}
	}
}

// explainFailed adds details about the processes that failed permanently.
func (x *explainer) explainFailed() {
	for i := range x.m.procs {
		if p := &x.m.procs[i]; p.retired == RetiredFailed {
			x.explainProcess(i)
		}
	}
}

// explainProcess explains the state of one process, and then of the processes that it waits for.
func (x *explainer) explainProcess(i int) {
	if x.seen[i] {
		return
	}
	x.seen[i] = true
	p := &x.m.procs[i]
	name := displayName(p.def.Name)
	if run := p.live(); run != nil {
		x.addf("%s is %s (run %d)%s", name, run.State, run.Run, x.describeStop(p, run))
		if run.OOMKilled != nil {
			x.addf("%s", x.describeSurvivedOOM(run))
		}
		x.explainSnoozes(p)
		x.explainChecks(p, run)
		x.explainEvidence(p, run)
		x.explainPreviousRun(p)
		return
	}
	x.addf("%s is %s%s", name, p.state(), p.describeEnd())
	x.explainLastRun(p)
	for _, cause := range x.m.waitReasons(p, x.now, x.blockers) {
		x.addf("%s %s", name, cause+x.describeRemainingDelay(p, cause))
	}
	if p.retired != "" {
		return
	}
	if x.m.terminal() && p.unmet > 0 {
		x.addf("%s was waiting %s", name, strings.Join(x.m.unmetEdges(p), " and "))
	}
	x.explainPredecessors(p)
}

func (p *process) describeEnd() string {
	switch {
	case p.retired == RetiredFailed:
		return fmt.Sprintf(": no retries left (max_failures: %d)", p.def.MaxFailures)
	case p.retired == RetiredFinished && p.latest() != nil && p.latest().State != RunSuccess:
		return fmt.Sprintf(": it is ephemeral and has no retries left (max_failures: %d)", p.def.MaxFailures)
	}
	return ""
}

func (x *explainer) explainPredecessors(p *process) {
	for _, e := range p.in {
		if !x.m.procs[e.from].met.satisfies(e.when) {
			x.explainProcess(e.from)
		}
	}
}

// describeStop describes how a live run is being stopped, or what its stop still waits for.
func (x *explainer) describeStop(p *process, run *Run) string {
	switch {
	case run.Kill != "":
		return fmt.Sprintf("; it is being killed (%s)", run.Kill)
	case run.Stop != nil:
		s := fmt.Sprintf("; it was sent SIG%s (%s)", run.Stop.Signal, run.describeStopCause())
		by := run.Stop.By
		if x.m.Stage != Active {
			by = min(by, x.m.Budget)
		}
		if left := time.Duration(by - x.now); left > 0 {
			s += fmt.Sprintf(" and will be killed in %s", formatDuration(left))
		}
		return s + run.describePreStopFailure()
	case run.inPreStop():
		return x.describePreStop(p, run)
	case x.m.callsPending():
		return ""
	case x.m.Stage == StateCleaning && p.upSuccessors > 0:
		return "; it will be stopped after " + x.describeLiveSuccessors(p)
	case x.m.readyTimeoutActive(p, run):
		return fmt.Sprintf("; other processes are waiting for it to be %s (timeout in %s)", p.awaitedState(run), formatDuration(max(0, time.Duration(p.readyDeadline(run)-x.now))))
	}
	return ""
}

// describeLiveSuccessors names the live successors whose end a process waits for in CLEANING. It looks
// through successors that have ended themselves.
func (x *explainer) describeLiveSuccessors(p *process) string {
	var names []string
	seen, todo := make(map[int]bool), slices.Clone(p.out)
	for len(todo) > 0 && len(names) < maxListedNames {
		e := todo[0]
		to := &x.m.procs[e.to]
		todo = todo[1:]
		if seen[e.to] || !to.up {
			continue
		}
		seen[e.to] = true
		if to.alive() {
			names = append(names, displayName(to.def.Name))
		}
		todo = append(todo, to.out...)
	}
	return strings.Join(names, ", ")
}

// explainPreviousRun describes how the run before the live one ended.
func (x *explainer) explainPreviousRun(p *process) {
	if n := len(p.history); n > 1 {
		x.explainExit(p, p.history[n-2])
	}
}

func (x *explainer) explainLastRun(p *process) {
	if last := p.latest(); last != nil {
		x.explainExit(p, last)
	}
}

// explainExit describes how a run ended and how that counted.
func (x *explainer) explainExit(p *process, run *Run) {
	s := fmt.Sprintf("run %d of %s %s", run.Run, displayName(p.def.Name), run.DescribeExit())
	if run.Started != (Instant{}) && run.Ended.Boot >= run.Started.Boot {
		s += fmt.Sprintf("; it ran for %s", formatDuration(time.Duration(run.Ended.Boot-run.Started.Boot)))
	}
	switch {
	case run.State == RunKilled || run.State == RunLost:
		s += "; " + string(run.State) + " does not count as a failure"
	case run.State == RunFailed && run == p.latest() && p.def.MaxFailures > 0:
		s += fmt.Sprintf("; failure %d of %d", p.failures, p.def.MaxFailures)
	case run.State == RunFailed:
		s += "; the run failed"
	}
	x.addf("%s", s)
	if run.PreStop != nil && run.PreStop.Failure != "" {
		x.addf("pre_stop failed: %s", run.PreStop.Failure)
	}
	if run.OOMKilled != nil && run.OOM == nil {
		before := time.Duration(run.Ended.Boot - run.OOMKilled.At.Boot)
		x.addf("%s", run.OOMKilled.describe(formatDuration(max(0, before))+" before it exited"))
	}
	x.explainEvidence(p, run)
	for _, phrase := range run.QuoteOutput() {
		x.addf("%s", phrase)
	}
}

// describeRemainingDelay adds the remaining time to a cause that is a delay of the next start.
func (x *explainer) describeRemainingDelay(p *process, cause string) string {
	if left := time.Duration(p.floor - x.now); left > 0 && cause == p.describeDelay() {
		return fmt.Sprintf(": %s left", formatDuration(left))
	}
	return ""
}

// formatDuration formats a duration with about three digits.
func formatDuration(d time.Duration) string {
	unit := time.Duration(1)
	for d/unit >= 1000 && unit < time.Second {
		unit *= 10
	}
	return d.Round(unit).String()
}
