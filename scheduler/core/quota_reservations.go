package core

import (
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
	Total    Amount // of preferred jobs and reservations; a preferred job with storage counts once
	Reserved Amount // the part of Total that is reserved for storage, and so cannot be preempted
}

func (u RoleUsage) plus(other RoleUsage) RoleUsage {
	return RoleUsage{Total: u.Total.plus(other.Total), Reserved: u.Reserved.plus(other.Reserved)}
}

func amountOf(r place.Resources) Amount {
	return Amount{milliCPU(r.CPU), int64(r.RAM), int64(r.Disk), int64(r.GPU)}
}

// RoleUsages returns the usage of each role that has any, or only of onlyRole if it is not empty.
// Volumes count until they are deleted, even if their job is gone.
func (s *State) RoleUsages(onlyRole string) map[string]RoleUsage {
	byRole := map[string]RoleUsage{}
	add := func(key Key, usage func() RoleUsage) {
		role, _, _ := key.Parts()
		if onlyRole != "" && role != onlyRole {
			return
		}
		if u := usage(); u != (RoleUsage{}) {
			byRole[role] = byRole[role].plus(u)
		}
	}
	hasVolumes := map[Key]bool{}
	for slot := range s.slotVolumes {
		hasVolumes[slot.Job] = true
		if job := s.Jobs[slot.Job]; job == nil || slot.Instance >= job.PlannedSize() {
			add(slot.Job, func() RoleUsage { return s.instanceUsage(slot, nil) })
		}
	}
	for key, job := range s.Jobs {
		add(key, func() RoleUsage { return s.jobUsage(job, hasVolumes[key]) })
	}
	return byRole
}

// UncountedUsages returns, by role, the resources of placed tasks that count toward no quota.
func (s *State) UncountedUsages() map[string]Amount {
	byRole := map[string]Amount{}
	for _, t := range s.Tasks {
		job := s.Jobs[t.Job]
		if job == nil || t.activeAgent() == "" {
			continue
		}
		c := job.Configs[t.Revision]
		if c == nil {
			continue
		}
		needsQuota := c.Job.Tier == task.Preferred || c.hasStorage()
		if !needsQuota || c.Job.IsDedicated() {
			byRole[c.Job.Role] = byRole[c.Job.Role].plus(amountOf(resourcesOf(c)))
		}
	}
	return byRole
}

func (s *State) jobUsage(job *Job, hasVolumes bool) (sum RoleUsage) {
	hasStorage := hasVolumes
	for _, c := range job.Configs {
		hasStorage = hasStorage || c.hasStorage()
	}
	if hasStorage {
		configsOf := s.countedConfigs(job)
		for i := range job.PlannedSize() {
			sum = sum.plus(s.instanceUsage(Slot{job.Key, i}, configsOf(i)))
		}
	}
	sum.Total = sum.Total.max(s.chargedQuota(job, nil))
	return sum
}

// PlannedSize returns the number of instances that a job has, or will have in its next cron run.
// A nil job has none.
func (j *Job) PlannedSize() int {
	switch {
	case j == nil:
		return 0
	case j.Cron != nil:
		return max(j.Size, j.Configs[j.Revision].Job.Instances)
	}
	return j.Size
}

// countedConfigs returns a function that lists the configurations for which an instance of a job
// needs resources. Those with storage count even if the instance is stopped, because it keeps its
// reservation, or gets a new one when it is restarted. The job may be nil.
func (s *State) countedConfigs(job *Job) func(instance int) []*Config {
	if job == nil || s.IsDormant(job) {
		return func(int) []*Config { return nil }
	}
	isUpdated := job.updateFilter()
	return func(i int) (configs []*Config) {
		add := func(revision int, runs bool) {
			if c := job.Configs[revision]; c != nil && (runs || c.hasStorage()) {
				configs = append(configs, c)
			}
		}
		if i < job.Size {
			inst := s.Instances[Slot{job.Key, i}]
			add(job.revisionOf(inst), inst.Wanted == Runs)
		}
		if u := job.Update; u != nil && isUpdated(i) {
			add(u.previousRevision(i), true)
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
// quotaUsage.
func (s *State) instanceUsage(slot Slot, configs []*Config) RoleUsage {
	volumes := map[string]task.Size{} // by name of the storage entry
	if job := s.Jobs[slot.Job]; job == nil || !job.Configs[job.Revision].Job.IsDedicated() {
		for _, id := range s.slotVolumes[slot] {
			if v := s.Volumes[id]; !v.isUnwanted() {
				volumes[v.Name] += v.Size
			}
		}
	}
	var preferred, reserved, disk Amount
	for _, c := range configs {
		if !c.hasStorage() || c.Job.IsDedicated() {
			preferred = preferred.max(quotaUsage(c))
			continue
		}
		reserved = reserved.max(amountOf(resourcesOf(c)))
		for _, entry := range c.Job.Task.Storage {
			volumes[entry.Name] = max(volumes[entry.Name], storageSize(&c.Job, entry.Name))
		}
	}
	for _, size := range volumes {
		disk = disk.plus(amountOf(place.Resources{Disk: size}))
	}
	return RoleUsage{Total: reserved.max(preferred).plus(disk), Reserved: reserved.plus(disk)}
}

// ReservedByAgent returns what is reserved for instances with storage, including their executors, by
// agent ID.
func (s *State) ReservedByAgent() map[string]Amount {
	byAgent := map[string]Amount{}
	for slot, ids := range s.slotVolumes {
		for _, id := range ids {
			if v := s.Volumes[id]; v.State != VolumeDiscarded {
				byAgent[v.Agent] = byAgent[v.Agent].plus(amountOf(place.Resources{Disk: v.Size}))
			}
		}
		storage := StorageOf(s, slot)
		var agent string
		var need Amount
		for _, c := range storage.configs() {
			if home := storage.volumeSet(c).home; home != nil {
				agent = home.Agent
				need = need.max(amountOf(resourcesOf(c)).plus(amountOf(place.DefaultOverhead)))
			}
		}
		if agent != "" {
			byAgent[agent] = byAgent[agent].plus(need)
		}
	}
	return byAgent
}
