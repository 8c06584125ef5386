package fsm

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/timing"
)

// Apply applies one event and its consequences: it replaces tasks that have exited, and fires the
// timers that are due at the event's time (see firesTimers). Except for events that affect many
// instances, the cost is at most logarithmic in the size of the State. Apply is deterministic: the
// same events produce the same State.
//
// There is no undo, so a handler must reject an event before it changes anything.
func (s *State) Apply(e Event) Outcome {
	if s.indexes == nil {
		s.buildIndexes()
	}
	e.At = e.At.Round(0).UTC()
	delta := Delta{Rewound: s.IsAheadOf(e.At)}
	if delta.Rewound {
		s.rewind(e.At)
	} else if e.At.Before(s.Now) {
		e.At = s.Now
	}
	if _, duplicate := s.Requests[e.Request]; duplicate && e.Request != "" {
		return Outcome{Duplicate: true, Delta: delta}
	}
	ap := &applier{State: s, now: e.At, by: e.By, seen: map[string]bool{}, delta: delta}
	if rejection := ap.dispatch(&e); rejection != nil {
		return Outcome{Rejection: rejection, Delta: delta}
	}
	s.Now = e.At
	if e.Request != "" {
		s.Requests[e.Request] = e.At
		s.timers.Add(timing.Timer{At: e.At.Add(requestRetention), Name: e.Request})
	}
	ap.settle()
	ap.by = "" // timer effects are not attributed to the user
	for s.firesTimers(&e) && ap.fireNextTimer() {
		ap.settle()
	}
	return ap.outcome()
}

// applier holds the context for applying one event.
type applier struct {
	*State

	// now is the time of the event. Rules use no other clock.
	now time.Time

	by      string
	changed []string        // IDs of changed tasks, in order of first change
	seen    map[string]bool // set of the IDs in changed
	touched []Slot          // instances that settle must reconcile

	vetoes  map[string]string // see Woken
	changes []Change
	delta   Delta

	// permitted is the ID of the task that a Permitted event lets an update stop.
	permitted string

	leavesSkipped bool // see UpdateAdvanced.End
	unchanged     bool // see Outcome
	unproven      bool // see Outcome
}

func (ap *applier) dispatch(e *Event) *RejectedError {
	switch {
	case e.Created != nil:
		return ap.create(e.Created)
	case e.Scaled != nil:
		return ap.scale(e.Scaled)
	case e.Restarted != nil:
		return ap.restart(e.Restarted)
	case e.Killed != nil:
		return ap.kill(e.Killed)
	case e.Removed != nil:
		return ap.remove(e.Removed)
	case e.QuotaSet != nil:
		return ap.setQuota(e.QuotaSet)
	case e.Updated != nil:
		return ap.startUpdate(e.Updated)
	case e.UpdateControlled != nil:
		return ap.controlUpdate(e.UpdateControlled)
	case e.DeploymentFinished != nil:
		ap.finishDeployment(e.DeploymentFinished)
		return nil
	case e.CronControlled != nil:
		return ap.controlCron(e.CronControlled)
	case e.Triggered != nil:
		return ap.triggerRun(e.Triggered)
	case e.Drained != nil:
		return ap.startDrain(e.Drained)
	case e.Activated != nil:
		return ap.activate(e.Activated)
	case e.Permitted != nil:
		return ap.permit(e.Permitted)
	case e.Moved != nil:
		return ap.moveTask(e.Moved)
	case e.Assigned != nil:
		return ap.assign(e.Assigned)
	case e.Reported != nil:
		return ap.handleStatusUpdate(e.Reported)
	case e.Preempted != nil:
		return ap.preempt(e.Preempted)
	case e.HostsCounted != nil:
		return ap.applyHostCount(e.HostsCounted)
	case e.Framework != nil:
		ap.Framework = e.Framework.ID
		return nil
	case e.Upgraded != nil:
		return ap.upgrade(e.Upgraded)
	case e.Woken != nil:
		ap.vetoes = e.Woken.Vetoes
		if e.Woken.Resumed {
			ap.restartTimeouts()
		}
		for _, id := range e.Woken.AwaitingHost {
			ap.restartStartTimeout(ap.Tasks[id])
		}
		for _, id := range e.Woken.Unconfirmed {
			ap.markUnconfirmed(ap.Tasks[id])
		}
		return nil
	case e.UpdateAdvanced != nil:
		return ap.applyUpdateStep(e.UpdateAdvanced)
	case e.RestartAdvanced != nil:
		return ap.applyRestartStep(e.RestartAdvanced)
	case e.RestartCanceled != nil:
		return ap.cancelRestart(e.RestartCanceled)
	case e.Evicted != nil:
		return ap.evict(e.Evicted)
	case e.RestartsReviewed != nil:
		return ap.reviewRestarts(e.RestartsReviewed)
	case e.Rescheduled != nil:
		return ap.rescheduleTask(e.Rescheduled)
	}
	if rejection, handled := (volumeRules{ap}).dispatch(e); handled {
		ap.delta.VolumeEvent = true
		return rejection
	}
	return reject(Invalid, "empty event")
}

func (ap *applier) outcome() Outcome {
	ap.recordDrainedHosts()
	o := Outcome{Changes: ap.changes, Delta: ap.delta, Unchanged: ap.unchanged, Unproven: ap.unproven}
	for _, id := range ap.changed {
		if t := ap.Tasks[id]; t != nil {
			o.Tasks = append(o.Tasks, t)
		}
	}
	return o
}

// fireNextTimer fires the next timer if it is due, and reports whether it did.
func (ap *applier) fireNextTimer() bool {
	ap.firing = nil
	next, ok := ap.nextTimer()
	if !ok || next.At.After(ap.now) {
		return false
	}
	ap.timers.RemoveFirst()
	t := ap.Tasks[next.Name]
	ap.firing = t
	switch {
	case next.Number == 0:
		delete(ap.Requests, next.Name)
	case t.Status.IsTerminal():
		ap.expireTask(t)
	case statusAfterTimeout[t.Status] == "":
		ap.handleUpdateTimer(t)
	default:
		expiry := Reported{Task: t.ID, Status: statusAfterTimeout[t.Status], Message: ap.timeoutMessage(t), HostFault: true}
		ap.applyStatusWithCause(expiry, statusCause{timedOut: true})
	}
	return true
}

// nextTimer returns the earliest valid timer, discarding stale timers that precede it.
func (s *State) nextTimer() (timing.Timer, bool) {
	for len(s.timers) > 0 {
		next := s.timers[0]
		if next.Number == 0 {
			return next, true
		}
		if t := s.Tasks[next.Name]; t != nil && s.isTimerOf(t, next) {
			return next, true
		}
		s.timers.RemoveFirst()
	}
	return timing.Timer{}, false
}

// isTimerOf reports whether a timer belongs to a task's current deadline. One from before the task was renumbered
// (newOldTask) has the same time. But a node that has loaded a snapshot since lacks it, and would fire simultaneous
// timers in another order.
func (s *State) isTimerOf(t *Task, timer timing.Timer) bool {
	return t.Until.Equal(timer.At) && (timer.Number == t.Number || s.Format < RenumberedTimerFormat)
}
