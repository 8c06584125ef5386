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

// many returns the number of executors in idleExecutors, or fewer with -quick.
func (b *bench) many() int {
	if b.quick {
		return 5
	}
	return 50
}

// executors are the programs of one container.
var executors = []string{"dewar-shim", "dewar-executor"}

// populate starts n tasks.
func (l *mesosCluster) populate(n int) error {
	for range n {
		info, err := l.sleeper()
		if err != nil {
			return err
		}
		if _, err := l.launch(info); err != nil {
			return err
		}
		if err := l.running(1); err != nil {
			return err
		}
	}
	return nil
}

// measureExecutor measures the memory of a single executor.
func measureExecutor(b *bench) ([]Row, error) {
	rows := newRows("MB", ours, "dewar, own", "shim, own", "supervisor, own")
	for range min(b.times, 3) {
		values, err := b.inLand(1, func() ([]float64, error) {
			all, err1 := weigh(b.marked(executors)...)
			shim, err2 := weigh(b.marked(executors[:1])...)
			return []float64{all.pss, all.own, shim.own, all.own - shim.own}, errors.Join(err1, err2)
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
// the last internal timer of an executor, its timeout for answers, ends about 15 s
// after its launch.
func measureIdleExecutors(b *bench) ([]Row, error) {
	rows := append(newRows("%", allOfACore), Row{By: "context switches a minute, of each", Unit: "switches"})
	rows = append(rows, newRows("MB", "memory, of each", "memory, of each, own")...)
	many := b.many()
	values, err := b.inLand(many, func() ([]float64, error) {
		time.Sleep(3 * b.settle())
		pids := b.marked(executors)
		if len(pids) != 2*many {
			return nil, fmt.Errorf("of %d executors there are %d programs", many, len(pids))
		}
		begun := time.Now()
		used, err1 := processorTime(pids...)
		before, err2 := readEffort(pids...)
		time.Sleep(12 * b.settle())
		usedThen, err3 := processorTime(pids...)
		after, err4 := readEffort(pids...)
		span := time.Since(begun)
		w, err5 := weigh(pids...)
		return []float64{
			100 * float64(usedThen-used) / float64(span),
			after.minus(before).switches / float64(many) / span.Minutes(),
			w.pss / float64(many), w.own / float64(many),
		}, errors.Join(err1, err2, err3, err4, err5)
	})
	for i := range values {
		rows[i].Values = values[i : i+1]
	}
	return rows, err
}

// inLand calls measure while n tasks sleep on a small Mesos cluster.
func (b *bench) inLand(n int, measure func() ([]float64, error)) (values []float64, err error) {
	l, err := b.found(cgroup.Place{})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, l.close()) }()
	if err := l.populate(n); err != nil {
		return nil, err
	}
	time.Sleep(b.settle())
	values, err = measure()
	for i := range n {
		err = errors.Join(err, l.end(l.name(i+1)))
	}
	return values, err
}

// processorTime returns the CPU time of processes in nanoseconds: ticks are too coarse
// for idle processes.
func processorTime(pids ...int) (sum time.Duration, err error) {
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
