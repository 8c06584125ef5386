package leader

import (
	"cmp"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// A restart must stop if new tasks do not work, but it cannot demand that every replacement becomes
// ready: the instance may be a standby, which runs unlisted by design, or may have been broken
// before. So a replacement passes if it is as healthy as its instance was (PriorHealth):
//
//	any           it is ready and not in a crash loop
//	WasDegraded   also if it is listed
//	WasUnlisted   also if it has been RUNNING for the watch, and is listed or not looping
//	WasFailing    the same, or if it still loops after the watch
//
// Unlike in an update, a ready replacement passes without a watch, unless it is in an overlap or
// isWatched. Without checks, it must still run for minUncheckedRun. A replacement that does not
// pass in time ends the restart, and so does a new crash loop (replacementFailure). Once no
// instance remains to be restarted, that matters only while the replacement of a serving instance
// is awaited; see restartPlanner.plan.

// minUncheckedRun is how long a replacement without checks must run before the restart continues,
// unless it is watched. It is ready as soon as it has started, even if it is about to exit.
const minUncheckedRun = time.Second

// checkReplacements judges the replacement of each instance in Rolling.Replaced. It fills in
// awaited, relapsed, awaitedAgain, failing and stopFirst, and step.Failure if the restart must end. It
// judges all of them in every Decision, so a replacement that has passed is awaited again if it fails
// later.
func (p *restartPlanner) checkReplacements() {
	again := makemap.Set(p.job.Rolling.Remaining)
	since := p.rollout.awaitedSince
	p.rollout.awaitedSince = map[int]time.Time{}
	for _, r := range p.job.Rolling.Replaced {
		if again[r.Instance] || !p.state.IsWanted(p.job, r.Instance) {
			continue
		}
		inst := p.instance(r.Instance)
		t := p.state.Tasks[inst.Task]
		// The restart began an overlap for the instance, and the old task is still active. Once
		// that task is being stopped, inst.Overlap is false.
		overlaps := p.job.Rolling.Overlaps(r.Instance) && !p.rollout.passed[r.Instance] && p.state.Older(p.slot(r.Instance)) != nil
		// The replacement cannot be judged yet, and its start_timeout starts over afterward: the
		// old task is still stopping, or the host is rebooting or silent.
		hasReplacement := t != nil && t.Number >= inst.First
		predecessorStops := overlaps && !inst.Overlap
		if !hasReplacement || predecessorStops || p.awaitsHost(t) || p.IsUnconfirmed(t.ID) || p.awaitsRescheduling(t) {
			p.awaited = append(p.awaited, r)
			continue
		}
		// The instance's host is unreachable, and the replacement has had time to be placed on
		// another. Do not wait for it.
		lacksHost := p.unknown[r.Instance] != nil && !t.IsLive()
		if lacksHost && p.hasWaited(t, placementTime) && p.mayGoPastUnknown() {
			makemap.IfNil(&p.rollout.wentPast)
			p.rollout.wentPast[r.Instance] = true
			continue
		}
		start := timing.Earlier(cmp.Or(since[r.Instance], p.now), p.now)
		if !overlaps && p.judgeReplacement(r, start) {
			p.recordPass(t)
			continue
		}
		if overlaps && p.mustEndOverlap(t) {
			p.stopFirst = append(p.stopFirst, r.Instance)
		}
		if p.rollout.passed[r.Instance] {
			p.relapsed = append(p.relapsed, r)
		} else if lacksHost && p.rollout.wentPast[r.Instance] {
			p.awaitedAgain++
		}
		p.rollout.awaitedSince[r.Instance] = start
		p.awaited = append(p.awaited, r)
		p.step.Failure = cmp.Or(p.step.Failure, p.replacementFailure(r, t, start))
	}
}

// awaitsRescheduling reports whether a task is PARTITIONED, and its partition_policy replaces it within
// start_timeout. Only that replacement shows whether the instance lacks a host. A longer delay must not
// hold up the restart.
func (p *restartPlanner) awaitsRescheduling(t *fsm.Task) bool {
	policy := p.state.Config(t).Job.PartitionPolicy
	return t.Status == fsm.TaskPartitioned && policy.Reschedule && policy.Delay <= p.job.UpdateConfig().StartTimeout
}

// mustEndOverlap reports whether the predecessor of a replacement must stop first after all: the two do
// not fit together, or no instance serves, so that a quorum may have to form again.
func (p *restartPlanner) mustEndOverlap(t *fsm.Task) bool {
	old := p.state.Predecessor(t.Slot())
	if old == nil {
		return false
	}
	if p.unknown[t.Instance] == nil && p.known == 0 {
		return true
	}
	// The instance has been restarted already, and this is the overlap of a drain.
	if isRestarted := !old.Events[0].At.Before(p.job.Rolling.Began); isRestarted && p.state.Drains[old.Host] != nil {
		return false
	}
	return t.Status == fsm.TaskPending && p.hasWaited(t, capWait(p.job, placementTime))
}

// recordPass records the first pass of an instance's replacement, and raises rollout.proven to its
// level. A task whose processes have failed too often proves at most LevelDegraded.
func (p *restartPlanner) recordPass(t *fsm.Task) {
	if p.rollout.passed[t.Instance] {
		return
	}
	makemap.IfNil(&p.rollout.passed)
	p.rollout.passed[t.Instance] = true
	level := t.Level()
	if p.failedTooOften(t) {
		level = min(level, fsm.LevelDegraded)
	}
	p.rollout.proven = max(p.rollout.proven, level)
}

// isWatched reports whether a replacement must last for the watch. A task without checks is ready
// as soon as it starts, so only time can show that it works. One replacement must show that before
// further serving instances stop. After that (rollout.proven), the others need only
// minUncheckedRun.
func (p *restartPlanner) isWatched(r fsm.Replaced, t *fsm.Task) bool {
	if !p.stopsServing || p.job.Rolling.Named || p.job.UpdateConfig().Watch == 0 || p.state.Config(t).HasChecks() {
		return false
	}
	required := fsm.LevelReady
	if r.Was == fsm.WasDegraded && !t.Ready() {
		required = fsm.LevelDegraded
	}
	return p.rollout.proven < required && !p.rollout.passed[r.Instance]
}

// failedTooOften reports whether the process failures of a task would fail an update.
func (p *restartPlanner) failedTooOften(t *fsm.Task) bool {
	return t.Health != nil && t.Health.Failures > p.job.UpdateConfig().MaxPerInstanceFailures
}

// judgeReplacement judges a replacement, awaited since start, by the table above. If that passes although it
// still loops, judgeReplacement adds its instance to p.failing.
func (p *restartPlanner) judgeReplacement(r fsm.Replaced, start time.Time) (passed bool) {
	t := p.servingTask(r.Instance)
	watch := time.Duration(p.job.UpdateConfig().Watch)
	hasLasted := func(since time.Time) bool {
		if p.isWatched(r, t) {
			return p.awaitWatch(t, since)
		}
		return p.state.Config(t).HasChecks() || p.rollout.hasElapsed(p.now, since, min(minUncheckedRun, watch))
	}
	switch {
	case t.Ready() && !t.CrashLooping():
		return hasLasted(t.Since())
	case r.Was == fsm.WasReady:
		return false
	case r.Was == fsm.WasDegraded:
		return t.Listed() && hasLasted(t.Ran)
	case r.Was == fsm.WasFailing && p.state.CrashLooping(t.Slot(), p.now) && !t.Listed():
		if !p.rollout.hasElapsed(p.now, start, watch) {
			return false
		}
		p.rollout.awaitedSince[r.Instance] = start
		p.failing = append(p.failing, r.Instance)
		return true
	}
	isFailing := t.CrashLooping() && !t.Listed()
	return t.Status == fsm.TaskRunning && !isFailing && p.awaitWatch(t, t.Ran)
}

// awaitWatch waits for the end of a watch that began at start, and then requests a report from the executor
// (watch_report.go). The task has passed once that has arrived.
func (p *restartPlanner) awaitWatch(t *fsm.Task, start time.Time) (passed bool) {
	watch := time.Duration(p.job.UpdateConfig().Watch)
	if !p.rollout.hasElapsed(p.now, start, watch) {
		return false
	}
	ended := timing.Later(start.Add(watch), p.subscribedAt)
	if watch == 0 || !p.rollout.responded[t.ID].Before(ended) || p.rollout.hasElapsed(p.now, ended, fsm.ReportTimeout) {
		return true
	}
	p.requestReport(t, ended)
	return false
}

// replacementFailure returns why the restart must end because of a task that is awaited since
// start, or "". The time limit is start_timeout, plus the watch and ReportTimeout where the task
// must wait for them, although the message names only start_timeout.
//
// Unless the instance was failing before, a THROTTLED task ends the restart at once. So does a
// looping process if the instance was ready, or was unlisted and still is. If it was degraded, the
// process may be the one that looped before, while the others are still starting.
func (p *restartPlanner) replacementFailure(r fsm.Replaced, t *fsm.Task, start time.Time) string {
	c := p.job.UpdateConfig()
	timeout := time.Duration(c.StartTimeout)
	watched := p.isWatched(r, t) || p.job.Rolling.Overlaps(r.Instance)
	if !r.Was.Served() || (watched && t.Listed()) {
		timeout += time.Duration(c.Watch)
	}
	if t.AwaitsReport || p.reportRequests[t.ID] != nil {
		timeout += fsm.ReportTimeout
	}
	switch {
	case r.Was == fsm.WasFailing:
	case t.Status == fsm.TaskThrottled:
		return wording.CodeCrashLoop.With(r.Instance, describeExit(p.state.Tasks[t.Ancestor]))
	case t.CrashLooping() && r.Was == fsm.WasReady,
		t.CrashLooping() && r.Was != fsm.WasDegraded && !t.Listed():
		return wording.CodeCrashLoop.With(r.Instance, fsm.WithHost(t, fsm.DescribeLastFailure(t)))
	case r.Was == fsm.WasReady && p.isWatched(r, t) && p.failedTooOften(t):
		return wording.CodeFailedOnWatch.With(r.Instance, fsm.WithHost(t, fsm.DescribeLastFailure(t)))
	}
	if !p.rollout.hasElapsed(p.now, start, timeout) {
		return ""
	}
	cause := string(t.Status)
	if t.Status == fsm.TaskPending {
		cause = fmt.Sprintf("%s: %s", t.Status, p.explainPlacement(p.now, t))
	} else if t.Health != nil && t.Health.Reason != "" {
		cause = t.Health.Reason
	}
	return wording.CodeStartTimeout.With(r.Instance, c.StartTimeout, fsm.WithHost(t, cause))
}

// describeExit returns how a terminated task has exited. t may be nil.
func describeExit(t *fsm.Task) string {
	if t == nil {
		return "its tasks keep exiting"
	}
	last := t.Events[len(t.Events)-1]
	return fsm.WithHost(t, cmp.Or(last.Message, string(last.Status)))
}
