package machine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task/health"
)

// maxSentences limits the length of an explanation.
const maxSentences = 40

// Why returns the task's state, its failed processes and its unhealthy checks, one sentence each. It is
// for a notification when "dewar why" cannot be run; package view/why has the full explanation.
func (m *Machine) Why(now Instant) []string {
	x := explainer{m: m}
	x.addf("the task is %s: %s", m.TaskState, cmp.Or(m.Reason, m.Health().At(now.Boot).Reason, "ready"))
	for i := range m.procs {
		p := &m.procs[i]
		failing, _ := p.failingNow(now)
		if p.retired != RetiredFailed && failing == nil {
			continue
		}
		if run := p.lastEnded(); run != nil {
			x.addf("run %d of %s %s", run.Run, health.QuoteName(p.def.Name), run.DescribeExit())
			for _, phrase := range run.QuoteOutput() {
				x.addf("%s", phrase)
			}
		}
	}
	if m.TaskState != Active {
		return x.lines
	}
	x.explainUnkillable()
	for c := range m.CheckStates() {
		if s := c.State; s != nil && s.Judged.Verdict == judge.Unhealthy && len(s.Results) > 0 {
			x.addf("%s", unhealthyReason(Probed{CheckID: CheckID{c.Process, c.Name}, Why: s.Why}, s.Results[len(s.Results)-1]))
		}
	}
	return x.lines
}

// explainer builds the result of Why or StopProgress. now is a boot time, and is set only for the
// latter.
type explainer struct {
	m     *Machine
	now   int64
	lines []string
}

func (x *explainer) addf(format string, args ...any) {
	if len(x.lines) < maxSentences {
		x.lines = append(x.lines, fmt.Sprintf(format, args...))
	}
}

func (x *explainer) explainStopDeadline() {
	left := time.Duration(x.m.StopDeadline - x.now)
	switch {
	case x.m.Clearing:
		x.addf("all remaining processes are being killed")
	case left <= 0:
		x.addf("the stop deadline has passed")
	default:
		x.addf("the stop deadline is in %s", formatDuration(left))
	}
}

func (x *explainer) explainUnkillable() {
	for _, s := range DescribeUnkillable(x.m.Unkillable) {
		x.addf("%s", s)
	}
}

// explainLiveRuns describes the processes that are still alive while the task ends.
func (x *explainer) explainLiveRuns() {
	for i := range x.m.procs {
		p := &x.m.procs[i]
		if run := p.live(); run != nil {
			x.addf("run %d of %s is running%s", run.Run, health.QuoteName(p.def.Name), x.describeStop(p, run))
		}
		for _, left := range p.orphaned {
			x.addf("run %d of %s has %s", left.Run, health.QuoteName(p.def.Name), text.Count(left.Orphans, "leftover process"))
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
		by := min(run.Stop.Deadline, x.m.StopDeadline)
		if left := time.Duration(by - x.now); left > 0 {
			s += fmt.Sprintf(" and will be killed in %s", formatDuration(left))
		}
		return s + run.describePreStopFailure()
	case run.inPreStop():
		return x.describePreStop(p, run)
	case x.m.callsPending():
		return ""
	case x.m.TaskState == StateCleaning && p.successorsInUse > 0:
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
	seen := make(map[int]bool)
	todo := slices.Clone(p.out)
	for len(todo) > 0 && len(names) < maxListedNames {
		e := todo[0]
		to := &x.m.procs[e.to]
		todo = todo[1:]
		if seen[e.to] || !to.inUse {
			continue
		}
		seen[e.to] = true
		if to.alive() {
			names = append(names, health.QuoteName(to.def.Name))
		}
		todo = append(todo, to.out...)
	}
	return strings.Join(names, ", ")
}

// formatDuration formats a duration with about three digits.
func formatDuration(d time.Duration) string {
	unit := time.Duration(1)
	for d/unit >= 1000 && unit < time.Second {
		unit *= 10
	}
	return d.Round(unit).String()
}
