package core

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
)

// MostInstances is the maximum number of instances of a job.
const MostInstances = task.MostInstances

// create makes a job, or continues a job of the same key of which nothing is to run any
// more.
func (f *fold) create(c *Created) *Refusal {
	key, refusal := f.creatable(&c.Job)
	if refusal != nil {
		return refusal
	}
	job := Job{Key: key, Created: f.now}
	if old := f.Jobs[key]; old != nil {
		if old.Scheduled() {
			return refuse(Exists, "the job %s is there, and has a cron_schedule", key)
		}
		for i := range old.Size {
			if f.Instances[Slot{key, i}].Wanted == Runs {
				return refuse(Exists, "the job %s is there, and instance %d of it is to run", key, i)
			}
		}
		job = *old
	}
	config := Config{Job: c.Job, Ports: c.Ports, At: f.now, By: f.by, Origin: c.Origin}
	if refusal := f.afford(key, counted(&config).times(c.Job.Instances)); refusal != nil {
		return refusal
	}
	if c.Job.CronSchedule != "" {
		f.schedule(job, config)
		return nil
	}
	job.Revision, job.Cron = f.revise(&job, config), nil
	f.resize(job, c.Job.Instances, 0)
	return nil
}

// creatable returns the key of a job from a user. It refuses one that is invalid, or is being
// updated.
func (f *fold) creatable(j *task.Job) (Key, *Refusal) {
	key := KeyOf(j)
	if role, environment, name := key.Parts(); role == "" || environment == "" || name == "" || strings.Count(string(key), "/") != 2 {
		return key, refuse(Invalid, "%s is not the key of a job: it needs a role, an environment and a name", task.Quote(string(key)))
	}
	if refusal := size(j.Instances); refusal != nil {
		return key, refusal
	}
	return key, f.notUpdating(key)
}

// revise adds a configuration to a job, and returns its revision.
func (f *fold) revise(job *Job, c Config) int {
	revision := max(job.Revision, job.Newest) + 1
	job.Configs = maps.Clone(job.Configs)
	made(&job.Configs)
	job.Configs[revision] = &c
	return revision
}

// scale changes how many instances a job has.
func (f *fold) scale(s *Scaled) *Refusal {
	job, _, refusal := f.find(s.Job, nil)
	if refusal == nil {
		refusal = cmp.Or(size(s.Instances), f.notUpdating(s.Job))
	}
	if refusal != nil {
		return refusal
	}
	if job.Cron != nil {
		return refuse(Conflict, "the job %s has a cron_schedule: change instances in its file, and use dewar job update", s.Job)
	}
	if job.everywhere() {
		return refuse(Conflict, "the job %s runs on every machine (instances: all): change that in its file, and use dewar job update", s.Job)
	}
	if s.Copies != nil {
		return f.addCopies(job, s.Copies, s.Instances)
	}
	if more := s.Instances - job.Size; more > 0 {
		if refusal := f.afford(s.Job, f.reserves(job, nil).plus(counted(job.Configs[job.Revision]).times(more))); refusal != nil {
			return refusal
		}
	}
	f.resize(*job, s.Instances, job.Size)
	return nil
}

// addCopies scales a job to a number of instances, the last of which are new.
func (f *fold) addCopies(job *Job, c *Copies, to int) *Refusal {
	model := f.Instances[Slot{job.Key, c.Of}]
	fits := model != nil && model.Wanted == Runs && c.Of < c.First && c.First <= job.Size && c.First < to
	for i := c.First; fits && i < job.Size; i++ {
		fits = f.Instances[Slot{job.Key, i}].Wanted != Runs
	}
	if !fits {
		return refuse(Conflict, "the instances of %s have changed meanwhile: look at them, and ask again", job.Key)
	}
	if refusal := f.afford(job.Key, f.reserves(job, nil).plus(counted(job.Configs[job.revisionOf(model)]).times(to-c.First))); refusal != nil {
		return refusal
	}
	f.resize(*job, to, to)
	for i := c.First; i < to; i++ {
		f.start(Slot{job.Key, i}, model.Revision)
	}
	return nil
}

func size(instances int) *Refusal {
	if instances < 1 || instances > MostInstances {
		return refuse(Invalid, "a job cannot have %d instances: it has at least one, and %d at the most", instances, MostInstances)
	}
	return nil
}

// resize stores a job with a new number of instances. Instances from number fresh on are
// started anew, whatever their state was.
func (f *fold) resize(job Job, to, fresh int) {
	was := job.Size
	job.Size = to
	f.Jobs[job.Key] = &job
	for i := min(fresh, to); i < max(was, to); i++ {
		if slot := (Slot{job.Key, i}); i < to {
			f.start(slot, 0)
		} else {
			f.touched = append(f.touched, slot)
		}
	}
}

// start marks an instance as wanted and clears its failures. settle then makes a new task
// for it, of the given revision; 0 means that of the job.
func (f *fold) start(slot Slot, revision int) {
	inst := &Instance{Wanted: Runs, First: f.Made + 1, Revision: revision}
	if old := f.Instances[slot]; old != nil {
		inst.Task = old.Task
	}
	f.Instances[slot] = inst
	f.touched = append(f.touched, slot)
}

// kill stops instances until they are restarted.
func (f *fold) kill(k *Killed) *Refusal {
	job, slots, refusal := f.find(k.Job, k.Instances)
	if refusal == nil && len(k.Instances) > 0 {
		refusal = f.notUpdating(k.Job)
	}
	if refusal != nil {
		return refusal
	}
	if k.OnlySchedule {
		if job.Cron != nil {
			f.endCron(job, f.said("descheduled", k.Reason), false)
		}
		return nil
	}
	if job.Update != nil {
		f.endUpdate(k.Job, UpdateAborted, f.said("killed", k.Reason))
		if f.Jobs[k.Job] == nil { // it had no task yet
			return nil
		}
	}
	if job := f.Jobs[k.Job]; job.Cron != nil && len(k.Instances) == 0 {
		if f.endCron(job, f.said("killed", k.Reason), true); f.Jobs[k.Job] == nil {
			return nil
		}
	}
	for _, slot := range slots {
		inst := *f.Instances[slot]
		inst.Wanted = Stopped
		f.Instances[slot] = &inst
		f.end(f.active(slot), f.said("killed", k.Reason))
		f.touched = append(f.touched, slot)
	}
	return nil
}

// find returns a job and the given instances of it; no instances means all.
func (f *fold) find(key Key, instances []int) (*Job, []Slot, *Refusal) {
	job := f.Jobs[key]
	if job == nil {
		return nil, nil, refuse(Missing, "there is no job %s", task.Quote(string(key)))
	}
	var slots []Slot
	named := map[int]bool{}
	for _, i := range instances {
		if i < 0 || i >= job.Size {
			return nil, nil, refuse(Missing, "the job %s has no instance %d: it has 0 to %d", key, i, job.Size-1)
		}
		if !named[i] {
			slots = append(slots, Slot{key, i})
		}
		named[i] = true
	}
	for i := 0; len(instances) == 0 && i < job.Size; i++ {
		if slot := (Slot{key, i}); !f.absent(slot) {
			slots = append(slots, slot)
		}
	}
	return job, slots, nil
}

// said describes an action with the user who requested it and the reason.
func (f *fold) said(what, why string) string {
	if f.by != "" {
		what += " by " + f.by
	}
	if why != "" {
		what += ": " + why
	}
	return what
}

// restart begins a rolling restart. Instances that are not RUNNING are replaced at once.
func (f *fold) restart(r *Restarted) *Refusal {
	job, slots, refusal := f.find(r.Job, r.Instances)
	if refusal == nil {
		refusal = f.notUpdating(r.Job)
	}
	if refusal != nil {
		return refusal
	}
	if job.Cron != nil && f.idle(job) {
		return refuse(Conflict, "the job %s does not run now: dewar cron start begins a run", r.Job)
	}
	started := map[Slot]bool{}
	for _, slot := range slots {
		started[slot] = true
	}
	if refusal := f.afford(r.Job, f.reserves(job, started)); refusal != nil {
		return refusal
	}
	rolling := &Rolling{AtOnce: max(r.AtOnce, 1), Why: f.said("restarted", r.Reason)}
	if job.Rolling != nil { // instances that the previous restart has taken down still count as away
		rolling.Away = job.Rolling.Away
	}
	for _, slot := range slots {
		if f.runs(slot) || f.Instances[slot].Overlap { // the older task serves until the new one does
			rolling.Left = append(rolling.Left, slot.Instance)
		} else {
			f.restartInstance(slot, rolling.Why)
		}
	}
	rolled := *job
	rolled.Rolling = rolling
	f.Jobs[job.Key] = &rolled
	f.touched = append(f.touched, slots[0])
	return nil
}

// restartInstance replaces the task of an instance by a new one. A PENDING task is kept, because it
// has not been launched yet.
func (f *fold) restartInstance(slot Slot, why string) {
	f.start(slot, f.Instances[slot].Revision)
	for _, t := range f.active(slot) {
		if t.Status == TaskPending {
			inst := *f.Instances[slot]
			inst.First = t.Number
			f.Instances[slot] = &inst
		} else {
			f.end([]*Task{t}, why)
		}
	}
}

func (s *State) runs(slot Slot) bool {
	t := s.Tasks[s.Instances[slot].Task]
	return t != nil && t.Status == TaskRunning
}

// continueRestart continues a rolling restart. An instance that is RUNNING again, or no longer
// wanted, is no longer away, and the next instance is taken down.
func (f *fold) continueRestart(job *Job) {
	r := *job.Rolling
	r.Away = slices.DeleteFunc(slices.Clone(r.Away), func(i int) bool {
		return i >= job.Size || f.Instances[Slot{job.Key, i}].Wanted != Runs || f.runs(Slot{job.Key, i})
	})
	for len(r.Left) > 0 && len(r.Away) < r.AtOnce {
		next := Slot{job.Key, r.Left[0]}
		r.Left = r.Left[1:]
		if next.Instance < job.Size && f.Instances[next].Wanted == Runs {
			r.Away = append(r.Away, next.Instance)
			f.restartInstance(next, r.Why)
		}
	}
	rolled := *job
	if rolled.Rolling = &r; len(r.Away) == 0 {
		rolled.Rolling = nil
	}
	f.Jobs[job.Key] = &rolled
}
