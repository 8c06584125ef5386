package core

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/task"
)

// An instance with volumes cannot move, so an update that stopped its task and then found the host
// full would leave it down. An update that requires more therefore starts as Reserving, and stops
// nothing until the leader has reserved the increase on the hosts of all running instances. The old
// resources stay reserved until the update ends (see InstanceStorage.configs), for a rollback.

// increaseRetryInterval is how often offers are requested while an increase is not reserved.
const increaseRetryInterval = 10 * time.Second

// IncreaseReserved ends the Reserving stage of an update.
type IncreaseReserved struct {
	Job      Key    `json:"job"`
	Revision int    `json:"revision"`          // the target of the update
	Failure  string `json:"failure,omitempty"` // if set, the increase could not be reserved, and the update fails
}

// growingTasks returns the live tasks with volumes that a job's update replaces by larger ones.
func growingTasks(s *State, job *Job) (tasks []*Task) {
	u := job.Update
	target := job.Configs[u.Revision]
	if !target.hasStorage() {
		return nil
	}
	for _, i := range u.Order {
		t := s.Tasks[s.Instances[Slot{job.Key, i}].Task]
		if u.removes(i) || t.activeAgent() == "" || t.Status == TaskPartitioned || t.Status == TaskKilling {
			continue
		}
		c := s.Config(t)
		set := StorageOf(s, t.Slot()).volumeSet(target)
		grows := func(entry task.Storage) bool {
			return storageSize(&target.Job, entry.Name) > storageSize(&c.Job, entry.Name)
		}
		staysHere := set.ambiguous == nil && !slices.ContainsFunc(set.volumes, func(v *Volume) bool { return v != nil && v.Agent != t.Agent })
		if !c.hasStorage() || !staysHere {
			continue
		}
		needsMore := !taskShare(target).minus(taskShare(c)).isZero()
		if needsMore || slices.ContainsFunc(target.Job.Task.Storage, grows) {
			tasks = append(tasks, t)
		}
	}
	return tasks
}

// startReserving makes the update that a job has just begun wait for an increase, if it has one.
func (vr volumeRules) startReserving(key Key) {
	job := vr.Jobs[key]
	if len(growingTasks(vr.State, job)) > 0 {
		u := *job.Update
		u.Reserving = true
		vr.setUpdate(key, &u)
	}
	vr.notify.updateReserves(key)
}

func (vr volumeRules) finishReserving(e *IncreaseReserved) *RejectedError {
	job := vr.Jobs[e.Job]
	if job == nil || !e.appliesTo(job.Update) {
		return reject(Conflict, "no update of %s is waiting for a reservation", task.Quote(string(e.Job)))
	}
	u := *job.Update
	u.Reserving = false
	vr.setUpdate(e.Job, &u)
	if e.Failure != "" {
		vr.failUpdate(e.Job, e.Failure)
	} else {
		vr.advanceUpdate(e.Job)
	}
	return nil
}

// appliesTo reports whether an update, which may be nil, is waiting for e. A paused one cannot fail.
func (e *IncreaseReserved) appliesTo(u *Update) bool {
	if u == nil || !u.Reserving || u.Revision != e.Revision {
		return false
	}
	return e.Failure == "" || u.Status == RollingForward
}

// increase is the leader's knowledge of an update.
type increase struct {
	revision int
	reserved map[int]bool // instances whose increase an offer has shown
}

// trackUpdate makes the reconciler follow the update of a job, if the job has storage.
func (r *volumeReconciler) trackUpdate(key Key) {
	job := r.l.state.Jobs[key]
	for _, c := range job.Configs {
		if c.hasStorage() {
			initMap(&r.updates)
			r.updates[key] = &increase{job.Update.Revision, map[int]bool{}}
			r.stateChanged()
			return
		}
	}
}

// forgetEndedUpdates notices the end of updates, which leaves a surplus to release.
func (r *volumeReconciler) forgetEndedUpdates() {
	for key, known := range r.updates {
		if job := r.l.state.Jobs[key]; job == nil || job.Update == nil || job.Update.Revision != known.revision {
			delete(r.updates, key)
			r.stateChanged()
		}
	}
}

// awaitingIncrease returns the tasks for which the update of a job is waiting.
func (r *volumeReconciler) awaitingIncrease(job *Job) []*Task {
	known := r.updates[job.Key]
	if known == nil || job.Update == nil || !job.Update.Reserving {
		return nil
	}
	return slices.DeleteFunc(growingTasks(r.l.state, job), func(t *Task) bool { return known.reserved[t.Instance] })
}

// reserveIncrease reserves what the update of a job is waiting for, and reports the result.
func (r *volumeReconciler) reserveIncrease(now time.Time, job *Job, d *Decision) {
	u := job.Update
	if !u.Reserving {
		return
	}
	var waiting []*Task
	for _, t := range r.awaitingIncrease(job) {
		if reserved := r.reserveFor(now, t, job.Configs[u.Revision], d); !reserved {
			waiting = append(waiting, t)
		}
	}
	result := &IncreaseReserved{Job: job.Key, Revision: u.Revision}
	if len(waiting) > 0 {
		timeout := job.updateConfig().StartTimeout
		start := r.l.timeoutStart(u.Steps[len(u.Steps)-1].At)
		if deadline := start.Add(time.Duration(timeout)); now.Before(deadline) {
			r.l.recheckAt(now, earlier(deadline, now.Add(increaseRetryInterval)))
			return
		}
		if u.Status != RollingForward {
			r.l.recheckAt(now, now.Add(increaseRetryInterval))
			return
		}
		result.Failure = fmt.Sprintf("could not reserve the additional resources of instance %d within %s (start_timeout) on %s", waiting[0].Instance, timeout, r.describeLack(now, waiting[0]))
	}
	d.Events = append(d.Events, Event{At: now, IncreaseReserved: result})
	r.dirty = true // in case the event is rejected
}

// reserveFor reserves the resources that t's replacement with the target configuration needs beyond
// those of t. It reports whether the offers show that they are reserved.
func (r *volumeReconciler) reserveFor(now time.Time, t *Task, target *Config, d *Decision) bool {
	s := r.l.state
	if r.unsettled[t.Slot()] {
		return false
	}
	storage := StorageOf(s, t.Slot())
	role := ""
	if home := storage.volumeSet(s.Config(t)).home; home != nil {
		role = home.Role
	} else { // its volumes are adopted when it exits
		for _, h := range r.l.pool.OffersByRole(t.Agent) {
			if h.Role != "*" {
				role = cmp.Or(role, h.Role)
			}
		}
	}
	o, offered := r.offeredAt(t.Slot(), t.Agent, role)
	if !offered {
		return false
	}
	initMap(&r.lacks)
	for _, v := range storage.volumeSet(target).volumes {
		// A framework can reserve only for its own role, and a volume has a single reservation.
		if v != nil && v.Role != o.offers.Role && storageSize(&target.Job, v.Name) > v.Size {
			r.lacks[t.Slot()] = []string{fmt.Sprintf("volume %s can grow only if the scheduler has --role %s", v.Name, v.Role)}
			return false
		}
	}
	ops, planned := r.shortfall(now, o, target, s.Config(t))
	if len(planned) > 0 && !storage.mayCreate() {
		r.lacks[t.Slot()] = []string{fmt.Sprintf(`a backup was restored, so a new volume requires "dewar volume create %s"`, t.Slot())}
		return false
	}
	r.request(now, o, ops, planned, d)
	r.updates[t.Job].reserved[t.Instance] = len(ops) == 0
	return len(ops) == 0
}

// describeLack returns the host of a task and what it lacks, if that is known.
func (r *volumeReconciler) describeLack(now time.Time, t *Task) string {
	if lacks := r.lacks[t.Slot()]; len(lacks) > 0 {
		return t.Host + " (" + strings.Join(lacks, "; ") + ")"
	}
	if attempt := r.attempts[t.Slot()]; attempt.hasFailed(now) {
		return t.Host + " (" + attempt.describeFailure() + ")"
	}
	return t.Host
}

// isRolledBackFrom reports whether c is the revision that a rollback in progress removes, and an instance is
// done with it: its restored task has started, or the rollback has removed the instance. What is reserved only
// for c must then be released, because it may include the capacity that the instance's siblings had.
//
// Until the restored task has started, it may need that reservation itself; see placeOnReservation.
func (s *State) isRolledBackFrom(slot Slot, c *Config) bool {
	job := s.Jobs[slot.Job]
	if job == nil || !s.rollingBack(job.Key) || c != job.Configs[job.Update.Revision] {
		return false
	}
	for _, t := range s.ActiveTasksOf(slot) {
		if t.Revision == job.Update.Revision || !t.Status.isStartingOrRunning() {
			return false
		}
	}
	return true
}
