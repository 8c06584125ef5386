package taskview

import (
	"fmt"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

// This file describes kills that fail no run and no check, but may have lost requests or data.

// ForcedStop is a machine.ForcedStop with its fix.
type ForcedStop struct {
	Process string
	At      time.Time // when the time ran out
	Problem
}

// ForcedStops returns the forced stops among the last exited runs of a task's processes.
func ForcedStops(v *taskdir.View) (stops []ForcedStop) {
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		if stop, ok := LastExitedRun(p).ForcedStop(p.Name); ok {
			stops = append(stops, newForcedStop(v, p.Name, stop))
		}
	}
	return stops
}

func newForcedStop(v *taskdir.View, process string, stop machine.ForcedStop) ForcedStop {
	timeout := Definition(v, process).StopTimeout
	s := ForcedStop{Process: process, At: time.Unix(0, stop.At.Wall).Add(stop.Allowed())}
	s.Text = stop.Describe()
	s.Fix = "set stop_signal to the signal on which it exits, or raise stop_timeout"
	taskIsEnding := stop.Cause == machine.CauseKill || stop.Cause == machine.CauseCleanup
	if taskIsEnding && stop.Allowed()+machine.StopPrecision < time.Duration(timeout) {
		s.Fix = fmt.Sprintf("set stop_signal to the signal on which it exits, or raise finalization_wait or --grace, which cut its stop_timeout (%s) short", timeout)
	}
	return s
}

// DescribeSurvivedOOM describes the last OOM kill after which a run of a process continued.
func DescribeSurvivedOOM(process string, kill *machine.SurvivedOOM, now time.Time) string {
	age := format.Duration(now.Sub(time.Unix(0, kill.At.Wall)))
	return fmt.Sprintf("a child process of %s was killed %s ago: %s", process, age, DescribeOOM(&kill.OOM))
}

// SurvivedOOMs describes the OOM kills in the live runs of a task.
func (s Status) SurvivedOOMs(now time.Time) (notes []string) {
	for i := range s.Processes {
		p := &s.Processes[i]
		if run := p.Last(); run != nil && run.Live() && run.OOMKilled != nil {
			notes = append(notes, DescribeSurvivedOOM(p.Name, run.OOMKilled, now))
		}
	}
	return notes
}

// ChildKill is an OOM kill that a run of a process has survived.
type ChildKill struct {
	Process string
	OOM     *machine.OOM
}

// String omits the age of the kill, so that it can be stored.
func (k ChildKill) String() string {
	return fmt.Sprintf("a child process of %s was killed: %s", k.Process, DescribeOOM(k.OOM))
}

// ChildKills returns at most one kill for each process. It looks at the last run and, because a check may
// just have restarted the process, at the last exited one.
func ChildKills(v *taskdir.View) (kills []ChildKill) {
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		for _, run := range []*machine.Run{p.Last(), LastExitedRun(p)} {
			if run != nil && run.OOMKilled != nil && run.OOM == nil {
				kills = append(kills, ChildKill{Process: p.Name, OOM: &run.OOMKilled.OOM})
				break
			}
		}
	}
	return kills
}
