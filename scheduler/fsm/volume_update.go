package fsm

import (
	"maps"
	"math"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// An instance with volumes cannot move, so an update that stopped its task and then found the host
// full would leave it down. An update that requires more therefore starts as Reserving, and stops
// nothing until the leader has reserved the increase on the hosts of all running instances. The old
// resources stay reserved until the update ends (see InstanceStorage.Configs), for a rollback.

// IncreaseReserved ends the Reserving stage of an update.
type IncreaseReserved struct {
	Job      Key    `json:"job"`
	Revision int    `json:"revision"`          // the target of the update
	Failure  string `json:"failure,omitempty"` // if set, the increase could not be reserved, and the update fails
}

// GrowingTasks returns the live tasks with volumes that a job's update replaces by larger ones.
func GrowingTasks(s *State, job *Job) (tasks []*Task) {
	u := job.Update
	target := job.Configs[u.Revision]
	if !target.HasStorage() {
		return nil
	}
	for _, i := range u.Order {
		t := s.Tasks[s.Instances[Slot{job.Key, i}].Task]
		if u.Removes(i) || t.ActiveAgent() == "" || t.Status == TaskPartitioned || t.Status == TaskKilling {
			continue
		}
		c := s.Config(t)
		set := StorageOf(s, t.Slot()).VolumeSet(target)
		grows := func(entry task.Storage) bool {
			return StorageSize(&target.Job, entry.Name) > StorageSize(&c.Job, entry.Name)
		}
		staysHere := set.Ambiguous == nil && !slices.ContainsFunc(set.Volumes, func(v *Volume) bool { return v != nil && v.Agent != t.Agent })
		if !c.HasStorage() || !staysHere {
			continue
		}
		if target.NeedsMoreThan(c) || slices.ContainsFunc(target.Job.Task.Storage, grows) {
			tasks = append(tasks, t)
		}
	}
	return tasks
}

// NeedsMoreThan reports whether a task of c requires a fixed port, or more of some resource, than one of other.
func (c *Config) NeedsMoreThan(other *Config) bool {
	available := MesosAmount(other.Job.Task.Limits())
	if MesosAmount(c.Job.Task.Limits()).Max(available) != available {
		return true
	}
	otherPorts := slices.Collect(maps.Values(other.Job.Task.Ports))
	for _, port := range c.Job.Task.Ports {
		if !slices.Contains(otherPorts, port) {
			return true
		}
	}
	return false
}

// MesosAmount returns resources with the precision of Mesos: in thousandths of CPUs, of megabytes of memory
// and disk, and of GPUs.
func MesosAmount(r task.Resources) Amount {
	const megabyte = 1 << 20
	thousandths := func(s task.Size) int64 { return int64(math.Round(float64(s) / megabyte * 1000)) }
	return Amount{MilliCPU(r.CPU), thousandths(r.RAM), thousandths(r.Disk), int64(r.GPU) * 1000}
}

// startReserving makes the update that a job has just begun wait for an increase, if it has one.
func (vr volumeRules) startReserving(key Key) {
	job := vr.Jobs[key]
	if len(GrowingTasks(vr.State, job)) > 0 {
		u := *job.Update
		u.Reserving = true
		vr.setUpdate(key, &u)
	}
}

func (vr volumeRules) finishReserving(e *IncreaseReserved) *RejectedError {
	job := vr.Jobs[e.Job]
	if job == nil || !e.appliesTo(job.Update) {
		return reject(Conflict, "no update of %s is waiting for a reservation", task.Quote(string(e.Job)))
	}
	u := *job.Update
	u.Reserving = false
	vr.setUpdate(e.Job, &u)
	if e.Failure != "" {
		vr.failUpdate(e.Job, e.Failure)
	} else {
		vr.advanceUpdate(e.Job)
	}
	return nil
}

// appliesTo reports whether an update, which may be nil, is waiting for e. A paused one cannot fail.
func (e *IncreaseReserved) appliesTo(u *Update) bool {
	if u == nil || !u.Reserving || u.Revision != e.Revision {
		return false
	}
	return e.Failure == "" || u.Status == RollingForward
}
