package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// processTime is the CPU time that a process has used so far.
type processTime struct {
	program string // base name of its executable
	used    time.Duration
}

// readProcessTimes returns the CPU times of the overheadPids, by PID. It skips those that exit meanwhile.
func readProcessTimes() map[int]processTime {
	times := map[int]processTime{}
	for _, pid := range overheadPids() {
		executable, linkErr := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
		used, timeErr := processCPUTime(pid)
		if linkErr == nil && timeErr == nil {
			times[pid] = processTime{program: filepath.Base(executable), used: used}
		}
	}
	return times
}

// dewarShare returns the percentage that Dewar's programs have of the CPU time that they and Mesos' have
// used between two readings. cli is the time of the CLI, which has exited by then.
func dewarShare(before, after map[int]processTime, cli time.Duration) float64 {
	dewar := cli
	var mesos time.Duration
	for pid, process := range after {
		used := process.used - before[pid].used
		switch {
		case strings.HasPrefix(process.program, "dewar"):
			dewar += used
		case strings.HasPrefix(process.program, "mesos-"):
			mesos += used
		}
	}
	if dewar+mesos == 0 {
		return 0
	}
	return 100 * float64(dewar) / float64(dewar+mesos)
}
