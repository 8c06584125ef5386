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
}

// rollout is a job's current restart, or its update while it rolls forward.
type rollout struct {
	began     time.Time
	named     []int // the instances of a restart, if the user named them
	batchSize int
	replaced  map[int]replacement
	earlier   map[int]replacement // of the rollouts that a restart may have superseded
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

// checkStop checks that the scheduler's decision to stop a task leaves enough instances serving.
func (h *history) checkStop(j *job, stopped v1.Task, at time.Time) {
	t := h.find(stopped.ID)
	if t == nil || !j.Service {
		return
	}
	if slices.Contains(h.spared, t) {
		h.failf("%s was to be spared, but was stopped: %s", t, stopped.Message)
	}
	was, policy := h.belief(t, at), h.policyConfig(j).SLA
	switch reason := stopped.Message; {
	case strings.HasPrefix(reason, "drained"):
		h.checkDrainStop(j, t, at)
	case strings.HasPrefix(reason, "updated"), strings.HasPrefix(reason, "removed by the update"):
		h.checkUpdateStop(j, t, at)
	case strings.HasPrefix(reason, "restarted"):
		h.checkRestartStop(j, t, at)
	case strings.HasPrefix(reason, "rescheduled") && was.worst == ready:
		h.failf("%s was rescheduled while it was ready", t)
	case strings.HasPrefix(reason, "rescheduled"), strings.HasPrefix(reason, "preempted"):
		h.checkPolicy("preemption or rescheduling", j, t, at, policy, 1)
	}
}

func (h *history) checkDrainStop(j *job, t *Task, at time.Time) {
	c := h.policyConfig(j)
	if drain, found := h.drains[t.Host.Name]; !found || !at.Before(drain.Deadline) || c.Everywhere || h.config(j, j.Revision).Everywhere {
		return
	}
	if h.bestOf(j, t.Instance, at, t) >= h.belief(t, at).worst && len(h.alive(j.Key, t.Instance)) > 1 { // it was replaced first
		return
	}
	h.checkCoordinator("a drain", t, at, c.SLA)
	h.checkPolicy("a drain", j, t, at, cmp.Or(c.SLA, &task.SLAPolicy{Percentage: 95}), 0)
}

func (h *history) checkUpdateStop(j *job, t *Task, at time.Time) {
	if j.update == nil || !j.isUpdating() && j.update.Steps[len(j.update.Steps)-1].At.Before(at) { // the end of an overlap
		return
	}
	target, was := h.config(j, j.update.Revision), h.belief(t, at)
	settings, policy := updateConfig(target), h.policyConfig(j).SLA
	if other := h.bestOf(j, t.Instance, at, t); other > down && other >= was.worst {
		return
	}
	if settings.Overlap {
		if was.worst > down && slices.Contains(j.wanted(), t.Instance) && h.bestOf(j, t.Instance, at, t) == down {
			h.failf("an update with overlap stopped %s, the only serving task of its instance", t)
		}
		return
	}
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
	if began := j.update.Steps[0].At; !j.rollout.began.Equal(began) {
		j.rollout = rollout{began: began, batchSize: slices.Max(append(settings.BatchSizes, settings.BatchSize, settings.Canary)), replaced: map[int]replacement{}}
	}
	if awaited := h.awaited(j); was.worst > down && !j.rolledBack() && len(awaited) >= j.rollout.batchSize+j.update.Failed+len(j.update.Skipped) {
		h.failf("an update stopped %s before the instances %v were back", t, awaited)
	}
	j.rollout.replaced[t.Instance] = replacement{at, was}
}

func (h *history) checkRestartStop(j *job, t *Task, at time.Time) {
	r, was := &j.rollout, h.belief(t, at)
	if r.replaced == nil { // it began before a restore
		return
	}
	defer func() { r.replaced[t.Instance] = replacement{at, was} }()
	if was.worst == down || h.bestOf(j, t.Instance, at, t) > down {
		return
	}
	if r.named == nil {
		h.checkPolicy("a restart", j, t, at, h.policyConfig(j).SLA, 1)
	}
	if awaited := slices.DeleteFunc(h.awaited(j), func(i int) bool { return i == t.Instance }); len(awaited) >= r.batchSize {
		h.failf("a restart stopped %s before the instances %v were back", t, awaited)
	}
	watch := time.Duration(updateConfig(h.policyConfig(j)).Watch)
	for _, i := range j.wanted() {
		if i == t.Instance || h.bestOf(j, i, at, nil) > down {
			continue
		}
		prior, replaced := r.replaced[i]
		proven := slices.ContainsFunc(h.launched(j.Key, i), func(next *Task) bool {
			return next.Launched.After(prior.at) && next.reached(ready, prior.at)
		})
		if replaced && prior.was.best == down && r.earlier[i].at.IsZero() && !proven && at.Sub(prior.at) < watch {
			h.failf("a restart stopped %s before the replacement of the standby %d had run for watch", t, i)
		}
		for _, other := range h.alive(j.Key, i) {
			_, pinned := h.drains[other.Host.Name]
			if r.named == nil && !replaced && !pinned && h.status[other.ID] == v1.TaskRunning && other.Launched.Before(r.began) && h.isSettled() && j.Each[i].Task.Status == v1.TaskRunning {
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
		if t.Job == j.Key && t.isAlive() && h.stops[t.ID] == nil && h.isSteady(t.Host, 0) && t.Launched.Before(j.rollout.began) {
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
	if policy == nil || was.worst == down {
		return
	}
	wanted := min(len(j.wanted()), j.wantedBefore)
	if h.policyConfig(j).Everywhere { // instances without a host may come and go in the same decision
		usable := slices.DeleteFunc(slices.Clone(h.Hosts), func(host *Host) bool { return !host.isReachable() || !h.drains[host.Name].At.IsZero() })
		wanted = min(wanted, len(usable))
	}
	required := min(policy.Count, wanted-spare)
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
		if counts && other != t && other.Job == j.Key && !slices.Contains(remaining, other.Instance) {
			remaining = append(remaining, other.Instance)
		}
	}
	if len(remaining) < required {
		h.failf("%s stopped %s and left only the instances %v, but the sla_policy requires %d", operation, t, remaining, required)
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
		if t.cutShort && !mayCut && !h.restored {
			h.failf("%s was killed before its declared stop time was over", t)
		}
		for since, limit := range map[time.Time]time.Duration{s.preempted: prompt, s.overdue: prompt, s.killedNow: 0} {
			delivered := since.After(h.unsettledUntil) && h.isSteady(t.Host, time.Since(since))
			if !since.IsZero() && delivered && cmp.Or(t.ended, time.Now()).Sub(since) > limit+slack {
				h.failf("the urgent stop of %s took longer than %v", t, limit)
			}
		}
	}
}
