package service

import (
	"context"
	"slices"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/task"
)

// explainPlacement returns a cause if a service would benefit from moving instances, and none is moving.
func (s *Service) explainPlacement(ctx context.Context, v *jobView) []v1.Cause {
	config := &v.Configs[v.Revision].Job
	canMove := config.Service && config.PinnedBy() == ""
	isMoving := v.Update != nil || v.Rolling != nil
	if !canMove || isMoving {
		return nil
	}
	var ready, looping []*fsm.Task
	for i, t := range v.tasks {
		switch {
		case t == nil || v.instances[i].Wanted != fsm.Runs:
		case v.health[i].CrashLoop && t.CrashLooping():
			looping = append(looping, t)
		case t.Ready():
			ready = append(ready, t)
		default:
			return nil // another cause matters more
		}
	}
	switch {
	case len(looping) > 0:
		host := looping[0].Host
		if config.RescheduleAfter == 0 && allRunOn(looping, host) && !allRunOn(ready, host) {
			return []v1.Cause{leader.Causef(v1.CauseLoopOnOneHost, "the crash loop is only on %s; with reschedule_after, such an instance moves to another host", host)}
		}
	case len(ready) > 1 && config.Placement != task.Pack:
		host := ready[0].Host
		if allRunOn(ready, host) && s.fitsElsewhere(ctx, ready[0], config) {
			return []v1.Cause{leader.Causef(v1.CauseOneHost, "all %d instances run on %s; %q spreads them", len(ready), host, leader.Advise("job restart", v.Key))}
		}
	}
	return nil
}

func allRunOn(tasks []*fsm.Task, host string) bool {
	return !slices.ContainsFunc(tasks, func(t *fsm.Task) bool { return t.Host != host })
}

// fitsElsewhere reports whether another host suits a task, and had capacity for it in its last offer.
func (s *Service) fitsElsewhere(ctx context.Context, t *fsm.Task, config *task.Job) bool {
	if s.config.Loop.Vetoes == nil {
		return false
	}
	vetoes, err := s.config.Loop.Vetoes(ctx, t)
	if err != nil {
		return false
	}
	need := config.Task.Limits()
	return slices.ContainsFunc(s.config.Loop.knownAgents(), func(a leader.KnownAgent) bool {
		free := a.Offer.Resources
		hasCapacity := free.CPU >= need.CPU && free.RAM >= need.RAM && free.Disk >= need.Disk
		isSuitable := a.Lost.IsZero() && !vetoes.Unsuitable[a.Offer.Agent.ID]
		return hasCapacity && isSuitable && a.Offer.Agent.Host != t.Host
	})
}
