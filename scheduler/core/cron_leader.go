package core

import (
	"time"

	"github.com/dewarhq/dewar/internal/cron"
)

// schedules tracks when cron jobs are due. Each leader rebuilds it from the State.
type schedules struct {
	jobs   map[Key]*plannedRun
	timers timers // by job; stale timers are ignored
}

type plannedRun struct {
	config   *Config
	schedule *cron.Schedule
	next     time.Time // the first time after Cron.After; zero: never
}

// planAll recomputes the due times of all jobs.
func (sc *schedules) planAll(s *State) {
	*sc = schedules{jobs: map[Key]*plannedRun{}}
	for _, job := range s.Jobs {
		sc.planJob(job)
	}
}

// planJob computes when a job is due next.
func (sc *schedules) planJob(job *Job) {
	if job.Cron == nil || job.Cron.Suspended != "" {
		delete(sc.jobs, job.Key)
		return
	}
	config := job.Configs[job.Revision]
	p := sc.jobs[job.Key]
	if p == nil || p.config != config {
		schedule, err := cron.Parse(config.Job.CronSchedule, config.Job.CronTimezone)
		if err != nil { // valid when the job was created, but this node lacks the time zone; the API reports that
			delete(sc.jobs, job.Key)
			return
		}
		p = &plannedRun{config: config, schedule: schedule}
		sc.jobs[job.Key] = p
	}
	if next := p.schedule.Next(job.Cron.After); !next.Equal(p.next) {
		p.next = next
		sc.timers.add(timer{at: next, name: string(job.Key)})
	}
}

// triggerDueJobs adds an event for each cron job that is due. Several due times of one job are
// merged into one event.
func (l *Leader) triggerDueJobs(now time.Time, d *Decision) {
	for len(l.schedules.timers) > 0 {
		next := l.schedules.timers[0]
		if p := l.schedules.jobs[Key(next.name)]; p != nil && !p.next.IsZero() && p.next.Equal(next.at) {
			if next.at.After(now) {
				d.wakeAt(next.at)
			}
			break
		}
		l.schedules.timers.removeFirst()
	}
	l.schedules.timers.forEachDue(now, 0, func(name string) {
		job, p := l.state.Jobs[Key(name)], l.schedules.jobs[Key(name)]
		if p == nil || p.next.IsZero() || p.next.After(now) {
			return
		}
		t := &Triggered{Job: job.Key, Revision: job.Revision, Due: p.schedule.Last(job.Cron.After, now).UTC()}
		if p.next.Before(t.Due) {
			t.First = p.next.UTC()
		}
		d.Events = append(d.Events, Event{At: now, Triggered: t})
	})
}
