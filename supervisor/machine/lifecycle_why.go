package machine

import (
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/dewarhq/dewar/task"
)

// StopReason returns why a run is being stopped or, for the zero RunID, why the task ends.
// It is one line of at most 1 KiB, which the processes can read in their environment. It is
// empty if neither is the case.
func (m *Machine) StopReason(id task.RunID) string {
	var said string
	switch p, run := m.find(id); {
	case m.Phase() != Active && m.Result != "":
		said = m.endsBecause()
	case run != nil && run.beingStopped():
		said = named(id.Process) + " is " + m.stoppedBecause(p, run)
	}
	return Line(said) // execve refuses an environment variable of more than 128 KiB
}

// Line returns the text as one line of at most 1 KiB without control characters.
func Line(said string) string {
	const most = 1 << 10
	said = strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case !unicode.IsPrint(r):
			return utf8.RuneError
		}
		return r
	}, said)
	said = strings.Join(strings.Fields(said), " ")
	if len(said) > most {
		said = strings.ToValidUTF8(said[:most-len("…")], "") + "…"
	}
	return said
}

// endsBecause returns why the task ends: "the task is killed by uid 0 (root): too old".
func (m *Machine) endsBecause() string {
	switch m.Result {
	case Killed, Lost:
		return "the task is " + m.Reason
	case Failed:
		return "the task has failed: " + m.Reason
	}
	return "the task is over: " + m.Reason
}

// stoppedBecause returns why a run is stopped: "stopped by uid 0 (root)".
func (m *Machine) stoppedBecause(p *process, run *Run) string {
	switch cause := run.StoppedFor(); cause {
	case CauseStop:
		if p.heldBy != "" {
			return "stopped by " + p.heldBy
		}
		return "stopped"
	case CauseRestart:
		if run.Wanted != "" {
			return "restarted by " + run.Wanted
		}
		return "restarted"
	case CauseNotReady:
		return fmt.Sprintf("stopped: it was not %s within %s", p.missed(run), p.def.ReadyTimeout)
	case CauseRuntime:
		return fmt.Sprintf("stopped: it ran for longer than max_runtime, %s", p.def.MaxRuntime)
	case CauseHealth:
		if run.Sick != nil {
			return "restarted: " + run.Sick.Reason
		}
		return "restarted: it is unhealthy"
	case CauseLost:
		if run.Lost != "" {
			return "stopped: " + run.Lost
		}
		return "stopped: what it depends on is no longer ready or healthy"
	default:
		return "stopped: " + string(cause)
	}
}

// calls describes the results of the life-cycle calls.
func (w *why) calls() {
	for i, c := range w.m.Calls {
		s, left := fmt.Sprintf("POST %s (%s)", c.Endpoint, c.Step), ""
		if i == len(w.m.Calls)-1 && w.m.callsFirst() {
			left = short(max(0, time.Duration(c.until()-w.now)))
		}
		switch {
		case c.Step == Leave && !c.Over && left != "":
			w.say("its announcement is being removed, for %s at most", left)
		case c.Step == Leave && !c.Over:
			w.say("its announcement was not removed in time")
		case c.Step == Leave:
			w.say("its announcement %s", c.Said)
		case !c.Over && left != "":
			w.say("%s is being asked for, for %s at most", s, left)
		case !c.Over:
			w.say("%s was not answered in time", s)
		case c.Heard && left != "":
			w.say("%s %s; what runs has %s to end by itself", s, c.Said, left)
		default:
			w.say("%s %s", s, c.Said)
		}
	}
}

// describePreStop says that the pre_stop of a live run is in progress.
func (w *why) describePreStop(p *process, run *Run) string {
	left := time.Duration(run.preStopDeadline() - w.now)
	s := fmt.Sprintf("; its pre_stop is being done (%s)", run.cause())
	if left > 0 {
		s += fmt.Sprintf(", and SIG%s comes in %s at the latest", p.def.StopSignal, short(left))
	}
	return s
}

// preStopped describes the failure of a run's pre_stop, "" if it did not fail.
func (r *Run) preStopped() string {
	if r.PreStop == nil || r.PreStop.Failure == "" {
		return ""
	}
	return "; its pre_stop failed: " + r.PreStop.Failure
}
