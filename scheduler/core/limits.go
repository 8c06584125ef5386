package core

import "time"

// The status of a task may have a limit (Task.Until): the launch has to be answered in time,
// and an instance that is being updated has to run in time. Without a session with the master
// nobody can place a task, or hear what has become of it. So limits are not over then, and
// most begin anew with the next session.

// toReconcile is how long the master takes at most to answer a reconciliation of all tasks.
const toReconcile = 5 * time.Second

// hears reports whether an event comes from a leader that has a session with the master. Only
// such events have the timers handled that are due. Older nodes have them handled with each event.
func (s *State) hears(e *Event) bool {
	return s.Format < 2 || e.Woken != nil || e.Assigned != nil || e.Reported != nil
}

// resume has the limits begin anew. How long an agent may be unreachable is no limit of a
// task: that time goes on.
func (f *fold) resume() {
	for key, job := range f.Jobs {
		if job.Update != nil && !job.Update.Blocked.IsZero() {
			u := *job.Update
			u.Blocked = f.now
			f.setUpdate(key, &u)
		}
	}
	for slot, old := range f.Instances {
		if !old.Updating.IsZero() {
			inst := *old
			inst.Updating = f.now
			f.Instances[slot] = &inst
		}
	}
	for _, old := range f.Tasks {
		if old.Until.IsZero() || old.Status == TaskThrottled || !old.Status.Active() {
			continue
		}
		t := *old
		if t.Status != TaskPartitioned {
			t.Until = f.limit(&t)
		}
		if heard := f.now.Add(toReconcile); t.Until.Before(heard) {
			t.Until = heard
		}
		f.put(t.ID, &t)
	}
	if f.leader != nil {
		f.leader.resumes = false
	}
}

// bringTime adds an event if timers are due, and one at the beginning of a session. If a timer
// is handled much too late, this program was stopped, and has heard nothing either.
func (l *Leader) bringTime(now time.Time, d *Decision) {
	due, ok := l.s.Due()
	switch heard := l.subscribed.Add(toReconcile); {
	case l.s.Format < 2 && now.Before(heard) && !l.s.ahead(now): // older nodes cannot have limits begin anew
		d.wake(heard)
	case l.s.Format >= 2 && (l.resumes || ok && now.Sub(due) > toReconcile):
		d.Events = append(d.Events, Event{At: now, Woken: &Woken{Resumed: true}})
	case ok && due.After(now) && !l.s.ahead(now):
		d.wake(due)
	case ok:
		d.Events = append(d.Events, Event{At: now, Woken: l.woken(now)})
	}
}
