package leader

import (
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// Drains, preemption, rescheduling, restarts and updates all stop healthy tasks. Each may be
// harmless alone, but together they must not take a service below its sla_policy, which requires a
// count or a percentage of instances to have been ready for some duration. So they share one rule,
// on the leader, and log only the result. The rule can therefore change without a new format. An
// update obeys it only with sla_aware, or with an explicit policy if some instance cannot run or was
// skipped (updatePlanner.obeysPolicy). A restart of named instances never does.
//
// For example, a service has four instances and the policy {count: 3, duration: 1m}. The hosts of its tasks
// #1 and #2 are drained together:
//
//	0:00  four instances count, so #1 may stop; #2 may not, although the State still shows #1 as RUNNING
//	0:10  the replacement of #1 is ready, but does not count yet
//	1:10  it has been ready for the duration, so four count again, and #2 may stop
//
// A caller asks allows, and calls record if it then stops the task. If it may not, objection has
// the reason. The rule compares two numbers:
//
//	available   instances that count now: the mature ones if the task is ready,
//	            and the listed ones if it is degraded
//	required    instances that must remain, which depends on the stopPurpose
//
// An instance is mature if it has been ready for the policy's duration. A policy is explicit if the
// job specifies it; other jobs have task.DefaultSLAPolicy, a percentage without a duration.
// A task does not count while it is unreported (unconfirmed.go).

// stopPurpose is why the scheduler wants to stop a task.
type stopPurpose int

const (
	// forUpdate obeys the job's policy or the default one, but never requires all instances of the
	// total (stopRule.instances).
	forUpdate stopPurpose = iota

	// forRemoval is forUpdate for an instance that a rollback must remove before it can restore
	// others. The policy applies to the instances that stay.
	forRemoval

	// forDrain also honors a count that allows no instance to stop, because a drain has a deadline.
	forDrain

	// forReplacement is for restarts, rescheduling and preemption. It ignores the default policy,
	// which would keep most of a preemptible job running while preferred jobs are pending.
	forReplacement
)

func (p stopPurpose) isUpdate() bool { return p == forUpdate || p == forRemoval }

// stopRule decides which tasks may be stopped at one moment. It remembers the stops of one Decision,
// because they are not in the State yet.
type stopRule struct {
	state *fsm.State
	now   time.Time

	// counts caches countsOf by job, less the stops that were recorded.
	counts map[fsm.Key]*instanceCounts

	// stopped has the instances for which record has deducted a stop.
	stopped map[fsm.Slot]bool

	unreported map[string]bool // see reconciler; these count as neither listed nor mature, because their hosts may be down

	eligibleHosts func(time.Time, *fsm.Job) hostCounts // nil without a leader
}

// instanceCounts are the numbers of a job's instances that count toward its sla_policy.
type instanceCounts struct {
	wanted int

	// size is wanted plus the instances that are down on purpose; see sizeOf.
	size int

	// hosts is zero unless the job has instances: all and an explicit policy.
	hosts hostCounts

	// ready is the number of mature instances, and listed that of listed ones. Neither counts
	// unreported or fresh tasks.
	ready int

	listed int

	// restored is the number of instances that are not mature, but count as such for a rollback;
	// see isRestored. record does not reduce it.
	restored int

	// young is the number of ready instances that are neither mature nor restored.
	young int
}

func (l *Leader) newStopRule(now time.Time) *stopRule {
	return &stopRule{state: l.state, now: now, unreported: l.reconciler.unreported, eligibleHosts: l.eligibleHosts}
}

// allows reports whether the scheduler may stop a task now. t may be nil.
//
// A task that does not serve may stop at any time, unless it may be about to recover. A ready task
// may stop if enough instances stay mature. A degraded task may stop if enough stay listed: it
// cannot simply count as down, because one shared cause can degrade every instance while all of
// them serve.
func (r *stopRule) allows(t *fsm.Task, purpose stopPurpose) bool {
	if r.now.Before(r.recoveryDeadline(t)) {
		return false
	}
	if !r.reducesService(t, purpose) {
		return true
	}
	if purpose == forDrain && awaitsOverlap(r.state, t) {
		return false
	}
	available := r.available(t, purpose)
	if r.countsAsAvailable(t, purpose) {
		available--
	}
	return available >= r.required(t, purpose)
}

// countsAsAvailable reports whether available has counted the instance of t as listed, mature or young.
func (r *stopRule) countsAsAvailable(t *fsm.Task, purpose stopPurpose) bool {
	if !t.Ready() {
		return r.isListed(t.Slot())
	}
	return r.isMature(t.Slot()) || (r.waivesDuration(t, purpose) && r.isYoung(t.Slot()))
}

// waivesDuration reports whether every ready instance counts, whatever the policy's duration. That is
// so in an update with overlap, which consults the rule only to remove instances. The scale-down of a
// healthy service must not wait.
func (r *stopRule) waivesDuration(t *fsm.Task, purpose stopPurpose) bool {
	return purpose.isUpdate() && r.state.Jobs[t.Job].UpdateConfig().Overlap
}

// recoveryTime is how long a task that was listed may need to be listed again by itself. When a
// quorum loses its leader, the other members fail their checks until they have elected a new one.
const recoveryTime = 30 * time.Second

// recoveryDeadline returns until when a task must not be stopped although it is not listed, or
// zero. That applies for recoveryTime after a running task was unlisted, while its job is below an
// explicit sla_policy: stopping it then could turn an election into an outage. A task that is in a
// crash loop, or whose executor has requested a restart (restart_budget), is not expected to
// recover.
func (r *stopRule) recoveryDeadline(t *fsm.Task) time.Time {
	if t == nil || t.Status != fsm.TaskRunning {
		return time.Time{}
	}
	wasUnlisted := !t.Listed() && !t.ListedUntil.IsZero()
	if !wasUnlisted || t.CrashLooping() {
		return time.Time{}
	}
	if t.RestartRequest().State != "" { // a liveness check has failed
		return time.Time{}
	}
	job := r.state.Jobs[t.Job]
	if !job.HasExplicitSLA() || !r.state.Config(t).Job.Service {
		return time.Time{}
	}
	if r.countsOf(t.Job).listed >= r.required(t, forReplacement) {
		return time.Time{}
	}
	if t.ListedUntil.After(r.state.Now) { // the clock was set back, which has only corrected the task's steps
		return t.Since().Add(recoveryTime)
	}
	return t.ListedUntil.Add(recoveryTime)
}

// reducesService reports whether stopping a task lowers the ServiceLevel of a service's instance. A
// drain stops a single task, so it costs nothing if the other task of an overlap is as healthy. For
// every other purpose, the whole instance counts as stopped.
func (r *stopRule) reducesService(t *fsm.Task, purpose stopPurpose) bool {
	if t.Level() == fsm.LevelDown || !r.state.Config(t).Job.Service || r.stopped[t.Slot()] {
		return false
	}
	if purpose == forDrain {
		for _, other := range r.state.ActiveTasksOf(t.Slot()) {
			if other != t && r.levelOf(other) >= t.Level() {
				return false
			}
		}
	}
	return true
}

// available returns the number of instances that count when t is to be stopped, including its own.
func (r *stopRule) available(t *fsm.Task, purpose stopPurpose) int {
	counts := r.countsOf(t.Job)
	switch {
	case !t.Ready():
		return counts.listed
	case r.waivesDuration(t, purpose):
		return counts.ready + counts.young
	case purpose.isUpdate():
		return counts.ready + counts.restored
	}
	return counts.ready
}

// required returns the number of instances that must remain when t is stopped.
// SLAPolicy.MinAvailable is the count, or the percentage rounded up, but at most the total less
// one, so that a rollout can proceed. A drain without overlap does not use that exception for a
// count.
func (r *stopRule) required(t *fsm.Task, purpose stopPurpose) int {
	job := r.state.Jobs[t.Job]
	instances := r.instances(t, purpose)
	policy := job.SLAPolicy()
	switch {
	case purpose == forReplacement && !job.HasExplicitSLA():
		return 0
	case purpose == forRemoval:
		return policy.MinAvailable(instances - 1)
	case purpose == forDrain && policy.Count >= instances && !r.state.MovesWithOverlap(t):
		return instances
	}
	return policy.MinAvailable(instances)
}

// instances returns the total number of instances to which the policy is applied when t is stopped.
// That is normally the wanted ones. But MinAvailable is always below the total, so with a count of
// 2, stopping one of three instances by hand would let a rollout go down to one. A count therefore
// refers to size. So does the drain of a job with instances: all, in which each drained host
// removes a wanted instance. For such a job, the total is at least the number of its hosts.
func (r *stopRule) instances(t *fsm.Task, purpose stopPurpose) int {
	job := r.state.Jobs[t.Job]
	counts := r.countsOf(t.Job)
	switch {
	// In the first two cases, the stop takes away nothing that the job had: the instance keeps
	// serving, or it did not run before the update that is rolling back.
	case purpose == forDrain && r.state.MovesWithOverlap(t):
	case purpose != forDrain && r.state.IsRollingBack(t.Job) && job.Update.TargetRevision(t.Instance) <= 0:
	// A host that joins or returns gets its instance only after the update, which cannot wait for that.
	case job.SLAPolicy().Count > 0 && purpose.isUpdate():
		return max(counts.size, counts.hosts.eligible-counts.hosts.unused)
	case job.SLAPolicy().Count > 0, purpose == forDrain && job.RunsEverywhere():
		return max(counts.size, counts.hosts.eligible)
	}
	return counts.wanted
}

// sizeOf returns instanceCounts.size. With an explicit policy, that includes the Stopped instances,
// except those that an update removes or has yet to add.
func (r *stopRule) sizeOf(job *fsm.Job, wanted int) int {
	if !job.HasExplicitSLA() {
		return wanted
	}
	size := wanted
	kept := job.Size
	if u := job.Update; u != nil {
		kept = min(u.From, u.To)
	}
	for i := 0; i < kept && size < job.Size; i++ {
		if r.state.Instances[fsm.Slot{Job: job.Key, Instance: i}].Wanted == fsm.Stopped {
			size++
		}
	}
	return size
}

// hostsOf returns instanceCounts.hosts.
func (r *stopRule) hostsOf(job *fsm.Job) hostCounts {
	staysEverywhere := job.RunsEverywhere() && job.Configs[job.Revision].Job.Everywhere
	if r.eligibleHosts == nil || !staysEverywhere || !job.HasExplicitSLA() {
		return hostCounts{}
	}
	return r.eligibleHosts(r.now, job)
}

// levelOf returns the ServiceLevel with which a task counts.
func (r *stopRule) levelOf(t *fsm.Task) fsm.ServiceLevel {
	if r.unreported[t.ID] {
		return fsm.LevelDown
	}
	return t.Level()
}

// isListed reports whether an instance counts as listed.
func (r *stopRule) isListed(slot fsm.Slot) bool {
	return slices.ContainsFunc(r.state.ActiveTasksOf(slot), func(t *fsm.Task) bool { return r.levelOf(t) > fsm.LevelDown })
}

// isMature reports whether an instance has been ready for the duration of its job's sla_policy.
func (r *stopRule) isMature(slot fsm.Slot) bool {
	return r.isReadyFor(slot, time.Duration(r.state.Jobs[slot.Job].SLAPolicy().Duration))
}

// isYoung reports whether an instance counts in instanceCounts.young.
func (r *stopRule) isYoung(slot fsm.Slot) bool {
	if !r.isReadyFor(slot, 0) || r.isMature(slot) {
		return false
	}
	return !r.isRestored(r.state.Jobs[slot.Job], r.state.ServingTask(slot))
}

func (r *stopRule) isReadyFor(slot fsm.Slot, duration time.Duration) bool {
	return slices.ContainsFunc(r.state.ActiveTasksOf(slot), func(t *fsm.Task) bool {
		return r.levelOf(t) == fsm.LevelReady && (duration == 0 || r.now.Sub(t.Since()) >= duration)
	})
}

// countsOf returns the counts of a job. Its cost depends on the size of the job only if the policy has
// a duration, with checks, stopped instances or instances: all, during a rollback, or
// while the master has not reported all tasks.
func (r *stopRule) countsOf(key fsm.Key) *instanceCounts {
	if counts := r.counts[key]; counts != nil {
		return counts
	}
	s := r.state
	job := r.state.Jobs[key]
	counts := &instanceCounts{wanted: s.WantedCount(key), ready: s.ReadyCount(key), listed: s.ServingCount(key)}
	counts.size = r.sizeOf(job, counts.wanted)
	counts.hosts = r.hostsOf(job)
	if job.SLAPolicy().Duration > 0 || s.IsRollingBack(key) || len(r.unreported) > 0 {
		counts.ready = 0
		for i := range job.Size {
			slot := fsm.Slot{Job: key, Instance: i}
			if s.ServingTask(slot).Listed() && !r.isListed(slot) {
				counts.listed--
			}
			switch {
			case r.isMature(slot):
				counts.ready++
			case r.isRestored(job, s.ServingTask(slot)):
				counts.restored++
			case r.isReadyFor(slot, 0):
				counts.young++
			}
		}
	}
	makemap.IfNil(&r.counts)
	r.counts[key] = counts
	return counts
}

// isRestored reports whether a rollback counts a task as mature although a process in it has
// failed: the task is listed, has an old revision, is not in flight, and has run for the policy's
// duration. The old revision may have been degraded all along, so the rollback must not wait for it
// to be ready. An unreported task does not count.
func (r *stopRule) isRestored(job *fsm.Job, t *fsm.Task) bool {
	if !r.state.IsRollingBack(job.Key) || !t.Listed() || r.unreported[t.ID] || !t.HasProcessFailures() {
		return false
	}
	inFlight := r.state.Instances[t.Slot()].IsInFlight()
	return t.Revision != job.Update.Revision && !inFlight && r.now.Sub(t.Ran) >= time.Duration(job.SLAPolicy().Duration)
}

// record deducts a task that is about to be stopped, whether or not the rule allows that. The result
// reverts the deduction.
func (r *stopRule) record(t *fsm.Task, purpose stopPurpose) (undo func()) {
	if !r.reducesService(t, purpose) {
		return func() {}
	}
	counts := r.countsOf(t.Job)
	before := *counts
	if r.isListed(t.Slot()) {
		counts.listed--
	}
	if r.isMature(t.Slot()) {
		counts.ready--
	} else if r.isYoung(t.Slot()) {
		counts.young--
	}
	makemap.IfNil(&r.stopped)
	r.stopped[t.Slot()] = true
	return func() {
		*counts = before
		delete(r.stopped, t.Slot())
	}
}

// allowedTogether returns the tasks that may all be stopped, preferring the first ones.
func (r *stopRule) allowedTogether(tasks []*fsm.Task, purpose stopPurpose) (allowed []*fsm.Task) {
	for _, t := range tasks {
		if r.allows(t, purpose) {
			undo := r.record(t, purpose)
			defer undo()
			allowed = append(allowed, t)
		}
	}
	return allowed
}

// objection returns why the rule does not allow a task to stop, as a stored message.
func (r *stopRule) objection(t *fsm.Task, purpose stopPurpose) string {
	if purpose == forDrain && awaitsOverlap(r.state, t) {
		return wording.CodeOnWatch.With(t.Instance)
	}
	job := r.state.Jobs[t.Job]
	required := r.required(t, purpose)
	instances := r.instances(t, purpose)
	available := r.available(t, purpose)
	if !t.Listed() {
		return wording.CodeMayRecover.With(recoveryTime, required, instances, available)
	}
	if !t.Ready() {
		return wording.CodeTooFewListed.With(required, instances, available)
	}
	policy := job.SLAPolicy()
	kind := ""
	setting := fmt.Sprintf("count: %d", policy.Count)
	duration := ""
	if !job.HasExplicitSLA() {
		kind = "default "
	}
	if policy.Percentage > 0 {
		setting = fmt.Sprintf("percentage: %v", policy.Percentage)
	}
	if policy.Duration > 0 && !r.waivesDuration(t, purpose) {
		duration = fmt.Sprintf(" for %s", policy.Duration)
	}
	return wording.CodeTooFewReady.With(kind, setting, required, instances, duration, available)
}

// nextChange returns when the rule may allow more for a job although no task changes, or zero.
func (r *stopRule) nextChange(job *fsm.Job) (next time.Time) {
	duration := time.Duration(job.SLAPolicy().Duration)
	if duration == 0 && !job.HasExplicitSLA() {
		return time.Time{}
	}
	for t := range r.state.ActiveTasks(job.Key) {
		if at := r.recoveryDeadline(t); at.After(r.now) {
			next = timing.FirstDeadline(next, at)
		}
		for _, at := range [...]time.Time{t.Since().Add(duration), t.Ran.Add(duration)} {
			if t.Listed() && at.After(r.now) {
				next = timing.FirstDeadline(next, at)
			}
		}
	}
	return next
}

// awaitsOverlap reports whether a task must pass its own watch before it can move with overlap.
func awaitsOverlap(s *fsm.State, t *fsm.Task) bool { return s.WantsOverlap(t) && s.IsOnWatch(t.Slot()) }
