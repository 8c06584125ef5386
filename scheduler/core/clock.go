package core

import (
	"maps"
	"time"
)

// maxClockLag limits how late timers become when the clock goes back. If it goes back by less
// than this, a State keeps its time, and timers are late by as much. If it goes back
// further, the State's time is set back too (rewind).
const maxClockLag = time.Minute

// ahead reports whether the State's last event is so far later than now that the clock
// must have been ahead. It returns false if now is zero.
func (s *State) ahead(now time.Time) bool { return !now.IsZero() && s.Now.Sub(now) >= maxClockLag }

// rewind sets the State's time back to now. Timers keep their remaining time; the times
// of past events become now at the latest.
func (s *State) rewind(now time.Time) {
	back := now.Sub(s.Now)
	s.Now = now
	for name, at := range s.Requests {
		s.Requests[name] = at.Add(back)
	}
	for slot, old := range s.Instances {
		inst := *old
		inst.After, inst.Updating = moved(old.After, back), moved(old.Updating, back)
		s.Instances[slot] = &inst
	}
	for key, old := range s.Jobs {
		if old.Update != nil {
			job, u := *old, *old.Update
			u.Pulsed, u.Blocked = moved(u.Pulsed, back), moved(u.Blocked, back)
			job.Update = &u
			s.Jobs[key] = &job
		}
		if old.Cron != nil && old.Cron.After.Sub(now) > mostBack {
			job, c := *s.Jobs[key], *old.Cron
			c.After = now
			job.Cron = &c
			s.Jobs[key] = &job
		}
	}
	for id, old := range s.Agents {
		agent := *old
		agent.Last, agent.Avoided = moved(old.Last, back), moved(old.Avoided, back)
		agent.KeptUntil = moved(old.KeptUntil, back)
		s.Agents[id] = &agent
	}
	for host, old := range s.Drains {
		d := *old
		d.At, d.Deadline, d.Until = earlier(old.At, now), moved(old.Deadline, back), moved(old.Until, back)
		s.Drains[host] = &d
	}
	for id, old := range s.Tasks {
		t := *old
		t.Until, t.Ran = moved(old.Until, back), earlier(old.Ran, now)
		t.Events = make([]Step, len(old.Events))
		for i, step := range old.Events {
			step.At = earlier(step.At, now)
			t.Events[i] = step
		}
		s.Tasks[id] = &t
	}
	s.derive()
	if l := s.leader; l != nil {
		maps.Copy(l.avoided.agents, s.Agents)
		l.avoided.why, l.nextReconcile, l.preemptions.next = nil, now, now
		l.planAll(s)
	}
}

func moved(t time.Time, by time.Duration) time.Time {
	if t.IsZero() {
		return t
	}
	return t.Add(by)
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}
