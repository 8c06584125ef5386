package cluster

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/task"
)

// stop is the scheduler's decision to stop a task, with the times at which it became urgent.
type stop struct {
	task                              v1.Task
	at, preempted, overdue, killedNow time.Time
	delay                             time.Duration // the job's shutdown_delay; zero if the stop was not judged
}

// rollout is a job's current restart.
type rollout struct {
	began     time.Time
	named     []int // the instances of a restart, if the user named them
	batchSize int
	replaced  map[int]replacement
	earlier   map[int]replacement // of the rollouts that a restart may have superseded
	overlaps  map[int]time.Time   // by instance, when the restart began an overlap
}

// remember records that an instance has served before a restart, and so is not a standby.
func (r *rollout) remember(instance int, at time.Time) {
	if r.earlier == nil {
		r.earlier = map[int]replacement{}
	}
	r.earlier[instance] = replacement{at: at}
}

type replacement struct {
	at  time.Time
	was belief
}

// checkStop checks that the scheduler has a reason to stop a task, and leaves enough instances serving.
// A reason in its message counts only if the commands or the hosts confirm it.
func (h *history) checkStop(j *job, stopped v1.Task, e v1.Event) {
	t, at := h.find(stopped.ID), e.At
	if t == nil {
		return
	}
	if slices.Contains(h.spared, t) {
		h.failf("%s was to be spared, but was stopped: %s", t, stopped.Message)
	}
	c, in := h.policyConfig(j), h.intents[j.Key]
	h.stops[t.ID].delay = time.Duration(h.config(j, stopped.Revision).ShutdownDelay)
	switch reason := stopped.Message; {
	case in == nil:
	case e.Kind == v1.EventPreempted:
		h.checkPreemption(j, stopped, e)
		h.checkPolicy("preemption", j, t, at, c.SLA, 1)
	case e.Kind == v1.EventRescheduled:
		h.checkMove(j, t, at)
		h.checkPolicy("rescheduling", j, t, at, c.SLA, 1)
	case strings.HasPrefix(reason, "drained") && h.drained[t.Host.Name]:
		h.checkDrainStop(j, t, at)
	case isUpdateStop(stopped) && in.update != nil && in.update.selects(t.Instance):
		h.checkUpdateStop(j, t, at)
	case strings.HasPrefix(reason, "restarted") && in.instances[t.Instance].mayRestart(at):
		in.instances[t.Instance].restarted = at
		h.checkRestartStop(j, t, at)
	case !h.isDispensable(j, in, t, e):
		h.failf("no command or fault explains the stop of %s: %s", t, reason)
	case strings.HasPrefix(reason, "duplicate") && !h.mayOverlap(j) && len(j.revisions) == 1:
		h.checkKeep(j, t, at, c.PartitionPolicy.Keep == task.KeepReplacement)
	}
}

// checkKeep checks which of two tasks is stopped when a lost one returns.
func (h *history) checkKeep(j *job, t *Task, at time.Time, keepsReplacement bool) {
	tasks := h.launched(j.Key, t.Instance)
	if len(tasks) != 2 || h.status[tasks[1].ID] != v1.TaskRunning {
		return
	}
	original, replacement := tasks[0], h.belief(tasks[1], at)
	switch {
	case t == original && !keepsReplacement, t != original && keepsReplacement && replacement.worst > down:
		h.failf("%s was stopped against the partition_policy", t)
	case t == original && replacement.best == down && t.wasLastKnownToServe(at):
		h.failf("%s was stopped for a replacement that does not serve", t)
	}
}

func isUpdateStop(t v1.Task) bool {
	return t.Status == v1.TaskKilling && (strings.HasPrefix(t.Message, "updated") || strings.HasPrefix(t.Message, "removed by the update"))
}

// isDispensable reports whether a task may be stopped regardless of any policy.
func (h *history) isDispensable(j *job, in *intent, t *Task, e v1.Event) bool {
	switch {
	case !in.instances[t.Instance].mayRun, e.Kind == v1.EventKilled && e.By != "" && !j.Service:
		return true
	case !t.isAlive() || t.isStoppingAt(e.At):
		return true
	case j.Cron != "" && cmp.Or(in.config.CronCollision, task.CollisionKill) == task.CollisionKill && (e.Kind == v1.EventTriggered || e.Kind == v1.EventCronControlled):
		return true
	case e.Kind == v1.EventVolumeRemoved || e.Kind == v1.EventVolumeSelected: // see checkChoices
		return true
	case h.status[t.ID] != v1.TaskRunning && h.status[t.ID] != v1.TaskStarting && !h.isUndisturbed(t): // it was given up, or is not in a backup
		return true
	case in.update != nil && j.rolledBack() && in.update.isTarget(t) && (h.belief(t, e.At).worst == down || h.mayUnlist(j, t, e.At)):
		return true
	case e.Kind == v1.EventEvicted:
		return t.Launched.Before(h.forgotAt)
	}
	return slices.ContainsFunc(h.tasks, func(other *Task) bool {
		if other == t || other.Job != t.Job {
			return false
		}
		if other.Instance != t.Instance {
			return in.config.Everywhere && other.Host == t.Host && !v1.IsTerminal(h.status[other.ID])
		}
		returns := !h.lost[other.ID].IsZero() && decode[detail](e.Detail).Task == other.ID // partition_policy decides
		best := h.belief(other, e.At).best
		return returns || (best > down && (best >= h.belief(t, e.At).worst || j.rolledBack()))
	})
}

// mayUnlist reports whether the scheduler may have unlisted a task that waits for the restart budget, which
// the executor reports only later. "Waiting instances leave service discovery if at least half of the job's
// instances would still be listed" (scheduler/availability.md).
func (h *history) mayUnlist(j *job, t *Task, at time.Time) bool {
	if !t.health().Restart.Value().Waiting() {
		return false
	}
	listed := map[int]bool{}
	for _, other := range h.tasks {
		if other.Job == j.Key && h.belief(other, at).best > down && !other.health().Restart.Value().Waiting() {
			listed[other.Instance] = true
		}
	}
	return 2*len(listed) >= len(j.wanted())
}

// checkPreemption checks that a victim yields to a more important task that has waited for a minute.
func (h *history) checkPreemption(j *job, victim v1.Task, e v1.Event) {
	c := h.config(j, victim.Revision)
	if policy := h.policyConfig(j).SLA; len(c.Task.Storage) > 0 || (policy != nil && policy.Coordinator != "") {
		h.failf("%s was preempted, although it has storage or a coordinator", victim.ID)
	}
	for _, t := range h.active {
		if t.ID != decode[detail](e.Detail).Task {
			continue
		}
		other := h.config(h.jobs[t.Job], t.Revision)
		if !outranks(other, c) || e.At.Sub(h.pendingSince[instanceKey(t.Job, t.Instance)]) < time.Minute {
			h.failf("%s was preempted by %s, which is not more important or has not waited", victim.ID, t.ID)
		}
	}
}

// checkMove checks the conditions of reschedule_after.
func (h *history) checkMove(j *job, t *Task, at time.Time) {
	after := time.Duration(h.policyConfig(j).RescheduleAfter)
	loops := slices.ContainsFunc(h.launched(j.Key, t.Instance), func(other *Task) bool {
		return slices.ContainsFunc(other.reports, func(r *report) bool {
			return (r.health.CrashLoop != "" || isTerminal(r.status.GetState())) && at.Sub(r.at) >= after
		})
	})
	worksElsewhere := slices.ContainsFunc(h.tasks, func(other *Task) bool {
		return other.Job == j.Key && other != t && version(&other.Spec) == version(&t.Spec) && h.belief(other, at).best == ready
	})
	switch {
	case h.belief(t, at).worst == ready:
		h.failf("%s was rescheduled while it was ready", t)
	case after == 0 || !loops || len(t.Volumes) > 0:
		h.failf("%s was rescheduled, although reschedule_after does not apply", t)
	case !worksElsewhere && len(j.wanted()) > 1:
		h.failf("%s was rescheduled, although its version is ready nowhere", t)
	}
}

func (h *history) checkDrainStop(j *job, t *Task, at time.Time) {
	c := h.policyConfig(j)
	if drain, found := h.drains[t.Host.Name]; !found || !at.Before(drain.Deadline) || !j.Service {
		return
	}
	if c.Everywhere || h.config(j, j.Revision).Everywhere || (j.isUpdating() && h.config(j, j.update.Revision).Everywhere) {
		for _, other := range h.tasks {
			if in := h.intents[other.Job]; in != nil && in.maxSize < maxInstances && other.Host == t.Host && h.status[other.ID] == v1.TaskRunning && !j.isUpdating() {
				h.failf("a drain stopped %s, which runs on every host, before %s", t, other)
			}
		}
		if c.SLA == nil { // "a drain obeys only an explicit policy" (scheduler/availability.md)
			return
		}
	} else if updateConfig(c).Overlap && len(t.Volumes) == 0 && h.belief(t, at).worst == ready && h.bestOf(j, t.Instance, at, t) == down && !j.isUpdating() {
		h.failf("a drain with overlap stopped %s before its replacement served", t)
	}
	if h.bestOf(j, t.Instance, at, t) >= h.belief(t, at).worst && len(h.alive(j.Key, t.Instance)) > 1 { // it was replaced first
		return
	}
	h.checkCoordinator("a drain", t, at, c.SLA)
	h.checkPolicy("a drain", j, t, at, cmp.Or(c.SLA, &task.SLAPolicy{Percentage: 95}), 0)
}

func (h *history) checkUpdateStop(j *job, t *Task, at time.Time) {
	target, was := h.config(j, j.update.Revision), h.belief(t, at)
	settings, policy := updateConfig(target), h.policyConfig(j).SLA
	if other := h.bestOf(j, t.Instance, at, t); other > down && other >= was.worst {
		return
	}
	if settings.Overlap {
		if was.worst > down && slices.Contains(j.wanted(), t.Instance) && h.bestOf(j, t.Instance, at, t) == down {
			h.failf("an update with overlap stopped %s, the only serving task of its instance", t)
		}
		if settings.SLAAware && policy != nil && !j.rolledBack() && !slices.Contains(j.wanted(), t.Instance) {
			readyNow := *policy
			readyNow.Duration = 0
			h.checkPolicy("an update", j, t, at, &readyNow, 1)
		}
		return
	}
	h.checkLastKnown(j, t, at)
	if _, pinned := h.drains[t.Host.Name]; pinned && len(t.Volumes) > 0 && len(target.Task.Storage) > 0 && was.worst > down && !j.rolledBack() && slices.Contains(j.wanted(), t.Instance) {
		h.failf("an update stopped %s, which cannot start again because its host is drained", t)
	}
	skips := len(j.update.Skipped) > 0 || slices.ContainsFunc(j.wanted(), func(i int) bool {
		period, stranded := h.strandedFor(j.Key, i, target)
		return stranded && i < target.Instances && period > 3*time.Minute && !j.rolledBack() && h.isSettled()
	})
	if settings.SLAAware || (skips && policy != nil) {
		h.checkCoordinator("an update", t, at, policy)
		h.checkPolicy("an update", j, t, at, cmp.Or(policy, &task.SLAPolicy{Percentage: 95}), 1)
	}
}

func (h *history) checkRestartStop(j *job, t *Task, at time.Time) {
	r, was := &j.rollout, h.belief(t, at)
	if r.replaced == nil || !j.Service { // it began before a restore, or does not wait for health
		return
	}
	defer func() { r.replaced[t.Instance] = replacement{at, was} }()
	if r.named == nil {
		h.checkRecoveryTime("a restart", j, t, at)
	}
	if was.worst == down || h.bestOf(j, t.Instance, at, t) > down {
		return
	}
	if r.named == nil {
		h.checkLastKnown(j, t, at)
		h.checkPolicy("a restart", j, t, at, h.policyConfig(j).SLA, 1)
	}
	hostless := func(i int) bool { // the rollout continues without it (leader/unknown.go)
		return h.liveTask(j.Key, i) == nil && slices.ContainsFunc(h.launched(j.Key, i), func(other *Task) bool { return !h.lost[other.ID].IsZero() })
	}
	if awaited := slices.DeleteFunc(h.awaited(j), func(i int) bool { return i == t.Instance || hostless(i) }); len(awaited) >= r.batchSize {
		h.failf("a restart stopped %s before the instances %v were back", t, awaited)
	}
	watch := time.Duration(updateConfig(h.policyConfig(j)).Watch)
	// The order applies when the restart starts on an instance. With overlap, that is before the stop.
	turn := cmp.Or(r.overlaps[t.Instance], at)
	for _, i := range j.wanted() {
		prior, replaced := r.replaced[i]
		if i == t.Instance || h.bestOf(j, i, at, nil) > down || prior.at.After(turn) {
			continue
		}
		overtaken := !replaced && r.overlaps[i].IsZero() && h.bestOf(j, i, turn, nil) == down
		proven := slices.ContainsFunc(h.launched(j.Key, i), func(next *Task) bool {
			return next.Launched.After(prior.at) && next.reached(ready, prior.at)
		})
		if replaced && prior.was.best == down && r.earlier[i].at.IsZero() && !proven && at.Sub(prior.at) < watch && h.lost[j.Each[i].Task.Ancestor].IsZero() && !hostless(i) {
			h.failf("a restart stopped %s before the replacement of the standby %d had run for watch", t, i)
		}
		for _, other := range h.alive(j.Key, i) {
			_, pinned := h.drains[other.Host.Name]
			if r.named == nil && overtaken && !pinned && h.status[other.ID] == v1.TaskRunning && other.Launched.Before(r.began) && h.isSettled() && j.Each[i].Task.Status == v1.TaskRunning {
				h.failf("a restart stopped %s before %s, which does not serve", t, other)
			}
		}
	}
}

// checkRestartOrder checks that a restart replaces all instances at once if none serves.
func (h *history) checkRestartOrder(j *job) {
	if !j.Service || !j.explainsJob(v1.CauseRestarting) || j.rollout.replaced == nil || j.rollout.named != nil || len(h.drains) > 0 || j.Health.Ready+j.Health.Degraded > 0 {
		return
	}
	limit := stepInterval
	if h.policyConfig(j).SLA != nil { // the instances may be electing a leader
		limit += 30 * time.Second
	}
	for _, t := range h.tasks {
		if t.Job == j.Key && t.isAlive() && h.stops[t.ID] == nil && h.isSteady(t.Host, 0) && t.Launched.Before(j.rollout.began) && !slices.ContainsFunc(h.launched(j.Key, t.Instance), h.isUnknown) {
			h.suspect(limit, "a restart keeps %s although no instance serves, so a quorum cannot form", t)
		}
	}
}

// checkRestartFailure checks that a restart has a reason to end early.
func (h *history) checkRestartFailure(j *job, at time.Time) {
	r := j.rollout
	if r.replaced == nil || r.earlier != nil || len(h.drains) > 0 || (h.policyConfig(j).SLA != nil && r.named == nil) {
		return
	}
	for _, i := range j.wanted() {
		required := max(degraded, r.replaced[i].was.best)
		if t := h.find(j.Each[i].Task.ID); t == nil || h.belief(t, at).worst < required || (t.health().CrashLoop != "" && required == ready) {
			return
		}
	}
	h.failf("the restart of %s failed, although every instance is as healthy as before", j.Key)
}

// awaited returns the instances that a rollout has stopped while they served, and whose replacements
// have never been as healthy.
func (h *history) awaited(j *job) (instances []int) {
	for _, i := range j.wanted() {
		r := j.rollout.replaced[i]
		back := slices.ContainsFunc(h.launched(j.Key, i), func(t *Task) bool {
			return (t.Launched.After(r.at) || h.stops[t.ID] == nil) && t.reached(r.was.worst, r.at)
		})
		if r.was.worst > down && !back {
			instances = append(instances, i)
		}
	}
	return instances
}

// bestOf returns the best level that the scheduler can have assumed for an instance without a task.
func (h *history) bestOf(j *job, instance int, at time.Time, without *Task) (best level) {
	for _, t := range h.launched(j.Key, instance) {
		if t != without {
			best = max(best, h.belief(t, at).best)
		}
	}
	return best
}

// checkPolicy checks a count or a percentage; policy may be nil. If a count equals the number of
// instances, spare of them may stop.
func (h *history) checkPolicy(operation string, j *job, t *Task, at time.Time, policy *task.SLAPolicy, spare int) {
	was := h.belief(t, at)
	h.checkRecoveryTime(operation, j, t, at)
	if policy == nil || was.worst == down || !j.Service || h.mayBeUnlistedForRestart(j, t, at) {
		return
	}
	wanted := min(len(j.wanted()), j.wantedBefore)
	if h.policyConfig(j).Everywhere { // instances without a host may come and go in the same decision
		usable := slices.DeleteFunc(slices.Clone(h.Hosts), func(host *Host) bool { return !host.isReachable() || !h.drains[host.Name].At.IsZero() })
		wanted = min(wanted, len(usable))
	}
	required := min(policy.Count, wanted-spare)
	in := h.intents[j.Key]
	instances := in.minSize
	if h.policyConfig(j).Everywhere && spare == 0 { // in a drain, the drained hosts count
		instances = len(slices.DeleteFunc(slices.Clone(h.Hosts), func(host *Host) bool {
			return !h.hostChanged[host].IsZero() || !slices.ContainsFunc(h.tasks, func(other *Task) bool { return other.Job == j.Key && other.Host == host })
		}))
	}
	if mayRemove := operation == "an update" && !in.instances[t.Instance].mustRun; !mayRemove { // stopped instances do not lower count
		required = max(required, min(policy.Count, instances-1))
	}
	if policy.Percentage > 0 {
		required = min(int(math.Ceil(float64(wanted)*policy.Percentage/100)), wanted-1)
	}
	var remaining []int
	for _, other := range h.tasks {
		b := h.belief(other, at)
		counts := b.best == ready && at.Sub(b.readySince) >= time.Duration(policy.Duration)
		hasFailed := slices.ContainsFunc(other.reports, func(r *report) bool { return r.health.Failures > 0 })
		restored := j.rolledBack() && operation == "an update" && hasFailed // it cannot get any better
		if was.worst == degraded || restored {
			counts = b.best > down
		}
		unconfirmed := hasHappened(h.masterStarted, at) && other.Host.lastPing.Before(h.masterStarted) // the new master has never seen its host
		if counts && !unconfirmed && other != t && other.Job == j.Key && !slices.Contains(remaining, other.Instance) {
			remaining = append(remaining, other.Instance)
		}
	}
	if len(remaining) < required {
		h.failf("%s stopped %s and left only the instances %v, but the sla_policy requires %d", operation, t, remaining, required)
	}
}

// mayBeUnlistedForRestart reports whether the scheduler may have taken a task out of service discovery, although its
// executor reports it as listed. "Waiting instances leave service discovery if at least half of the job's instances
// would still be listed" (scheduler/availability.md).
func (h *history) mayBeUnlistedForRestart(j *job, t *Task, at time.Time) bool {
	waits := false
	for _, r := range t.reports {
		if !r.at.After(at) {
			waits = r.health.Restart.Value().Waiting()
		}
	}
	others := slices.DeleteFunc(j.wanted(), func(i int) bool { return i == t.Instance || h.bestOf(j, i, at, t) == down })
	return waits && 2*len(others) >= len(j.wanted())
}

// checkRecoveryTime checks that a task that was serving gets 30 seconds while too few serve for a count.
func (h *history) checkRecoveryTime(operation string, j *job, t *Task, at time.Time) {
	policy := h.policyConfig(j).SLA
	if policy == nil || h.belief(t, at).best > down || t.failedRuns() > 0 || !t.isAlive() || !h.isUndisturbed(t) || h.mayOverlap(j) {
		return
	}
	serving := slices.DeleteFunc(j.wanted(), func(i int) bool { return h.bestOf(j, i, at, nil) == down })
	together := slices.ContainsFunc(h.tasks, func(other *Task) bool {
		return other != t && h.stops[other.ID] != nil && h.stops[other.ID].at.Equal(at)
	})
	if len(serving) < min(policy.Count, len(j.wanted())-1, j.wantedBefore-1) && !together && t.reached(degraded, at.Add(-29*time.Second)) {
		h.failf("%s stopped %s before its time to recover was over", operation, t)
	}
}

func (h *history) checkCoordinator(operation string, t *Task, at time.Time, policy *task.SLAPolicy) {
	if policy == nil || policy.Coordinator == "" || h.status[t.ID] != v1.TaskRunning || !t.isAlive() {
		return
	}
	switch allowed := h.coordinator.allowed[instanceKey(t.Job, t.Instance)]; {
	case allowed.Before(t.Launched):
		h.failf("%s stopped %s without the coordinator's permission", operation, t)
	case at.Sub(allowed) > time.Minute:
		h.failf("%s stopped %s with a permission that was %v old", operation, t, at.Sub(allowed))
	}
}

// preemptedDelay is how much of its shutdown_delay a preempted task gets.
const preemptedDelay = 10 * time.Second

// checkStopTimes checks that a stop gets the time that its task declares, unless it is urgent, and
// that an urgent one is not delayed.
func (h *history) checkStopTimes() {
	const stopTimeout, slack = time.Minute, 5 * time.Second
	for _, t := range h.tasks {
		s := h.stops[t.ID]
		if s == nil || (!t.isAlive() && time.Since(t.ended) > 2*stepInterval) {
			continue
		}
		if drain, found := h.drains[t.Host.Name]; found && drain.Deadline.Before(cmp.Or(t.ended, time.Now())) {
			s.overdue = cmp.Or(s.overdue, slices.MaxFunc([]time.Time{s.at, drain.Deadline}, time.Time.Compare))
		}
		prompt := stopTimeout
		if len(t.Volumes) > 0 {
			prompt = time.Duration(t.Spec.FinalizationWait)
		}
		mayBeOverdue := h.drainChanged[t.Host.Name].After(s.at) || !s.overdue.IsZero()
		mayCut := !s.killedNow.IsZero() || (len(t.Volumes) == 0 && (!s.preempted.IsZero() || mayBeOverdue))
		hidden := t.isStoppingAt(h.forgotAt) // "A restore replaces the state" (high-availability.md), including the urgency of this stop
		if !hidden && s.killedNow.IsZero() && !mayBeOverdue {
			h.checkShutdownDelay(t, s)
		}
		if t.cutShort && !mayCut && !hidden {
			h.failf("%s was killed before its declared stop time was over", t)
		}
		for since, limit := range map[time.Time]time.Duration{s.preempted: prompt + preemptedDelay, s.overdue: prompt, s.killedNow: 0} {
			delivered := since.After(h.unsettledUntil) && h.isSteady(t.Host, time.Since(since))
			if !since.IsZero() && delivered && cmp.Or(t.ended, time.Now()).Sub(since) > limit+slack {
				h.failf("the urgent stop of %s took longer than %v", t, limit)
			}
		}
	}
}

// checkShutdownDelay checks that a task gets its stop signal when shutdown_delay is over, and not before.
func (h *history) checkShutdownDelay(t *Task, s *stop) {
	p := t.runAt("web", s.at)
	if p == nil || p.isHung() || t.orphan || t.isStoppingAt(s.at) {
		return
	}
	served := slices.ContainsFunc(t.reports, func(r *report) bool { return r.level() > down && r.at.Before(s.at) })
	delay := s.delay
	if !s.preempted.IsZero() {
		delay = min(delay, preemptedDelay)
	}
	if served && hasHappened(p.signaled, s.at.Add(delay-latency)) {
		h.failf("%s got its stop signal before its shutdown_delay was over", t)
	}
	i := slices.IndexFunc(t.reports, func(r *report) bool { return r.health.Stopping })
	if s.delay > 0 && i >= 0 && t.runAt("web", time.Now()) == p && p.signaled.IsZero() && time.Since(t.reports[i].at) > s.delay+deliveryTime {
		h.failf("%s has not got its stop signal after its shutdown_delay", t)
	}
}
