package fsm

import "time"

// A task's status may have a deadline (Task.Until): a launch must be confirmed in time, and an
// instance that is being updated must start in time. Without a Mesos session, tasks cannot be
// placed and no status updates arrive. So deadlines do not expire then, and most restart with
// the next session.
//
// They restart, instead of continuing, because nothing records when a leader dies. So a timeout never
// expires if leaders change more often than it lasts.

// ReconcileTimeout is the longest the master takes to respond to a full reconciliation.
const ReconcileTimeout = 5 * time.Second

// firesTimers reports whether applying an event fires due timers. Only events from a leader
// with a Mesos session do, except in format 1, where every event does.
func (s *State) firesTimers(e *Event) bool {
	return s.Format < ResumeFormat || e.Woken != nil || e.Assigned != nil || e.Reported != nil
}

// restartTimeouts restarts deadlines after a period without a Mesos session. The deadline of a
// PARTITIONED task keeps running, because it measures how long the agent has been unreachable.
func (ap *applier) restartTimeouts() {
	for key, job := range ap.Jobs {
		if job.Update == nil {
			continue
		}
		u := *job.Update
		if !u.Blocked.IsZero() {
			u.Blocked = ap.now
		}
		if ap.Format >= UnknownFormat {
			u.Paced = true // any task may be unconfirmed
			u.Outage = ap.now
		}
		ap.setUpdate(key, &u)
	}
	for slot, old := range ap.Instances {
		if old.IsInFlight() {
			inst := *old
			inst.Updating = ap.now
			ap.Instances[slot] = &inst
		}
	}
	for _, old := range ap.Tasks {
		if old.Until.IsZero() || old.Status == TaskThrottled || !old.Status.Active() {
			continue
		}
		t := *old
		if t.Status != TaskPartitioned {
			t.setDeadline(ap.statusDeadline(&t))
		}
		if reconciled := ap.now.Add(ReconcileTimeout); t.Until.Before(reconciled) {
			t.Until = reconciled
		}
		ap.putTask(t.ID, &t)
	}
	for _, t := range ap.Tasks {
		ap.markUnconfirmed(t)
	}
	ap.delta.Resumed = true
}
