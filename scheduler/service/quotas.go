package service

import (
	"context"
	"maps"
	"slices"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
	"github.com/dewarhq/dewar/task"
)

// Quotas lists the job roles that have a quota or use resources, or only onlyRole
// if it is not empty.
func (s *Service) Quotas(p Principal, onlyRole string) (v1.Quotas, error) {
	if err := p.Authorize(Read, NoJob); err != nil {
		return v1.Quotas{}, err
	}
	out := v1.Quotas{Quotas: []v1.Quota{}}
	s.store.View(func(state *fsm.State) {
		usages := query.RoleUsages(state, onlyRole)
		uncounted := query.UncountedUsages(state)
		roles := []string{onlyRole}
		if onlyRole == "" {
			roles = slices.Collect(maps.Keys(state.Quotas))
			roles = slices.AppendSeq(roles, maps.Keys(usages))
			roles = slices.AppendSeq(roles, maps.Keys(uncounted))
		}
		slices.Sort(roles)
		for _, role := range slices.Compact(roles) {
			out.Quotas = append(out.Quotas, convertQuota(state, role, usages[role], uncounted[role]))
		}
	})
	return redacted(p, NoJob, out), nil
}

func convertAmount(a fsm.Amount) v1.Capacity {
	return v1.Capacity{CPU: float64(a[0]) / 1000, RAM: a[1], Disk: a[2], GPU: int(a[3])}
}

func convertQuota(s *fsm.State, role string, used query.RoleUsage, uncounted fsm.Amount) v1.Quota {
	out := v1.Quota{Role: role, Reserved: convertAmount(used.Reserved), Uncounted: convertAmount(uncounted)}
	if total := convertAmount(used.Total); role != fsm.EveryRole {
		out.Taken = v1.Resources{CPU: &total.CPU, RAM: &total.RAM, Disk: &total.Disk, GPU: &total.GPU}
	}
	if q := s.QuotaOf(role); q != nil {
		out.Limits = v1.Resources{CPU: q.CPU, RAM: (*int64)(q.RAM), Disk: (*int64)(q.Disk), GPU: q.GPU}
	}
	return out
}

// quotaChange returns how a job would change the usage of its role's quota, or nil if it does not
// count toward one.
func (s *Service) quotaChange(job *task.Job) (change *v1.QuotaChange) {
	s.store.View(func(state *fsm.State) {
		if state.QuotaOf(job.Role) == nil {
			return
		}
		before, after := query.UsageChange(state, job)
		if before == (fsm.Amount{}) && after == (fsm.Amount{}) {
			return
		}
		used := query.RoleUsages(state, job.Role)[job.Role]
		change = &v1.QuotaChange{
			Role:   job.Role,
			Limits: convertQuota(state, job.Role, used, fsm.Amount{}).Limits,
			Taken:  convertAmount(used.Total),
			Before: convertAmount(before),
			After:  convertAmount(after),
		}
	})
	return change
}

// SetQuota replaces the quota of a job role. A quota without any limit is removed.
func (s *Service) SetQuota(ctx context.Context, c Caller, role string, limits v1.Resources) (v1.Quota, error) {
	quota := fsm.Quota{CPU: limits.CPU, RAM: (*task.Size)(limits.RAM), Disk: (*task.Size)(limits.Disk), GPU: limits.GPU}
	if _, err := s.Propose(ctx, c, fsm.Event{QuotaSet: &fsm.QuotaSet{Role: role, Quota: quota}}); err != nil {
		return v1.Quota{}, err
	}
	var out v1.Quota
	s.store.View(func(state *fsm.State) {
		out = convertQuota(state, role, query.RoleUsages(state, role)[role], query.UncountedUsages(state)[role])
	})
	return out, nil
}
