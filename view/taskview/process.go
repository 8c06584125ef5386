package taskview

import (
	"fmt"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

// stopped is displayed instead of KILLED for a run that was stopped gracefully because the plan
// completed.
const stopped machine.RunState = "stopped"

func runState(r *machine.Run) machine.RunState {
	if r.State == machine.RunKilled && r.Kill == "" && r.Stop != nil && r.Stop.Cause == machine.CauseCleanup {
		return stopped
	}
	return r.State
}

// ForDisplay adjusts a process for display. A WAITING process that will not run again, because the
// task has terminated or is terminating, gets the state of its last run.
func ForDisplay(p machine.ProcessState, over bool) machine.ProcessState {
	if last := p.Last(); last != nil && p.State == machine.Waiting && (over || runState(last) == stopped) {
		p.State, p.Retired, p.HeldBy = runState(last), machine.RetiredFinished, ""
	}
	return p
}

// ToleratedSteps describes each step whose failure is tolerated because of an undo.
func ToleratedSteps(v *taskdir.View) (notes []string) {
	for i := range v.State.Processes {
		if p := &v.State.Processes[i]; p.Tolerated {
			notes = append(notes, fmt.Sprintf(`step %s %s; the task continues because the step had succeeded before the undo; see "dewar why %s %s"`,
				p.Name, p.Last().DescribeExit(), v.ID, text.ShellQuote(p.Name)))
		}
	}
	return notes
}

// ProcessNote briefly explains a process's state: what it is waiting for, how its last run exited, or
// which request applies to it.
func ProcessNote(p machine.ProcessState, now machine.Instant) string {
	last := p.Last()
	switch {
	case last != nil && last.Live():
		return liveNote(p, last)
	case p.Tolerated:
		return exitNote(last) + "; tolerated after an undo"
	case p.Retired != "":
		return exitNote(last)
	case p.HeldBy != "":
		return "held: stopped by " + p.HeldBy
	}
	var parts []string
	if last != nil {
		parts = append(parts, fmt.Sprintf("run %d %s", last.Run, strings.TrimSpace(string(last.State)+" "+exitNote(last))))
	}
	parts = append(parts, p.WaitReasons...)
	if len(p.WaitReasons) == 0 && p.NextStart > now.Boot {
		parts = append(parts, "next run in "+format.Duration(time.Duration(p.NextStart-now.Boot)))
	}
	return strings.Join(parts, "; ")
}

// liveNote describes a live run.
func liveNote(p machine.ProcessState, r *machine.Run) string {
	var parts []string
	if r.Ready.Wall != 0 {
		parts = append(parts, "ready")
	}
	if note := checksNote(p.Checks); note != "" {
		parts = append(parts, note)
	}
	switch {
	case r.Kill != "":
		parts = append(parts, "being killed: "+DescribeCause(r.Kill))
	case r.Stop != nil:
		parts = append(parts, fmt.Sprintf("stopping with %s: %s", r.Stop.Signal, StopReason(r)))
	}
	if p.HeldBy != "" {
		parts = append(parts, "kept stopped after this run by "+p.HeldBy)
	}
	return strings.Join(parts, ", ")
}

// exitNote describes how and why a run exited.
func exitNote(r *machine.Run) string {
	if r == nil {
		return ""
	}
	description := DescribeExit(r.Exit, r.Signal, r.Core)
	if description == "" || r.Reason == "" {
		description += r.Reason
	} else {
		description += ": " + r.Reason
	}
	if note := DescribeOOM(r.OOM); note != "" {
		description += ", " + note
	} else if t := r.OOMKilled; t != nil {
		description += ", a child process was killed earlier: " + DescribeOOM(&t.OOM)
	}
	if r.Orphans > 0 {
		description += ", " + text.Count(r.Orphans, "descendant") + " still running"
	}
	return strings.TrimPrefix(description, ", ")
}

// RunDuration returns the duration of a run, or its elapsed time if it is still running.
func RunDuration(r *machine.Run, now machine.Instant) time.Duration {
	start := r.Started
	if start.Wall == 0 {
		start = r.Forked
	}
	end := r.Ended
	if r.Live() {
		end = now
	}
	if elapsed := end.Boot - start.Boot; elapsed >= 0 {
		return time.Duration(elapsed)
	}
	return max(0, time.Duration(end.Wall-start.Wall)) // across a reboot
}

// FormatCounts formats the number of processes in each state.
func FormatCounts(c machine.Counts) string { return formatCounts(c, "waiting") }

// formatCounts is like FormatCounts but takes the label for waiting processes, because in a
// finished task they are not waiting for anything.
func formatCounts(c machine.Counts, waitingLabel string) string {
	var parts []string
	add := func(n int, label string) {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, label))
		}
	}
	add(c.Live, "running")
	add(c.Waiting, waitingLabel)
	add(c.Finished, "finished")
	add(c.Failed, "failed")
	if len(parts) == 0 {
		return "no processes"
	}
	return strings.Join(parts, ", ")
}
