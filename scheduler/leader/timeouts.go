package leader

import (
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// maxVetoes limits the number of tasks whose vetoes an event carries, because each requires a
// scan of all agents.
const maxVetoes = 10

// newWakeEvent returns the event that fires due timers. It includes the vetoes of pending tasks
// whose update has timed out.
func (l *Leader) newWakeEvent(now time.Time) *fsm.Woken {
	w := &fsm.Woken{}
	for _, t := range l.state.DueTasks(now) {
		switch {
		case l.pool == nil || !t.IsPending() || t.Until.IsZero():
		case awaitsSkip(l.state, t), l.awaitsPolicy(now, t):
			w.AwaitingHost = append(w.AwaitingHost, t.ID)
		case len(w.Vetoes) < maxVetoes:
			makemap.IfNil(&w.Vetoes)
			w.Vetoes[t.ID] = l.explainPlacement(now, t)
		}
	}
	return w
}

// advanceTime adds a Woken event when timers are due, when the clock was set back, and at the start
// of a session. A timer that is long overdue means that this process was suspended and has missed
// status updates too, so that is handled like a new session. It must be the first step of a
// Decision to add an event; see expireShutdowns.
func (l *Leader) advanceTime(now time.Time, d *Decision) {
	due, hasTimer := l.state.Due()
	wasSuspended := hasTimer && now.Sub(due) > fsm.ReconcileTimeout
	clockWasSetBack := l.state.IsAheadOf(now)
	switch {
	case l.needsResume || wasSuspended:
		d.Events = append(d.Events, fsm.Event{At: now, Woken: &fsm.Woken{Resumed: true}})
		l.RequestReconciliation(now)
	case hasTimer && due.After(now) && !clockWasSetBack:
		d.wakeAt(due)
	case hasTimer || clockWasSetBack:
		d.Events = append(d.Events, fsm.Event{At: now, Woken: l.newWakeEvent(now)})
	}
}
