package fsm

import (
	"slices"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/task"
)

// This file applies the steps that the leader chooses for a paced update (leader/update_planner.go). Other
// events may come between the choice and its application, so a step is rejected as a whole unless
// it still fits.

// UpdateAdvanced is the leader's choice of the next step of a paced update.
type UpdateAdvanced struct {
	Job      Key          `json:"job"`
	Revision int          `json:"revision"` // the target of the update
	Status   UpdateStatus `json:"status"`   // that the update must still have

	Start   []int  `json:"start,omitempty"`   // instances to replace now
	Skip    []int  `json:"skip,omitempty"`    // instances that cannot run; see Update.Skipped
	Failure string `json:"failure,omitempty"` // if set, the update then fails with this stored message

	NoCapacity []int `json:"unplaced,omitempty" since:"5"` // the instances in Skip that fit on no host
	Watch      []int `json:"watch,omitempty" since:"5"`    // instances of Update.NoCapacity to put back in flight
	End        bool  `json:"end,omitempty" since:"5"`      // the update need not wait for skipped instances; see leaderEndsUpdate

	Hold    bool  `json:"hold,omitempty" since:"9"`    // the instances in Start that get the revision are held
	Release []int `json:"release,omitempty" since:"9"` // held instances to replace now; the step then does nothing else
}

// applyUpdateStep carries out the leader's choice.
func (ap *applier) applyUpdateStep(e *UpdateAdvanced) *RejectedError {
	job := ap.Jobs[e.Job]
	if job == nil || !ap.fitsUpdate(job, e) {
		return reject(Conflict, "the update of %s has changed", task.Quote(string(e.Job)))
	}
	if len(e.Release) > 0 {
		for _, i := range e.Release {
			ap.releaseInstance(Slot{e.Job, i})
		}
		return nil
	}
	u, c := *job.Update, job.UpdateConfig()
	if !e.End && ap.waitForPulse(e.Job, &u, &c) {
		ap.setUpdate(e.Job, &u)
		return nil
	}
	u.markSkipped(e.Skip)
	u.Skipped = without(u.Skipped, e.Watch)
	u.NoCapacity = slices.Concat(without(u.NoCapacity, e.Watch), e.NoCapacity)
	u.start(slices.Concat(e.Watch, e.Start))
	ap.setUpdate(e.Job, &u)
	for _, i := range e.Watch {
		ap.watchInstance(Slot{e.Job, i})
	}
	for _, i := range e.Skip {
		ap.skipInstance(Slot{e.Job, i}, &u)
	}
	for _, i := range e.Start {
		if e.Hold {
			ap.holdInstance(Slot{e.Job, i}, u.TargetRevision(i))
		} else {
			ap.updateInstance(Slot{e.Job, i}, u.TargetRevision(i), c.Overlap)
		}
	}
	ap.leavesSkipped = e.End
	if e.Failure != "" {
		ap.failUpdate(e.Job, e.Failure)
	} else {
		ap.advanceUpdate(e.Job)
	}
	return nil
}

// fitsUpdate reports whether a step is still possible: each of its instances is named once, and is
// waiting for its turn. One that is skipped may also be in flight, and one that is released must be held.
func (s *State) fitsUpdate(job *Job, e *UpdateAdvanced) bool {
	u := job.Update
	if u == nil || u.Revision != e.Revision || u.Status != e.Status {
		return false
	}
	if len(e.Release) > 0 {
		return removeEach(makemap.Set(s.HeldInstances(job)), e.Release)
	}
	if u.Reserving || !u.IsRolling() {
		return false
	}
	open := makemap.Set(u.Waiting())
	if !removeEach(open, e.Start) || !removeEach(makemap.Set(u.NoCapacity), e.Watch) || !removeEach(makemap.Set(e.Skip), e.NoCapacity) {
		return false
	}
	for _, i := range u.Started() {
		open[i] = s.Instances[Slot{job.Key, i}].IsInFlight()
	}
	return removeEach(open, e.Skip) && !slices.ContainsFunc(e.Skip, func(i int) bool { return u.TargetRevision(i) <= 0 })
}

// markSkipped moves instances from Order to Skipped in a copy of an update, so that they count neither
// toward a batch nor as canaries.
func (u *Update) markSkipped(instances []int) {
	for _, i := range instances {
		at := slices.Index(u.Order, i)
		u.Order = slices.Delete(slices.Clone(u.Order), at, at+1)
		if at < u.Next {
			u.Next--
			u.InFlight--
			u.Begun = max(0, u.Begun-1)
		}
		u.Skipped = append(slices.Clip(u.Skipped), i)
	}
}

// start moves instances into the current batch of a copy of an update.
func (u *Update) start(instances []int) {
	u.Order = slices.Concat(u.Started(), instances, without(u.Waiting(), instances))
	u.Next += len(instances)
	u.InFlight += len(instances)
	u.Begun += len(instances)
}

// skipInstance gives an instance the target revision for its next task, and takes it out of flight.
// A live task stays, because its replacement could not run. The exceptions are a task of the
// revision that is being rolled back, and one that only checks for a vanished volume.
func (ap *applier) skipInstance(slot Slot, u *Update) {
	inst := *ap.Instances[slot]
	revision := u.TargetRevision(slot.Instance)
	t := ap.Tasks[inst.Task]
	isCurrent := t.IsKept() && t.Revision == revision
	isRolledBack := t != nil && u.IsRollingBack() && t.Revision == u.Revision
	mayStay := t.IsLive() && !isRolledBack && ap.VanishedVolume(t) == nil
	if isCurrent || mayStay {
		inst.Revision = revision
		ap.Instances[slot] = &inst
	} else {
		ap.updateInstance(slot, revision, t.Listed() && ap.Jobs[slot.Job].UpdateConfig().Overlap)
	}
	ap.clearUpdating(slot)
}

// watchInstance puts a skipped instance in flight with the task that it has.
func (ap *applier) watchInstance(slot Slot) {
	inst := *ap.Instances[slot]
	inst.Updating = ap.now
	ap.Instances[slot] = &inst
	if old := ap.Tasks[inst.Task]; old != nil && (old.IsLive() || old.Status == TaskPending) {
		t := *old
		t.setDeadline(ap.statusDeadline(&t))
		ap.putTask(t.ID, &t)
	}
	ap.touched = append(ap.touched, slot)
}

// RunningRevision returns the revision that an instance runs now. It differs from the revision of its next
// task only if an update has skipped the instance and left its task running.
func (s *State) RunningRevision(slot Slot) int {
	inst := s.Instances[slot]
	if t := s.Tasks[inst.Task]; inst.Revision != 0 && t.IsKept() && t.Number >= inst.First {
		return t.Revision
	}
	return s.Jobs[slot.Job].RevisionOf(inst)
}

// removeEach removes instances from a set, and reports whether each was still in it.
func removeEach(set map[int]bool, instances []int) bool {
	for _, i := range instances {
		if !set[i] {
			return false
		}
		delete(set, i)
	}
	return true
}

// without returns a copy of instances that lacks the omitted ones.
func without(instances, omitted []int) []int {
	set := makemap.Set(omitted)
	return slices.DeleteFunc(slices.Clone(instances), func(i int) bool { return set[i] })
}
