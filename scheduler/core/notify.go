package core

import "time"

// The Leader examines only what has changed, so Apply must tell it of each change. But Apply must also do the
// same on every node, including those without a Leader. So all that it tells the Leader is in this file, and
// it learns nothing in return.

// notifier passes the changes of a State on to its Leader. Each method is named for what has happened, and does
// nothing on a follower. It runs in the middle of Apply, so it sees an event half applied, and it must not
// change the State.
type notifier struct {
	leader *Leader // nil unless this replica is the leader
}

// attach makes l receive the notifications, instead of an earlier Leader.
func (n *notifier) attach(l *Leader) { n.leader = l }

// detach ends the notifications, unless a later Leader receives them by now.
func (n *notifier) detach(l *Leader) {
	if n.leader == l {
		n.leader = nil
	}
}

// taskChanged is called when a task was created (old is nil), changed, or deleted (current is nil).
func (n notifier) taskChanged(old, current *Task) {
	if l := n.leader; l != nil {
		l.taskChanged(old, current)
	}
}

// taskUnconfirmed makes the leader ask the master about a task again.
func (n notifier) taskUnconfirmed(id string) {
	if l := n.leader; l != nil {
		l.reconciler.markUnreported(id)
	}
}

// unwantedReported makes the leader kill a running task that is terminal in the State, or not in it.
func (n notifier) unwantedReported(kill Kill) {
	if l := n.leader; l != nil {
		l.unwanted = append(l.unwanted, kill)
	}
}

// instanceTouched is called before settle reconciles an instance, which may change none of its tasks.
func (n notifier) instanceTouched(slot Slot) {
	if l := n.leader; l != nil {
		l.reexamineRollout(slot.Job)
		l.earmarks.instanceChanged(slot)
	}
}

// cronChanged makes the leader compute a job's next run.
func (n notifier) cronChanged(job *Job) {
	if l := n.leader; l != nil {
		l.schedules.planJob(job)
	}
}

// updateStatusChanged invalidates the earmarks of a job, whose kinds and deadlines depend on that status.
func (n notifier) updateStatusChanged(key Key) {
	if l := n.leader; l != nil {
		l.earmarks.jobChanged(key)
	}
}

// updateIsPaced makes the leader choose the next step of a job's update.
func (n notifier) updateIsPaced(key Key) {
	if l := n.leader; l != nil {
		l.trackRollout(key)
	}
}

// instanceLeftFlight invalidates the earmarks of an instance for which its update no longer waits.
func (n notifier) instanceLeftFlight(slot Slot) {
	if l := n.leader; l != nil {
		l.earmarks.instanceChanged(slot)
	}
}

// coordinatorAwaited makes the leader query a job's coordinator for an update of format 3.
func (n notifier) coordinatorAwaited(key Key) {
	if l := n.leader; l != nil {
		l.trackUpdate(key)
	}
}

// pendingTasksReleased retries placement when a user acts on an update that losesHosts, whose tasks were not
// placed meanwhile.
func (n notifier) pendingTasksReleased() {
	if l := n.leader; l != nil {
		l.retryPlacement()
	}
}

// updateWaitsCleared makes the leader take over the updates that began in format 3.
func (n notifier) updateWaitsCleared() {
	if l := n.leader; l != nil {
		l.resetRollouts()
	}
}

// restartBegan makes the leader choose the steps of a job's new restart.
func (n notifier) restartBegan(key Key) {
	if l := n.leader; l != nil {
		delete(l.rollouts, key) // its timeouts start over
		l.trackRollout(key)
	}
}

// drainsChanged is called when a drain has begun, changed or ended.
func (n notifier) drainsChanged() {
	if l := n.leader; l != nil {
		l.drainsChanged()
	}
}

// failuresChanged makes placement take the new failures of an agent into account.
func (n notifier) failuresChanged(a *Agent) {
	if l := n.leader; l != nil {
		l.avoided.add(a)
	}
}

// preempted makes the leader earmark what the victims on an agent free.
func (n notifier) preempted(agent string) {
	if l := n.leader; l != nil {
		l.earmarks.preempted[agent] = true
	}
}

// volumesChanged makes the leader compare the volumes with the offers again. A volume has changed, or a user
// has confirmed the creation of new ones.
func (n notifier) volumesChanged() {
	if l := n.leader; l != nil {
		l.volumes.stateChanged()
	}
}

// volumeEventHandled makes the leader examine all rollouts, because an instance may have become stranded, or
// ceased to be.
func (n notifier) volumeEventHandled() {
	if l := n.leader; l != nil {
		l.reexamineRollouts()
	}
}

// updateReserves makes the leader grow the reservations for a new update, and release the surplus afterward.
func (n notifier) updateReserves(key Key) {
	if l := n.leader; l != nil {
		l.volumes.trackUpdate(key)
	}
}

// timeoutsRestarted is called when the first event of a session has restarted the deadlines; see timeouts.go.
func (n notifier) timeoutsRestarted() {
	if l := n.leader; l != nil {
		l.needsResume = false
		l.resetRollouts()
	}
}

// clockRewound resets the leader's own deadlines after the State's time was set back to now.
func (n notifier) clockRewound(now time.Time) {
	if l := n.leader; l != nil {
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
}
