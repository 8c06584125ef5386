package core

import (
	"fmt"
	"slices"
	"time"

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
// A task does not count while it is unreported (unconfirmed.go) or fresh, which is a ready task of
// 0.11 that has not been RUNNING for health.MinRun yet (min_run.go).

// serviceLevel is what a task or an instance does for the clients of its job.
type serviceLevel int

const (
	levelDown     serviceLevel = iota // not listed
	levelDegraded                     // listed, but a process such as a log shipper is down
	levelReady
)

// level returns the serviceLevel of a task, which may be nil.
func (t *Task) level() serviceLevel {
	switch {
	case t.Ready():
		return levelReady
	case t.Listed():
		return levelDegraded
	}
	return levelDown
}

// isLive reports whether a task was launched, can be reached and is not being stopped. t may be nil.
func (t *Task) isLive() bool {
	return t != nil && (t.Status == TaskAssigned || t.Status == TaskStarting || t.Status == TaskRunning)
}

// ServingTask returns the task that represents an instance to its clients: the newest one or,
// during an overlap, the older one if that is in better health. The task need not serve, and may be
// pending or terminated. It returns nil if there is none.
func (s *State) ServingTask(slot Slot) *Task {
	inst := s.Instances[slot]
	return s.servingTaskOf(slot, inst, s.Tasks[inst.Task])
}

func (s *State) servingTaskOf(slot Slot, inst *Instance, newest *Task) *Task {
	best := newest
	if !inst.Overlap {
		return best
	}
	for _, t := range s.ActiveTasksOf(slot) {
		if t.level() > best.level() {
			best = t
		}
	}
	return best
}

// servingCount returns the number of a job's instances that are listed.
func (s *State) servingCount(key Key) int {
	index := s.jobs[key]
	if index == nil {
		return 0
	}
	return index.atLevel[levelDegraded] + index.atLevel[levelReady]
}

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
	state *State
	now   time.Time

	// counts caches countsOf by job, less the stops that were recorded.
	counts map[Key]*instanceCounts

	// stopped has the instances for which record has deducted a stop.
	stopped map[Slot]bool

	unreported map[string]bool // see reconciler; these count as neither listed nor mature, because their hosts may be down

	eligibleHosts func(time.Time, *Job) hostCounts // nil without a leader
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

func (s *State) newStopRule(now time.Time) *stopRule {
	return &stopRule{state: s, now: now}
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
func (r *stopRule) allows(t *Task, purpose stopPurpose) bool {
	if r.now.Before(r.recoveryDeadline(t)) {
		return false
	}
	if !r.reducesService(t, purpose) {
		return true
	}
	if purpose == forDrain && r.state.awaitsOverlap(t) {
		return false
	}
	available := r.available(t, purpose)
	if r.countsAsAvailable(t, purpose) {
		available--
	}
	return available >= r.required(t, purpose)
}

// countsAsAvailable reports whether available has counted the instance of t as listed, mature or young.
func (r *stopRule) countsAsAvailable(t *Task, purpose stopPurpose) bool {
	if !t.Ready() {
		return r.isListed(t.Slot())
	}
	return r.isMature(t.Slot()) || (r.waivesDuration(t, purpose) && r.isYoung(t.Slot()))
}

// waivesDuration reports whether every ready instance counts, whatever the policy's duration. That is
// so in an update with overlap, which consults the rule only to remove instances. The scale-down of a
// healthy service must not wait.
func (r *stopRule) waivesDuration(t *Task, purpose stopPurpose) bool {
	return purpose.isUpdate() && r.state.Jobs[t.Job].updateConfig().Overlap
}

// recoveryTime is how long a task that was listed may need to be listed again by itself. When a
// quorum loses its leader, the other members fail their checks until they have elected a new one.
const recoveryTime = 30 * time.Second

// recoveryDeadline returns until when a task must not be stopped although it is not listed, or
// zero. That applies for recoveryTime after a running task was unlisted, while its job is below an
// explicit sla_policy: stopping it then could turn an election into an outage. A task that is in a
// crash loop, or whose executor has requested a restart (restart_budget), is not expected to
// recover.
func (r *stopRule) recoveryDeadline(t *Task) time.Time {
	if t == nil || t.Status != TaskRunning {
		return time.Time{}
	}
	wasUnlisted := !t.Listed() && !t.ListedUntil.IsZero()
	if !wasUnlisted || t.CrashLooping() {
		return time.Time{}
	}
	if t.restartRequest().State != "" { // a liveness check has failed
		return time.Time{}
	}
	job := r.state.Jobs[t.Job]
	if !job.hasExplicitSLA() || !r.state.Config(t).Job.Service {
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

// reducesService reports whether stopping a task lowers the serviceLevel of a service's instance. A
// drain stops a single task, so it costs nothing if the other task of an overlap is as healthy. For
// every other purpose, the whole instance counts as stopped.
func (r *stopRule) reducesService(t *Task, purpose stopPurpose) bool {
	if t.level() == levelDown || !r.state.Config(t).Job.Service || r.stopped[t.Slot()] {
		return false
	}
	if purpose == forDrain {
		for _, other := range r.state.ActiveTasksOf(t.Slot()) {
			if other != t && r.levelOf(other) >= t.level() {
				return false
			}
		}
	}
	return true
}

// available returns the number of instances that count when t is to be stopped, including its own.
func (r *stopRule) available(t *Task, purpose stopPurpose) int {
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
func (r *stopRule) required(t *Task, purpose stopPurpose) int {
	job := r.state.Jobs[t.Job]
	instances := r.instances(t, purpose)
	policy := job.sla()
	switch {
	case purpose == forReplacement && !job.hasExplicitSLA():
		return 0
	case purpose == forRemoval:
		return policy.MinAvailable(instances - 1)
	case purpose == forDrain && policy.Count >= instances && !r.state.movesWithOverlap(t):
		return instances
	}
	return policy.MinAvailable(instances)
}

// instances returns the total number of instances to which the policy is applied when t is stopped.
// That is normally the wanted ones. But MinAvailable is always below the total, so with a count of
// 2, stopping one of three instances by hand would let a rollout go down to one. A count therefore
// refers to size. So does the drain of a job with instances: all, in which each drained host
// removes a wanted instance. For such a job, the total is at least the number of its hosts.
func (r *stopRule) instances(t *Task, purpose stopPurpose) int {
	job := r.state.Jobs[t.Job]
	counts := r.countsOf(t.Job)
	switch {
	// In the first two cases, the stop takes away nothing that the job had: the instance keeps
	// serving, or it did not run before the update that is rolling back.
	case purpose == forDrain && r.state.movesWithOverlap(t):
	case purpose != forDrain && r.state.rollingBack(t.Job) && job.Update.targetRevision(t.Instance) <= 0:
	// A host that joins or returns gets its instance only after the update, which cannot wait for that.
	case job.sla().Count > 0 && purpose.isUpdate():
		return max(counts.size, counts.hosts.eligible-counts.hosts.unused)
	case job.sla().Count > 0, purpose == forDrain && job.runsEverywhere():
		return max(counts.size, counts.hosts.eligible)
	}
	return counts.wanted
}

// sizeOf returns instanceCounts.size. With an explicit policy, that includes the Stopped instances,
// except those that an update removes or has yet to add.
func (r *stopRule) sizeOf(job *Job, wanted int) int {
	if !job.hasExplicitSLA() {
		return wanted
	}
	size := wanted
	kept := job.Size
	if u := job.Update; u != nil {
		kept = min(u.From, u.To)
	}
	for i := 0; i < kept && size < job.Size; i++ {
		if r.state.Instances[Slot{job.Key, i}].Wanted == Stopped {
			size++
		}
	}
	return size
}

// hostsOf returns instanceCounts.hosts.
func (r *stopRule) hostsOf(job *Job) hostCounts {
	staysEverywhere := job.runsEverywhere() && job.Configs[job.Revision].Job.Everywhere
	if r.eligibleHosts == nil || !staysEverywhere || !job.hasExplicitSLA() {
		return hostCounts{}
	}
	return r.eligibleHosts(r.now, job)
}

// levelOf returns the serviceLevel with which a task counts.
func (r *stopRule) levelOf(t *Task) serviceLevel {
	if r.unreported[t.ID] || r.state.isFresh(t, r.now) {
		return levelDown
	}
	return t.level()
}

// isListed reports whether an instance counts as listed.
func (r *stopRule) isListed(slot Slot) bool {
	return slices.ContainsFunc(r.state.ActiveTasksOf(slot), func(t *Task) bool { return r.levelOf(t) > levelDown })
}

// isMature reports whether an instance has been ready for the duration of its job's sla_policy.
func (r *stopRule) isMature(slot Slot) bool {
	return r.isReadyFor(slot, time.Duration(r.state.Jobs[slot.Job].sla().Duration))
}

// isYoung reports whether an instance counts in instanceCounts.young.
func (r *stopRule) isYoung(slot Slot) bool {
	if !r.isReadyFor(slot, 0) || r.isMature(slot) {
		return false
	}
	return !r.isRestored(r.state.Jobs[slot.Job], r.state.ServingTask(slot))
}

func (r *stopRule) isReadyFor(slot Slot, duration time.Duration) bool {
	return slices.ContainsFunc(r.state.ActiveTasksOf(slot), func(t *Task) bool {
		return r.levelOf(t) == levelReady && (duration == 0 || r.now.Sub(t.Since()) >= duration)
	})
}

// countsOf returns the counts of a job. Its cost depends on the size of the job only if the policy has
// a duration, with checks, stopped instances or instances: all, during a rollback, or
// while the master has not reported all tasks.
func (r *stopRule) countsOf(key Key) *instanceCounts {
	if counts := r.counts[key]; counts != nil {
		return counts
	}
	s := r.state
	job := r.state.Jobs[key]
	index := r.state.jobs[key]
	counts := &instanceCounts{wanted: index.wanted, ready: index.atLevel[levelReady], listed: s.servingCount(key)}
	counts.size = r.sizeOf(job, counts.wanted)
	counts.hosts = r.hostsOf(job)
	if job.sla().Duration > 0 || s.rollingBack(key) || len(r.unreported) > 0 || s.mayHaveFreshTasks(job) {
		counts.ready = 0
		for i := range job.Size {
			slot := Slot{key, i}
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
	initMap(&r.counts)
	r.counts[key] = counts
	return counts
}

// isRestored reports whether a rollback counts a task as mature although a process in it has
// failed: the task is listed, has an old revision, is not in flight, and has run for the policy's
// duration. The old revision may have been degraded all along, so the rollback must not wait for it
// to be ready. An unreported task does not count.
func (r *stopRule) isRestored(job *Job, t *Task) bool {
	if !r.state.rollingBack(job.Key) || !t.Listed() || r.unreported[t.ID] || !t.hasProcessFailures() {
		return false
	}
	inFlight := r.state.Instances[t.Slot()].isInFlight()
	return t.Revision != job.Update.Revision && !inFlight && r.now.Sub(t.Ran) >= time.Duration(job.sla().Duration)
}

// record deducts a task that is about to be stopped, whether or not the rule allows that. The result
// reverts the deduction.
func (r *stopRule) record(t *Task, purpose stopPurpose) (undo func()) {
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
	initMap(&r.stopped)
	r.stopped[t.Slot()] = true
	return func() {
		*counts = before
		delete(r.stopped, t.Slot())
	}
}

// allowedTogether returns the tasks that may all be stopped, preferring the first ones.
func (r *stopRule) allowedTogether(tasks []*Task, purpose stopPurpose) (allowed []*Task) {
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
func (r *stopRule) objection(t *Task, purpose stopPurpose) string {
	if purpose == forDrain && r.state.awaitsOverlap(t) {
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
	policy := job.sla()
	kind := ""
	setting := fmt.Sprintf("count: %d", policy.Count)
	duration := ""
	if !job.hasExplicitSLA() {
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
func (r *stopRule) nextChange(job *Job) (next time.Time) {
	duration := time.Duration(job.sla().Duration)
	if duration == 0 && !job.hasExplicitSLA() && !r.state.mayHaveFreshTasks(job) {
		return time.Time{}
	}
	for t := range r.state.ActiveTasks(job.Key) {
		if at := r.recoveryDeadline(t); at.After(r.now) {
			next = firstDeadline(next, at)
		}
		for _, at := range [...]time.Time{t.Since().Add(duration), t.Ran.Add(duration), r.state.freshUntil(t)} {
			if t.Listed() && at.After(r.now) {
				next = firstDeadline(next, at)
			}
		}
	}
	return next
}
