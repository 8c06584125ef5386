package cluster

import (
	"slices"
	"strings"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// pingInterval is how far apart the master loses hosts that have fallen silent together.
const pingInterval = 15 * time.Second

// worksAt reports whether the process of a task handled requests at some time, and had no stop signal.
func (t *Task) worksAt(at time.Time) bool {
	return t.actualLevel(at) > down && !hasHappened(t.runAt("web", at).signaled, at)
}

// isUnknown reports whether the scheduler can tell that it has no contact with a task that it has not given up.
func (h *history) isUnknown(t *Task) bool {
	unconfirmed := !h.masterStarted.IsZero() && t.Host.lastPing.Before(h.masterStarted) && !v1.IsTerminal(h.status[t.ID])
	lost := h.status[t.ID] == v1.TaskPartitioned || (h.status[t.ID] == v1.TaskLost && h.lost[t.ID].After(h.forgotAt))
	return (unconfirmed || lost) && !t.Host.isReachable() && h.drainChanged[t.Host.Name].IsZero()
}

// lostLaunch reports whether an instance was placed on a host that is still unreachable, and never got the
// task. The scheduler cannot tell that from a task that runs there.
func (h *history) lostLaunch(j *job, instance int) bool {
	for id := range h.lost {
		t := h.assigned[id]
		if t.Job == j.Key && t.Instance == instance && h.find(id) == nil && !h.Host(t.Host).isReachable() && !h.drained[t.Host] {
			return true
		}
	}
	return false
}

// checkLastKnown checks that a rollout does not stop the only working process within reach, while it cannot
// know about another instance.
func (h *history) checkLastKnown(j *job, t *Task, at time.Time) {
	if !t.worksAt(at) || !t.Host.isReachable() || h.belief(t, at).worst == down || len(h.takedowns) > 0 {
		return
	}
	// The rollback then stops even the only instance that is known to serve (admitInBatch in package leader).
	// checkUpdateStatus has checked the blame.
	if j.isUpdating() && j.rolledBack() && blamesRevision(j.update) && h.assigned[t.ID].Revision == j.update.Revision {
		return
	}
	var unknown *Task
	for _, i := range j.wanted() {
		tasks := h.launched(j.Key, i)
		for n, other := range tasks {
			switch {
			case other == t:
			case h.isUnknown(other):
				if n == len(tasks)-1 && i != t.Instance && other.Launched.After(h.otherCommand.Add(-time.Second)) {
					unknown = other
				}
			case other.worksAt(at) && h.stops[other.ID] == nil, h.belief(other, at).best > down:
				return
			}
		}
	}
	if unknown != nil {
		h.failf("a rollout stopped %s, the only task known to serve, and counts on %s", t, unknown)
	}
}

// checkReturned checks the processes that have worked throughout one outage. When their hosts return, rollouts
// may take down a batch of them, or a minority that they have gone past.
func (h *history) checkReturned(j *job) {
	isVictim := func(t *Task) bool {
		s := h.stops[t.ID]
		return t.Job == j.Key && s != nil && !h.lost[t.ID].IsZero() && t.Launched.After(h.otherCommand.Add(-time.Second)) && !takesDownHost(t)
	}
	for _, t := range h.tasks {
		at := t.signaledWhileWorking()
		if at.IsZero() || time.Since(at) > stepInterval || !isVictim(t) {
			continue
		}
		allowed := max(1, h.maxAtOnce, len(j.Each)/2)
		for _, r := range j.revisions {
			u := deployment{UpdateConfig: updateConfig(h.config(j, r.Revision))}
			allowed = max(allowed, u.maxBatchSize()+u.MaxFailures)
		}
		victims := slices.DeleteFunc(slices.Clone(h.tasks), func(other *Task) bool {
			replaced := slices.ContainsFunc(h.launched(j.Key, other.Instance), func(next *Task) bool {
				return next.worksAt(at) || (next.Launched.After(other.Launched) && next.reached(degraded, time.Time{}))
			})
			return !isVictim(other) || replaced || !hasHappened(other.signaledWhileWorking(), at) || h.lost[other.ID].Sub(h.lost[t.ID]).Abs() > pingInterval
		})
		if len(victims) > allowed {
			h.failf("a rollout has stopped the returning tasks %v together, but may take only %d at a time", victims, allowed)
		}
	}
}

// signaledWhileWorking returns when the task's process got its stop signal if it worked until then, or zero.
func (t *Task) signaledWhileWorking() time.Time {
	for _, p := range t.runs {
		if p.id.Process == "web" && !p.signaled.IsZero() && t.worksAt(p.signaled.Add(-time.Nanosecond)) {
			return p.signaled
		}
	}
	return time.Time{}
}

// checkTakedowns checks that an update stops once the scheduler has learned that its revision has taken down
// two hosts, while another host has kept running the old one.
func (h *history) checkTakedowns(j *job) {
	if len(h.takedowns) < 2 || j.update == nil || h.incidents > 0 {
		return
	}
	var reported []time.Time
	for _, t := range h.takedowns {
		at := h.lost[t.ID]
		if at.IsZero() && t.diedWithHost() {
			at = t.reports[len(t.reports)-1].acknowledged
		}
		if !at.IsZero() && h.assigned[t.ID].Revision == j.update.Revision {
			reported = append(reported, at)
		}
	}
	if len(reported) < 2 {
		return
	}
	slices.SortFunc(reported, time.Time.Compare)
	second, last := reported[1], j.update.Steps[len(j.update.Steps)-1]
	hasOld := slices.ContainsFunc(h.tasks, func(t *Task) bool {
		return t.Job == j.Key && !takesDownHost(t) && t.worksAt(second) && h.stops[t.ID] == nil && h.hostChanged[t.Host].IsZero()
	})
	if !hasOld || (j.update.Over && last.At.Before(second)) {
		return
	}
	if last.Status == v1.UpdateRolledForward {
		h.failf("the update of %s has succeeded, although it has taken down two hosts", j.Key)
	}
	for _, t := range h.tasks {
		if t.Job == j.Key && takesDownHost(t) && t.Launched.After(second.Add(time.Second)) && (!j.update.Over || t.Launched.Before(last.At)) {
			h.failf("%s was started after its revision had taken down two hosts", t)
		}
	}
}

// mayBlameRevision reports whether there have been enough faults for an update to stop because of lost hosts.
// One host that dies, or one outage of the master, is not enough, unless the outage has left no other trace.
func (h *history) mayBlameRevision(j *job) bool {
	return len(h.takedowns)+h.incidents >= 2 || h.lostOnlyUpdatedHosts(j)
}

// lostOnlyUpdatedHosts reports whether a partition ends when only updated hosts have been reported lost
// (recordHostLoss in package fsm): two tasks of the update were lost, while the scheduler kept its session and
// every other task, of which at least one was running. All hosts are back.
func (h *history) lostOnlyUpdatedHosts(j *job) bool {
	began := j.update.Steps[0].At
	if h.lossyUntil.After(began) || !h.allSteady(0) {
		return false
	}
	var losses []time.Time
	for id, at := range h.lost {
		switch t := h.assigned[id]; {
		case t.Job != j.Key || at.Before(began):
		case t.Revision != j.update.Revision:
			return false
		default:
			losses = append(losses, at)
		}
	}
	return len(losses) >= 2 && slices.ContainsFunc(h.tasks, func(t *Task) bool {
		return t.Job == j.Key && h.assigned[t.ID].Revision != j.update.Revision && t.worksAt(slices.MaxFunc(losses, time.Time.Compare))
	})
}

// lacksKnownInstances reports whether unknown instances may block a rollout: no more than half are unaffected
// by faults. With a minority of dead hosts, a rollout completes.
func (h *history) lacksKnownInstances(j *job) bool {
	affected := slices.DeleteFunc(j.wanted(), func(i int) bool {
		t := h.liveTask(j.Key, i)
		return t != nil && t.Host.isReachable() && t.level() > down
	})
	return h.incidents+len(h.takedowns) > 0 && 2*len(affected) >= len(j.wanted())
}

// mostAreUnknown reports whether more instances have lost their tasks to unreachable hosts than are running.
// The rollout then waits, and fails after start_timeout (leader/unknown.go).
func (h *history) mostAreUnknown(j *job) bool { return h.countUnknown(j) > len(h.liveInstances(j)) }

// sparesLastKnown reports whether an update cannot try its version, because updates "do not stop the last
// instance that is known to serve" (scheduler/availability.md).
func (h *history) sparesLastKnown(j *job, u *deployment) bool {
	live := h.liveInstances(j)
	return len(live) == 1 && !u.isTarget(h.liveTask(j.Key, live[0])) && h.countUnknown(j) > 0
}

func (h *history) liveInstances(j *job) []int {
	return slices.DeleteFunc(j.wanted(), func(i int) bool { return h.liveTask(j.Key, i) == nil })
}

func (h *history) countUnknown(j *job) int {
	unknown := map[int]bool{}
	for id, t := range h.assigned {
		if t.Job != j.Key || h.lost[id].IsZero() || h.drained[t.Host] || h.liveTask(j.Key, t.Instance) != nil {
			continue
		}
		// An instance is unknown until the task returns or a replacement serves, even if its host has rebooted.
		tasks := h.launched(j.Key, t.Instance)
		neverReturned := h.status[id] == v1.TaskLost && len(tasks) > 0 && tasks[len(tasks)-1].ID == id
		if neverReturned || !h.Host(t.Host).isReachable() {
			unknown[t.Instance] = true
		}
	}
	return len(unknown)
}

// checkPartitioned checks that no task stays PARTITIONED after its agent has returned, even if the agent
// never got the launch.
func (h *history) checkPartitioned() {
	for _, t := range h.active {
		host := h.Host(t.Host)
		if t.Status == v1.TaskPartitioned && h.isSteady(host, 0) && host.info.GetID().GetValue() == t.Agent {
			h.suspect(time.Minute, "%s stays PARTITIONED, although %s has returned", t.ID, t.Host)
		}
	}
}

// blamesRevision reports whether the message of an update says that its revision takes down hosts.
func blamesRevision(u *v1.Update) bool {
	return slices.ContainsFunc(u.Steps, func(s v1.UpdateStep) bool { return strings.Contains(s.Message, "lost or rebooted") })
}
