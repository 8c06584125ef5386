package core

import (
	"maps"
	"slices"
	"sort"
	"time"
)

// absentAfter is how long an instance of a job with instances: all waits for a place before it
// is taken away, if the job has more instances than machines.
const absentAfter = 10 * time.Minute

// Covered says on how many machines a job with instances: all may run. It gets an instance
// for each, and loses those that wait for a machine that is gone.
type Covered struct {
	Job      Key `json:"job"`
	Machines int `json:"machines"`
}

// latest returns the configuration that the job has, or gets by the update in progress.
func (j *Job) latest() *Config {
	if j.Update != nil {
		return j.Configs[j.Update.Revision]
	}
	return j.Configs[j.Revision]
}

// everywhere reports whether the job is to run on every machine.
func (j *Job) everywhere() bool { return j.latest().Job.Everywhere }

func (s *State) absent(slot Slot) bool {
	inst := s.Instances[slot]
	return inst != nil && inst.Wanted == Absent
}

// present returns the number of instances that are not Absent, and how many of them may become
// it: one that is to run is always left, because the job follows its machines only while it runs.
func (s *State) present(job *Job) (n, free int) {
	free = -1
	for i := range job.Size {
		switch s.Instances[Slot{job.Key, i}].Wanted {
		case Runs:
			free++
			n++
		case Stopped:
			n++
		}
	}
	return n, max(0, free)
}

// uncovered returns how many more instances a job needs for its machines. If it has too many,
// it returns those that can be taken away.
func (s *State) uncovered(job *Job, machines int, now time.Time) (more int, surplus []int) {
	var waiting []int
	have, free := s.present(job)
	for i := range job.Size {
		slot := Slot{job.Key, i}
		if t := s.Tasks[s.Instances[slot].Task]; s.Instances[slot].Wanted == Runs && t != nil && t.Status == TaskPending && now.Sub(t.Since()) >= absentAfter {
			waiting = append(waiting, i)
		}
	}
	if have < machines {
		return min(machines, MostInstances) - have, nil
	}
	most := min(have-machines, len(waiting), free)
	return 0, waiting[len(waiting)-most:]
}

// doubled returns tasks of a job beside which another one of it is on the same machine. That
// happens when one comes back that was considered lost. After an update that was aborted,
// instances with a configuration that allows this stay.
func (s *State) doubled(job *Job) (doubled []*Task) {
	var all []*Task
	here := map[string]int{} // by host
	for i := range job.Size {
		if t := s.Tasks[s.Instances[Slot{job.Key, i}].Task]; t.on() != "" && t.Status != TaskKilling {
			all = append(all, t)
			here[t.Host]++
		}
	}
	for _, t := range slices.Backward(all) {
		if here[t.Host] > 1 && s.Config(t).Job.Everywhere {
			doubled = append(doubled, t)
			here[t.Host]--
		}
	}
	return doubled
}

// cover gives a job as many instances as it has machines, if its quota allows that. During an
// update it only notes their number, for updateDue.
func (f *fold) cover(c *Covered) *Refusal {
	old := f.Jobs[c.Job]
	if old == nil || !old.everywhere() || !f.anyRuns(old) {
		return refuse(Conflict, "the number of instances of %s does not follow that of machines now", c.Job)
	}
	job := *old
	job.Machines = c.Machines
	if old.Update != nil {
		f.Jobs[c.Job] = &job
		return nil
	}
	f.end(f.doubled(old), "another instance of its job is on the same machine")
	more, surplus := f.uncovered(old, c.Machines, f.now)
	more = f.affordable(old, more)
	for _, i := range surplus {
		inst := *f.Instances[Slot{c.Job, i}]
		inst.Wanted = Absent
		f.Instances[Slot{c.Job, i}] = &inst
		f.touched = append(f.touched, Slot{c.Job, i})
	}
	for ; f.absent(Slot{c.Job, job.Size - 1}); job.Size-- {
		f.touched = append(f.touched, Slot{c.Job, job.Size - 1})
	}
	f.Jobs[c.Job] = &job
	for i := 0; more > 0; i++ {
		if i >= job.Size || f.absent(Slot{c.Job, i}) {
			job.Size = max(job.Size, i+1)
			f.start(Slot{c.Job, i}, 0)
			more--
		}
	}
	return nil
}

// affordable returns how many of so many further instances the quota of a job allows.
func (s *State) affordable(job *Job, more int) int {
	now, each := s.reserves(job, nil), counted(job.Configs[job.Revision])
	return sort.Search(max(more, 0), func(n int) bool { return s.afford(job.Key, now.plus(each.times(n+1))) != nil })
}

// Uncovered says why a job with instances: all lacks an instance on some of its machines; ""
// if it does not.
func (s *State) Uncovered(key Key) string {
	job := s.Jobs[key]
	if job == nil || job.Update != nil || !job.everywhere() || !s.anyRuns(job) {
		return ""
	}
	more, _ := s.uncovered(job, job.Machines, s.Now)
	if more == 0 {
		return ""
	}
	if refusal := s.afford(key, s.reserves(job, nil).plus(counted(job.Configs[job.Revision]))); refusal != nil {
		return refuse(Conflict, "%d machines lack an instance: %s for one more", more, refusal).Sentence
	}
	return refuse(Conflict, "%d machines get an instance in a moment", more).Sentence
}

// coverage is what the leader knows of jobs with instances: all.
type coverage struct {
	jobs map[Key]bool
	next time.Time // when to count their machines again
}

const (
	coverEvery = 5 * time.Second // minimum interval between two counts
	coverAgain = time.Minute     // interval if nothing happens; then only machines that are gone change the number
)

// cover counts the machines of jobs with instances: all.
func (l *Leader) cover(now time.Time, d *Decision) {
	if len(l.coverage.jobs) == 0 {
		return
	}
	if now.Before(l.coverage.next) {
		d.wake(l.coverage.next)
		return
	}
	l.coverage.next = now.Add(coverEvery)
	again := coverAgain
	for _, key := range slices.Sorted(maps.Keys(l.coverage.jobs)) {
		job := l.s.Jobs[key]
		switch {
		case job == nil, !job.everywhere() && job.Update == nil, !l.s.anyRuns(job):
			delete(l.coverage.jobs, key) // taskChanged adds it again if it changes
			continue
		case !job.everywhere(): // but it may be again if its update is rolled back
			continue
		}
		need := needOf(key, job.latest())
		need.Avoid = l.avoided.drained
		machines := l.pool.Hosts(now, need)
		if now.Sub(l.subscribed) < absentAfter { // not all machines may be known yet
			machines = max(machines, job.Machines)
		}
		changes := 0
		if job.Update != nil {
			again = coverEvery
		} else {
			more, surplus := l.s.uncovered(job, machines, now)
			if more = l.s.affordable(job, more); more > 0 {
				l.busy = now // the offers are of use in a moment
			}
			changes = more + len(surplus) + len(l.s.doubled(job))
		}
		if machines != job.Machines || changes > 0 {
			d.Events = append(d.Events, Event{At: now, Covered: &Covered{Job: key, Machines: machines}})
		}
	}
	d.wake(now.Add(again))
}
