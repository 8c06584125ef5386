package core

import "time"

// Question asks the coordinator of a job whether a task may be ended; see task.SLAPolicy.
type Question struct {
	Task     *Task
	Config   *Config   // the one of its job that names the coordinator; the task may be older
	Deadline time.Time // from then on the task is ended whatever the answer is
}

// noLasts is how long a coordinator that has said no, or nothing, is not asked again.
const noLasts = time.Minute

// coordinators is what the coordinators of jobs have said. A new leader asks again.
type coordinators struct {
	asked   map[Key]string     // by job, the task whose answer is awaited
	allowed map[string]bool    // by task
	refused map[string]refusal // by task
}

type refusal struct {
	why   string
	until time.Time // when to ask again
}

// inquire adds a Question about one of some tasks of a job. A job has one at a time.
func (l *Leader) inquire(now time.Time, tasks []*Task, d *Decision) {
	for _, t := range tasks {
		if again := l.refused[t.ID].until; now.Before(again) {
			d.wake(again)
		} else if l.asked[t.Job] == "" {
			made(&l.asked)
			l.asked[t.Job] = t.ID
			d.Questions = append(d.Questions, Question{t, l.s.Jobs[t.Job].policies(), l.s.Drains[t.Host].Deadline})
		}
	}
}

// Answer notes the answer to a Question: why the task may not be ended, or "" if it may.
func (l *Leader) Answer(now time.Time, q Question, why string) {
	delete(l.asked, q.Task.Job)
	made(&l.allowed)
	made(&l.refused)
	if delete(l.refused, q.Task.ID); why == "" {
		l.allowed[q.Task.ID] = true
	} else {
		l.refused[q.Task.ID] = refusal{why, now.Add(noLasts)}
	}
}
