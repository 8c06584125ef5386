package show

import (
	"fmt"
	"strings"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
)

// stopped is how people read KILLED if a run was stopped in its order, because the plan was over.
const stopped machine.RunState = "stopped"

func runState(r *machine.Run) machine.RunState {
	if r.State == machine.RunKilled && r.Kill == "" && r.Stop != nil && r.Stop.Cause == machine.CauseCleanup {
		return stopped
	}
	return r.State
}

// AsShown returns how to show a process: if it is WAITING for a next run that does not come, because
// the task has ended or ends, it gets the state of its last run.
func AsShown(p machine.ProcessState, over bool) machine.ProcessState {
	if last := p.Last(); last != nil && p.State == machine.Waiting && (over || runState(last) == stopped) {
		p.State, p.Over, p.HeldBy = runState(last), machine.OverFinished, ""
	}
	return p
}

// Note says briefly why a process is in its state: what it waits for, how its last run
// ended, or which request applies to it.
func Note(p machine.ProcessState, now machine.Instant) string {
	last := p.Last()
	switch {
	case last != nil && last.Live():
		return liveNote(p, last)
	case p.Over != "":
		return endNote(last)
	case p.HeldBy != "":
		return "held: stopped by " + p.HeldBy
	}
	var parts []string
	if last != nil {
		parts = append(parts, fmt.Sprintf("run %d %s", last.Run, strings.TrimSpace(string(last.State)+" "+endNote(last))))
	}
	parts = append(parts, p.Waits...)
	if len(p.Waits) == 0 && p.NextStart > now.Boot {
		parts = append(parts, "next run in "+Span(time.Duration(p.NextStart-now.Boot)))
	}
	return strings.Join(parts, "; ")
}

func liveNote(p machine.ProcessState, r *machine.Run) string {
	var parts []string
	if r.Ready.Wall != 0 {
		parts = append(parts, "ready")
	}
	if said := health(p.Checks); said != "" {
		parts = append(parts, said)
	}
	switch {
	case r.Kill != "":
		parts = append(parts, "being killed: "+Because(r.Kill))
	case r.Stop != nil:
		parts = append(parts, fmt.Sprintf("stopping with %s: %s", r.Stop.Signal, stopReason(r)))
	}
	if p.HeldBy != "" {
		parts = append(parts, "held after this run by "+p.HeldBy)
	}
	return strings.Join(parts, ", ")
}

// endNote says how a run ended, and the reason.
func endNote(r *machine.Run) string {
	if r == nil {
		return ""
	}
	how := How(r.Exit, r.Signal, r.Core)
	if how == "" || r.Reason == "" {
		how += r.Reason
	} else {
		how += ": " + r.Reason
	}
	if said := OutOfMemory(r.OOM); said != "" {
		how += ", " + said
	} else if t := r.OOMKilled; t != nil {
		how += ", a process of it was killed before: " + OutOfMemory(&t.OOM)
	}
	if r.Left > 0 {
		how += fmt.Sprintf(", %d descendants left", r.Left)
	}
	return strings.TrimPrefix(how, ", ")
}

// Took returns the duration of a run, up to now if it is alive.
func Took(r *machine.Run, now machine.Instant) time.Duration {
	from := r.Started
	if from.Wall == 0 {
		from = r.Forked
	}
	until := r.Ended
	if r.Live() {
		until = now
	}
	if took := until.Boot - from.Boot; took >= 0 {
		return time.Duration(took)
	}
	return max(0, time.Duration(until.Wall-from.Wall)) // across a reboot
}

// Tally returns the number of processes by state, in words.
func Tally(c machine.Counts) string { return tally(c, "waiting") }

// tally is Tally with another word for waiting processes, since those of an ended task
// wait for nothing.
func tally(c machine.Counts, waiting string) string {
	var parts []string
	add := func(n int, what string) {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, what))
		}
	}
	add(c.Live, "running")
	add(c.Waiting, waiting)
	add(c.Finished, "finished")
	add(c.Failed, "failed")
	if len(parts) == 0 {
		return "no process"
	}
	return strings.Join(parts, ", ")
}
