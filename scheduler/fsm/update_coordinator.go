package fsm

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

// If the sla_policy names a coordinator, an update with sla_aware requires its permission for each
// running instance. As in Aurora, the wait has no deadline. updatePlanner takes care of that.
//
// Except for isCoordinated, this file only replays logs of format 3. There, Apply records that the
// update is waiting (Update.Awaiting), and a Permitted event lets it continue.

// Permitted records that a job's coordinator allows the update of the job to stop a task.
type Permitted struct {
	Task string `json:"task"`
}

// isCoordinated reports whether the job's update in progress queries a coordinator.
func (s *State) isCoordinated(job *Job) bool {
	return s.Format >= CoordinatedUpdateFormat && job.UpdateConfig().SLAAware && job.SLAPolicy().Coordinator != ""
}

// chooseCoordinatedInstance reports whether the update may start on another instance. Instances
// that are not RUNNING require no permission, so it moves one of them to the front.
func (ap *applier) chooseCoordinatedInstance(key Key, u *Update) bool {
	slot := Slot{key, u.Order[u.Next]}
	if !ap.InstanceRunning(slot) || ap.Instances[slot].Task == ap.permitted {
		return true
	}
	if next := slices.IndexFunc(u.Waiting(), func(i int) bool { return !ap.InstanceRunning(Slot{key, i}) }); next >= 0 {
		u.moveToFront(next)
		return true
	}
	u.Awaiting = true
	return false
}

// awaitedTask returns the task for which a job's update requires permission now, or nil.
func (s *State) awaitedTask(job *Job) *Task {
	if job == nil || job.Update == nil {
		return nil
	}
	u := job.Update
	if !u.Awaiting || !u.IsRolling() {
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
