package main

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

const (
	agentsPerService  = 20
	backlogJobs       = 5
	backlogPerAgent   = 40 // lasts for all steps
	minFullAgents     = 5
	maxPreemptionWait = 90 * time.Second
)

// fullCluster is a scenario in which services use a quarter of the CPUs, and a backlog of batch
// tasks takes whatever else is free.
type fullCluster struct {
	*scenario
	services []*fsm.Created
	costs    []stepCost
}

// stepCost is the CPU time of one step of a fullCluster.
type stepCost struct {
	what      string
	total     time.Duration
	decisions time.Duration
}

// compareFullClusters compares a full cluster of o.full agents with a tenth as many.
func compareFullClusters(o options) error {
	var small, large fullCluster
	if err := small.runSteps(o, o.full/10); err != nil {
		return err
	}
	if err := large.runSteps(o, o.full); err != nil {
		return err
	}
	for i, cost := range large.costs {
		printRatio(cost.what, cost.total, small.costs[i].total)
		printRatio("  only the decisions", cost.decisions, small.costs[i].decisions)
	}
	return nil
}

func (f *fullCluster) runSteps(o options, agents int) error {
	o.agents = max(agents, minFullAgents)
	o.jobs = max(1, o.agents/agentsPerService)
	o.tasks = 2 * o.agents
	return runScenario(o, func(s *scenario) error {
		f.scenario = s
		for _, step := range []func() error{f.createJobs, f.runBacklog, f.preempt, f.updateAll, f.loseRacks} {
			if err := step(); err != nil {
				return err
			}
			if err := s.check(); err != nil {
				return err
			}
		}
		return nil
	})
}

// measureStep records events, and runs until done returns true.
func (f *fullCluster) measureStep(what string, events []fsm.Event, done func(*fsm.State) bool) error {
	start := f.now
	f.decisionTime = 0
	runtime.GC()
	err := f.measure(what, func() error {
		if _, err := f.record(events); err != nil {
			return err
		}
		return f.run(done)
	})
	if err != nil {
		return err
	}
	fmt.Printf("  decisions use %v of CPU time in %v\n", f.decisionTime.Round(time.Millisecond), f.now.Sub(start).Round(time.Second))
	f.costs = append(f.costs, stepCost{what: what, total: f.lastCPU, decisions: f.decisionTime})
	return nil
}

// createJobs places the services, and then fills the cluster with the batch jobs of other roles.
func (f *fullCluster) createJobs() error {
	for i := range f.jobs {
		service := f.newService(fmt.Sprint("service", i), f.options.tasks/f.jobs)
		service.Job.Task.Resources.CPU = 2
		service.Job.Priority = i % 3
		if i%2 == 0 {
			service.Job.Tier = task.Preferred
		}
		if err := f.place(service); err != nil {
			return err
		}
		f.services = append(f.services, service)
	}
	var backlog []fsm.Event
	for i := range backlogJobs {
		batch := f.newService(fmt.Sprint("batch", i), min(backlogPerAgent*f.options.agents/backlogJobs, task.MaxInstances))
		batch.Job.Service = false
		batch.Job.Role = fmt.Sprint("analytics", i)
		batch.Job.Task.Resources.CPU = 1.5
		backlog = append(backlog, fsm.Event{At: f.now, Created: batch})
	}
	if _, err := f.record(backlog); err != nil {
		return err
	}
	err := f.run(f.hasElapsed(30 * time.Second))
	f.jitter = 3 * time.Second
	return err
}

func (f *fullCluster) runBacklog() error {
	return f.measureStep("a backlog runs for a minute", nil, f.hasElapsed(time.Minute))
}

// preempt creates a preferred service that is too large for what a few batch tasks free.
func (f *fullCluster) preempt() error {
	urgent := f.newService("urgent", 1)
	urgent.Job.Tier = task.Preferred
	urgent.Job.Task.Resources.CPU = 8
	f.services = append(f.services, urgent)
	isLate := f.hasElapsed(maxPreemptionWait)
	err := f.measureStep("a preferred service preempts", []fsm.Event{{At: f.now, Created: urgent}}, func(state *fsm.State) bool {
		return f.servicesRun(state) || isLate(state)
	})
	if err == nil && isLate(nil) {
		return fmt.Errorf("the preferred service does not run after %v", maxPreemptionWait)
	}
	return err
}

// updateAll updates all services at once, a quarter of the instances at a time. The new tasks are
// smaller, so that the leader must keep the capacity for a rollback of each.
func (f *fullCluster) updateAll() error {
	updated := f.services[:f.jobs]
	var events []fsm.Event
	for _, service := range updated {
		next := fsm.Updated{Job: service.Job, Ports: service.Ports, Paced: true}
		next.Job.Task.Resources = new(*service.Job.Task.Resources)
		next.Job.Task.Resources.CPU = 1.9
		next.Job.Update = new(task.DefaultUpdateConfig())
		next.Job.Update.BatchSize = max(1, service.Job.Instances/4)
		events = append(events, fsm.Event{At: f.now, Updated: &next})
	}
	var failure error
	err := f.measureStep("all services are updated at once", events, func(state *fsm.State) bool {
		for _, service := range updated {
			job := state.Jobs[fsm.KeyOf(&service.Job)]
			if job.Update != nil {
				return false
			}
			if status := job.RecentUpdates[0].Status; status != fsm.RolledForward {
				failure = fmt.Errorf("the update of %s is %s", job.Key, status)
			}
		}
		return true
	})
	return errors.Join(err, failure)
}

// loseRacks removes a tenth of the agents, rack by rack. The step lasts for at least three minutes,
// so that clusters of different sizes are comparable.
func (f *fullCluster) loseRacks() error {
	f.removeAgents(max(1, f.options.agents/10))
	hasElapsed := f.hasElapsed(3 * time.Minute)
	return f.measureStep("a tenth of the agents are lost", nil, func(state *fsm.State) bool {
		return hasElapsed(state) && f.servicesRun(state)
	})
}

// hasElapsed returns a condition for run that is true once d has passed.
func (f *fullCluster) hasElapsed(d time.Duration) func(*fsm.State) bool {
	end := f.now.Add(d)
	return func(*fsm.State) bool { return !f.now.Before(end) }
}

func (f *fullCluster) servicesRun(state *fsm.State) bool {
	return !slices.ContainsFunc(f.services, func(service *fsm.Created) bool {
		return state.Counts(fsm.KeyOf(&service.Job))[fsm.TaskRunning] < service.Job.Instances
	})
}
