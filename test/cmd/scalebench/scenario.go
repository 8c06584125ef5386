package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
)

// scenario is a cluster that is filled and then disturbed.
type scenario struct {
	options
	*scheduler
	config store.Config
}

// runScenario opens a store in a separate directory and runs the scenes in their order.
func runScenario(o options, scenes ...func(*scenario) error) (err error) {
	now := time.Now().Truncate(time.Second)
	p := &scenario{o, &scheduler{cluster: newCluster(o.agents, now), now: now}, store.Config{}}
	if p.config.Dir, err = os.MkdirTemp(o.dir, "alone-"); err != nil {
		return err
	}
	node, err := store.Open(p.config)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.store.Close()) }()
	if err := p.lead(node); err != nil {
		return err
	}
	if err := node.UpgradeFormat(context.Background()); err != nil {
		return err
	}
	fmt.Printf("\n%-48s %10s %10s %10s %10s\n", fmt.Sprintf("%d agents, %d jobs", o.agents, o.jobs), "time", "processors", "events", "memory")
	for _, scene := range scenes {
		if err := scene(p); err != nil {
			return err
		}
		if err := p.check(); err != nil {
			return err
		}
	}
	return nil
}

// change records events and runs until done returns true, while another process requests
// the list of jobs.
func (s *scenario) change(what string, events []fsm.Event, done func(*fsm.State) bool) error {
	r, err := startPoller(s.store)
	if err != nil {
		return err
	}
	s.decisionTime, s.assigned = 0, 0
	err = s.measure(what, func() error {
		for _, e := range events {
			e.At = s.now
			if _, err := s.record([]fsm.Event{e}); err != nil {
				return err
			}
		}
		return s.run(done)
	})
	responses, pollErr := r.end()
	if err := errors.Join(err, pollErr); err != nil {
		return err
	}
	fmt.Printf("  a decision takes %v of a processor\n  %s\n", s.timePerDecision().Round(100*time.Nanosecond), responses)
	return nil
}

// fill places all tasks.
func (s *scenario) fill() error {
	return s.change(fmt.Sprintf("%d tasks are placed and run", s.options.tasks), jobs(s.options), s.allRunning)
}

// update places another service, which has a tenth as many tasks, brings it to another
// version, and kills it.
func (s *scenario) update() error {
	size := max(1, s.options.tasks/10)
	created := s.newService("updated", size)
	key := fsm.KeyOf(&created.Job)
	if err := s.change(fmt.Sprintf("a service of %d instances is placed and runs", size), []fsm.Event{{Created: created}}, func(s *fsm.State) bool {
		return s.Counts(key)[fsm.TaskRunning] == size
	}); err != nil {
		return err
	}
	next := fsm.Updated{Job: created.Job, Ports: created.Ports, Paced: true}
	next.Job.Task.Resources = &task.Resources{CPU: 0.5, RAM: 1 << 30, Disk: 1 << 30}
	config := task.DefaultUpdateConfig()
	config.BatchSize, config.Watch = max(1, size/10), 0
	next.Job.Update = &config
	if err := s.change("it is updated, a tenth of it at a time", []fsm.Event{{Updated: &next}}, func(s *fsm.State) bool {
		updates := s.Jobs[key].RecentUpdates
		return len(updates) > 0 && updates[0].Status == fsm.RolledForward
	}); err != nil {
		return err
	}
	return s.kill(key)
}

// drain takes one percent of the hosts out of service, and uses them again.
func (s *scenario) drain() error {
	hosts, draining := []string{}, map[string]bool{}
	for _, a := range s.cluster.agents[s.options.agents-max(1, s.options.agents/100):] {
		hosts, draining[a.Host] = append(hosts, a.Host), true
	}
	tasks := 0
	for _, t := range s.cluster.tasks {
		if draining[t.on.Host] {
			tasks++
		}
	}
	if err := s.measure(fmt.Sprintf("%d machines are drained: %d tasks move", len(hosts), tasks), func() error {
		if _, err := s.record([]fsm.Event{{At: s.now, Drained: &fsm.Drained{Hosts: hosts, Timeout: task.Duration(time.Hour)}}}); err != nil {
			return err
		}
		return s.run(func(state *fsm.State) bool {
			for _, t := range state.Tasks {
				if draining[t.Host] && t.Status.Active() {
					return false
				}
			}
			return s.allRunning(state)
		})
	}); err != nil {
		return err
	}
	_, err := s.record([]fsm.Event{{At: s.now, Activated: &fsm.Activated{Hosts: hosts}}})
	return err
}

// loseAgents removes one percent of the agents with their tasks.
func (s *scenario) loseAgents() error {
	lost := max(1, s.options.agents/100)
	tasks := s.removeAgents(lost)
	if err := s.measure(fmt.Sprintf("%d agents are lost: %d tasks are replaced", lost, tasks), func() error {
		return s.run(allPlaced)
	}); err != nil {
		return err
	}
	return s.run(s.allRunning)
}

// removeAgents makes the first n agents unreachable, and returns the number of their tasks.
func (s *scenario) removeAgents(n int) int {
	rescinded, tasks := s.lose(s.now, n)
	s.store.View(func(*fsm.State) {
		for _, offer := range rescinded {
			s.leader.Rescind(offer)
		}
		for _, a := range s.cluster.agents[:n] {
			s.leader.AgentLost(s.now, a.ID)
			if s.agentLog != nil {
				s.agentLog.Lost(a.ID, s.leader.AgentHost(a.ID))
			}
		}
	})
	return tasks
}

// idle advances the time by an hour, in which offers are held and declined, and the
// scheduler asks the master for the states of all tasks.
func (s *scenario) idle() error {
	end := s.now.Add(time.Hour)
	return s.measure("an hour passes in which nothing happens", func() error {
		return s.run(func(*fsm.State) bool { return !s.now.Before(end) })
	})
}

// restart ends the only node and starts it again.
func (s *scenario) restart() error {
	return s.measure("the scheduler is started again, and decides", func() error {
		if err := s.store.Close(); err != nil {
			return err
		}
		node, err := store.Open(s.config)
		if err != nil {
			return err
		}
		if err := s.lead(node); err != nil {
			return err
		}
		_, err = s.step()
		return err
	})
}

// killLeader starts three nodes with the current state and kills the leader.
func (s *scenario) killLeader() error {
	backup := filepath.Join(s.dir, "backup")
	if err := s.measure("the state is written into a backup", func() error {
		f, err := os.Create(backup)
		if err != nil {
			return err
		}
		return errors.Join(s.store.Backup(f), f.Close())
	}); err != nil {
		return err
	}
	took, err := failover(s.options, backup)
	if err != nil {
		return fmt.Errorf("kill the leader of three nodes: %w", err)
	}
	fmt.Printf("%-48s %9.2fs\n", "the leader of three is killed: another decides", took.Seconds())
	return nil
}

// allRunning reports whether all wanted tasks are running, and no others.
func (s *scenario) allRunning(state *fsm.State) bool {
	run := 0
	for _, t := range state.Tasks {
		switch {
		case t.Status == fsm.TaskRunning:
			run++
		case t.Status.Active():
			return false
		}
	}
	return run == s.options.tasks
}

// allPlaced reports whether no task waits for an agent.
func allPlaced(state *fsm.State) bool {
	for _, t := range state.Tasks {
		if t.Status == fsm.TaskPending || t.Status == fsm.TaskThrottled {
			return false
		}
	}
	return true
}
