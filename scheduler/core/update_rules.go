package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

// An update goes on in three steps. judge looks at each instance that has changed: it may
// be good, or have failed. advance begins with further instances, as many as the settings
// allow. begin says what is wanted of an instance; its tasks are made and ended by settle.

// judge ends the update of an instance that is good, or that has failed too often.
func (f *fold) judge(job *Job, slot Slot) {
	old := f.Instances[slot]
	if old == nil || old.Updating.IsZero() {
		return
	}
	u := *job.Update
	switch {
	case old.Wanted != Runs && len(f.active(slot)) == 0, old.Wanted == Runs && f.good(old):
	case old.Failures > job.settings().MaxPerInstanceFailures:
		u.Failed++
	default:
		return
	}
	inst := *old
	inst.Updating = time.Time{}
	f.Instances[slot] = &inst
	u.Flight--
	f.setUpdate(slot.Job, &u)
	f.advance(slot.Job)
}

// good reports whether the newest task of an instance serves, and has for as long as an
// update wants (limit).
func (f *fold) good(inst *Instance) bool {
	t := f.Tasks[inst.Task]
	return t.Serves() && t.Number >= inst.First && t.Until.IsZero()
}

// advance begins with further instances, or ends the update.
func (f *fold) advance(key Key) {
	job := f.Jobs[key]
	u, c := *job.Update, job.settings()
	forward := u.Status == RollingForward
	if !forward && u.Status != RollingBack {
		return
	}
	if u.Failed > c.MaxFailures {
		why := fmt.Sprintf("%d instances have failed", u.Failed)
		if u.Failed == 1 {
			why = "an instance has failed"
		}
		f.failUpdate(key, why)
		return
	}
	first, spare := u.Next, allowance{}
	for u.Next < len(u.Order) && f.room(key, &u, &c) {
		if c.SLAAware && !c.Overlap && !f.choose(key, &u, &spare) {
			break
		}
		u.Next, u.Flight, u.Begun = u.Next+1, u.Flight+1, u.Begun+1
		u.Blocked = time.Time{}
	}
	done := u.Next == len(u.Order) && u.Flight == 0
	if done && forward && u.onlyCanaries(&c) {
		done = !f.endBatch(key, &u, &c)
	}
	f.setUpdate(key, &u)
	for _, i := range u.Order[first:u.Next] {
		f.begin(Slot{key, i}, u.target(i), c.Overlap)
	}
	switch {
	case !done:
	case forward:
		f.endUpdate(key, RolledForward, "")
	default:
		f.endUpdate(key, RolledBack, "")
	}
}

// failUpdate has an update go back if it can and is to, and ends it otherwise.
func (f *fold) failUpdate(key Key, why string) {
	if job := f.Jobs[key]; job.Update.Status == RollingForward && job.settings().Rollback {
		f.rollBack(key, why)
	} else {
		f.endUpdate(key, UpdateFailed, why)
	}
}

// room reports whether the update may begin with another instance now. When a batch is
// done, it begins the next one, or pauses.
func (f *fold) room(key Key, u *Update, c *task.UpdateConfig) bool {
	size, whole := c.Batch(u.Batch)
	if whole && u.Begun == size {
		if u.Flight > 0 || f.endBatch(key, u, c) {
			return false
		}
		size, whole = c.Batch(u.Batch)
	}
	if c.Pulse > 0 && !f.now.Before(u.Pulsed.Add(time.Duration(c.Pulse))) {
		f.by = ""
		u.step(f, key, updateTable[u.Status][Hold], fmt.Sprintf("no pulse has come within %s (pulse_interval); dewar update pulse goes on with it", c.Pulse))
		return false
	}
	return whole || u.Flight < size
}

// endBatch ends a batch, and reports whether the update has paused.
func (f *fold) endBatch(key Key, u *Update, c *task.UpdateConfig) bool {
	pause, why := c.PauseAfterBatch, "a batch is done; dewar update resume begins with the next"
	if c.Canary > 0 && u.Batch == 0 {
		pause, why = !c.AutoPromote, "the canaries are good; dewar update resume goes on, and rollback goes back"
		if u.Failed > 0 {
			pause, why = true, "a canary has failed; dewar update resume goes on all the same, and rollback goes back"
		}
	}
	u.nextBatch()
	if !pause || u.Status != RollingForward {
		return false
	}
	f.by = "" // no user has decided that
	u.step(f, key, ForwardPaused, why)
	return true
}

// onlyCanaries reports whether the first batch of an update is one of canaries, has all of its
// instances, and replaces some.
func (u *Update) onlyCanaries(c *task.UpdateConfig) bool {
	replaced := func(i int) bool { return i < u.To && u.before(i) > 0 }
	return u.Batch == 0 && len(u.Order) <= c.Canary && slices.ContainsFunc(u.Order, replaced)
}

// nextBatch begins a batch. On the way back, their sizes come in the opposite order.
func (u *Update) nextBatch() {
	u.Begun = 0
	if u.Status == RollingBack {
		u.Batch = max(0, u.Batch-1)
	} else {
		u.Batch++
	}
}

// target returns the revision that an instance is to have now; see Before.Revision.
func (u *Update) target(instance int) int {
	switch {
	case u.Back():
		return u.before(instance)
	case instance >= u.To:
		return 0
	}
	return u.Revision
}

// begin brings an instance to a revision; for others than positive ones see Before.Revision.
// With overlap, a RUNNING task ends only when the new one is good.
func (f *fold) begin(slot Slot, revision int, overlap bool) {
	old, tasks := f.Instances[slot], f.active(slot)
	next := Instance{Wanted: Runs, First: f.Made + 1, Task: old.Task, Revision: max(0, revision), Updating: f.now}
	why := fmt.Sprintf("updated to revision %d", revision)
	if revision <= 0 {
		next.Wanted, why = Stopped, "the update leaves it out"
	}
	if revision == withoutMachine {
		next.Wanted = Absent
	}
	var kept *Task
	for _, t := range tasks { // the oldest first
		switch {
		case kept != nil || t.Doomed != "":
		case old.Overlap && t.Number < old.First && t.Revision == revision: // back to a task that was not ended yet
			kept, next.First, next.Task = t, t.Number, t.ID
		case overlap && revision > 0 && (t.Status == TaskRunning || t.Status == TaskPartitioned):
			kept, next.Overlap = t, true
		}
	}
	f.Instances[slot] = &next
	for _, t := range tasks {
		if t != kept {
			f.end([]*Task{t}, why)
		}
	}
	if kept != nil && !next.Overlap && kept.Status == TaskRunning && !kept.Serves() { // it has start_timeout to serve again
		t := *kept
		t.Until = f.updateLimit(&t)
		f.put(t.ID, &t)
	}
	f.tally(slot)
	f.touched = append(f.touched, slot)
}

// rollBack brings all instances back that the update has begun with: first those that are
// in the way of others, and then those that are down already.
func (f *fold) rollBack(key Key, why string) {
	u := *f.Jobs[key].Update
	u.step(f, key, RollingBack, why)
	var added, down, up []int
	for _, i := range slices.Backward(u.Order[:u.Next]) {
		slot := Slot{key, i}
		f.release(slot)
		switch {
		case u.inTheWay(f.Jobs[key], i):
			added = append(added, i)
		case f.Instances[slot].Wanted == Runs && f.serving(slot):
			up = append(up, i)
		default:
			down = append(down, i)
		}
	}
	u.Order = slices.Concat(added, down, up)
	u.Next, u.Flight, u.Failed, u.Begun = 0, 0, 0, 0
	f.setUpdate(key, &u)
	f.advance(key)
}

// inTheWay reports whether an update that goes back to instances: all has added an instance.
// Another one then needs its machine.
func (u *Update) inTheWay(job *Job, instance int) bool {
	return u.Status == RollingBack && u.before(instance) <= 0 && job.Configs[job.Revision].Job.Everywhere && !job.everywhere()
}

// endUpdate ends an update. Instances at the end that do not run are removed if the job has
// fewer now, or had fewer before.
func (f *fold) endUpdate(key Key, status UpdateStatus, why string) {
	job := *f.Jobs[key]
	u := *job.Update
	u.step(f, key, status, why)
	for _, i := range u.Order[:u.Next] {
		f.release(Slot{key, i})
	}
	least := max(1, min(u.From, u.To))
	switch {
	case status == RolledForward:
		least = u.To
		if !u.Some {
			job.Revision = u.Revision
		}
	case status == RolledBack:
		least = cmp.Or(u.From, u.To)
	}
	for ; job.Size > least && f.Instances[Slot{key, job.Size - 1}].Wanted != Runs; job.Size-- {
		f.touched = append(f.touched, Slot{key, job.Size - 1})
	}
	u.Order, u.Before = nil, nil
	job.Update, job.Past = nil, append(slices.Clone(job.Past[max(0, len(job.Past)-mostUpdates+1):]), &u)
	f.Jobs[key] = &job
	if f.jobs[key] == nil { // the update would have created the job, and has made no task
		f.forgetJob(&job)
	} else {
		f.forgetConfigs(key)
	}
}

// release ends the update of an instance, whose state stays as it is.
func (f *fold) release(slot Slot) {
	if old := f.Instances[slot]; !old.Updating.IsZero() {
		inst := *old
		inst.Updating = time.Time{}
		f.Instances[slot] = &inst
	}
}

func (f *fold) setUpdate(key Key, u *Update) {
	job := *f.Jobs[key]
	job.Update = u
	f.Jobs[key] = &job
}

// updateLimit returns when a task of an instance that is being updated has served for
// long enough, or has not come to serve in time.
func (f *fold) updateLimit(t *Task) time.Time {
	job := f.Jobs[t.Job]
	if job.Update == nil {
		return time.Time{}
	}
	inst := f.Instances[t.Slot()]
	if inst == nil || inst.Updating.IsZero() || t.Number < inst.First {
		return time.Time{}
	}
	c := job.settings()
	watch := c.Watch
	if c.SLAAware { // an instance that ends before it serves has failed
		watch = max(watch, job.sla().Duration)
	}
	switch {
	case !t.Serves():
		begun := inst.Updating
		if inst.After.After(begun) { // it was not to be placed before that
			begun = inst.After
		}
		return begun.Add(time.Duration(c.StartTimeout))
	case watch == 0:
		return time.Time{}
	}
	return f.now.Add(time.Duration(watch))
}

// updateDue handles the times of updateLimit and chooseLater. A task that does not serve has
// failed its instance, however often that may fail.
func (f *fold) updateDue(old *Task) {
	t := *old
	t.Until = time.Time{}
	f.save(&t)
	if t.Serves() {
		f.failBlocked(f.Jobs[t.Job])
		return
	}
	inst := *f.Instances[t.Slot()]
	if inst.Updating.IsZero() || inst.Task != t.ID {
		return
	}
	job := f.Jobs[t.Job]
	if have, free := f.present(job); t.Status == TaskPending && job.everywhere() && have > job.Machines && free > 0 { // it has no machine any more
		inst.Wanted = Absent
		f.Instances[t.Slot()] = &inst
		return
	}
	c := job.settings()
	why := fmt.Sprintf("it was not RUNNING within %s (start_timeout)", c.StartTimeout)
	switch t.Status {
	case TaskRunning:
		why = fmt.Sprintf("it is RUNNING, and after %s (start_timeout) %s", c.StartTimeout, t.Events[len(t.Events)-1].Message)
	case TaskPending:
		why = fmt.Sprintf("it has found no place within %s (start_timeout)", c.StartTimeout)
		if vetoes := f.vetoes[t.ID]; vetoes != "" {
			why += ": " + vetoes
		}
	}
	inst.Failures = c.MaxPerInstanceFailures + 1
	f.Instances[t.Slot()] = &inst
	f.noteFailure(&t, why, "")
}

// versionRunsElsewhere is runsElsewhere during an update. Only good instances of the same
// version count: that the old one runs says nothing about the new one.
func (f *fold) versionRunsElsewhere(t *Task) bool {
	for i := range f.Jobs[t.Job].Size {
		inst := f.Instances[Slot{t.Job, i}]
		if other := f.Tasks[inst.Task]; inst.Updating.IsZero() && other.Serves() && other.Revision == t.Revision && other.Agent != t.Agent {
			return true
		}
	}
	return false
}

// noteFailure adds a failure to the history of an update.
func (f *fold) noteFailure(t *Task, message, stderr string) {
	if u := *f.Jobs[t.Job].Update; len(u.Failures) < mostFailures {
		u.Failures = append(slices.Clip(u.Failures), Failure{f.now, t.Instance, t.ID, message, stderr})
		f.setUpdate(t.Job, &u)
	}
}
