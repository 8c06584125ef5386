package core

import (
	"slices"
	"strings"
)

// updates checks that updates end in what they say, and that they never take down more
// instances at a time than they may.
func (w *world) updates(before *State, e *Event, o Outcome) {
	if e.Updated != nil {
		w.beginUpdate(before, KeyOf(&e.Updated.Job))
	}
	for key, job := range w.s.Jobs {
		was, is := 0, len(job.Past)
		if old := before.Jobs[key]; old != nil {
			was = len(old.Past)
		}
		if is > 0 && (is > was || is == mostUpdates && before.Jobs[key].Past[was-1] != job.Past[is-1]) {
			w.endUpdate(job, job.Past[is-1])
		}
	}
	w.takenDown(before, o)
}

// beginUpdate notes what was there before an update.
func (w *world) beginUpdate(before *State, key Key) {
	job := before.Jobs[key]
	w.before[key] = job
	for slot := range w.each {
		if slot.Job == key {
			delete(w.each, slot)
		}
	}
	if job == nil {
		return
	}
	for i := range job.Size {
		if inst := before.Instances[Slot{key, i}]; inst.Wanted == Runs {
			w.each[Slot{key, i}] = job.Configs[job.revisionOf(inst)]
		}
	}
	if job.Rolling != nil && w.s.Jobs[key].Rolling == nil { // the update replaces the rest of the restart
		for _, i := range job.Rolling.Left {
			delete(w.old, Slot{key, i})
		}
		for slot := range w.away {
			if slot.Job == key {
				delete(w.away, slot)
			}
		}
	}
}

func (w *world) endUpdate(job *Job, u *Update) {
	if u.Status != RolledForward && u.Status != RolledBack {
		return
	}
	for i := range max(job.Size, u.From, u.To) {
		slot := Slot{job.Key, i}
		want := w.each[slot]
		if u.Status == RolledForward && !u.Some {
			if want = job.Configs[u.Revision]; i >= u.To {
				want = nil
			}
		}
		inst, runs := w.s.Instances[slot], false
		if inst != nil && i < job.Size {
			runs = inst.Wanted == Runs
		}
		switch {
		case inst != nil && inst.Wanted == Absent && (u.Status == RolledBack || job.everywhere()):
		case u.Some && u.Status == RolledForward:
		case runs != (want != nil):
			w.Fatalf("after an update that is %s, it is %v that %s is to run", u.Status, runs, slot)
		case runs && !SameTasks(job.Configs[job.revisionOf(inst)], want):
			w.Fatalf("after an update that is %s, %s has revision %d", u.Status, slot, job.revisionOf(inst))
		}
	}
}

// endedRunning reports whether a task served until it was to end.
func endedRunning(t *Task) bool {
	ends := slices.IndexFunc(t.Events, func(s Step) bool { return s.Status == TaskKilling })
	return ends > 0 && t.Events[ends-1].Status == TaskRunning && !t.Events[ends-1].Unready
}

// takenDown counts the instances that updates have taken down.
func (w *world) takenDown(before *State, o Outcome) {
	for slot := range w.down {
		if inst, job := w.s.Instances[slot], w.s.Jobs[slot.Job]; inst == nil || job.Update == nil || inst.Wanted != Runs || w.s.runs(slot) {
			delete(w.down, slot)
		}
	}
	for _, t := range o.Tasks {
		was := before.Tasks[t.ID]
		if was == nil || was.Doomed != "" || !strings.HasPrefix(t.Doomed, "updated") || !endedRunning(t) {
			continue
		}
		serves := false
		for _, other := range w.s.active(t.Slot()) {
			serves = serves || other.Status == TaskRunning
		}
		if !serves && w.s.Jobs[t.Job].Update != nil {
			w.down[t.Slot()] = true
		}
	}
	for key, job := range w.s.Jobs {
		down := 0
		for slot := range w.down {
			if slot.Job == key {
				down++
			}
		}
		if u := job.Update; u != nil && down > 0 {
			c := job.settings()
			size, _ := c.Batch(u.Batch)
			if c.Overlap {
				size = 0
			}
			if down > size+c.MaxFailures {
				w.Fatalf("an update has taken down %d instances of %s, and not %d: %+v", down, key, size, u)
			}
		}
	}
}
