package core

import (
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// settle makes the tasks of each touched instance match what is wanted of it. Only here
// are tasks made and unwanted tasks killed; all other code only records what is wanted,
// or what has happened to a task. So this is where a task that has ended or is lost is replaced.
func (f *fold) settle() {
	for len(f.touched) > 0 {
		slot := f.touched[0]
		f.touched = f.touched[1:]
		if j := f.Jobs[slot.Job]; j != nil && j.Update != nil {
			f.tally(slot)
			f.judge(j, slot)
		}
		f.settleOne(slot)
		f.tally(slot)
		if j := f.Jobs[slot.Job]; j != nil && j.Update != nil && j.settings().SLAAware { // it may have waited for this instance
			f.advance(slot.Job)
		}
		if j := f.Jobs[slot.Job]; j != nil && j.Rolling != nil {
			f.continueRestart(j)
		}
		if j := f.Jobs[slot.Job]; j != nil && j.Cron != nil {
			f.continueCron(j)
		}
	}
}

func (f *fold) settleOne(slot Slot) {
	job, inst := f.Jobs[slot.Job], f.Instances[slot]
	active := f.active(slot)
	switch {
	case job == nil || inst == nil || slot.Instance >= job.Size:
		f.end(active, "its job has fewer instances by now")
		if inst != nil && len(active) == 0 {
			delete(f.Instances, slot)
		}
	case inst.Wanted != Runs:
		f.end(active, "its instance is "+string(inst.Wanted))
	case len(active) == 0, inst.Overlap && active[len(active)-1].Number < inst.First:
		f.makeTask(job, slot, *inst)
	default:
		f.keepOne(slot, *inst, active)
	}
}

// keepOne kills all but one of the tasks of an instance. An instance has several tasks
// when one that was considered lost comes back, or during an update with overlap.
func (f *fold) keepOne(slot Slot, inst Instance, active []*Task) {
	why := "people have asked for a new one since"
	if inst.Overlap && f.good(&inst) {
		inst.Overlap, why = false, "updated: "+inst.Task+" runs in its place"
		if d := f.Drains[active[0].Host]; d != nil {
			why = d.why()
		}
		f.Instances[slot] = &inst
	}
	var kept, before *Task
	for _, t := range active { // the oldest first
		switch {
		case inst.Overlap && before == nil && t.Number < inst.First && t.Status != TaskKilling:
			before = t
		case t.Number < inst.First:
			f.end([]*Task{t}, why)
		case t.Status == TaskKilling:
		case kept == nil, f.Config(t).Job.PartitionPolicy.Keep == task.KeepReplacement && t.Status == TaskRunning:
			kept = t
		}
	}
	if kept == nil {
		return
	}
	if inst.Task != kept.ID {
		inst.Task = kept.ID
		f.Instances[slot] = &inst
	}
	for _, t := range active {
		if t != kept && t != before {
			f.end([]*Task{t}, kept.ID+" is kept in its place")
		}
	}
}

// end kills tasks, except those that are being killed already.
func (f *fold) end(tasks []*Task, why string) {
	for _, t := range tasks {
		f.report(Reported{Task: t.ID, Status: TaskKilling, Message: why})
	}
}

// active returns the tasks of an instance that have not ended, the oldest first.
func (s *State) active(slot Slot) []*Task {
	j := s.jobs[slot.Job]
	if j == nil {
		return nil
	}
	var tasks []*Task
	for _, m := range j.active[slot.Instance] {
		tasks = append(tasks, s.Tasks[m.id])
	}
	return tasks
}

// makeTask creates a new task for an instance.
func (f *fold) makeTask(job *Job, slot Slot, inst Instance) {
	if last := f.Tasks[inst.Task]; !inst.Updating.IsZero() && (last == nil || last.Number < inst.First || !last.Ran.IsZero()) {
		inst.Updating = f.now // its time begins when the old task has ended
	}
	f.Made++
	t := &Task{
		ID:       f.newID(slot),
		Number:   f.Made,
		Job:      slot.Job,
		Instance: slot.Instance,
		Revision: job.revisionOf(&inst),
		Ancestor: inst.Task,
	}
	inst.Task = t.ID
	f.Instances[slot] = &inst
	if inst.After.After(f.now) {
		f.turn(t, TaskThrottled, Reported{Message: "its ancestors ended too soon, " + strconv.Itoa(inst.Short) + " in a row"})
	} else {
		f.turn(t, TaskPending, Reported{})
	}
}

// newID returns the id role-environment-job-instance-unique. The last part is made of the
// time and a counter, so an id does not repeat after the State was restored from a
// backup.
func (f *fold) newID(slot Slot) string {
	for salt := f.Made; ; salt++ {
		tail := "-" + strconv.Itoa(slot.Instance) + "-" + strconv.FormatUint(scatter(uint64(f.now.UnixNano())^scatter(salt)), 36)
		head := strings.TrimLeft(strings.ReplaceAll(string(slot.Job), "/", "-"), "-.")
		id := head[:min(len(head), task.MaxID-len(tail))] + tail
		if f.Tasks[id] == nil {
			return id
		}
	}
}

// scatter maps nearby numbers to very different ones (SplitMix64).
func scatter(n uint64) uint64 {
	n += 0x9e3779b97f4a7c15
	n = (n ^ n>>30) * 0xbf58476d1ce4e5b9
	n = (n ^ n>>27) * 0x94d049bb133111eb
	return n ^ n>>31
}
