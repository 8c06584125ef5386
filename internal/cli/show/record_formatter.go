package show

import (
	"fmt"
	"strings"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// RecordFormatter converts the records of one journal, in their order, to lines. The zero value
// is ready to use.
type RecordFormatter struct {
	Verbose bool           // include what only matters to developers of Dewar
	State   *machine.State // the state after the records; nil: some names are left out

	started map[task.RunID]int64 // boot time
	taken   bool                 // a supervisor has already taken over the task …
	version string               // … with this version

	verdicts map[asked]judge.Verdict
}

// Line describes one record, without its time. ok is false if the record should not be
// shown.
func (t *RecordFormatter) Line(at machine.Instant, r machine.Record) (line string, ok bool) {
	switch r := r.(type) {
	case machine.Forking:
		return r.RunID.String() + " starting", t.Verbose
	case machine.Started:
		if t.started == nil {
			t.started = map[task.RunID]int64{}
		}
		if r.At.Boot != 0 {
			at = r.At
		}
		t.started[r.RunID] = at.Boot
		return fmt.Sprintf("%s started, pid %d", r.RunID, r.Pid), true
	case machine.Ready:
		return r.RunID.String() + " ready", true
	case machine.Stopping:
		return fmt.Sprintf("%s stopping with %s: %s", r.RunID, r.Signal, t.because(r.RunID, r.Cause)), true
	case machine.Killing:
		return fmt.Sprintf("%s killing: %s", r.RunID, Because(r.Cause)), true
	case machine.Ended:
		return t.ended(r), true
	case machine.OOMKilled:
		return fmt.Sprintf("%s goes on, though a process of it was killed: %s", r.RunID, OutOfMemory(&r.OOM)), true
	case machine.Answered:
		return t.answered(r)
	case machine.Emptied:
		return fmt.Sprintf("%s: what it had left behind is gone", r.RunID), t.Verbose
	case machine.PreStopping:
		return fmt.Sprintf("%s pre_stop: %s", r.RunID, t.because(r.RunID, r.Cause)), true
	case machine.PreStopped:
		if r.Failure != "" {
			return fmt.Sprintf("%s pre_stop failed: %s", r.RunID, r.Failure), true
		}
		return r.RunID.String() + " pre_stop done", true
	case machine.Gathered:
		if r.Failure != "" {
			return fmt.Sprintf("%s evidence (%s) is missing: %s", r.RunID, r.For, r.Failure), true
		}
		return fmt.Sprintf("%s evidence gathered in %s", r.RunID, r.EvidenceDir(r.For)), true
	}
	return t.task(r)
}

// task describes the records that are not about one run.
func (t *RecordFormatter) task(r machine.Record) (line string, ok bool) {
	switch r := r.(type) {
	case machine.Created:
		return fmt.Sprintf("task %s created", r.ID), t.Verbose
	case machine.Snapshot:
		if back := r.Head.Back; back != nil && r.Head.Since == r.At {
			return "the task starts again from the beginning", true
		}
	case machine.TakenUp:
		return t.takenUp(r)
	case machine.OverDisk:
		return fmt.Sprintf("over disk: sandbox and logs hold %s of %s", Size(r.Used), Size(r.Allowed)), true
	case machine.Denied:
		return "the task's environment could not be created: " + r.Reason, true
	case machine.Unkillable:
		return strings.Join(undead(r.Processes), "; "), len(r.Processes) > 0
	case machine.Cleaning:
		return fmt.Sprintf("task cleaning, will be %s: %s", r.Result, r.Reason), true
	case machine.Calling:
		return fmt.Sprintf("lifecycle call of the task: %s", r.Step), true
	case machine.Called:
		return fmt.Sprintf("the call (%s) %s", r.Step, r.Said), true
	case machine.HooksDone:
		return "the lifecycle calls are done", t.Verbose
	case machine.Finalizing:
		return "task finalizing", true
	case machine.Clearing:
		return "killing all remaining processes of the task", t.Verbose
	case machine.Cleared:
		return "no process of the task is left", t.Verbose
	case machine.Finished:
		return withReason("task "+string(r.State), r.Reason), true
	}
	return t.asked(r)
}

func (t *RecordFormatter) takenUp(r machine.TakenUp) (line string, ok bool) {
	again, before := t.taken, t.version
	t.taken, t.version = true, r.Version
	switch {
	case again && before != r.Version:
		return fmt.Sprintf("taken over by version %s from version %s, pid %d", r.Version, before, r.Pid), true
	case again:
		return fmt.Sprintf("taken over by a new supervisor, pid %d", r.Pid), true
	}
	return fmt.Sprintf("taken over by a supervisor, pid %d, version %s", r.Pid, r.Version), t.Verbose
}

// asked describes the records of users' requests.
func (t *RecordFormatter) asked(r machine.Record) (line string, ok bool) {
	switch r := r.(type) {
	case machine.KillAsked:
		return killAsked(r), true
	case machine.RestartAsked:
		return r.Process + ": restart asked for by " + r.By, true
	case machine.StopAsked:
		return r.Process + ": stop asked for by " + r.By, true
	case machine.StartAsked:
		return r.Process + ": start asked for by " + r.By, true
	case machine.SignalAsked:
		return fmt.Sprintf("%s: signal %s asked for by %s", r.RunID, r.Signal, r.By), true
	case machine.PauseAsked:
		return "pause asked for by " + r.By, true
	case machine.UnpauseAsked:
		return "unpause asked for by " + r.By, true
	case machine.ResizeAsked:
		who := "the task"
		if r.Process != "" {
			who = r.Process
		}
		return fmt.Sprintf("limits of %s changed by %s: %s", who, r.By, Limits(r.Limits)), true
	case machine.Snoozed:
		return snoozed(r), true
	case machine.Unsnoozed:
		return unsnoozed(r), true
	}
	return fmt.Sprintf("a record that this program does not know (%T)", r), t.Verbose
}

func (t *RecordFormatter) ended(r machine.Ended) string {
	line := r.RunID.String() + " " + string(r.State)
	if how := How(r.Exit, r.Signal, r.Core); how != "" {
		line += ", " + how
	}
	if start, ok := t.started[r.RunID]; ok {
		delete(t.started, r.RunID)
		if r.At.Boot >= start {
			line += ", after " + Span(time.Duration(r.At.Boot-start))
		}
	}
	if said := OutOfMemory(r.OOM); said != "" {
		line += ", " + said
	}
	if r.Left > 0 {
		line += fmt.Sprintf(", %d descendants left", r.Left)
	}
	line = withReason(line, r.Reason)
	if last := LastLine((&machine.Run{Tail: r.Tail}).LastWords()); last != "" && r.State == machine.RunFailed {
		line += " | " + last
	}
	return line
}

func killAsked(r machine.KillAsked) string {
	line := "kill asked for by " + r.By
	if r.Lose {
		line = "end as LOST asked for by " + r.By
	}
	if r.Grace == 0 {
		line += ", at once"
	} else {
		line += ", grace " + Span(time.Duration(r.Grace))
	}
	return withReason(line, r.Reason)
}

func withReason(line, reason string) string {
	if reason == "" {
		return line
	}
	return line + ": " + reason
}

// How says how a run's main process ended: "exit status 3", "signal 11 (SEGV), core
// dumped", or "" if that is unknown.
func How(exit *int, signal int, core bool) string {
	switch {
	case exit != nil:
		return fmt.Sprintf("exit status %d", *exit)
	case signal != 0 && core:
		return signalName(signal) + ", core dumped"
	case signal != 0:
		return signalName(signal)
	}
	return ""
}

func signalName(n int) string {
	if name := task.SignalName(n); name != "" {
		return fmt.Sprintf("signal %d (%s)", n, name)
	}
	return fmt.Sprintf("signal %d", n)
}

// because says why a run has to stop and, if it depended on another process, on which.
func (t *RecordFormatter) because(id task.RunID, c machine.Cause) string {
	if c != machine.CauseLost || t.State == nil {
		return Because(c)
	}
	for _, p := range t.State.Processes {
		for i := range p.History {
			if r := &p.History[i]; p.Name == id.Process && r.Run == id.Run && r.Lost != "" {
				return r.Lost
			}
		}
	}
	return Because(c)
}

// stopReason says why a run was told to stop, and by whom.
func stopReason(r *machine.Run) string {
	switch {
	case r.Stop.Cause == machine.CauseRestart && r.Wanted != "":
		return "a restart was asked for by " + r.Wanted
	case r.Stop.Cause == machine.CauseLost && r.Lost != "":
		return r.Lost
	}
	return Because(r.Stop.Cause)
}

// Because returns a cause in words.
func Because(c machine.Cause) string {
	switch c {
	case machine.CauseKill:
		return "the task was asked to end"
	case machine.CauseCleanup:
		return "the plan is over"
	case machine.CauseRestart:
		return "a user asked for a restart"
	case machine.CauseStop:
		return "a user asked for a stop"
	case machine.CauseNotReady:
		return "it was not ready within ready_timeout"
	case machine.CauseRuntime:
		return "it ran for longer than max_runtime"
	case machine.CauseHealth:
		return "a check of it is unhealthy"
	case machine.CauseLost:
		return "what it depends on is no longer ready or healthy"
	case machine.CauseTimeout:
		return "it did not exit within stop_timeout"
	case machine.CauseBudget:
		return "the time for ending is up"
	case machine.CauseNextRun:
		return "processes of the last run prevent the next one"
	}
	return string(c)
}

// LastLine returns the last line of text that is not blank, with control characters
// replaced.
func LastLine(text string) string {
	text = strings.TrimRight(text, " \t\r\n\x00")
	if i := strings.LastIndexAny(text, "\r\n"); i >= 0 {
		text = text[i+1:]
	}
	return Printable(text)
}

// Printable replaces control characters, which could control a terminal, by '·', and a
// tab by a blank.
func Printable(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r == '\t':
			return ' '
		case r < ' ', r == 0x7f, 0x80 <= r && r < 0xa0:
			return '·'
		}
		return r
	}, text)
}
