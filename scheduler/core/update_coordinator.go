package core

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

// If the sla_policy names a coordinator, an update with sla_aware requires its permission for each
// running instance. From format 4 on, updatePlanner takes care of that. In format 3, Apply records that the update is waiting (Update.Awaiting), the leader queries
// the coordinator, and a Permitted event lets the update continue. As in Aurora, the wait has no
// deadline.

// Permitted records that a job's coordinator allows the update of the job to stop a task.
type Permitted struct {
	Task string `json:"task"`
}

// hasCoordinatedUpdates reports whether updates to this configuration query a coordinator.
func hasCoordinatedUpdates(j *task.Job) bool {
	return j.SLA != nil && j.SLA.Coordinator != "" && j.Update != nil && j.Update.SLAAware
}

// isCoordinated reports whether the job's update in progress queries a coordinator.
func (s *State) isCoordinated(job *Job) bool {
	return s.Format >= coordinatedUpdateFormat && job.updateConfig().SLAAware && job.sla().Coordinator != ""
}

// chooseCoordinatedInstance reports whether the update may start on another instance. Instances
// that are not RUNNING require no permission, so it moves one of them to the front.
func (ap *applier) chooseCoordinatedInstance(key Key, u *Update) bool {
	slot := Slot{key, u.Order[u.Next]}
	if !ap.instanceRunning(slot) || ap.Instances[slot].Task == ap.permitted {
		return true
	}
	if next := slices.IndexFunc(u.waiting(), func(i int) bool { return !ap.instanceRunning(Slot{key, i}) }); next >= 0 {
		u.moveToFront(next)
		return true
	}
	u.Awaiting = true
	ap.notify.coordinatorAwaited(key)
	return false
}

// awaitedTask returns the task for which a job's update requires permission now, or nil.
func (s *State) awaitedTask(job *Job) *Task {
	if job == nil || job.Update == nil {
		return nil
	}
	u := job.Update
	if !u.Awaiting || !u.isRolling() {
		return nil
	}
	return s.Tasks[s.Instances[Slot{job.Key, u.Order[u.Next]}].Task]
}

func (ap *applier) permit(p *Permitted) *RejectedError {
	t := ap.Tasks[p.Task]
	if t == nil || ap.awaitedTask(ap.Jobs[t.Job]) != t {
		return reject(Conflict, "no update is waiting for permission to stop task %s", task.Quote(p.Task))
	}
	ap.permitted = t.ID
	ap.advanceUpdate(t.Job)
	return nil
}

// trackUpdate makes Decide examine a job whose update may be waiting for its coordinator.
func (l *Leader) trackUpdate(key Key) {
	initMap(&l.coordinators.waitingUpdates)
	l.coordinators.waitingUpdates[key] = true
}

// coordinateUpdates queries the coordinators that updates are waiting for, and adds an event for
// each permission that has arrived.
func (l *Leader) coordinateUpdates(now time.Time, d *Decision) {
	for _, key := range slices.Sorted(maps.Keys(l.coordinators.waitingUpdates)) {
		switch t := l.state.awaitedTask(l.state.Jobs[key]); {
		case t == nil:
			delete(l.coordinators.waitingUpdates, key)
		case l.coordinators.permits(now, t):
			delete(l.coordinators.allowed, t.ID)
			d.Events = append(d.Events, Event{At: now, Permitted: &Permitted{Task: t.ID}})
		default:
			l.queryCoordinator(now, []*Task{t}, d)
		}
	}
}
