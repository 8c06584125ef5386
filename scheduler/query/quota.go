package query

import (
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// The resources of an instance with storage are reserved in Mesos, and cannot be preempted. If only
// the preferred tier counted toward quotas, a role could occupy the cluster permanently with
// preemptible jobs that have storage. So reservations and volumes count in every tier.
//
// Nothing in this file is part of Apply. The leader consults it before it proposes a request
// (CheckReservations), so these rules can change without a new format.

// RoleUsage is what counts toward the quota of a role.
type RoleUsage struct {
	Total    fsm.Amount // of preferred jobs and reservations; a preferred job with storage counts once
	Reserved fsm.Amount // the part of Total that is reserved for storage, and so cannot be preempted
}

func (u RoleUsage) plus(other RoleUsage) RoleUsage {
	return RoleUsage{Total: u.Total.Plus(other.Total), Reserved: u.Reserved.Plus(other.Reserved)}
}

func amountOf(r place.Resources) fsm.Amount {
	return fsm.Amount{fsm.MilliCPU(r.CPU), int64(r.RAM), int64(r.Disk), int64(r.GPU)}
}

// taskAmount returns the resources of one task, without its volumes.
func taskAmount(c *fsm.Config) fsm.Amount {
	r := c.Job.Task.Limits()
	return amountOf(place.Resources{CPU: r.CPU, RAM: r.RAM, Disk: r.Disk, GPU: r.GPU})
}

// RoleUsages returns the usage of each role that has any, or only of onlyRole if it is not empty.
// Volumes count until they are deleted, even if their job is gone.
func RoleUsages(s *fsm.State, onlyRole string) map[string]RoleUsage {
	byRole := map[string]RoleUsage{}
	add := func(key fsm.Key, usage func() RoleUsage) {
		role, _, _ := key.Parts()
		if onlyRole != "" && role != onlyRole {
			return
		}
		if u := usage(); u != (RoleUsage{}) {
			byRole[role] = byRole[role].plus(u)
		}
	}
	hasVolumes := map[fsm.Key]bool{}
	for slot := range s.SlotsWithVolumes() {
		hasVolumes[slot.Job] = true
		if job := s.Jobs[slot.Job]; job == nil || slot.Instance >= PlannedSize(job) {
			add(slot.Job, func() RoleUsage { return instanceUsage(s, slot, nil) })
		}
	}
	for key, job := range s.Jobs {
		add(key, func() RoleUsage { return jobUsage(s, job, hasVolumes[key]) })
	}
	return byRole
}

// UncountedUsages returns, by role, the resources of placed tasks that count toward no quota.
func UncountedUsages(s *fsm.State) map[string]fsm.Amount {
	byRole := map[string]fsm.Amount{}
	for _, t := range s.Tasks {
		job := s.Jobs[t.Job]
		if job == nil || t.ActiveAgent() == "" {
			continue
		}
		c := job.Configs[t.Revision]
		if c == nil {
			continue
		}
		needsQuota := c.Job.Tier == task.Preferred || c.HasStorage()
		if !needsQuota || c.Job.IsDedicated() {
			byRole[c.Job.Role] = byRole[c.Job.Role].Plus(taskAmount(c))
		}
	}
	return byRole
}

func jobUsage(s *fsm.State, job *fsm.Job, hasVolumes bool) (sum RoleUsage) {
	hasStorage := hasVolumes
	for _, c := range job.Configs {
		hasStorage = hasStorage || c.HasStorage()
	}
	if hasStorage {
		configsOf := countedConfigs(s, job)
		for i := range PlannedSize(job) {
			sum = sum.plus(instanceUsage(s, fsm.Slot{Job: job.Key, Instance: i}, configsOf(i)))
		}
	}
	sum.Total = sum.Total.Max(s.ChargedQuota(job, nil))
	return sum
}

// countedConfigs returns a function that lists the configurations for which an instance of a job
// needs resources. Those with storage count even if the instance is stopped, because it keeps its
// reservation, or gets a new one when it is restarted. The job may be nil.
func countedConfigs(s *fsm.State, job *fsm.Job) func(instance int) []*fsm.Config {
	if job == nil || s.IsExpired(job) {
		return func(int) []*fsm.Config { return nil }
	}
	isUpdated := job.UpdateFilter()
	return func(i int) (configs []*fsm.Config) {
		add := func(revision int, runs bool) {
			if c := job.Configs[revision]; c != nil && (runs || c.HasStorage()) {
				configs = append(configs, c)
			}
		}
		if i < job.Size {
			inst := s.Instances[fsm.Slot{Job: job.Key, Instance: i}]
			add(job.RevisionOf(inst), inst.Wanted == fsm.Runs)
		}
		if u := job.Update; u != nil && isUpdated(i) {
			add(u.PreviousRevision(i), true)
			add(u.Revision, true)
		}
		if job.Cron != nil && i < job.Configs[job.Revision].Job.Instances {
			add(job.Revision, job.Scheduled())
		}
		return configs
	}
}

// instanceUsage returns the usage of an instance that may run any of the given configurations. It
// runs one at a time, so the largest counts for each resource. Volumes count in addition, each with
// the larger of its actual and configured size. Jobs on dedicated hosts are exempt, as in
// QuotaUsage.
func instanceUsage(s *fsm.State, slot fsm.Slot, configs []*fsm.Config) RoleUsage {
	volumes := map[string]task.Size{} // by name of the storage entry
	if job := s.Jobs[slot.Job]; job == nil || !job.Configs[job.Revision].Job.IsDedicated() {
		for _, id := range s.VolumeIDs(slot) {
			if v := s.Volumes[id]; !v.IsUnwanted() {
				volumes[v.Name] += v.Size
			}
		}
	}
	var preferred, reserved, disk fsm.Amount
	for _, c := range configs {
		if !c.HasStorage() || c.Job.IsDedicated() {
			preferred = preferred.Max(fsm.QuotaUsage(c))
			continue
		}
		reserved = reserved.Max(taskAmount(c))
		for _, entry := range c.Job.Task.Storage {
			volumes[entry.Name] = max(volumes[entry.Name], fsm.StorageSize(&c.Job, entry.Name))
		}
	}
	for _, size := range volumes {
		disk = disk.Plus(amountOf(place.Resources{Disk: size}))
	}
	return RoleUsage{Total: reserved.Max(preferred).Plus(disk), Reserved: reserved.Plus(disk)}
}

// ReservedByAgent returns what is reserved for instances with storage, including their executors, by
// agent ID.
func ReservedByAgent(s *fsm.State) map[string]fsm.Amount {
	byAgent := map[string]fsm.Amount{}
	for slot := range s.SlotsWithVolumes() {
		for _, id := range s.VolumeIDs(slot) {
			if v := s.Volumes[id]; v.State != fsm.VolumeDiscarded {
				byAgent[v.Agent] = byAgent[v.Agent].Plus(amountOf(place.Resources{Disk: v.Size}))
			}
		}
		storage := fsm.StorageOf(s, slot)
		var agent string
		var need fsm.Amount
		for _, c := range storage.Configs() {
			if home := storage.VolumeSet(c).Home; home != nil {
				agent = home.Agent
				need = need.Max(taskAmount(c).Plus(amountOf(place.DefaultOverhead)))
			}
		}
		if agent != "" {
			byAgent[agent] = byAgent[agent].Plus(need)
		}
	}
	return byAgent
}

// Placed returns the resources of the active tasks on agents, with the default overhead of their executors.
func Placed(s *fsm.State) fsm.Amount {
	tasks := map[*fsm.Config]int{}
	for _, t := range s.Tasks {
		if t.ActiveAgent() != "" {
			tasks[s.Config(t)]++
		}
	}
	var sum fsm.Amount
	for config, n := range tasks {
		sum = sum.Plus(taskAmount(config).Plus(amountOf(place.DefaultOverhead)).Times(n))
	}
	return sum
}
