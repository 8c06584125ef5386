package core

import (
	"cmp"
	"slices"
	"time"

	"github.com/dewarhq/dewar/task"
)

// spare returns how many serving instances of a job may be taken down now, as its sla_policy
// says. It is negative while too few of them serve. Ask this before you take down instances
// that no user has named. Its cost depends on the size of the job only if the policy has a duration.
func (s *State) spare(job *Job, now time.Time) int {
	needed, _ := s.needed(job)
	spare, long := -needed, time.Duration(job.sla().Duration)
	if index := s.jobs[job.Key]; index != nil {
		spare += index.serving
	}
	for i := 0; long > 0 && i < job.Size; i++ {
		if t := s.Tasks[s.Instances[Slot{job.Key, i}].Task]; t.Serves() && now.Sub(t.Since()) < long {
			spare--
		}
	}
	return spare
}

// matures returns when the next instance of a job has served for a time; zero: all have.
func (s *State) matures(job *Job, now time.Time, after time.Duration) (next time.Time) {
	for i := range job.Size {
		t := s.Tasks[s.Instances[Slot{job.Key, i}].Task]
		if !t.Serves() {
			continue
		}
		if at := t.Since().Add(after); at.After(now) && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	return next
}

// needed returns how many instances of a job have to serve, and how many are to run.
func (s *State) needed(job *Job) (needed, wanted int) {
	if index := s.jobs[job.Key]; index != nil {
		wanted = index.wanted
	}
	policy := job.sla()
	return policy.Needed(wanted), wanted
}

// policies returns the configuration whose sla_policy and overlap hold for all tasks of a job. A
// task's own may be older, because an update that changes only these replaces no task. As in
// Aurora, those of an update hold from its beginning, and until it goes back.
func (j *Job) policies() *Config {
	if u := j.Update; u != nil && !u.Back() {
		return j.Configs[u.Revision]
	}
	return j.Configs[j.Revision]
}

// sla returns the sla_policy of a job, or the default.
func (j *Job) sla() task.SLAPolicy {
	if p := j.policies().Job.SLA; p != nil {
		return *p
	}
	return task.DefaultSLAPolicy()
}

// SLA is how well the instances of a job have served.
type SLA struct {
	Uptime float64       // the share of the time in which they were to run that they served
	Start  time.Duration // the median time from the creation of a task until it was RUNNING; 0: there was none
}

// Measure returns that for a time, from the remembered tasks of a job (TasksOf). It returns
// false if no instance was to run. One that is to run always has a task, so the time between
// two tasks is one in which a user had stopped it.
func Measure(tasks []*Task, from, to time.Time) (SLA, bool) {
	slices.SortFunc(tasks, func(a, b *Task) int { return cmp.Compare(a.Number, b.Number) })
	type counted struct{ wanted, up time.Time } // up to when the time of an instance is counted, because two of its tasks may run at the same time
	instances := map[int]*counted{}
	var up, wanted time.Duration
	var starts []time.Duration
	for _, t := range tasks {
		i := instances[t.Instance]
		if i == nil {
			i = &counted{from, from}
			instances[t.Instance] = i
		}
		for n, step := range t.Events {
			end := to
			if n+1 < len(t.Events) {
				end = t.Events[n+1].At
			}
			if step.Status.Active() {
				wanted += lengthen(&i.wanted, step.At, end)
			}
			if step.Status == TaskRunning && !step.Unready {
				up += lengthen(&i.up, step.At, end)
			}
		}
		if t.Ran.After(from) {
			starts = append(starts, t.Ran.Sub(t.Events[0].At))
		}
	}
	if wanted == 0 {
		return SLA{}, false
	}
	sla := SLA{Uptime: float64(up) / float64(wanted)}
	if len(starts) > 0 {
		slices.Sort(starts)
		sla.Start = starts[len(starts)/2]
	}
	return sla, true
}

// Remembered returns the part of a time before now of which no task of a job is forgotten. A job
// whose tasks keep ending loses them early (trim). Before that, only its lasting ones would count.
func Remembered(tasks []*Task, window time.Duration, now time.Time) time.Duration {
	known, ended, complete := map[string]bool{"": true}, 0, leastHistory
	for _, t := range tasks {
		known[t.ID] = true
		if !t.Status.Active() { // tasks are forgotten in the order of their ends
			ended, complete = ended+1, max(complete, now.Sub(t.Since()))
		}
	}
	followsForgotten := func(t *Task) bool { return !known[t.Ancestor] && now.Sub(t.Events[0].At) < window }
	if ended >= mostHistory && slices.ContainsFunc(tasks, followsForgotten) {
		return min(window, complete)
	}
	return window
}

// lengthen returns how much of a span comes after a time, and moves that to its end.
func lengthen(counted *time.Time, begin, end time.Time) time.Duration {
	if begin.Before(*counted) {
		begin = *counted
	}
	if !end.After(begin) {
		return 0
	}
	*counted = end
	return end.Sub(begin)
}

// TasksOf returns the tasks of a job that are remembered, in any order.
func (s *State) TasksOf(key Key) []*Task {
	index := s.jobs[key]
	if index == nil {
		return nil
	}
	var tasks []*Task
	for _, m := range index.ended {
		tasks = append(tasks, s.Tasks[m.id])
	}
	for _, marks := range index.active {
		for _, m := range marks {
			tasks = append(tasks, s.Tasks[m.id])
		}
	}
	return tasks
}
