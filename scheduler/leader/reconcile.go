package leader

import (
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
)

// Status updates can be lost, as can the launch of a task. To reconcile is to ask the master for
// the status of tasks, which it sends as ordinary reports. The leader reconciles all tasks at long
// intervals, and those whose status is in doubt more often.

const (
	// All tasks are reconciled after each subscription, again after five minutes, and then at
	// intervals that double up to an hour, with up to 25% of jitter subtracted.
	minReconcileInterval = 5 * time.Minute
	maxReconcileInterval = time.Hour

	// A restarted master waits ten minutes for its agents. During that time it does not respond
	// about the tasks of a missing agent, and it announces neither the agent's return nor its loss.
	// So those tasks are reconciled at this interval until it responds.
	unreportedReconcileInterval = 15 * time.Second

	launchReconcileDelay = 30 * time.Second // a launched task that has not been reported after this time is reconciled
)

// reconciler decides which tasks to reconcile, and when. It lasts for one session.
type reconciler struct {
	state     *fsm.State
	followUps *followUps
	seed      uint64    // for the jitter
	started   time.Time // when the session started

	next     time.Time     // when to reconcile all tasks next
	interval time.Duration // the interval before that reconciliation; zero until the first one

	// unreported has the IDs of the tasks that may be running, and that the master has not reported
	// in this session; see unconfirmed.go.
	unreported map[string]bool

	nextUnreported time.Time // when to reconcile those, and the PARTITIONED ones, again
}

// followUps lists the tasks that must be reconciled because of their status. It outlasts a session: a task is
// entered only when its status changes, and a new master that reports the same status changes nothing.
type followUps struct {
	timers      timing.Heap     // when to reconcile ASSIGNED tasks, and LOST ones whose end was never reported
	partitioned map[string]bool // IDs of the PARTITIONED tasks
}

// newReconciler returns the reconciler of a session that starts now. Every task that may be running is
// unreported, and a reconciliation of all tasks is due.
func newReconciler(now time.Time, s *fsm.State, f *followUps, seed uint64) reconciler {
	r := reconciler{
		state:          s,
		followUps:      f,
		seed:           seed,
		started:        now,
		next:           now,
		unreported:     map[string]bool{},
		nextUnreported: now,
	}
	for id, t := range s.Tasks {
		if t.MayRun() {
			r.unreported[id] = true
		}
	}
	return r
}

// statusChanged enters a task if its new status calls for that. old may be nil.
func (f *followUps) statusChanged(old, current *fsm.Task) {
	switch current.Status {
	case fsm.TaskAssigned:
		f.timers.Add(timing.Timer{At: current.Since().Add(launchReconcileDelay), Number: current.Number, Name: current.ID})
	case fsm.TaskPartitioned:
		makemap.IfNil(&f.partitioned)
		f.partitioned[current.ID] = true
	case fsm.TaskLost:
		// The kill has timed out, so the task may still be running.
		if old != nil && old.Status == fsm.TaskKilling && !current.Since().Before(old.Until) {
			f.timers.Add(timing.Timer{At: current.Since(), Number: current.Number, Name: current.ID})
		}
	}
}

// RequestReconciliation makes the next decision reconcile all tasks.
func (l *Leader) RequestReconciliation(now time.Time) {
	l.reconciler.next = now
	l.reconciler.interval /= 2 // scheduleNext doubles it again
}

// markUnreported makes a task unreported again.
func (r *reconciler) markUnreported(id string) {
	makemap.IfNil(&r.unreported)
	r.unreported[id] = true
}

// requestUnreportedBy brings the next reconciliation of the unreported tasks forward, unless it is due earlier.
func (r *reconciler) requestUnreportedBy(at time.Time) {
	r.nextUnreported = timing.Earlier(r.nextUnreported, at)
}

// reconcileDue adds a reconciliation if one is due: either a periodic one of all tasks, or one
// of the tasks that have had no status update in this session, or since they were launched or
// killed, and of the PARTITIONED ones. A killed task that turns out to be running is killed again.
func (r *reconciler) reconcileDue(now time.Time, d *Decision) {
	call := Reconcile{Tasks: r.popOverdueTasks(now, d)}
	if !r.nextUnreported.After(now) {
		unreported := r.unreportedTasks()
		call.Tasks = slices.Concat(call.Tasks, unreported, r.partitionedTasks())
		r.nextUnreported = now.Add(unreportedReconcileInterval)
		r.giveUpUnconfirmed(now, unreported, d)
	}
	if len(r.unreported)+len(r.followUps.partitioned) > 0 {
		d.wakeAt(r.nextUnreported)
	}
	if !r.next.After(now) {
		call = Reconcile{All: true}
		for _, t := range r.state.TasksByAge() {
			if t.ActiveAgent() != "" {
				call.Tasks = append(call.Tasks, t)
			}
		}
		r.scheduleNext(now)
	}
	d.wakeAt(r.next)
	if call.All || len(call.Tasks) > 0 {
		d.Reconcile = &call
	}
}

// scheduleNext sets the time of the next reconciliation of all tasks, after one now.
func (r *reconciler) scheduleNext(now time.Time) {
	r.interval = min(max(minReconcileInterval, 2*r.interval), maxReconcileInterval)
	jitter := fsm.SplitMix64(r.seed^uint64(now.UnixNano())) % uint64(r.interval/4)
	r.next = now.Add(r.interval - time.Duration(jitter))
}

// popOverdueTasks returns the tasks whose launch or kill has had no response in time, and removes their timers.
func (r *reconciler) popOverdueTasks(now time.Time, d *Decision) (tasks []*fsm.Task) {
	timers := &r.followUps.timers
	for len(*timers) > 0 {
		next := (*timers)[0]
		t := r.state.Tasks[next.Name]
		awaitsLaunch := t != nil && t.Status == fsm.TaskAssigned
		awaitsExit := t != nil && t.Status == fsm.TaskLost && t.KillReason != ""
		awaitsResponse := awaitsLaunch || awaitsExit
		if awaitsResponse && next.At.After(now) {
			d.wakeAt(next.At)
			break
		}
		timers.RemoveFirst()
		if awaitsResponse {
			tasks = append(tasks, t)
		}
	}
	return tasks
}

// unreportedTasks returns the tasks that the master has not reported in this session, the oldest first.
func (r *reconciler) unreportedTasks() (tasks []*fsm.Task) {
	for id := range r.unreported {
		if t := r.state.Tasks[id]; t.MayRun() {
			tasks = append(tasks, t)
		} else {
			delete(r.unreported, id)
		}
	}
	slices.SortFunc(tasks, fsm.CompareAge)
	return tasks
}

// partitionedTasks returns the PARTITIONED tasks that are not among the unreported ones, the oldest first.
//
// An agent that returns reports only the tasks that it has. If a launch never reached it, the master says
// nothing until it is asked, and the agent's return itself is not announced while offers are suppressed.
func (r *reconciler) partitionedTasks() (tasks []*fsm.Task) {
	for id := range r.followUps.partitioned {
		switch t := r.state.Tasks[id]; {
		case t == nil || t.Status != fsm.TaskPartitioned:
			delete(r.followUps.partitioned, id)
		case !r.unreported[id]:
			tasks = append(tasks, t)
		}
	}
	slices.SortFunc(tasks, fsm.CompareAge)
	return tasks
}
