package machine

import (
	"fmt"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
)

// This file formats records, acts and states for transcripts.

func (s *simulator) printf(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	if !strings.HasPrefix(line, "  ") {
		line = fmt.Sprintf("%-5s %s", s.formatTime(s.now), line)
	}
	s.out.WriteString(line + "\n")
}

func (s *simulator) formatTime(boot int64) string {
	if boot == past {
		return "past"
	}
	return time.Duration(boot - zeroBoot).String()
}

// printedNames has the records that transcripts do not print under their stored names.
var printedNames = map[string]string{
	TypeOf(Attached{}):      "attached",
	TypeOf(CallsDone{}):     "calls-done",
	TypeOf(DiskExceeded{}):  "disk-exceeded",
	TypeOf(OOMKilled{}):     "oom-killed",
	TypeOf(OrphansExited{}): "orphans-exited",
}

func printedName(r Record) string {
	if name, ok := printedNames[TypeOf(r)]; ok {
		return name
	}
	return strings.Replace(TypeOf(r), " asked", " requested", 1)
}

func formatRecord(s *simulator, r Record) string {
	name := printedName(r)
	switch r := r.(type) {
	case Attached:
		return fmt.Sprintf("%s in %s", name, r.BootID)
	case Forking:
		return fmt.Sprintf("%s %s", name, r.RunID)
	case Started:
		return fmt.Sprintf("%s %s", name, r.RunID)
	case Ready:
		return fmt.Sprintf("%s %s", name, r.RunID)
	case EvidenceCollected:
		if r.Failure != "" {
			return fmt.Sprintf("no evidence of %s (%s): %s", r.RunID, r.For, r.Failure)
		}
		return fmt.Sprintf("collected evidence of %s (%s)", r.RunID, r.For)
	case OrphansExited:
		return fmt.Sprintf("%s %s", name, r.RunID)
	case Stopping:
		return fmt.Sprintf("%s %s (%s), killed at %s", name, r.RunID, r.Cause, s.formatTime(r.Deadline))
	case Calling, Called, PreStopping, PreStopped:
		return name + formatHooks(s, r)
	case Killing:
		return fmt.Sprintf("%s %s (%s)", name, r.RunID, r.Cause)
	case Ended:
		return formatEnded(name, r)
	case KillRequested:
		return fmt.Sprintf("%s, grace %s", name, r.Grace)
	case RestartRequested:
		return fmt.Sprintf("%s %s", name, r.Process)
	case StopRequested:
		return fmt.Sprintf("%s %s", name, r.Process)
	case StartRequested:
		return fmt.Sprintf("%s %s", name, r.Process)
	case Extended:
		return fmt.Sprintf("%s %s until %s", name, r.RunID, s.formatTime(r.Deadline))
	case SignalRequested:
		return fmt.Sprintf("%s %s %s", name, r.RunID, r.Signal)
	case Probed:
		return formatProbed(r)
	case PermissionChanged:
		return fmt.Sprintf("%s %s for %s", name, r.Step, r.CheckID)
	case Snoozed:
		return fmt.Sprintf("%s %s until %s: %s", name, CheckID{r.Process, r.Check}, s.formatTime(r.Until.Boot), r.Reason)
	case Unsnoozed:
		return fmt.Sprintf("%s %s", name, CheckID{r.Process, r.Check})
	case ResizeRequested:
		return fmt.Sprintf("%s %s ram %s, pids %d", name, r.Process, r.Limits.RAM, r.Limits.Pids)
	case DiskExceeded:
		return fmt.Sprintf("%s, %d of %d", name, r.Used, r.Allowed)
	case Cleaning:
		return fmt.Sprintf("%s, %s by %s: %s", name, r.Result, s.formatTime(r.Deadline), r.Reason)
	case OOMKilled:
		return fmt.Sprintf("%s %s: %d killed, %s", name, r.RunID, r.OOM.Kills, r.OOM.describeLimit())
	case Finished:
		return fmt.Sprintf("%s, %s: %s", name, r.State, r.Reason)
	}
	return name
}

func formatEnded(name string, r Ended) string {
	line := fmt.Sprintf("%s %s %s", name, r.RunID, r.State)
	if r.Exit != nil {
		line += fmt.Sprintf(" status %d", *r.Exit)
	}
	if r.Signal != 0 {
		line += " " + signalName(r.Signal)
	}
	if r.Reason != "" {
		line += ": " + r.Reason
	}
	if r.OOM != nil {
		line += ": " + r.OOM.describe()
	}
	if r.Orphans > 0 {
		line += fmt.Sprintf(", left %d", r.Orphans)
	}
	return line
}

func formatAction(a Action) string {
	switch a := a.(type) {
	case Spawn:
		return "spawn " + a.String()
	case Stop:
		return fmt.Sprintf("stop %s with %s to %s", a.RunID, a.Signal, a.To)
	case Signal:
		return fmt.Sprintf("signal %s %s to %s", a.RunID, a.Signal, a.To)
	case Kill:
		return "kill " + a.String()
	case Call:
		if a.Step == WithdrawAnnouncement {
			return "withdraw the announcement"
		}
		return fmt.Sprintf("call %s of port %s", a.Endpoint, a.Port)
	case PreStop:
		return "pre_stop of " + a.String()
	case Clear:
		return "clear"
	case End:
		return "end"
	}
	return fmt.Sprintf("%T", a)
}

// printStatus prints the state in a short form.
func (s *simulator) printStatus() {
	state := s.m.State()
	s.printf("  %s %s", state.State, state.Reason)
	for _, p := range state.Processes {
		line := fmt.Sprintf("  %s %s, %s", p.Name, p.State, text.Count(p.Runs, "run"))
		if p.HeldBy != "" {
			line += ", held"
		}
		if p.Failures > 0 {
			line += fmt.Sprintf(", failures %d", p.Failures)
		}
		if p.NextStart > 0 {
			line += fmt.Sprintf(", not before %s", s.formatTime(p.NextStart))
		}
		s.printf("%s", line)
		for _, w := range p.WaitReasons {
			s.printf("    %s", w)
		}
	}
}
