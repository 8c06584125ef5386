package leader

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// A one-off job runs a single command for a client that waits for it. If the client dies, nobody
// would stop or remove the job, so the client must keep renewing a lease (KeepAlive).

const (
	// oneOffLease is how long a one-off job runs without a sign of its client. It outlasts a
	// client's search for a new leader.
	oneOffLease = 2 * time.Minute

	// oneOffRetention is how long an abandoned one-off job is kept after that, for its logs.
	oneOffRetention = time.Hour
)

// KeepAlive records that the client of a one-off job is still there.
func (l *Leader) KeepAlive(now time.Time, key fsm.Key) {
	if _, ok := l.oneOffs[key]; ok {
		l.oneOffs[key] = now
	}
}

// trackOneOff starts the lease of a task's job in the next decision, if it is a one-off job.
func (l *Leader) trackOneOff(t *fsm.Task) {
	if l.state.Jobs[t.Job].IsOneOff() {
		makemap.IfNil(&l.oneOffs)
		l.oneOffs[t.Job] = time.Time{}
	}
}

// expireOneOffs stops, and later removes, the one-off jobs whose clients have gone. Leases are not
// replicated, so time without a leader does not count.
func (l *Leader) expireOneOffs(now time.Time, d *Decision) {
	const reason = "its client is gone"
	for _, key := range slices.Sorted(maps.Keys(l.oneOffs)) {
		job := l.state.Jobs[key]
		if job == nil || !job.IsOneOff() {
			delete(l.oneOffs, key)
			continue
		}
		if l.oneOffs[key].IsZero() {
			l.oneOffs[key] = now
		}
		deadline := l.oneOffs[key].Add(oneOffLease)
		isWanted := l.state.HasWantedInstance(job)
		if !isWanted {
			deadline = deadline.Add(oneOffRetention)
		}
		switch {
		case now.Before(deadline):
			d.wakeAt(deadline)
		case isWanted:
			d.Events = append(d.Events, fsm.Event{At: now, Killed: &fsm.Killed{Job: key, Reason: reason}})
		case l.state.IsIdle(job):
			d.Events = append(d.Events, fsm.Event{At: now, Removed: &fsm.Removed{Job: key, Reason: reason}})
		}
	}
}
