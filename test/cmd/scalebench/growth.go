package main

import (
	"fmt"
	"runtime"
	"slices"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/task"
)

// compareUpdates compares o.updates updates of one job with a tenth as many.
func compareUpdates(o options) error {
	o.agents, o.jobs, o.tasks = 10, 1, 1
	var cpu [2]time.Duration
	for i, count := range []int{o.updates / 10, o.updates} {
		err := runScenario(o, func(s *scenario) error {
			err := s.updateRepeatedly(count)
			cpu[i] = s.lastCPU
			return err
		})
		if err != nil {
			return err
		}
	}
	printRatio(fmt.Sprintf("%d updates against %d", o.updates, o.updates/10), cpu[1], cpu[0])
	return nil
}

// updateRepeatedly updates a service with one instance count times. The terminated tasks stay
// in the history, so the job keeps every revision.
func (s *scenario) updateRepeatedly(count int) error {
	created := s.newService("updated", 1)
	if err := s.place(created); err != nil {
		return err
	}
	key, config := fsm.KeyOf(&created.Job), task.DefaultUpdateConfig()
	config.Watch = 0
	runtime.GC()
	return s.measure(fmt.Sprintf("one job is updated %d times", count), func() error {
		for i := range count {
			process := created.Job.Task.Processes[0]
			process.Cmdline += fmt.Sprint(" --version ", i)
			next := fsm.Updated{Job: created.Job, Ports: created.Ports, Paced: true}
			next.Job.Update = &config
			next.Job.Task.Processes = []task.Process{process}
			if _, err := s.record([]fsm.Event{{At: s.now, Updated: &next}}); err != nil {
				return err
			}
			if err := s.run(func(state *fsm.State) bool { return state.Jobs[key].Revision == i+2 }); err != nil {
				return err
			}
		}
		return nil
	})
}

// compareDrains compares draining and activating o.hosts hosts with a tenth as many.
func compareDrains(o options) error {
	var drain, activate [2]time.Duration
	for i, hosts := range []int{o.hosts / 10, o.hosts} {
		o.agents, o.jobs, o.tasks = hosts, 7, max(7, hosts/10)
		err := runScenario(o, (*scenario).fillQuietly, func(s *scenario) (err error) {
			drain[i], activate[i], err = s.drainAll()
			return err
		})
		if err != nil {
			return err
		}
	}
	printRatio(fmt.Sprintf("draining %d hosts against %d", o.hosts, o.hosts/10), drain[1], drain[0])
	printRatio("activating them", activate[1], activate[0])
	return nil
}

// fillQuietly places all tasks without measuring that.
func (s *scenario) fillQuietly() error {
	events := jobs(s.options)
	for i := range events {
		events[i].At = s.now
	}
	if _, err := s.record(events); err != nil {
		return err
	}
	return s.run(s.allRunning)
}

// drainRequests is the number of requests for all hosts. The API accepts 20,000 hosts in one.
const drainRequests = 4

// drainAll drains every host, and activates them again. It returns the CPU time of each step,
// including the decisions that follow. The jobs' sla_policy keeps most tasks running, because
// they have nowhere to go.
func (s *scenario) drainAll() (drain, activate time.Duration, err error) {
	svc, err := service.New(service.Config{Store: s.store, Loop: service.Loop{Hosts: s.leader.AgentHosts}})
	if err != nil {
		return 0, 0, err
	}
	admin := service.Caller{Principal: service.Principal{Name: "sim", Role: service.Admin}}
	var hosts []string
	for _, a := range s.cluster.agents {
		hosts = append(hosts, a.Host)
	}
	batches := slices.Chunk(hosts, (len(hosts)+drainRequests-1)/drainRequests)
	runtime.GC()
	err = s.measure(fmt.Sprintf("all %d hosts are drained", len(hosts)), func() error {
		for batch := range batches {
			if _, err := svc.Drain(background, admin, v1.Maintenance{Hosts: batch}); err != nil {
				return err
			}
		}
		end := s.now.Add(time.Second)
		return s.run(func(*fsm.State) bool { return !s.now.Before(end) })
	})
	if err != nil {
		return 0, 0, err
	}
	drain = s.lastCPU
	runtime.GC()
	err = s.measure("they are activated", func() error {
		for batch := range batches {
			if _, err := svc.Activate(background, admin, v1.Activation{Hosts: batch}); err != nil {
				return err
			}
		}
		return s.run(s.allRunning)
	})
	return drain, s.lastCPU, err
}

// printRatio prints how many times as much CPU time the larger of two runs used.
func printRatio(what string, large, small time.Duration) {
	fmt.Printf("%s: %.1f times the CPU time\n", what, float64(large)/float64(small))
}
