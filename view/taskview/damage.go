package taskview

import (
	"fmt"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

// This file describes kills that fail no run and no check, but may have lost requests or data.

// ForcedStop is a stop that ran out of time and ended with SIGKILL.
type ForcedStop struct {
	Process string
	At      time.Time // when the time ran out
	Problem
}

// ForcedStops returns the forced stops among the last exited runs of a task's processes.
func ForcedStops(v *taskdir.View) (stops []ForcedStop) {
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		switch run := LastExitedRun(p); {
		case run == nil:
		case stopTimedOut(run):
			stops = append(stops, newForcedStop(v, p.Name, p.Name, run.Stop))
		case run.OrphanStop != nil && run.OrphanKill == machine.CauseTimeout:
			stops = append(stops, newForcedStop(v, p.Name, "a child process of "+p.Name, run.OrphanStop))
		}
	}
	return stops
}

// stopTimedOut reports whether an exited run was killed because it outlasted its stop signal.
func stopTimedOut(r *machine.Run) bool {
	if r.Stop == nil || r.Stop.Signal.Number() == int(syscall.SIGKILL) {
		return false
	}
	if r.Kill == machine.CauseTimeout {
		return true
	}
	// At the task's stop deadline, all runs are killed together, without a record for each. The
	// signal describes only the main process, which may be a shell that died of the stop signal.
	return r.Signal != 0 && r.Ended.Boot >= r.Stop.Deadline
}

func newForcedStop(v *taskdir.View, process, subject string, stop *machine.StopState) ForcedStop {
	const precision = 100 * time.Millisecond // a stop is recorded shortly after its deadline is chosen
	allowed := max(0, time.Duration(stop.Deadline-stop.At.Boot))
	timeout := Definition(v, process).StopTimeout
	s := ForcedStop{Process: process, At: time.Unix(0, stop.At.Wall).Add(allowed)}
	s.Text = fmt.Sprintf("%s did not exit within %s of SIG%s, and was killed with SIGKILL", subject, allowed.Round(precision), stop.Signal)
	s.Fix = "set stop_signal to the signal on which it exits, or raise stop_timeout"
	taskIsEnding := stop.Cause == machine.CauseKill || stop.Cause == machine.CauseCleanup
	if taskIsEnding && allowed+precision < time.Duration(timeout) {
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
