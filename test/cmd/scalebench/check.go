package main

import (
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// check verifies that each instance has exactly one live task, unless it is in the backlog of a
// batch job, and that all are placed as their constraints require.
func (s *scheduler) check() (err error) {
	s.store.View(func(state *fsm.State) {
		liveTasks, siblings := map[fsm.Slot]string{}, map[string]int{}
		for _, t := range state.Tasks {
			isBacklog := t.Status == fsm.TaskPending && !state.Config(t).Job.Service
			if !t.Status.Active() || isBacklog {
				continue
			}
			if other := liveTasks[t.Slot()]; other != "" {
				err = fmt.Errorf("%s and %s are the same instance", other, t.ID)
			}
			liveTasks[t.Slot()] = t.ID
			if s.tasks[t.ID] == nil {
				err = fmt.Errorf("%s is %s but is unknown to the cluster", t.ID, t.Status)
				return
			}
			for attribute, text := range state.Config(t).Job.Constraints {
				on := s.byID[t.Agent]
				values := on.Attributes[attribute]
				if attribute == "host" {
					values = []string{on.Host}
				}
				d, parseErr := task.ParseAttributeConstraint(text)
				key := fmt.Sprint(t.Job, attribute, values)
				siblings[key]++
				if parseErr != nil || d.Limit > 0 && siblings[key] > d.Limit || d.Limit == 0 && slices.Contains(d.Values, values[0]) == d.Not {
					err = fmt.Errorf("%s on %s (%s = %v) violates constraint %q", t.ID, t.Host, attribute, values, text)
				}
			}
		}
		if len(liveTasks) != len(s.tasks) {
			err = fmt.Errorf("the state has %d tasks, but the cluster has %d", len(liveTasks), len(s.tasks))
		}
	})
	return err
}

// explainPending returns why some task cannot be placed.
func (s *scheduler) explainPending() (reason string) {
	s.store.View(func(state *fsm.State) {
		statuses := map[fsm.Status]int{}
		for _, t := range state.Tasks {
			statuses[t.Status]++
		}
		reason = fmt.Sprint(statuses)
		for _, t := range state.Tasks {
			if t.Status == fsm.TaskPending {
				reason += fmt.Sprintf("; %s: %+v", t.ID, s.leader.ExplainPending(s.now, t))
				return
			}
		}
	})
	return reason
}
