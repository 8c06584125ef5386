package service

import (
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

const (
	maxInspections     = 10 // per request; each may scan all sockets of a host
	maxExplanationSize = 32 << 10
)

// TaskExplainer explains tasks on their hosts.
type TaskExplainer interface {
	// ExplainTask returns a report with only Explanation and Repeats. It is empty if the host knows nothing
	// about the task yet. operational is false if the host finds a problem.
	ExplainTask(ctx context.Context, host string, container taskdir.Container) (report v1.Inspection, operational bool, err error)
}

// inspection is a task to explain on its host, and the result.
type inspection struct {
	v1.Inspection
	container   taskdir.Container
	listed      bool // the scheduler explains its instance too
	asked       bool
	operational bool
}

// Inspect is like Why, but adds what the hosts know, which status updates cannot carry without
// polling. For a whole job, it also adds notes on recent failures and placement. Nothing is stored.
func (s *Service) Inspect(ctx context.Context, p Principal, key fsm.Key, selected int) (v1.Why, error) {
	why, err := s.Why(ctx, p, key, selected)
	if err != nil {
		return v1.Why{}, err
	}
	if selected == AllInstances {
		why.Details = append(why.Details, s.listNotes(ctx, p, key)...)
	}
	var inspections []*inspection
	s.store.View(func(state *fsm.State) { inspections = selectInspections(state, &why) })
	byTask := map[string]*inspection{}
	for _, i := range inspections {
		byTask[i.Task] = i
	}
	var secrets []v1.Cause
	var wg sync.WaitGroup
	wg.Go(func() { secrets = s.explainSecrets(ctx, key, selected) })
	failed := queryHosts(ctx, s.usageSlots, byTask, func(ctx context.Context, _ string, i *inspection) error {
		return s.inspectTask(ctx, p, i)
	})
	wg.Wait()
	why.Details = append(why.Details, redacted(p, key, secrets)...)
	asked := map[string]bool{}
	for _, i := range inspections {
		if i.asked {
			asked[i.Host] = true
		}
		if err := failed[i.Task]; err != nil {
			i.Error = task.TruncateMessage(err.Error())
		}
		switch {
		case i.Explanation == "" && i.Error == "":
		case i.listed, i.Error == "" && !i.operational:
			why.Inspections = append(why.Inspections, i.Inspection)
		default:
			why.OtherInspections = append(why.OtherInspections, i.Inspection)
		}
	}
	why.HostsAsked = len(asked)
	return why, nil
}

// selectInspections returns the running or failed tasks of the instances that why lists and, if it
// is about the whole job, continues with the other instances.
func selectInspections(state *fsm.State, why *v1.Why) (selected []*inspection) {
	var instances []int
	for _, i := range why.Instances {
		instances = append(instances, i.Instance)
	}
	for i := range why.Size {
		instances = append(instances, i)
	}
	for position, instance := range instances {
		inst := state.Instances[fsm.Slot{Job: fsm.Key(why.Job), Instance: instance}]
		isDuplicate := slices.ContainsFunc(selected, func(i *inspection) bool { return i.Instance == instance })
		if isDuplicate || inst == nil || state.Tasks[inst.Task] == nil {
			continue
		}
		t := TaskWithLog(state, state.Tasks[inst.Task])
		if t.Agent == "" || (!IsMeasurable(t) && t.Status != fsm.TaskFailed) {
			continue
		}
		selected = append(selected, &inspection{
			Inspection: v1.Inspection{Instance: instance, Task: t.ID, Host: t.Host},
			container:  taskdir.Container{Agent: t.Agent, Framework: state.Framework, Executor: t.ExecutorID()},
			listed:     position < len(why.Instances),
		})
		if len(selected) == maxInspections {
			break
		}
	}
	return selected
}

// inspectTask fetches the explanation of a task. A task's output decides which ports and paths the
// host looks up, so this requires a token that is already equivalent to root on the agents.
func (s *Service) inspectTask(ctx context.Context, p Principal, i *inspection) error {
	if !p.Can(Deploy, NoJob) {
		return errors.New("inspecting hosts requires a deploy token that is not limited to roles")
	}
	if s.config.Explainer == nil {
		return errors.New("access to observers is not configured")
	}
	i.asked = true
	report, operational, err := s.config.Explainer.ExplainTask(ctx, i.Host, i.container)
	if err != nil {
		return err
	}
	i.Explanation = text.Truncate(report.Explanation, maxExplanationSize)
	if len(report.Explanation) <= maxExplanationSize { // the repeats are parts of the text, so this limits them too
		i.Repeats = report.Repeats
	}
	i.operational = operational
	return nil
}
