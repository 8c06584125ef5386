package main

import (
	"context"
	"fmt"
	"runtime/pprof"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/hostinfo"
)

// measure runs work and prints a line with its cost. In a profile, the label "step" selects
// the work and the goroutines that it starts.
func (s *scheduler) measure(what string, work func() error) error {
	start, before, events := time.Now(), cpuTime(unix.CLOCK_PROCESS_CPUTIME_ID), s.events
	var err error
	pprof.Do(background, pprof.Labels("step", what), func(context.Context) { err = work() })
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	s.lastCPU = cpuTime(unix.CLOCK_PROCESS_CPUTIME_ID) - before
	fmt.Printf("%-48s %9.2fs %9.2fs %10d %10s\n", what,
		time.Since(start).Seconds(), s.lastCPU.Seconds(), s.events-events, peakMemory())
	return nil
}

// cpuTime returns the CPU time of this process or thread, depending on the kernel's
// clock.
func cpuTime(clock int32) time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(clock, &t); err != nil {
		return 0
	}
	return time.Duration(t.Nano())
}

// peakMemory returns the maximum amount of memory that this process has used.
func peakMemory() string {
	return strings.ReplaceAll(hostinfo.Field("/proc/self/status", "VmHWM"), " ", "")
}
