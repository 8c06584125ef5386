package query

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// Some limits depend on the leader's settings or are newer than the log's format, so Apply cannot
// enforce them. Package service checks them before it proposes a request. Several kinds of request can
// make a job larger, and a Growth describes them all in the same way.

// Growth is a request that may increase the resources of a job: it gives some instances a
// configuration.
type Growth struct {
	Key    fsm.Key
	Config *fsm.Config // of the instances that the request starts or updates

	first, end int   // those instances are first to end-1
	only       []int // if not empty, they are these instead; sorted
	replaces   bool  // the job's other configurations and instances are dropped at once
}

// GrowthOf returns the growth that an event requests, if it creates, updates or scales a job, or
// makes an expired one reserve its resources again.
func GrowthOf(s *fsm.State, e *fsm.Event) (_ Growth, ok bool) {
	switch {
	case e.Created != nil:
		c := &fsm.Config{Job: e.Created.Job, Origin: e.Created.Origin, EnvFileNames: e.Created.EnvFileNames}
		return Growth{Key: fsm.KeyOf(&c.Job), Config: c, end: c.Job.Instances, replaces: true}, true
	case e.Updated != nil:
		c := &fsm.Config{Job: e.Updated.Job, Origin: e.Updated.Origin, EnvFileNames: e.Updated.EnvFileNames}
		g := Growth{Key: fsm.KeyOf(&c.Job), Config: c, end: c.Job.Instances, only: slices.Sorted(slices.Values(e.Updated.Instances))}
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
		if g.end > g.first && s.IsExpired(job) && g.Config.HasStorage() { // its stopped instances count again
			g.first = 0
		}
		if copies := e.Scaled.Copies; copies != nil {
			g.first = copies.First
			if model := s.Instances[fsm.Slot{Job: job.Key, Instance: copies.Of}]; model != nil {
				g.Config = cmp.Or(job.Configs[job.RevisionOf(model)], g.Config)
			}
		}
		return g, true
	case e.Restarted != nil:
		return growthOfStart(s, s.Jobs[e.Restarted.Job])
	case e.CronControlled != nil && e.CronControlled.Action != fsm.CronPause:
		return growthOfStart(s, s.Jobs[e.CronControlled.Job])
	}
	return Growth{}, false
}

// growthOfStart is GrowthOf for the start of a job, which may be nil.
func growthOfStart(s *fsm.State, job *fsm.Job) (_ Growth, ok bool) {
	if job == nil || !s.IsExpired(job) || !job.Configs[job.Revision].HasStorage() {
		return Growth{}, false
	}
	return Growth{Key: job.Key, Config: job.Configs[job.Revision], end: PlannedSize(job)}, true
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
func CheckReservations(s *fsm.State, g Growth) *fsm.RejectedError {
	role, _, _ := g.Key.Parts()
	quota := s.QuotaOf(role)
	if quota == nil {
		return nil
	}
	used := RoleUsages(s, role)[role]
	if used.Reserved == (fsm.Amount{}) && !g.Config.HasStorage() {
		return nil
	}
	before, after := usageAround(s, g)
	more := after.Plus(before.Times(-1))
	for i, limit := range quota.Limits() {
		if more[i] > 0 && used.Total[i]+more[i] > limit {
			message := fmt.Sprintf(`quota exceeded: %s needs %s in addition to the %s that role %s uses, and its quota is %s; `+
				`jobs with storage count in every tier until "dewar job rm", and volumes until "dewar volume rm"`,
				g.Key, fsm.FormatResource(i, more[i]), fsm.FormatResource(i, used.Total[i]), role, fsm.FormatResource(i, limit))
			return &fsm.RejectedError{Kind: fsm.Conflict, Message: message}
		}
	}
	return nil
}

// UsageChange returns the usage of a job toward its role's quota now, and once all its instances
// have the given configuration.
func UsageChange(s *fsm.State, j *task.Job) (before, after fsm.Amount) {
	g, _ := GrowthOf(s, &fsm.Event{Updated: &fsm.Updated{Job: *j}})
	g.replaces = true
	before, after = usageAround(s, g)
	if job := s.Jobs[g.Key]; job != nil {
		before = before.Max(s.ChargedQuota(job, nil)) // which includes an overlap
	}
	return before, after
}

// usageAround returns the usage of a job's instances before and after a growth.
func usageAround(s *fsm.State, g Growth) (sumBefore, sumAfter fsm.Amount) {
	job := s.Jobs[g.Key]
	configsOf := countedConfigs(s, job)
	for i := range max(g.end, PlannedSize(job)) {
		before := configsOf(i)
		var after []*fsm.Config
		if !g.replaces {
			after = slices.Clone(before)
		}
		if g.selects(i) {
			after = append(after, g.Config)
		}
		slot := fsm.Slot{Job: g.Key, Instance: i}
		sumBefore = sumBefore.Plus(instanceUsage(s, slot, before).Total)
		sumAfter = sumAfter.Plus(instanceUsage(s, slot, after).Total)
	}
	return sumBefore, sumAfter
}
