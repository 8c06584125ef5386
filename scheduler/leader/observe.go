package leader

import (
	"slices"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// Observe updates the Leader's indexes and lists of candidates after an event. The caller must pass the Delta of
// every event, even a rejected one, before it applies the next event or calls any other method.
func (l *Leader) Observe(delta *fsm.Delta) {
	if delta.Rewound {
		l.clockRewound()
	}
	if delta.Resumed {
		l.needsResume = false
		l.resetRollouts()
	}
	if delta.Drains {
		l.drainsChanged()
	}
	for _, id := range delta.Unconfirmed {
		l.reconciler.markUnreported(id)
	}
	for _, change := range delta.Tasks {
		l.taskChanged(change.Old, change.New)
	}
	if delta.Unwanted.Task != "" {
		l.unwanted = append(l.unwanted, Kill{Task: delta.Unwanted.Task, Agent: delta.Unwanted.Agent})
	}
	for _, key := range delta.Crons {
		l.schedules.planJob(key, l.state.Jobs[key])
	}
	for _, a := range delta.Failures {
		l.avoided.add(a)
	}
	l.observeRollouts(delta)
	l.observeEarmarks(delta)
	l.observeVolumes(delta)
}

// observeRollouts finds the updates and restarts that the next Decision must examine.
func (l *Leader) observeRollouts(delta *fsm.Delta) {
	for _, key := range slices.Concat(delta.RestartsBegun, delta.UpdatesBegun) {
		delete(l.rollouts, key) // its timeouts start over
		l.trackRollout(key)
	}
	for _, key := range delta.UpdatesAwaiting {
		l.trackRollout(key)
	}
	for _, slot := range delta.Settled {
		l.reexamineRollout(slot.Job)
	}
	if delta.VolumeEvent { // the host of an instance's volumes may have changed
		l.reexamineRollouts()
	}
	if delta.HostLossControlled {
		l.retryPlacement()
	}
}

// observeEarmarks invalidates the cached earmarks that depend on something other than a task.
func (l *Leader) observeEarmarks(delta *fsm.Delta) {
	for _, slot := range delta.Settled {
		l.earmarks.instanceChanged(slot)
	}
	for _, slot := range delta.LeftFlight {
		l.earmarks.instanceChanged(slot)
	}
	for _, key := range delta.UpdateStatuses {
		l.earmarks.jobChanged(key)
	}
	for _, agent := range delta.Preemptions {
		l.earmarks.preempted[agent] = true
	}
}

// observeVolumes makes the next Decision compare the volumes with the offers again, if that is necessary.
func (l *Leader) observeVolumes(delta *fsm.Delta) {
	if delta.Volumes {
		l.volumes.stateChanged()
	}
	for _, key := range delta.UpdatesBegun {
		l.volumes.trackUpdate(key)
	}
}

// clockRewound resets the leader's own deadlines after the State's time was set back.
func (l *Leader) clockRewound() {
	now := l.state.Now
	l.rewoundAt = now
	l.reconciler.next = now
	l.preemptions.next = now
	l.retryPlacement()
	l.drains = summarizeDrains(l.state.Drains)
	l.earmarks.invalidateAll()
	l.schedules.planAll(l.state)
	l.recheck = recheck{}
	l.volumes.reset(l)
	l.resetRestartTrackers()
	l.reexamineRollouts() // their limits are on the monotonic clock
}
