package fsm

import (
	"time"

	"github.com/dewarhq/dewar/scheduler/timing"
)

// Deadlines are absolute times from the leader's clock. If that clock was far ahead and is
// corrected, or the next leader's is behind, every deadline would be late by the difference. Apply
// detects such a step from the time of an event, so all nodes correct the State in the same way.
//
// A step forward cannot be told from time that has passed, so running timeouts and watches then end early
// or start over. After a step back, they end late by at most their own duration plus maxClockLag.

// maxClockLag bounds how late timers fire when the clock steps backward. After a smaller step,
// the State keeps its time and timers are delayed by the step. After a larger one, the State's
// time is set back too (see rewind).
const maxClockLag = time.Minute

// IsAheadOf reports whether the State's time is at least maxClockLag after now, which means
// that the clock was ahead. It returns false if now is zero.
func (s *State) IsAheadOf(now time.Time) bool { return !now.IsZero() && s.Now.Sub(now) >= maxClockLag }

// rewind sets the State's time back to now. Timers keep their remaining duration, and the times
// of past events are clamped to now.
func (s *State) rewind(now time.Time) {
	offset := now.Sub(s.Now)
	s.Now = now
	for name, at := range s.Requests {
		s.Requests[name] = at.Add(offset)
	}
	for slot, old := range s.Instances {
		inst := *old
		inst.After = shiftTime(old.After, offset)
		inst.Updating = shiftTime(old.Updating, offset)
		if old.Fallback != nil {
			inst.Fallback = new(*old.Fallback)
			inst.Fallback.After = shiftTime(old.Fallback.After, offset)
		}
		s.Instances[slot] = &inst
	}
	s.rewindJobs(now, offset)
	for id, old := range s.Agents {
		agent := *old
		agent.Last = shiftTime(old.Last, offset)
		agent.Avoided = shiftTime(old.Avoided, offset)
		agent.EarmarkedUntil = shiftTime(old.EarmarkedUntil, offset)
		agent.Jobs = shiftFailures(old.Jobs, offset)
		s.Agents[id] = &agent
	}
	for host, old := range s.Drains {
		d := *old
		d.At = timing.Earlier(old.At, now)
		d.Deadline = shiftTime(old.Deadline, offset)
		d.Until = shiftTime(old.Until, offset)
		s.Drains[host] = &d
	}
	for id, old := range s.Tasks {
		t := *old
		t.Until = shiftTime(old.Until, offset)
		t.Ran = timing.Earlier(old.Ran, now)
		t.shiftRestartState(offset)
		t.Events = make([]Step, len(old.Events))
		for i, step := range old.Events {
			step.At = timing.Earlier(step.At, now)
			t.Events[i] = step
		}
		s.Tasks[id] = &t
	}
	s.buildIndexes()
}

// rewindJobs shifts the timers of all jobs by offset; see rewind.
func (s *State) rewindJobs(now time.Time, offset time.Duration) {
	for key, old := range s.Jobs {
		if old.Update != nil {
			job, u := *old, *old.Update
			u.Pulsed = shiftTime(u.Pulsed, offset)
			u.Blocked = shiftTime(u.Blocked, offset)
			if s.Format >= LossRewindFormat {
				u.shiftLosses(offset)
			}
			job.Update = &u
			s.Jobs[key] = &job
		}
		if old.Move != nil {
			job, move := *s.Jobs[key], *old.Move
			move.Ended = shiftTime(move.Ended, offset)
			job.Move = &move
			s.Jobs[key] = &job
		}
		if old.Cron != nil && old.Cron.After.Sub(now) > maxCronRewind {
			job, c := *s.Jobs[key], *old.Cron
			c.After = now
			c.UTCOffset = nil
			job.Cron = &c
			s.Jobs[key] = &job
		}
	}
}

func shiftTime(t time.Time, by time.Duration) time.Time {
	if t.IsZero() {
		return t
	}
	return t.Add(by)
}
