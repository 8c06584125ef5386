package leader

import (
	"maps"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
)

// An agent that cannot create a task's sandbox, as on a full disk, drops the task at once and offers its
// resources again. A task without another host would be launched there many times a second, and every node
// would store each attempt for an hour.
//
// So after a drop, the job backs off from that agent. Its tasks stay PENDING, and may use any other agent
// meanwhile. The backoff of an instance (fsm/task_exit.go) would also keep it from those. A drop does not count as a
// failure of the instance or of an update.
//
// These backoffs exist only in the leader. A new one finds them again in the stored tasks.

const (
	// initialDropBackoff doubles with each attempt that is dropped too.
	initialDropBackoff = 5 * time.Second

	// maxDropBackoff is how long a repaired host may stay unused. It must be less than preemptionDelay, or a
	// task would preempt others because of its backoff.
	maxDropBackoff = 30 * time.Second

	// dropRetention is the time without a drop after which the backoff starts over.
	dropRetention = 2 * maxDropBackoff
)

// dropBackoff is the backoff of one job from one agent.
type dropBackoff struct {
	last  time.Time // of the latest drop
	delay time.Duration
}

// WasDropped reports whether a task's agent has dropped it before starting its executor. Mesos gives other
// reasons if an offer was rescinded or the agent has restarted.
func WasDropped(t *fsm.Task) bool {
	n := len(t.Events)
	if t.Status != fsm.TaskLost || n < 2 {
		return false
	}
	return t.Events[n-2].Status == fsm.TaskAssigned && t.Events[n-1].Reason == ReasonExecutorTerminated
}

// recordDrop begins or extends a backoff. Tasks that were launched together count as one attempt.
func (av *avoidedAgents) recordDrop(t *fsm.Task) {
	if av.drops[t.Job] == nil {
		makemap.IfNil(&av.drops)
		av.drops[t.Job] = map[string]dropBackoff{}
	}
	byAgent := av.drops[t.Job]
	maps.DeleteFunc(byAgent, func(_ string, b dropBackoff) bool { return t.Since().Sub(b.last).Abs() > dropRetention })
	b := byAgent[t.Agent]
	if !t.AssignedAt().Before(b.last) {
		b.delay = min(max(2*b.delay, initialDropBackoff), maxDropBackoff)
	}
	b.last = timing.Later(b.last, t.Since())
	byAgent[t.Agent] = b
}

// dropBackoffEnd returns from when a pending task may use an agent again, or zero if that has dropped no
// task of its job. The delay does not grow for a task that an update is waiting for, or during a restart:
// start_timeout limits the attempts, and a host that is repaired in time must still be used.
func (l *Leader) dropBackoffEnd(now time.Time, t *fsm.Task, agent string) time.Time {
	b, found := l.avoided.drops[t.Job][agent]
	if clockWasSetBack := b.last.Sub(now) > maxDropBackoff; !found || clockWasSetBack {
		return time.Time{}
	}
	job := l.state.Jobs[t.Job]
	if t.IsPending() && (!t.Until.IsZero() || job.Rolling != nil) {
		return b.last.Add(capWait(job, initialDropBackoff))
	}
	return b.last.Add(b.delay)
}

// droppingAgents returns the agents that a pending task must not use because of a backoff, and until when.
func (l *Leader) droppingAgents(now time.Time, t *fsm.Task) (agents map[string]time.Time) {
	for agent := range l.avoided.drops[t.Job] {
		if until := l.dropBackoffEnd(now, t, agent); now.Before(until) {
			makemap.IfNil(&agents)
			agents[agent] = until
		}
	}
	return agents
}

// recheckAfterDrops makes a task that has found no host try again whenever one of its backoffs ends.
func (l *Leader) recheckAfterDrops(now time.Time, t *fsm.Task) {
	for _, until := range l.droppingAgents(now, t) {
		l.recheckAt(now, until)
	}
}

// placeableSince returns from when a pending task could have returned to the agent of its ancestor. Rules that
// conclude something from the time that a task has been pending must count from there.
func (l *Leader) placeableSince(now time.Time, t *fsm.Task) time.Time {
	since := timing.Later(t.Since(), l.subscribedAt)
	if len(l.avoided.drops[t.Job]) == 0 {
		return since
	}
	if ancestor := l.state.PlacedAncestor(t); ancestor != nil {
		return timing.Later(since, l.dropBackoffEnd(now, t, ancestor.Agent))
	}
	return since
}

// explainDrops adds to causes the pending tasks of a job whose ancestor was dropped, while its backoff lasts.
func (l *Leader) explainDrops(now time.Time, job fsm.Key, causes map[string]v1.Cause) {
	if len(l.avoided.drops[job]) == 0 {
		return
	}
	for t := range l.state.ActiveTasks(job) {
		ancestor := l.state.Tasks[t.Ancestor]
		hasOtherCause := causes[t.ID].Code != "" && causes[t.ID].Code != v1.CauseVolumeNotOffered
		if !t.IsPending() || hasOtherCause || ancestor == nil || !WasDropped(ancestor) {
			continue
		}
		if now.Before(l.dropBackoffEnd(now, t, ancestor.Agent)) {
			causes[t.ID] = Causef(v1.CauseDropped, "backing off: %s could not create the task's sandbox", ancestor.Host)
		}
	}
}
