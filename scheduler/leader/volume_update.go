package leader

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
)

// increaseRetryInterval is how often offers are requested while an increase is not reserved.
const increaseRetryInterval = 10 * time.Second

// increase is the leader's knowledge of an update.
type increase struct {
	revision int
	reserved map[int]bool // instances whose increase an offer has shown
}

// trackUpdate makes the reconciler follow the update of a job, if the job has storage. The update may have
// ended with the event that began it, and the job may be gone.
func (r *volumeReconciler) trackUpdate(key fsm.Key) {
	job := r.l.state.Jobs[key]
	if job == nil {
		return
	}
	for _, c := range job.Configs {
		if c.HasStorage() {
			makemap.IfNil(&r.updates)
			r.updates[key] = &increase{revision: job.Newest, reserved: map[int]bool{}}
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
func (r *volumeReconciler) awaitingIncrease(job *fsm.Job) []*fsm.Task {
	known := r.updates[job.Key]
	if known == nil || job.Update == nil || !job.Update.Reserving {
		return nil
	}
	return slices.DeleteFunc(fsm.GrowingTasks(r.l.state, job), func(t *fsm.Task) bool { return known.reserved[t.Instance] })
}

// reserveIncrease reserves what the update of a job is waiting for, and reports the result.
func (r *volumeReconciler) reserveIncrease(now time.Time, job *fsm.Job, d *Decision) {
	u := job.Update
	if !u.Reserving {
		return
	}
	var waiting []*fsm.Task
	for _, t := range r.awaitingIncrease(job) {
		if reserved := r.reserveFor(now, t, job.Configs[u.Revision], d); !reserved {
			waiting = append(waiting, t)
		}
	}
	result := &fsm.IncreaseReserved{Job: job.Key, Revision: u.Revision}
	if len(waiting) > 0 {
		timeout := job.UpdateConfig().StartTimeout
		start := r.l.timeoutStart(u.Steps[len(u.Steps)-1].At)
		if deadline := start.Add(time.Duration(timeout)); now.Before(deadline) {
			r.l.recheckAt(now, timing.Earlier(deadline, now.Add(increaseRetryInterval)))
			return
		}
		if u.Status != fsm.RollingForward {
			r.l.recheckAt(now, now.Add(increaseRetryInterval))
			return
		}
		result.Failure = fmt.Sprintf("could not reserve the additional resources of instance %d within %s (start_timeout) on %s", waiting[0].Instance, timeout, r.describeLack(now, waiting[0]))
	}
	d.Events = append(d.Events, fsm.Event{At: now, IncreaseReserved: result})
	r.dirty = true // in case the event is rejected
}

// reserveFor reserves the resources that t's replacement with the target configuration needs beyond
// what t has. It reports whether the offers show that they are reserved.
func (r *volumeReconciler) reserveFor(now time.Time, t *fsm.Task, target *fsm.Config, d *Decision) bool {
	s := r.l.state
	if r.unsettled[t.Slot()] {
		return false
	}
	storage := fsm.StorageOf(s, t.Slot())
	role := ""
	if home := storage.VolumeSet(s.Config(t)).Home; home != nil {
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
	makemap.IfNil(&r.lacks)
	for _, v := range storage.VolumeSet(target).Volumes {
		// A framework can reserve only for its own role, and a volume has a single reservation.
		if v != nil && v.Role != o.offers.Role && fsm.StorageSize(&target.Job, v.Name) > v.Size {
			r.lacks[t.Slot()] = []string{fmt.Sprintf("volume %s can grow only if the scheduler has --role %s", v.Name, v.Role)}
			return false
		}
	}
	ops, planned := r.shortfall(now, o, target, s.Config(t))
	if len(planned) > 0 && !storage.MayCreate() {
		r.lacks[t.Slot()] = []string{fmt.Sprintf(`a backup was restored, so a new volume requires "dewar volume create %s"`, t.Slot())}
		return false
	}
	r.request(now, o, ops, planned, d)
	r.updates[t.Job].reserved[t.Instance] = len(ops) == 0
	return len(ops) == 0
}

// describeLack returns the host of a task and what it lacks, if that is known.
func (r *volumeReconciler) describeLack(now time.Time, t *fsm.Task) string {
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
func isRolledBackFrom(s *fsm.State, slot fsm.Slot, c *fsm.Config) bool {
	job := s.Jobs[slot.Job]
	if job == nil || !s.IsRollingBack(job.Key) || c != job.Configs[job.Update.Revision] {
		return false
	}
	for _, t := range s.ActiveTasksOf(slot) {
		if t.Revision == job.Update.Revision || !t.Status.IsStartingOrRunning() {
			return false
		}
	}
	return true
}
