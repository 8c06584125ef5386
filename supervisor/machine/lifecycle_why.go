package machine

import (
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// StopReason returns why a run is being stopped or, for the zero RunID, why the task ends.
// It is one line of at most 1 KiB, which the processes can read in their environment. It is
// empty if neither is the case.
func (m *Machine) StopReason(id task.RunID) string {
	var reason string
	switch p, run := m.find(id); {
	case m.TaskState != Active && m.Result != "":
		reason = m.taskStopReason()
	case run != nil && run.beingStopped():
		reason = health.QuoteName(id.Process) + " was " + m.runStopReason(p, run)
	}
	return SanitizeLine(reason) // execve rejects an environment variable of more than 128 KiB
}

// SanitizeLine returns the text as one line of at most 1 KiB without control characters.
func SanitizeLine(s string) string {
	const maxBytes = 1 << 10
	s = strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case !unicode.IsPrint(r):
			return utf8.RuneError
		}
		return r
	}, s)
	s = strings.Join(strings.Fields(s), " ")
	if len(s) > maxBytes {
		s = text.Abbreviate(s, maxBytes-len("…"))
	}
	return s
}

// taskStopReason returns why the task stops: "the task was killed by uid 0 (root): too old".
func (m *Machine) taskStopReason() string {
	switch m.Result {
	case Killed, Lost:
		return "the task was " + m.Reason
	case Failed:
		return "the task failed: " + m.Reason
	}
	return "the task finished: " + m.Reason
}

// runStopReason returns why a run is stopped: "stopped by uid 0 (root)".
func (m *Machine) runStopReason(p *process, run *Run) string {
	switch cause := run.StoppedFor(); cause {
	case CauseStop:
		if p.heldBy != "" {
			return "stopped by " + p.heldBy
		}
		return "stopped"
	case CauseRestart:
		if run.RestartedBy != "" {
			return "restarted by " + run.RestartedBy
		}
		return "restarted"
	case CauseNotReady:
		return fmt.Sprintf("stopped: not %s within %s", p.missedState(run), p.def.ReadyTimeout)
	case CauseRuntime:
		return fmt.Sprintf("stopped: exceeded max_runtime (%s)", p.def.MaxRuntime)
	case CauseHealth:
		if run.Unhealthy != nil {
			return "restarted: " + run.Unhealthy.Reason
		}
		return "restarted: unhealthy"
	case CauseDependency:
		if run.DependencyNote != "" {
			return "stopped: " + run.DependencyNote
		}
		return "stopped: a dependency is no longer ready or healthy"
	default:
		return "stopped: " + string(cause)
	}
}

// explainCalls describes the results of the lifecycle calls.
func (x *explainer) explainCalls() {
	for i, c := range x.m.Calls {
		s := fmt.Sprintf("POST %s (%s)", text.RedactURL(c.Endpoint), c.Step)
		left := ""
		if i == len(x.m.Calls)-1 && x.m.callsPending() {
			left = formatDuration(max(0, time.Duration(c.nextDue()-x.now)))
		}
		switch {
		case c.Step == WithdrawAnnouncement && !c.Completed && left != "":
			x.addf("the announcement is being removed (timeout in %s)", left)
		case c.Step == WithdrawAnnouncement && !c.Completed:
			x.addf("removing the announcement timed out")
		case c.Step == WithdrawAnnouncement:
			x.addf("the announcement %s", c.Result)
		case !c.Completed && left != "":
			x.addf("%s is in progress (timeout in %s)", s, left)
		case !c.Completed:
			x.addf("%s timed out", s)
		case c.Delivered && left != "":
			x.addf("%s %s; the processes have %s to exit", s, c.Result, left)
		default:
			x.addf("%s %s", s, c.Result)
		}
	}
}

// describePreStop describes the pre_stop that is in progress for a live run.
func (x *explainer) describePreStop(p *process, run *Run) string {
	left := time.Duration(run.preStopDeadline() - x.now)
	s := fmt.Sprintf("; its pre_stop hook is running (%s)", run.describeStopCause())
	if left > 0 {
		s += fmt.Sprintf(", and SIG%s follows within %s", p.def.StopSignal, formatDuration(left))
	}
	return s
}

// describePreStopFailure describes the failure of a run's pre_stop, "" if it did not fail.
func (r *Run) describePreStopFailure() string {
	if r.PreStop == nil || r.PreStop.Failure == "" {
		return ""
	}
	return "; its pre_stop failed: " + r.PreStop.Failure
}
