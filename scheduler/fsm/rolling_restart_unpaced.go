package fsm

import "slices"

// Before PacedRestartFormat, Apply chose the instances of a restart that ignores health. This file remains to
// replay those logs, and to finish such a restart.

// beginUnpacedRestart replaces the instances among slots that are not RUNNING, and leaves the others to
// continueRestart. Instances that an earlier restart has stopped still count as down.
func (ap *applier) beginUnpacedRestart(job *Job, slots []Slot, rolling *Rolling) {
	if earlier := job.Rolling; earlier != nil {
		rolling.Down = earlier.Down
		for _, r := range earlier.Replaced {
			rolling.Down = append(slices.Clip(rolling.Down), r.Instance)
		}
	}
	for _, slot := range slots {
		if ap.InstanceRunning(slot) || ap.Instances[slot].Overlap { // the older task keeps running until the new one is ready
			rolling.Remaining = append(rolling.Remaining, slot.Instance)
		} else {
			ap.restartInstance(slot, rolling.Reason)
		}
	}
}

// continueRestart advances a restart that is not paced. Instances that are RUNNING again, or no
// longer wanted, stop counting as down, and the next instances are restarted.
func (ap *applier) continueRestart(job *Job) {
	r := *job.Rolling
	r.Down = slices.DeleteFunc(slices.Clone(r.Down), func(i int) bool {
		return i >= job.Size || ap.Instances[Slot{job.Key, i}].Wanted != Runs || ap.InstanceRunning(Slot{job.Key, i})
	})
	for len(r.Remaining) > 0 && len(r.Down) < r.AtOnce {
		next := Slot{job.Key, r.Remaining[0]}
		r.Remaining = r.Remaining[1:]
		if next.Instance < job.Size && ap.Instances[next].Wanted == Runs {
			r.Down = append(r.Down, next.Instance)
			ap.restartInstance(next, r.Reason)
		}
	}
	rolled := *job
	rolled.Rolling = &r
	if len(r.Down) == 0 {
		rolled.Rolling = nil
	}
	ap.Jobs[job.Key] = &rolled
}
