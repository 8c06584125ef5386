package jobutil

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

// reportStops describes the tasks of stopped jobs that have not exited gracefully. It returns status 4 if
// one may still be running: if it was lost during the wait, or earlier on an agent that is still lost.
func (o *ChangeOptions) reportStops(ctx context.Context, c *client.Client, targets []Target, progress []jobs.Progress) error {
	if err := addEarlierLosses(ctx, c, targets, progress); err != nil {
		return WithExitCode(fmt.Errorf("cannot check whether tasks remain on unreachable hosts: %w", err))
	}
	var result error
	for _, p := range progress {
		o.warnAboutForcedStops(p.Killed)
		for _, t := range p.Lost {
			o.IO.Logf("instance %s/%d is lost; if host %s is only unreachable, its processes run until it returns", t.Job, t.Instance, text.Printable(t.Host))
			result = cmdio.SilentExit(cmdio.ExitLost)
		}
	}
	return result
}

// warnAboutForcedStops names the processes of stopped tasks that have run out of time.
func (o *ChangeOptions) warnAboutForcedStops(tasks []v1.Task) {
	for _, t := range tasks {
		for _, stop := range t.ForcedStops {
			o.IO.Logf("warning: instance %s/%d: %s; set stop_signal to the signal on which it exits, or raise stop_timeout", t.Job, t.Instance, text.Printable(stop))
		}
	}
}

// lostSince removes the lost tasks that already had that status at a time of the scheduler's clock.
func lostSince(lost []v1.Task, since time.Time) []v1.Task {
	return slices.DeleteFunc(lost, func(t v1.Task) bool { return t.Since.Before(since) })
}

// addEarlierLosses adds the lost tasks whose agent is still lost, also those that were replaced or whose
// instance was removed.
func addEarlierLosses(ctx context.Context, c *client.Client, targets []Target, progress []jobs.Progress) error {
	agents, err := c.ListAgents(ctx)
	if err != nil {
		return err
	}
	isLost := map[string]bool{}
	for _, a := range agents {
		if a.State == v1.AgentLost {
			isLost[a.ID] = true
		}
	}
	if len(isLost) == 0 {
		return nil
	}
	for i, target := range targets {
		history, err := c.JobHistory(ctx, target.Key, client.AllInstances)
		if err != nil && !client.IsNotFound(err) {
			return err
		}
		for _, t := range history {
			isSelected := len(target.Instances) == 0 || slices.Contains(target.Instances, t.Instance)
			isListed := slices.ContainsFunc(progress[i].Lost, func(other v1.Task) bool { return other.ID == t.ID })
			if t.Status == v1.TaskLost && isLost[t.Agent] && isSelected && !isListed {
				progress[i].Lost = append(progress[i].Lost, t)
			}
		}
	}
	return nil
}
