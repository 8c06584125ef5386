package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/test/support/hostinfo"
)

// clusterMetric is a result of runWorkload.
type clusterMetric struct {
	name, unit string
	mesosOnly  bool // it has a meaning only for Dewar on a real Mesos
}

// appliesTo reports whether a contestant has a row for the metric.
func (m clusterMetric) appliesTo(c contestant) bool { return !m.mesosOnly || c.Mesos != "" }

// of returns the name of a contestant's row.
func (m clusterMetric) of(contestant string) string { return m.name + ": " + contestant }

// The indexes of clusterMetrics.
const (
	submitOne = iota
	submitMany
	rollingUpdate
	crashRestart
	memoryPerTask
	memoryEmpty
	idleCPU
	shareOne
	shareMany
)

var clusterMetrics = [...]clusterMetric{
	submitOne:     {name: "Submit a service, until its process runs", unit: "ms"},
	submitMany:    {name: "The same with 50 instances", unit: "s"},
	rollingUpdate: {name: "Rolling update of 10 instances", unit: "s"},
	crashRestart:  {name: "Restart after a crash", unit: "ms"},
	memoryPerTask: {name: "Memory per task, at 50 tasks", unit: "MB"},
	memoryEmpty:   {name: "Memory without tasks", unit: "MB"},
	idleCPU:       {name: "Idle CPU with 50 tasks, of a core", unit: "%"},
	shareOne:      {name: "Dewar's share of the CPU time of a submit", unit: "%", mesosOnly: true},
	shareMany:     {name: "Dewar's share with 50 instances", unit: "%", mesosOnly: true},
}

// workload is one run of a contestant. This process is the first of the run's PID namespace.
type workload struct {
	orchestrator
	dir    string
	fifo   *os.File // each instance writes its PID here when it starts
	starts *bufio.Reader
	values [len(clusterMetrics)]float64

	daemons int // number of overheadPids without tasks

	repeats, rolled, many int           // short measurements, and instances of the two larger services
	pause                 time.Duration // between steps
}

// runWorkload starts a cluster and returns its clusterMetrics.
func runWorkload(c contestant) (values []float64, err error) {
	w := &workload{dir: c.Dir, repeats: 5, rolled: 10, many: 50, pause: 500 * time.Millisecond}
	if c.Quick {
		w = &workload{dir: c.Dir, repeats: 1, rolled: 1, many: 2, pause: 10 * time.Millisecond}
	}
	fifo := filepath.Join(c.Dir, "starts")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		return nil, err
	}
	if w.fifo, err = os.OpenFile(fifo, os.O_RDWR, 0); err != nil {
		return nil, err
	}
	w.starts = bufio.NewReader(w.fifo)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, func() { w.fifo.Close() })

	start := startDewarCluster
	if c.Nomad != "" {
		start = startNomad
	}
	if w.orchestrator, err = start(c); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, w.close()) }()
	time.Sleep(4 * w.pause)
	w.daemons = len(overheadPids())
	if w.values[memoryEmpty], err = overheadMemory(); err != nil {
		return nil, err
	}
	for _, step := range []func() error{w.measureSubmit, w.measureUpdate, w.measureMany} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	return w.values[:], nil
}

func (w *workload) measureSubmit() error {
	var samples, shares []float64
	for i := range w.repeats {
		name := fmt.Sprint("single", i)
		result, err := w.deploy(w.create, name, 1, "v1")
		if err != nil {
			return err
		}
		samples = append(samples, result.elapsed.Seconds()*1000)
		shares = append(shares, result.share)
		if err := w.stop(name); err != nil {
			return err
		}
	}
	w.values[submitOne] = quantile(samples, 0.5)
	w.values[shareOne] = quantile(shares, 0.5)
	return nil
}

func (w *workload) measureUpdate() error {
	if _, err := w.deploy(w.create, "rolled", w.rolled, "v1"); err != nil {
		return err
	}
	time.Sleep(6 * w.pause) // Nomad's first deployment has a watch too
	result, err := w.deploy(w.update, "rolled", w.rolled, "v2")
	if err != nil {
		return err
	}
	w.values[rollingUpdate] = result.elapsed.Seconds()
	return w.stop("rolled")
}

// measureMany makes the measurements that require the largest service.
func (w *workload) measureMany() error {
	result, err := w.deploy(w.create, "many", w.many, "v1")
	if err != nil {
		return err
	}
	w.values[submitMany] = result.elapsed.Seconds()
	w.values[shareMany] = result.share
	time.Sleep(20 * w.pause)
	if w.values[idleCPU], err = overheadCPU(32 * w.pause); err != nil { // a multiple of the intervals of disk.Watch
		return err
	}
	total, err := overheadMemory()
	if err != nil {
		return err
	}
	w.values[memoryPerTask] = (total - w.values[memoryEmpty]) / float64(w.many)

	var samples []float64
	for _, pid := range result.pids[:w.repeats] {
		start := time.Now()
		if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
			return err
		}
		if _, err := w.awaitStarts(1); err != nil {
			return err
		}
		samples = append(samples, time.Since(start).Seconds()*1000)
		time.Sleep(w.pause / 5)
	}
	w.values[crashRestart] = quantile(samples, 0.5)
	return w.stop("many")
}

// deployment is the result of deploy.
type deployment struct {
	elapsed time.Duration // from the start of the CLI until all instances run
	pids    []int         // of the instances
	share   float64       // see dewarShare
}

// deploy submits a service, and waits until all its instances run.
func (w *workload) deploy(submit func(file string) *exec.Cmd, name string, instances int, version string) (deployment, error) {
	file := filepath.Join(w.dir, "job.json")
	cmdline := fmt.Sprintf("echo $$ >%s; exec sleep 3600 # %s", w.fifo.Name(), version)
	if err := os.WriteFile(file, []byte(w.jobFile(service{name, instances, cmdline})), 0o644); err != nil {
		return deployment{}, err
	}
	cli := submit(file)
	before := readProcessTimes()
	start := time.Now()
	if _, err := timed(cli); err != nil {
		return deployment{}, err
	}
	pids, err := w.awaitStarts(instances)
	elapsed := time.Since(start)
	cliTime := cli.ProcessState.UserTime() + cli.ProcessState.SystemTime()
	return deployment{elapsed: elapsed, pids: pids, share: dewarShare(before, readProcessTimes(), cliTime)}, err
}

// awaitStarts returns the PIDs of the next n instances that start.
func (w *workload) awaitStarts(n int) ([]int, error) {
	pids := make([]int, n)
	for i := range pids {
		err := w.fifo.SetReadDeadline(time.Now().Add(waitTimeout))
		if err == nil {
			_, err = fmt.Fscanln(w.starts, &pids[i])
		}
		if err != nil {
			return nil, fmt.Errorf("wait for start %d of %d: %w", i+1, n, err)
		}
	}
	return pids, nil
}

// stop removes a service. It waits until its processes have exited, and also those that
// supervised them, so that no system is still cleaning up during the next measurement.
func (w *workload) stop(name string) error {
	time.Sleep(w.pause / 5) // until the last instance has executed sleep
	if _, err := timed(w.remove(name)); err != nil {
		return err
	}
	err := waitFor("the instances of "+name+" have exited", waitTimeout, func() bool {
		time.Sleep(20 * time.Millisecond)
		return !slices.ContainsFunc(allPids(), isInstance) && len(overheadPids()) <= w.daemons
	})
	time.Sleep(w.pause)
	return err
}

// commandLine returns the NUL-terminated arguments of a process, or "" if it has exited.
func commandLine(pid int) string { return hostinfo.FirstLine(fmt.Sprintf("/proc/%d/cmdline", pid)) }

func isInstance(pid int) bool { return commandLine(pid) == "sleep\x003600\x00" }

// overheadPids returns the live processes of the namespace, except this one and the instances.
func overheadPids() []int {
	return slices.DeleteFunc(allPids(), func(pid int) bool {
		return commandLine(pid) == "" || pid == os.Getpid() || isInstance(pid)
	})
}

// overheadMemory returns the PSS of the overheadPids in MB.
func overheadMemory() (float64, error) {
	usage, err := readMemory(overheadPids()...)
	return usage.pss, err
}

// overheadCPU returns the percentage of a core that the overheadPids use in the next interval.
func overheadCPU(interval time.Duration) (float64, error) {
	pids := overheadPids()
	before, beforeErr := processCPUTime(pids...)
	time.Sleep(interval)
	after, afterErr := processCPUTime(pids...)
	return 100 * float64(after-before) / float64(interval), errors.Join(beforeErr, afterErr)
}
