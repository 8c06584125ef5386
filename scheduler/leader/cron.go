package leader

import (
	"reflect"
	"time"

	"github.com/dewarhq/dewar/internal/cron"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
)

// schedules tracks when cron jobs are due. Each leader rebuilds it from the State.
type schedules struct {
	jobs   map[fsm.Key]*plannedRun
	timers timing.Heap // by job; stale timers are ignored

	// zones has, by name, the rules of the time zones as they were when the first job with each was planned.
	zones        map[string]*time.Location
	zonesChecked time.Time // the start of the minute in which reloadZones last compared them
}

type plannedRun struct {
	config   *fsm.Config
	schedule *cron.Schedule
	next     time.Time // the first time after Cron.DueAfter; zero: never
}

// planAll recomputes the due times of all jobs.
func (sc *schedules) planAll(s *fsm.State) {
	*sc = schedules{jobs: map[fsm.Key]*plannedRun{}, zones: map[string]*time.Location{}}
	for key, job := range s.Jobs {
		sc.planJob(key, job)
	}
}

// planJob computes when a job is due next. job is nil if it has been deleted.
func (sc *schedules) planJob(key fsm.Key, job *fsm.Job) {
	if job == nil || job.Cron == nil || job.Cron.Suspended != "" {
		delete(sc.jobs, key)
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
		if name := config.Job.CronTimezone; name != "" && sc.zones[name] == nil {
			sc.zones[name] = schedule.Location()
		}
	}
	if next := p.schedule.Next(job.Cron.DueAfter(p.schedule)); !next.Equal(p.next) {
		p.next = next
		sc.timers.Add(timing.Timer{At: next, Name: string(job.Key)})
	}
}

// reloadZones plans all jobs again if an upgrade of tzdata has changed the rules of a time zone. The API
// announces runs by the current rules, and a run can be due in any minute, so they are compared at the
// start of each.
func (sc *schedules) reloadZones(now time.Time, s *fsm.State, d *Decision) {
	if len(sc.zones) == 0 {
		return
	}
	minute := now.Truncate(time.Minute)
	d.wakeAt(minute.Add(time.Minute))
	if minute.Equal(sc.zonesChecked) {
		return
	}
	for name, planned := range sc.zones {
		current, err := cron.Zone(name)
		if err == nil && !reflect.DeepEqual(current, planned) { // a zone that was removed keeps its rules
			sc.planAll(s)
			break
		}
	}
	sc.zonesChecked = minute
}

// triggerDueJobs adds an event for each cron job that is due. Several due times of one job are
// merged into one event.
func (l *Leader) triggerDueJobs(now time.Time, d *Decision) {
	l.schedules.reloadZones(now, l.state, d)
	for len(l.schedules.timers) > 0 {
		next := l.schedules.timers[0]
		if p := l.schedules.jobs[fsm.Key(next.Name)]; p != nil && !p.next.IsZero() && p.next.Equal(next.At) {
			if next.At.After(now) {
				d.wakeAt(next.At)
			}
			break
		}
		l.schedules.timers.RemoveFirst()
	}
	for timer := range l.schedules.timers.Due(now) {
		job, p := l.state.Jobs[fsm.Key(timer.Name)], l.schedules.jobs[fsm.Key(timer.Name)]
		if p == nil || p.next.IsZero() || p.next.After(now) {
			continue
		}
		due := p.schedule.Last(job.Cron.DueAfter(p.schedule), now)
		t := &fsm.Triggered{Job: job.Key, Revision: job.Revision, Due: due.UTC()}
		if p.config.Job.CronTimezone != "" {
			_, offset := due.Zone()
			t.UTCOffset = &offset
		}
		if p.next.Before(t.Due) {
			t.First = p.next.UTC()
		}
		d.Events = append(d.Events, fsm.Event{At: now, Triggered: t})
	}
}
