package cluster

import (
	"slices"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task/health"
)

// This file compares what executors report and do with their processes. The other checks can then use
// the reports, which are all that a scheduler can know.

// reportDelay covers the interval of a check, and that between two status updates.
const reportDelay = 7 * time.Second

// runAt returns the run of a process that was alive at some time, or nil.
func (t *Task) runAt(name string, at time.Time) *process {
	for _, p := range slices.Backward(t.runs) {
		if p.id.Process == name && !p.started.After(at) {
			if hasHappened(p.ended, at) || hasHappened(t.released, at) {
				return nil
			}
			return p
		}
	}
	return nil
}

// actualLevel returns what the processes of a task did at some time, as far as its checks can detect it.
func (t *Task) actualLevel(at time.Time) level {
	web := t.runAt("web", at)
	switch {
	case web == nil:
		return down
	case len(t.Spec.Processes[0].Checks) > 0 && (t.isUnreadyAt(at) || at.Before(web.readyAt) || (!web.sick && !at.Before(web.hangAt))):
		return down
	case len(t.Spec.Processes) > 1 && t.runAt("sidecar", at) == nil:
		return degraded
	}
	return ready
}

// actualRange returns the lowest and the highest actualLevel in the period before some time.
func (t *Task) actualRange(at time.Time, period time.Duration) (worst, best level) {
	worst = ready
	sample := func(when time.Time) {
		if !when.After(at) && at.Sub(when) <= period {
			worst = min(worst, t.actualLevel(when))
			best = max(best, t.actualLevel(when))
		}
	}
	for ago := time.Duration(0); ago <= period; ago += time.Second {
		sample(at.Add(-ago))
	}
	if web := t.runAt("web", at); web != nil && web.sick && hasHappened(web.hangAt, at) { // see checkListing
		worst = down
	}
	for _, p := range t.runs { // it may have been short
		sample(p.started)
		sample(p.readyAt)
	}
	return worst, best
}

func (t *Task) isStoppingAt(at time.Time) bool {
	return slices.ContainsFunc(t.reports, func(r *report) bool { return r.health.Stopping && r.at.Before(at) })
}

func (t *Task) restarts() bool { return !strings.Contains(version(&t.Spec), "restart=no") }

// failedRuns returns the number of runs that have exited with an error by themselves, or have hung.
func (t *Task) failedRuns() (n int) {
	for _, p := range t.runs {
		if (!p.ended.IsZero() && p.status != 0) || p.isHung() {
			n++
		}
	}
	return n
}

// checkProcesses checks the executors that can reach their agents.
func (h *history) checkProcesses() {
	for _, t := range h.tasks {
		signaled := slices.ContainsFunc(t.runs, func(p *process) bool { return p.id.Process == "web" && !p.signaled.IsZero() })
		if signaled && !t.killRequested && t.failedRuns() == 0 && !t.orphan {
			h.failf("the executor has stopped %s, although nobody asked for that", t)
		}
		recent := t.isAlive() || time.Since(t.ended) <= stepInterval
		if !recent || t.orphan || !h.isSteady(t.Host, stepInterval) {
			continue
		}
		for _, r := range slices.Backward(t.reports) {
			if time.Since(r.at) > stepInterval {
				break
			}
			h.checkReport(t, r, r.at)
		}
		if t.isAlive() && len(t.reports) > 0 {
			h.checkReport(t, t.reports[len(t.reports)-1], time.Now())
			h.checkSupervision(t)
		}
		h.checkSignals(t)
	}
}

// checkReport checks that a report was true at some time.
func (h *history) checkReport(t *Task, r *report, at time.Time) {
	state, web := r.status.GetState(), t.runAt("web", at)
	worst, best := t.actualRange(at, reportDelay)
	succeeded := slices.ContainsFunc(t.runs, func(p *process) bool { return !p.ended.IsZero() && p.signaled.IsZero() && p.status == 0 })
	switch {
	case r.level() > best, r.level() < worst && !r.health.Stopping && !isTerminal(state):
		h.failf("%s reports level %d, but its processes have had %d to %d", t, r.level(), worst, best)
	case r.level() > down && web != nil && hasHappened(web.signaled, at.Add(-reportDelay)):
		h.failf("%s is listed after its stop signal", t)
	case isTerminal(state) && web != nil:
		h.failf("%s is %s, but its process runs", t, state)
	case state == mesos.TASK_FINISHED && !succeeded:
		h.failf("%s is %s, but no process has succeeded", t, state)
	case state == mesos.TASK_FAILED && r.status.GetSource() == mesos.SOURCE_EXECUTOR && t.failedRuns() == 0 && !t.rejected && t.defect != MissingUser:
		h.failf("%s is %s, but no process has failed", t, state)
	case r.health.Failures > t.failedRuns(), r.health.CrashLoop != "" && t.failedRuns() < 3:
		h.failf("%s reports %d failures and the crash loop %q, but %d runs have failed", t, r.health.Failures, r.health.CrashLoop, t.failedRuns())
	}
}

// checkSupervision checks that a task has its process or terminates, and that it reports its failures.
func (h *history) checkSupervision(t *Task) {
	const maxBackoff = time.Minute
	runs, early := 0, 0 // the latter are consecutive
	for _, p := range t.runs {
		if p.id.Process != "web" {
			continue
		}
		runs++
		if hasHappened(p.ended, time.Now().Add(-reportDelay)) && p.status != 0 && p.ended.Sub(p.started) < 30*time.Second {
			early++
		} else if time.Since(p.started) > 30*time.Second {
			early = 0
		}
	}
	if t.runAt("web", time.Now()) == nil && t.holder() == nil {
		h.suspect(maxBackoff+deliveryTime, "%s has no process after %d runs, and does not terminate", t, runs)
	}
	summary := t.health()
	backsOff := t.runAt("web", time.Now()) == nil && t.runAt("web", time.Now().Add(-reportDelay)) == nil
	if t.restarts() && !summary.Stopping && (summary.Failures < early || (early >= 3 && backsOff && summary.CrashLoop == "")) {
		h.failf("%s hides %d consecutive early failures", t, early)
	}
}

// checkSignals checks that a process is stopped only with its task or because it hangs, and in the
// latter case only as its restart budget allows.
func (h *history) checkSignals(t *Task) {
	for _, p := range t.runs {
		if p.id.Process != "web" || !hasHappened(p.signaled, time.Now().Add(-reportDelay)) || t.isStoppingAt(time.Now()) || !t.isAlive() {
			continue
		}
		permitted := slices.ContainsFunc(t.reports, func(r *report) bool {
			state := r.health.Restart.Value().State
			return state == health.RestartGranted || (state == health.RestartTimedOut && !h.isUndisturbed(t))
		})
		const toleratedFailures = 10 * time.Second // two intervals
		switch {
		case p.signaled.Before(p.hangAt):
			h.failf("run %d of %s was stopped, although it did not hang", p.id.Run, t)
		case t.restarts() && p.signaled.Sub(p.hangAt) < toleratedFailures:
			h.failf("run %d of %s was stopped before it exceeded max_consecutive_failures", p.id.Run, t)
		case t.hasBudget && !permitted && h.isSteady(t.Host, time.Since(p.started)):
			h.failf("run %d of %s was restarted without a grant from the restart budget", p.id.Run, t)
		}
	}
}
