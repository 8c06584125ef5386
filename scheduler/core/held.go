package core

import (
	"cmp"
	"fmt"
	"time"
)

// Held says of tasks that are to be replaced, and have to stay because of the sla_policy of
// their job, what they wait for. The keys are their ids.
func (l *Leader) Held(now time.Time, key Key) map[string]string {
	s, held := l.s, map[string]string{}
	job := s.Jobs[key]
	if job == nil {
		return nil
	}
	for _, m := range s.leaving[key] {
		t := s.Tasks[m.id]
		d := s.Drains[t.Host]
		if !s.protected(t) || !s.leaves(t, now) || !now.Before(d.Deadline) {
			continue
		}
		if why := cmp.Or(s.shortage(job, now), l.unanswered(job, t)); why != "" {
			held[t.ID] = fmt.Sprintf("it is to leave its machine (%s), and waits: %s; at %s it is ended all the same", d.why(), why, d.Deadline.UTC().Format(time.DateTime+" UTC"))
		}
	}
	if u := job.Update; u != nil && (u.Status == RollingForward || u.Status == RollingBack) && job.settings().SLAAware && !job.settings().Overlap {
		why := s.shortage(job, now)
		for _, i := range u.Order[u.Next:] {
			if id := s.Instances[Slot{key, i}].Task; why != "" && held[id] == "" && s.serving(Slot{key, i}) {
				held[id] = "the update of its job has not begun with it (sla_aware), and waits: " + why
			}
		}
	}
	return held
}

// shortage says that no serving instance of a job may be taken down now; "" if one may.
func (s *State) shortage(job *Job, now time.Time) string {
	spare := s.spare(job, now)
	if spare > 0 {
		return ""
	}
	needed, wanted := s.needed(job)
	policy, rule, long := job.sla(), "", ""
	switch {
	case job.policies().Job.SLA == nil:
		rule = fmt.Sprintf("the default sla_policy, percentage: %v,", policy.Percentage)
	case policy.Percentage > 0:
		rule = fmt.Sprintf("its sla_policy, percentage: %v,", policy.Percentage)
	default:
		rule = fmt.Sprintf("its sla_policy, count: %d,", policy.Count)
	}
	if policy.Duration > 0 {
		long = fmt.Sprintf(" for %s", policy.Duration)
	}
	are := "are"
	if needed+spare == 1 {
		are = "is"
	}
	return fmt.Sprintf("%s wants %d of %d instances RUNNING%s, and %d %s", rule, needed, wanted, long, needed+spare, are)
}

// unanswered says what the coordinator of a job has answered if the task may not go; "" if
// there is none, or it may.
func (l *Leader) unanswered(job *Job, t *Task) string {
	policy := job.sla()
	switch {
	case policy.Coordinator == "" || l.allowed[t.ID]:
		return ""
	case l.refused[t.ID].why != "":
		return fmt.Sprintf("the coordinator_url of its sla_policy, %s, does not let it go: %s", policy.Coordinator, l.refused[t.ID].why)
	}
	return fmt.Sprintf("the coordinator_url of its sla_policy, %s, has not answered yet", policy.Coordinator)
}
