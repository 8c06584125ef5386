package core

import (
	"maps"
	"slices"
	"time"
)

// drain adds an event for each task that can leave its machine now, and for each maintenance
// that is over.
func (l *Leader) drain(now time.Time, d *Decision) {
	s := l.s
	if len(s.Drains) == 0 {
		l.coordinators = coordinators{asked: l.asked}
		return
	}
	for _, host := range slices.Sorted(maps.Keys(s.Drains)) {
		drain := s.Drains[host]
		if over := drain.over(); !over.IsZero() && !now.Before(over) {
			d.Events = append(d.Events, Event{At: now, Activated: &Activated{Hosts: []string{host}}})
			return // what follows depends on it
		}
		d.wake(drain.over())
		if now.Before(drain.Deadline) {
			d.wake(drain.Deadline)
		}
	}
	others := map[string]bool{} // machines that have tasks of jobs that do not run on every machine
	for key, marks := range s.leaving {
		for _, m := range marks {
			others[s.Tasks[m.id].Host] = others[s.Tasks[m.id].Host] || !s.Jobs[key].everywhere()
		}
	}
	for _, key := range slices.Sorted(maps.Keys(s.leaving)) {
		l.drainJob(now, s.Jobs[key], others, d)
	}
}

// drainJob adds an event for each task of a job that can leave its machine now. others are the
// machines that a job with instances: all may not leave yet.
func (l *Leader) drainJob(now time.Time, job *Job, others map[string]bool, d *Decision) {
	s, policy, events := l.s, job.sla(), len(d.Events)
	spare, waits := s.spare(job, now), false
	var unasked []*Task
	for _, m := range s.leaving[job.Key] {
		t := s.Tasks[m.id]
		early := now.Before(s.Drains[t.Host].Deadline)
		if !s.leaves(t, now) || early && job.everywhere() && others[t.Host] {
			continue
		}
		permitted := false
		if s.protected(t) {
			if spare--; spare < 0 && early {
				waits = true
				continue
			}
			if permitted = policy.Coordinator != "" && early; permitted && !l.allowed[t.ID] {
				unasked = append(unasked, t)
				continue
			}
		}
		delete(l.allowed, t.ID)
		d.Events = append(d.Events, Event{At: now, Moved: &Moved{Task: t.ID, Permitted: permitted}})
	}
	if len(d.Events) == events { // else a coordinator that looks at the job would still count the tasks that go
		l.inquire(now, unasked, d)
	}
	if waits && policy.Duration > 0 {
		d.wake(s.matures(job, now, time.Duration(policy.Duration)))
	}
}

// closeDrained has no task placed on machines that are drained, and again on others.
func (l *Leader) closeDrained() {
	l.avoided.drained, l.avoided.why = map[string]string{}, nil
	l.gained, l.reason = true, true
	for id, a := range l.s.Agents {
		l.closeAgent(id, a.Host)
	}
	for _, o := range l.Offers() {
		l.closeAgent(o.Agent.ID, o.Agent.Host)
	}
}

// closeAgent does so for one agent, if its machine is drained.
func (l *Leader) closeAgent(id, host string) {
	if d := l.s.Drains[host]; d != nil && l.avoided.drained[id] == "" {
		l.avoided.drained[id], l.avoided.why = d.why(), nil
	}
}
