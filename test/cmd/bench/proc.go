package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/hostinfo"
)

// allPids returns the pids in /proc.
func allPids() []int {
	dirs, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	var pids []int
	for _, dir := range dirs {
		if pid, err := strconv.Atoi(filepath.Base(dir)); err == nil {
			pids = append(pids, pid)
		}
	}
	return pids
}

// markedPids returns the pids of live processes with the bench's mark in their environment
// and, unless names is nil, with one of these names.
func (b *bench) markedPids(names []string) []int {
	var found []int
	for _, pid := range allPids() {
		dir := fmt.Sprint("/proc/", pid)
		environ, err := os.ReadFile(dir + "/environ")
		if err != nil || !slices.ContainsFunc(bytes.Split(environ, []byte{0}), func(e []byte) bool { return string(e) == b.markerEnv }) {
			continue
		}
		if pid != os.Getpid() && (names == nil || slices.Contains(names, hostinfo.FirstLine(dir+"/comm"))) {
			found = append(found, pid)
		}
	}
	return found
}

// memoryUsage is memory in MB.
type memoryUsage struct {
	pss float64 // private memory, and a proportional part of shared memory
	own float64 // private anonymous memory
}

func (u memoryUsage) plus(v memoryUsage) memoryUsage {
	return memoryUsage{u.pss + v.pss, u.own + v.own}
}

func readMemory(pids ...int) (memoryUsage, error) {
	var sum memoryUsage
	for _, pid := range pids {
		file := fmt.Sprintf("/proc/%d/smaps_rollup", pid)
		pss, err := kilobytes(file, "Pss")
		if err != nil {
			return memoryUsage{}, err
		}
		anon, err := kilobytes(file, "Pss_Anon")
		if err != nil {
			return memoryUsage{}, err
		}
		sum = sum.plus(memoryUsage{pss / 1024, anon / 1024})
	}
	return sum, nil
}

func kilobytes(file, name string) (float64, error) {
	text := hostinfo.Field(file, name)
	kb, err := strconv.ParseFloat(strings.TrimSuffix(text, " kB"), 64)
	if err != nil {
		return 0, fmt.Errorf("read %s of %s: %q is not a size", name, file, text)
	}
	return kb, nil
}

// cpuUse is the work that processes have done so far.
type cpuUse struct {
	ticks    float64 // of CPU, 10 ms each
	switches float64 // context switches of all threads, voluntary or not
}

func readCPUUse(pids ...int) (cpuUse, error) {
	var sum cpuUse
	for _, pid := range pids {
		_, after, ok := strings.Cut(hostinfo.FirstLine(fmt.Sprintf("/proc/%d/stat", pid)), ") ")
		fields := strings.Fields(after)
		if !ok || len(fields) < 13 {
			return cpuUse{}, fmt.Errorf("read the state of process %d: no such process", pid)
		}
		for _, text := range fields[11:13] { // utime and stime; see proc(5)
			ticks, err := strconv.ParseFloat(text, 64)
			if err != nil {
				return cpuUse{}, err
			}
			sum.ticks += ticks
		}
		switches, err := switchesOf(pid)
		if err != nil {
			return cpuUse{}, err
		}
		sum.switches += switches
	}
	return sum, nil
}

func switchesOf(pid int) (float64, error) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	if err != nil {
		return 0, err
	}
	var sum float64
	for _, status := range threads {
		for _, name := range []string{"voluntary_ctxt_switches", "nonvoluntary_ctxt_switches"} {
			n, err := strconv.ParseFloat(hostinfo.Field(status, name), 64)
			if err != nil {
				return 0, fmt.Errorf("read %s of %s: %w", name, status, err)
			}
			sum += n
		}
	}
	return sum, nil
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
