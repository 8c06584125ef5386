package core

import (
	"cmp"
	"slices"

	"github.com/dewarhq/dewar/task"
)

// Some limits depend on the leader's settings or are newer than the log's format, so Apply cannot
// enforce them. The leader checks them before it proposes a request. Several kinds of request can
// make a job larger, and a Growth describes them all in the same way.

// Growth is a request that may increase the resources of a job: it gives some instances a
// configuration.
type Growth struct {
	Key    Key
	Config *Config // of the instances that the request starts or updates

	first, end int   // those instances are first to end-1
	only       []int // if not empty, they are these instead; sorted
	replaces   bool  // the job's other configurations and instances are dropped at once
}

// GrowthOf returns the growth that an event requests, if it creates, updates or scales a job, or
// makes a dormant one reserve its resources again.
func (s *State) GrowthOf(e *Event) (_ Growth, ok bool) {
	switch {
	case e.Created != nil:
		c := &Config{Job: e.Created.Job, Origin: e.Created.Origin}
		return Growth{Key: KeyOf(&c.Job), Config: c, end: c.Job.Instances, replaces: true}, true
	case e.Updated != nil:
		c := &Config{Job: e.Updated.Job, Origin: e.Updated.Origin}
		g := Growth{Key: KeyOf(&c.Job), Config: c, end: c.Job.Instances, only: slices.Sorted(slices.Values(e.Updated.Instances))}
		if job := s.Jobs[g.Key]; job != nil && (len(g.only) > 0 || c.Job.Everywhere) {
			g.end = job.Size
		}
		if e.Updated.Empty {
			g.end = 0
		}
		return g, true
	case e.Scaled != nil && s.Jobs[e.Scaled.Job] != nil:
		job := s.Jobs[e.Scaled.Job]
		g := Growth{Key: job.Key, Config: job.Configs[job.Revision], first: job.Size, end: e.Scaled.Instances}
		if g.end > g.first && s.IsDormant(job) && g.Config.hasStorage() { // its stopped instances count again
			g.first = 0
		}
		if copies := e.Scaled.Copies; copies != nil {
			g.first = copies.First
			if model := s.Instances[Slot{job.Key, copies.Of}]; model != nil {
				g.Config = cmp.Or(job.Configs[job.revisionOf(model)], g.Config)
			}
		}
		return g, true
	case e.Restarted != nil:
		return s.growthOfStart(s.Jobs[e.Restarted.Job])
	case e.CronControlled != nil && e.CronControlled.Action != CronPause:
		return s.growthOfStart(s.Jobs[e.CronControlled.Job])
	}
	return Growth{}, false
}

// growthOfStart is GrowthOf for the start of a job, which may be nil.
func (s *State) growthOfStart(job *Job) (_ Growth, ok bool) {
	if job == nil || !s.IsDormant(job) || !job.Configs[job.Revision].hasStorage() {
		return Growth{}, false
	}
	return Growth{Key: job.Key, Config: job.Configs[job.Revision], end: job.PlannedSize()}, true
}

// Instances returns the number of instances of the job after the request.
func (g *Growth) Instances() int { return g.end }

func (g *Growth) selects(instance int) bool {
	_, named := slices.BinarySearch(g.only, instance)
	return g.first <= instance && instance < g.end && (named || len(g.only) == 0)
}

// CheckReservations rejects a growth after which a role's usage, including its reservations, would
// exceed its quota. A role that exceeds it already may do everything that adds nothing. Where no
// reservation is involved, the check is left to Apply.
func (s *State) CheckReservations(g Growth) *RejectedError {
	role, _, _ := g.Key.Parts()
	quota := s.QuotaOf(role)
	if quota == nil {
		return nil
	}
	used := s.RoleUsages(role)[role]
	if used.Reserved == (Amount{}) && !g.Config.hasStorage() {
		return nil
	}
	before, after := s.usageAround(g)
	more := after.plus(before.times(-1))
	for i, limit := range quota.limits() {
		if more[i] > 0 && used.Total[i]+more[i] > limit {
			return reject(Conflict, `quota exceeded: %s needs %s in addition to the %s that role %s uses, and its quota is %s; `+
				`jobs with storage count in every tier until "dewar job rm", and volumes until "dewar volume rm"`,
				g.Key, formatResource(i, more[i]), formatResource(i, used.Total[i]), role, formatResource(i, limit))
		}
	}
	return nil
}

// CheckJob rejects a job that Apply would reject for its quota or the sizes of its storage, whether it
// is created or updated. An update may require more quota than this checks.
func (s *State) CheckJob(j *task.Job) *RejectedError {
	usage := quotaUsage(&Config{Job: *j}).times(j.Instances)
	return cmp.Or(volumeRules{&applier{State: s}}.checkSizes(j), s.checkQuota(KeyOf(j), usage))
}

// UsageChange returns the usage of a job toward its role's quota now, and once all its instances
// have the given configuration.
func (s *State) UsageChange(j *task.Job) (before, after Amount) {
	g, _ := s.GrowthOf(&Event{Updated: &Updated{Job: *j}})
	g.replaces = true
	before, after = s.usageAround(g)
	if job := s.Jobs[g.Key]; job != nil {
		before = before.max(s.chargedQuota(job, nil)) // which includes an overlap
	}
	return before, after
}

// usageAround returns the usage of a job's instances before and after a growth.
func (s *State) usageAround(g Growth) (sumBefore, sumAfter Amount) {
	job := s.Jobs[g.Key]
	configsOf := s.countedConfigs(job)
	for i := range max(g.end, job.PlannedSize()) {
		before := configsOf(i)
		var after []*Config
		if !g.replaces {
			after = slices.Clone(before)
		}
		if g.selects(i) {
			after = append(after, g.Config)
		}
		slot := Slot{g.Key, i}
		sumBefore = sumBefore.plus(s.instanceUsage(slot, before).Total)
		sumAfter = sumAfter.plus(s.instanceUsage(slot, after).Total)
	}
	return sumBefore, sumAfter
}
