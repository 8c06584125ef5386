package service

import (
	"context"
	"encoding/json"
	"strings"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
	"github.com/dewarhq/dewar/task"
)

// RoleLimits bound what one job role can make the scheduler store. Stopped jobs count until they are
// removed, or their tasks expire.
type RoleLimits struct {
	Instances  int
	Jobs       int
	ConfigSize task.Size // of the current configurations of its jobs, as JSON
}

// DefaultRoleLimits returns the defaults of Config.RoleLimits.
func DefaultRoleLimits() RoleLimits {
	return RoleLimits{Instances: 200_000, Jobs: 10_000, ConfigSize: 64 << 20}
}

// admit rejects an event by which a role would grow beyond its limits or its quota. Otherwise the
// caller must call release when the event has been applied. Until then, other such events of the
// role wait, so that each is checked against the effect of those before it.
func (s *Service) admit(ctx context.Context, e *fsm.Event) (release func(), err error) {
	if submittedJob(e) == nil && e.Scaled == nil && e.Restarted == nil && e.CronControlled == nil {
		return func() {}, nil
	}
	role, _, _ := JobOf(e).Parts()
	release, err = s.growingRoles.Acquire(ctx, role, 1)
	if err != nil {
		return nil, wrapError(Unavailable, err)
	}
	if err := s.checkGrowth(e); err != nil {
		release()
		return nil, err
	}
	return release, nil
}

// checkGrowth is the check of admit.
func (s *Service) checkGrowth(e *fsm.Event) error {
	role, _, _ := JobOf(e).Parts()
	var growth query.Growth
	var rejection *fsm.RejectedError
	var jobs []*fsm.Job
	grows := false
	s.store.View(func(state *fsm.State) {
		if _, isRetry := state.Requests[e.Request]; isRetry {
			return
		}
		growth, grows = query.GrowthOf(state, e)
		if grows {
			rejection = query.CheckReservations(state, growth)
			jobs = jobsOfRole(state, role)
		}
	})
	isRevert := e.Updated != nil && e.Updated.RevertsTo != 0
	switch {
	case rejection != nil:
		return rejectionError(rejection)
	case !grows:
		return nil
	case isRevert, e.Restarted != nil, e.CronControlled != nil: // these use what is stored already
		return nil
	}
	return s.checkRoleLimits(role, jobs, growth)
}

// jobsOfRole returns the jobs that count toward the limits of a role.
func jobsOfRole(state *fsm.State, role string) (jobs []*fsm.Job) {
	prefix := role + "/"
	for key, job := range state.Jobs {
		if strings.HasPrefix(string(key), prefix) && !state.IsExpired(job) {
			jobs = append(jobs, job)
		}
	}
	return jobs
}

// checkRoleLimits rejects a growth that adds to an amount which would then exceed its limit.
func (s *Service) checkRoleLimits(role string, jobs []*fsm.Job, growth query.Growth) error {
	sizes := s.measureConfigs(role, jobs)
	var used RoleLimits
	more := RoleLimits{Instances: growth.Instances(), Jobs: 1, ConfigSize: configSize(growth.Config)}
	for _, job := range jobs {
		var size task.Size
		for _, c := range currentConfigs(job) {
			size = max(size, sizes[c])
		}
		used.Jobs++
		used.Instances += query.PlannedSize(job)
		used.ConfigSize += size
		if job.Key == growth.Key {
			more.Jobs--
			more.Instances -= query.PlannedSize(job)
			more.ConfigSize -= size
		}
	}
	exceeded := func(what string, total, limit any, setting string) error {
		return errorf(Conflict, "", `role %s would have %v %s (limit %v); remove stopped jobs with "dewar job rm", or raise the scheduler's %s`, role, total, what, limit, setting)
	}
	switch limit := s.config.RoleLimits; {
	case more.Jobs > 0 && used.Jobs+more.Jobs > limit.Jobs:
		return exceeded("jobs", used.Jobs+more.Jobs, limit.Jobs, "max-role-jobs")
	case more.Instances > 0 && used.Instances+more.Instances > limit.Instances:
		return exceeded("instances", used.Instances+more.Instances, limit.Instances, "max-role-instances")
	case more.ConfigSize > 0 && used.ConfigSize+more.ConfigSize > limit.ConfigSize:
		return exceeded("of job configurations", used.ConfigSize+more.ConfigSize, limit.ConfigSize, "max-role-config-size")
	}
	return nil
}

// currentConfigs returns the current configuration of a job, and the target of its update.
func currentConfigs(job *fsm.Job) []*fsm.Config {
	if job.Update == nil {
		return []*fsm.Config{job.Configs[job.Revision]}
	}
	return []*fsm.Config{job.Configs[job.Revision], job.Configs[job.Update.Revision]}
}

// measureConfigs returns the sizes of the current configurations of a role's jobs. It measures only
// those that are new since the last call for the role.
func (s *Service) measureConfigs(role string, jobs []*fsm.Job) map[*fsm.Config]task.Size {
	cached, _ := s.configSizes.Load(role)
	previous, _ := cached.(map[*fsm.Config]task.Size)
	sizes := make(map[*fsm.Config]task.Size, len(jobs))
	for _, job := range jobs {
		for _, c := range currentConfigs(job) {
			size, known := previous[c]
			if !known {
				size = configSize(c)
			}
			sizes[c] = size
		}
	}
	s.configSizes.Store(role, sizes)
	return sizes
}

func configSize(c *fsm.Config) task.Size {
	data, _ := json.Marshal(&c.Job) // a valid job can be encoded
	size := len(data)
	if c.Origin != nil {
		size += len(c.Origin.Sent)
	}
	for _, name := range c.EnvFileNames {
		size += len(name) + len(`"",`)
	}
	return task.Size(size)
}
