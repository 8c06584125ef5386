package machine

import (
	"slices"
	"time"
)

// A process that crashes every few minutes is running whenever someone looks at it. To tell users
// that it is failing, and to notify them once instead of after every crash, the machine needs a
// rule for when a process has really recovered.
//
// A streak is a series of consecutive runs that have failed or exited prematurely (see
// exitedPrematurely). Any other run ends it, including KILLED and LOST. The process is failing
// from its first failure until its live run has lasted clearly longer than the failed ones did. If
// that run fails later on, the streak continues, unless the run has lasted maxRecoveryTime.
// Streaks affect what users are told, and which run is retained with its logs (Streak.Origin).
// They affect neither restarts, nor the task's result, nor its Health.

// A failing process has recovered when a run has lasted twice as long as the shortest of its last
// recoverySamples failed runs, within these bounds. A process that fails at regular intervals
// below maxRecoveryTime therefore does not recover between its failures.
const (
	minRecoveryTime = int64(10 * time.Second)
	maxRecoveryTime = int64(15 * 60 * time.Second) // a run of this length also starts a new Streak
	recoverySamples = 3
)

// Streak describes the consecutive failures of a process up to its last exit, including runs that
// are no longer retained. A daemon's premature exit with status 0 counts as a failure here; see
// exitedPrematurely. The zero value means that the last run did not fail.
type Streak struct {
	Count int     `json:"count"` // number of failed runs
	Since Instant `json:"since"` // when the first of them was forked

	// Origin is the number of the run after which the process has not worked again. That is the
	// last FAILED run that lasted Recovery or did not fail early (failedEarly), or else the first
	// of the streak. Its output usually shows the cause, whereas that of the following runs shows
	// only consequences, such as a stale lock file. It is therefore retained.
	Origin int `json:"origin"`

	// Recovery is how many nanoseconds the next run must last for the process to count as
	// recovered.
	Recovery int64 `json:"recovery"`
}

// updateStreak ends, begins or extends the streak with the last run of the history, which has
// ended.
func (p *process) updateStreak() {
	run := p.latest()
	switch {
	case run.State != RunFailed && !p.exitedPrematurely(run):
		p.streak = Streak{}
		return
	case p.streak.Count == 0 || run.lifetime() >= maxRecoveryTime:
		p.streak = Streak{Since: run.Forked, Origin: run.Run}
	case run.State == RunFailed && (run.lifetime() >= p.streak.Recovery || !p.failedEarly(run)):
		p.streak.Origin = run.Run // the process was working in between
	}
	p.streak.Count++
	recovery := maxRecoveryTime
	samples := min(p.streak.Count, recoverySamples, len(p.history))
	for _, failed := range p.history[len(p.history)-samples:] {
		recovery = min(recovery, 2*failed.lifetime())
	}
	p.streak.Recovery = max(minRecoveryTime, recovery)
}

// restoreStreak sets a stored streak. Older versions stored none, so an empty one is recomputed by
// passing the retained runs to updateStreak one by one. A gap in the history ends a streak,
// because the results of the missing runs are unknown.
func (p *process) restoreStreak(stored Streak) {
	if stored.Count > 0 {
		p.streak = stored
		return
	}
	history := p.history
	for i, run := range history {
		if i > 0 && history[i-1].Run != run.Run-1 {
			p.streak = Streak{}
		}
		p.history = history[:i+1]
		if !run.Live() {
			p.updateStreak()
		}
	}
}

// lifetime returns the nanoseconds from the decision to start a run to its exit. It uses wall
// times, which remain comparable after a reboot.
func (r *Run) lifetime() int64 { return r.Ended.Wall - r.Forked.Wall }

// exitedPrematurely reports whether a daemon exited with status 0 because it put itself into the
// background, or otherwise never began to serve. Such a process restarts forever without a single
// failed run. It must be told apart from a periodic daemon, whose short successful runs are
// normal.
//
// Unless the run has exitedAtOnce, it must have been short, and
// must not have sent READY=1. If the process has checks, it must not have passed them. If it has
// none, it must use a named port, must have left processes behind (Lingered, or orphans without
// leave: true), and its main process must have exited within startupUptime.
func (p *process) exitedPrematurely(run *Run) bool {
	switch {
	case run.State != RunSuccess || !p.def.Daemon:
		return false
	case p.exitedAtOnce(run):
		return true
	case run.Ready != (Instant{}) || run.lifetime() >= minRecoveryTime:
		return false
	case len(p.checks) > 0:
		return !p.everPassedChecks(run)
	}
	leftProcesses := run.Lingered || (run.Orphans > 0 && !p.def.Leave) // a periodic client of the port leaves none
	return p.role.serves && leftProcesses && !run.outlastedStartup()
}

// beganOutage reports whether a run is the origin of the current streak.
func (p *process) beganOutage(run *Run) bool {
	return p.streak.Count > 0 && run.Run == p.streak.Origin
}

// Failing describes a process that has not recovered from its most recent failures.
type Failing struct {
	Streak
	Last        *Run  // the latest failure; its state is SUCCESS if a daemon exited prematurely
	RecoveredAt int64 // wall time at which the process has recovered if its live run lasts until then; 0: no live run
}

// Repeated reports whether the process has failed often enough for its task to count as failing.
func (f *Failing) Repeated() bool { return f.Count >= crashLoopThreshold }

// Failing describes the current failures of the process. It returns nil if the process is not
// failing at the given wall time.
func (p *ProcessState) Failing(wall int64) *Failing {
	folded := process{retired: p.Retired, heldBy: p.HeldBy}
	for i := range p.History {
		folded.history = append(folded.history, &p.History[i])
	}
	folded.restoreStreak(p.Streak)
	return folded.failing(wall)
}

// failing returns nil unless the process has a streak and has not recovered at the given wall
// time. A process that is finished or held is not failing. Premature exits count only once they
// are Repeated.
func (p *process) failing(wall int64) *Failing {
	last := p.lastEnded()
	if p.streak.Count == 0 || last == nil {
		return nil
	}
	if p.retired == RetiredFinished || p.heldBy != "" {
		return nil
	}
	f := &Failing{Streak: p.streak, Last: last}
	if last.State == RunSuccess && !f.Repeated() {
		return nil
	}
	if run := p.live(); run != nil {
		f.RecoveredAt = run.Forked.Wall + f.Recovery
		if wall >= f.RecoveredAt {
			return nil
		}
	}
	return f
}

// failingNow is failing for the supervisor. It measures the age of the live run in boot time, so that a
// step of the wall clock neither delays nor undoes a recovery. recoveredAt is Failing.RecoveredAt in
// boot time.
func (p *process) failingNow(now Instant) (f *Failing, recoveredAt int64) {
	wall := now.Wall
	if run := p.live(); run != nil && !p.oldBoot {
		wall = run.Forked.Wall + (now.Boot - run.Forked.Boot)
	}
	f = p.failing(wall)
	if f == nil || f.RecoveredAt == 0 {
		return f, 0
	}
	return f, now.Boot + (f.RecoveredAt - wall)
}

// FindRun returns the run with a number, or nil if it is not retained.
func (p *ProcessState) FindRun(number int) *Run {
	if i := slices.IndexFunc(p.History, func(r Run) bool { return r.Run == number }); i >= 0 {
		return &p.History[i]
	}
	return nil
}
