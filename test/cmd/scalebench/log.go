package main

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/scheduler/eventlog"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/store"
)

// logModes are the ways in which a loss of agents is measured. The first is the baseline.
var logModes = []string{"no log", "text", "JSON"}

// lossCost is the result of one loss of agents.
type lossCost struct{ elapsed, cpu time.Duration }

// compareLogs measures how much the scheduler's log adds to the loss of a tenth of the agents, until
// all replacements run and the log is in its file. Every measurement starts from a copy of the same
// store, and the modes take turns at going first.
func compareLogs(o options) error {
	var filled *scenario
	fill := func(s *scenario) error {
		filled = s
		if err := s.fill(); err != nil {
			return err
		}
		return s.store.Snapshot()
	}
	if err := runScenario(o, fill); err != nil {
		return err
	}
	costs := map[string][]lossCost{}
	for round := range o.rounds {
		for i := range logModes {
			mode := logModes[(round+i)%len(logModes)]
			cost, err := measureLoss(filled, mode)
			if err != nil {
				return err
			}
			costs[mode] = append(costs[mode], cost)
		}
	}
	for _, mode := range logModes[1:] {
		var elapsed, cpu []float64 // ratios within a round, which cancel slow changes of the host's load
		for round, cost := range costs[mode] {
			baseline := costs[logModes[0]][round]
			elapsed = append(elapsed, cost.elapsed.Seconds()/baseline.elapsed.Seconds())
			cpu = append(cpu, cost.cpu.Seconds()/baseline.cpu.Seconds())
		}
		fmt.Printf("  %s against no log, median of %d rounds: %.3f times the time, %.3f times the CPU time\n", mode, o.rounds, median(elapsed), median(cpu))
	}
	return nil
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// measureLoss loses a tenth of the agents in a copy of a scenario.
func measureLoss(original *scenario, mode string) (cost lossCost, err error) {
	s, err := original.copy()
	if err != nil {
		return cost, err
	}
	defer func() { err = errors.Join(err, s.store.Close(), os.RemoveAll(s.config.Dir)) }()
	file, err := os.Create(filepath.Join(s.config.Dir, "stderr"))
	if err != nil {
		return cost, err
	}
	defer file.Close()
	flush := func() {}
	if mode != logModes[0] {
		log := &logging.Log{Program: "dewar-scheduler", Timestamps: true, JSON: mode == "JSON"}
		logger := log.Open(file, slog.String("node", "scheduler1"))
		s.agentLog = eventlog.NewAgents(logger)
		stop := eventlog.Start(s.store, logger)
		flush = func() {
			stop()
			log.Close()
		}
	}
	agents, tasks := max(1, s.options.agents/10), 0
	runtime.GC()
	start, cpuBefore := time.Now(), cpuTime(unix.CLOCK_PROCESS_CPUTIME_ID)
	err = s.measure(fmt.Sprintf("%d agents are lost and replaced: %s", agents, mode), func() error {
		defer flush()
		tasks = s.removeAgents(agents)
		return s.run(s.isQuiet)
	})
	cost = lossCost{elapsed: time.Since(start), cpu: cpuTime(unix.CLOCK_PROCESS_CPUTIME_ID) - cpuBefore}
	if err == nil && mode != logModes[0] {
		err = checkLog(file.Name(), agents, tasks)
	}
	return cost, errors.Join(err, s.check())
}

// isQuiet reports whether all tasks are placed and have sent their last report. Unlike allRunning, it
// does not scan the state, which would add to the baseline.
func (s *scenario) isQuiet(*fsm.State) bool {
	return len(s.cluster.tasks) == s.options.tasks && len(s.reports) == 0
}

// copy returns a scenario with a copy of the closed store of s, and a new master that runs the same
// tasks. Its leader has reconciled them, and has seen an offer of each agent.
func (s *scenario) copy() (*scenario, error) {
	c := &scenario{options: s.options, scheduler: &scheduler{cluster: newCluster(s.options.agents, s.now), now: s.now}}
	c.config.Dir = filepath.Join(s.dir, "copy")
	if err := os.CopyFS(c.config.Dir, os.DirFS(s.config.Dir)); err != nil {
		return nil, err
	}
	node, err := store.Open(c.config)
	if err != nil {
		return nil, err
	}
	if err := c.lead(node); err != nil {
		return nil, err
	}
	node.View(func(state *fsm.State) {
		for _, t := range state.Tasks {
			err = errors.Join(err, c.start(leader.Launched{Task: t, Config: state.Config(t)}, c.byID[t.Agent]))
		}
	})
	end := c.now.Add(time.Minute)
	return c, errors.Join(err, c.run(func(*fsm.State) bool { return !c.now.Before(end) }))
}

// checkLog verifies that a log has each agent, each lost task, each replacement and its readiness, and nothing else.
func checkLog(path string, agents, tasks int) error {
	log, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	for text, want := range map[string]int{": lost (agent ": agents, " LOST on ": tasks, " RUNNING on ": tasks, " READY on ": tasks, "\n": agents + 3*tasks} {
		if got := bytes.Count(log, []byte(text)); got != want {
			return fmt.Errorf("the log has %q %d times, want %d", text, got, want)
		}
	}
	fmt.Printf("  %d records, %d kB\n", agents+3*tasks, len(log)>>10)
	return nil
}
