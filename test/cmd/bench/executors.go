package main

import (
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// These measurements use idle executors: each has one sleeping process without checks.
const (
	oneExecutor   = "memory, an executor with 1 process"
	idleExecutors = "idle, 50 executors with 1 process each"
	allOfACore    = "dewar, all, of a core over 60 s"
)

// executorCount returns the number of executors in idleExecutors, or fewer with -quick.
func (b *bench) executorCount() int {
	if b.quick {
		return 5
	}
	return 50
}

// executorProcs are the programs of one container.
var executorProcs = []string{"dewar-shim", "dewar-executor"}

// populate starts n tasks.
func (c *mesosCluster) populate(n int) error {
	for range n {
		info, err := c.sleeper()
		if err != nil {
			return err
		}
		if _, err := c.launch(info); err != nil {
			return err
		}
		if err := c.waitRunning(1); err != nil {
			return err
		}
	}
	return nil
}

// measureExecutor measures the memory of a single executor.
func measureExecutor(b *bench) ([]Row, error) {
	rows := newRows("MB", dewarRow, "dewar, own", "shim, own", "supervisor, own")
	for range min(b.times, 3) {
		values, err := b.withMesosCluster(1, func() ([]float64, error) {
			all, allErr := readMemory(b.markedPids(executorProcs)...)
			shim, shimErr := readMemory(b.markedPids(executorProcs[:1])...)
			return []float64{all.pss, all.own, shim.own, all.own - shim.own}, errors.Join(allErr, shimErr)
		})
		if err != nil {
			return nil, err
		}
		for i, v := range values {
			rows[i].Values = append(rows[i].Values, v)
		}
	}
	return rows, nil
}

// measureIdleExecutors measures many executors for a minute. It begins late enough:
// the last internal timer of an executor, its response timeout, ends about 15 s
// after its launch.
func measureIdleExecutors(b *bench) ([]Row, error) {
	rows := append(newRows("%", allOfACore), Row{By: "context switches a minute, of each", Unit: "switches"})
	rows = append(rows, newRows("MB", "memory, of each", "memory, of each, own")...)
	n := b.executorCount()
	values, err := b.withMesosCluster(n, func() ([]float64, error) {
		time.Sleep(3 * b.settleTime())
		pids := b.markedPids(executorProcs)
		if len(pids) != 2*n {
			return nil, fmt.Errorf("want 2 processes for each of %d executors, found %d in total", n, len(pids))
		}
		start := time.Now()
		used, usedErr := processCPUTime(pids...)
		before, beforeErr := readCPUUse(pids...)
		time.Sleep(12 * b.settleTime())
		usedAfter, usedAfterErr := processCPUTime(pids...)
		after, afterErr := readCPUUse(pids...)
		span := time.Since(start)
		w, memoryErr := readMemory(pids...)
		return []float64{
			100 * float64(usedAfter-used) / float64(span),
			after.minus(before).switches / float64(n) / span.Minutes(),
			w.pss / float64(n), w.own / float64(n),
		}, errors.Join(usedErr, beforeErr, usedAfterErr, afterErr, memoryErr)
	})
	for i := range values {
		rows[i].Values = values[i : i+1]
	}
	return rows, err
}

// withMesosCluster calls measure while n tasks sleep on a small Mesos cluster.
func (b *bench) withMesosCluster(n int, measure func() ([]float64, error)) (values []float64, err error) {
	l, err := b.startMesosCluster(cgroup.Location{})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, l.close()) }()
	if err := l.populate(n); err != nil {
		return nil, err
	}
	time.Sleep(b.settleTime())
	values, err = measure()
	for i := range n {
		err = errors.Join(err, l.killTask(l.name(i+1)))
	}
	return values, err
}

// processCPUTime returns the CPU time of processes in nanoseconds: ticks are too coarse
// for idle processes.
func processCPUTime(pids ...int) (sum time.Duration, err error) {
	for _, pid := range pids {
		var t unix.Timespec
		clock := int32(^pid)<<3 | 2 // clock_getcpuclockid(3)
		if err := unix.ClockGettime(clock, &t); err != nil {
			return 0, fmt.Errorf("read the processor time of process %d: %w", pid, err)
		}
		sum += time.Duration(t.Nano())
	}
	return sum, nil
}
