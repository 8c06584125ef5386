package fsm

import (
	"slices"
	"sort"
	"time"

	"github.com/dewarhq/dewar/scheduler/wording"
)

// A job with instances: all must cover the cluster: it has one instance for each eligible host,
// although hosts come and go. Only the leader knows the hosts, so it counts them and proposes a
// HostsCounted event, and Apply adjusts the instances. An instance is not tied to a host; a limit of one
// task per host (needOf) spreads them.
//
// Instance numbers have no gaps, so a surplus instance in the middle becomes Absent instead of
// being deleted. The next new host reuses it.

// AbsentTimeout is how long an instance of a job with instances: all stays pending before it is
// removed, if the job has more instances than hosts.
const AbsentTimeout = 10 * time.Minute

// HostsCounted records the number of hosts that are eligible for a job with instances: all. The job
// gets one instance per host, and loses instances whose hosts are gone.
type HostsCounted struct {
	Job      Key `json:"job"`
	Machines int `json:"machines"`

	// Unneeded is the number of pending instances that a forward update may remove although its revision
	// serves nowhere yet; see countUnneeded.
	Unneeded int `json:"unneeded,omitempty" since:"9"`
}

// LatestConfig returns the target configuration of the update in progress, or else the job's
// current configuration.
func (j *Job) LatestConfig() *Config {
	if j.Update != nil {
		return j.Configs[j.Update.Revision]
	}
	return j.Configs[j.Revision]
}

// RunsEverywhere reports whether the job should run on every host.
func (j *Job) RunsEverywhere() bool { return j.LatestConfig().Job.Everywhere }

func (s *State) IsAbsent(slot Slot) bool {
	inst := s.Instances[slot]
	return inst != nil && inst.Wanted == Absent
}

// CountPresent returns the number of instances that are not Absent, and how many of them may
// become Absent. One wanted instance always remains, because a job tracks its hosts only while
// it runs.
func (s *State) CountPresent(job *Job) (n, removable int) {
	removable = -1
	for i := range job.Size {
		switch s.Instances[Slot{job.Key, i}].Wanted {
		case Runs:
			removable++
			n++
		case Stopped:
			n++
		}
	}
	return n, max(0, removable)
}

// CompareWithHosts returns how many more instances a job needs to cover its hosts or, if it has too
// many, the instances that can become Absent. Only one that has been pending for AbsentTimeout can,
// so a host that is briefly away keeps its instance.
func (s *State) CompareWithHosts(job *Job, hosts int, now time.Time) (missing int, surplus []int) {
	var waiting []int
	present, free := s.CountPresent(job)
	for i := range job.Size {
		slot := Slot{job.Key, i}
		inst := s.Instances[slot]
		t := s.Tasks[inst.Task]
		if inst.Wanted == Runs && t.IsPending() && now.Sub(t.Since()) >= AbsentTimeout {
			waiting = append(waiting, i)
		}
	}
	if present < hosts {
		return min(hosts, MaxInstances) - present, nil
	}
	removable := min(present-hosts, len(waiting), free)
	return 0, waiting[len(waiting)-removable:]
}

// ColocatedTasks returns the tasks that share a host with another task of the same job, which
// happens when a lost task comes back. It omits tasks whose configuration allows this, as may
// remain after an aborted update.
func (s *State) ColocatedTasks(job *Job) (colocated []*Task) {
	var placed []*Task
	perHost := map[string]int{} // by host
	for i := range job.Size {
		if t := s.Tasks[s.Instances[Slot{job.Key, i}].Task]; t.ActiveAgent() != "" && t.Status != TaskKilling {
			placed = append(placed, t)
			perHost[t.Host]++
		}
	}
	for _, t := range slices.Backward(placed) {
		if perHost[t.Host] > 1 && s.Config(t).Job.Everywhere {
			colocated = append(colocated, t)
			perHost[t.Host]--
		}
	}
	return colocated
}

// applyHostCount gives a job one instance per host, as far as its quota allows. During an update
// it only records the counts, for handleSurplusTimeout.
func (ap *applier) applyHostCount(c *HostsCounted) *RejectedError {
	old := ap.Jobs[c.Job]
	if old == nil || !old.RunsEverywhere() || !ap.HasWantedInstance(old) {
		return reject(Conflict, "job %s is not running with instances: all", c.Job)
	}
	job := *old
	job.Machines = c.Machines
	if old.Update != nil {
		job.Update = new(*old.Update)
		job.Update.Unneeded = c.Unneeded
		ap.Jobs[c.Job] = &job
		return nil
	}
	ap.killTasks(ap.ColocatedTasks(old), ap.message(wording.Colocated))
	missing, surplus := ap.CompareWithHosts(old, c.Machines, ap.now)
	missing = ap.InstancesWithinQuota(old, missing)
	for _, i := range surplus {
		inst := *ap.Instances[Slot{c.Job, i}]
		inst.Wanted = Absent
		ap.Instances[Slot{c.Job, i}] = &inst
		ap.touched = append(ap.touched, Slot{c.Job, i})
	}
	for ; ap.IsAbsent(Slot{c.Job, job.Size - 1}); job.Size-- {
		ap.touched = append(ap.touched, Slot{c.Job, job.Size - 1})
	}
	ap.Jobs[c.Job] = &job
	for i := 0; missing > 0; i++ {
		if i >= job.Size || ap.IsAbsent(Slot{c.Job, i}) {
			job.Size = max(job.Size, i+1)
			ap.startInstance(Slot{c.Job, i}, 0)
			missing--
		}
	}
	return nil
}

// InstancesWithinQuota returns how many of the requested additional instances fit in a job's
// quota.
func (s *State) InstancesWithinQuota(job *Job, more int) int {
	reserved := s.ChargedQuota(job, nil)
	perInstance := QuotaUsage(job.Configs[job.Revision])
	return sort.Search(max(more, 0), func(n int) bool { return s.CheckQuota(job.Key, reserved.Plus(perInstance.Times(n+1))) != nil })
}
