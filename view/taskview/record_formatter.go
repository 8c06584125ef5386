package taskview

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/view/format"
)

// RecordFormatter formats the records of one journal, which must be passed in order. The zero
// value is ready to use.
type RecordFormatter struct {
	Verbose bool           // include records that only matter when debugging Dewar
	State   *machine.State // state after all records; if nil, some names are omitted

	started   map[task.RunID]int64 // start times, on the boot clock
	takenOver bool                 // whether a supervisor has already taken over the task
	version   string               // version of that supervisor

	verdicts       map[runCheckID]judge.Verdict
	lastPermission machine.PermissionChanged
}

// Line describes one record, without its time. ok is false if the record should not be
// shown.
func (f *RecordFormatter) Line(at machine.Instant, r machine.Record) (line string, ok bool) {
	switch r := r.(type) {
	case machine.Forking:
		return r.RunID.String() + " starting", f.Verbose
	case machine.Started:
		if f.started == nil {
			f.started = map[task.RunID]int64{}
		}
		if r.At.Boot != 0 {
			at = r.At
		}
		f.started[r.RunID] = at.Boot
		return fmt.Sprintf("%s started, pid %d", r.RunID, r.Pid), true
	case machine.Ready:
		return r.RunID.String() + " ready", true
	case machine.Stopping:
		return fmt.Sprintf("%s stopping with %s: %s", r.RunID, r.Signal, f.describeStopCause(r.RunID, r.Cause)), true
	case machine.Killing:
		return fmt.Sprintf("%s killing: %s", r.RunID, DescribeCause(r.Cause)), true
	case machine.Ended:
		return f.formatExit(r), true
	case machine.OOMKilled:
		return fmt.Sprintf("%s is still running, but a child process was killed: %s", r.RunID, DescribeOOM(&r.OOM)), true
	case machine.Probed:
		return f.formatVerdictChange(r)
	case machine.PermissionChanged:
		return f.formatPermission(r)
	case machine.OrphansExited:
		return fmt.Sprintf("%s: all leftover processes have exited", r.RunID), f.Verbose
	case machine.PreStopping:
		return fmt.Sprintf("%s pre_stop: %s", r.RunID, f.describeStopCause(r.RunID, r.Cause)), true
	case machine.PreStopped:
		if r.Failure != "" {
			return fmt.Sprintf("%s pre_stop failed: %s", r.RunID, r.Failure), true
		}
		return r.RunID.String() + " pre_stop done", true
	case machine.EvidenceCollected:
		if r.Failure != "" {
			return fmt.Sprintf("%s evidence (%s) was not collected: %s", r.RunID, r.For, r.Failure), true
		}
		return fmt.Sprintf("%s evidence saved in %s", r.RunID, r.EvidenceDir(r.For)), true
	}
	return f.formatTaskRecord(r)
}

// formatTaskRecord formats records that do not belong to a single run.
func (f *RecordFormatter) formatTaskRecord(r machine.Record) (line string, ok bool) {
	switch r := r.(type) {
	case machine.Created:
		return fmt.Sprintf("task %s created", r.ID), f.Verbose
	case machine.Snapshot:
		if back := r.Head.PreviousKill; back != nil && r.Head.Since == r.At {
			return "task restarted from the beginning", true
		}
	case machine.Attached:
		return f.formatTakeover(r)
	case machine.DiskExceeded:
		return fmt.Sprintf("disk limit exceeded: sandbox and logs use %s of %s", format.Size(r.Used), format.Size(r.Allowed)), true
	case machine.Denied:
		return "the task's environment could not be created: " + r.Reason, true
	case machine.StorageWaiting:
		return cmp.Or(r.Reason, "storage is available"), true
	case machine.StorageDetached:
		return cmp.Or(r.Reason, "storage is attached again"), true
	case machine.Unkillable:
		return strings.Join(machine.DescribeUnkillable(r.Processes), "; "), len(r.Processes) > 0
	case machine.Cleaning:
		if s := f.State; s != nil && (s.ResultDependsOnFinals || s.FinalFailed) {
			return fmt.Sprintf("task cleaning up, result will be %s if the final processes succeed: %s", r.Result, r.Reason), true
		}
		return fmt.Sprintf("task cleaning up, result will be %s: %s", r.Result, r.Reason), true
	case machine.Calling:
		return fmt.Sprintf("lifecycle call: %s", r.Step), true
	case machine.Called:
		return fmt.Sprintf("lifecycle call (%s) %s", r.Step, r.Result), true
	case machine.CallsDone:
		return "lifecycle calls finished", f.Verbose
	case machine.Finalizing:
		return "task finalizing", true
	case machine.Clearing:
		return "killing all remaining processes of the task", f.Verbose
	case machine.Cleared:
		return "all processes of the task have exited", f.Verbose
	case machine.Finished:
		return withReason("task "+string(r.State), r.Reason) + FinalFailureSuffix(f.State), true
	}
	return f.formatRequest(r)
}

func (f *RecordFormatter) formatTakeover(r machine.Attached) (line string, ok bool) {
	isTakeover, prevVersion := f.takenOver, f.version
	f.takenOver, f.version = true, r.Version
	switch {
	case isTakeover && prevVersion != r.Version:
		return fmt.Sprintf("taken over by version %s from version %s, pid %d", r.Version, prevVersion, r.Pid), true
	case isTakeover:
		return fmt.Sprintf("taken over by a new supervisor, pid %d", r.Pid), true
	}
	return fmt.Sprintf("taken over by a supervisor, pid %d, version %s", r.Pid, r.Version), f.Verbose
}

// formatRequest formats records of user requests.
func (f *RecordFormatter) formatRequest(r machine.Record) (line string, ok bool) {
	switch r := r.(type) {
	case machine.KillRequested:
		return formatKillRequest(r), true
	case machine.RestartRequested:
		return r.Process + ": restart requested by " + r.By, true
	case machine.StopRequested:
		return r.Process + ": stop requested by " + r.By, true
	case machine.StartRequested:
		return r.Process + ": start requested by " + r.By, true
	case machine.SignalRequested:
		return fmt.Sprintf("%s: signal %s requested by %s", r.RunID, r.Signal, r.By), true
	case machine.PauseRequested:
		return "pause requested by " + r.By, true
	case machine.UnpauseRequested:
		return "unpause requested by " + r.By, true
	case machine.ResizeRequested:
		subject := "the task"
		if r.Process != "" {
			subject = r.Process
		}
		return fmt.Sprintf("limits of %s changed by %s: %s", subject, r.By, FormatLimits(r.Limits)), true
	case machine.Snoozed:
		return formatSnoozed(r), true
	case machine.Unsnoozed:
		return formatUnsnoozed(r), true
	}
	return fmt.Sprintf("unknown record type %T", r), f.Verbose
}

func (f *RecordFormatter) formatExit(r machine.Ended) string {
	line := r.RunID.String() + " " + string(r.State)
	if exit := DescribeExit(r.Exit, r.Signal, r.Core); exit != "" {
		line += ", " + exit
	}
	if start, ok := f.started[r.RunID]; ok {
		delete(f.started, r.RunID)
		if r.At.Boot >= start {
			line += ", after " + format.Duration(time.Duration(r.At.Boot-start))
		}
	}
	if oom := DescribeOOM(r.OOM); oom != "" {
		line += ", " + oom
	}
	if r.Orphans > 0 {
		line += ", " + text.Count(r.Orphans, "descendant") + " still running"
	}
	line = withReason(line, r.Reason)
	if last := LastLine((&machine.Run{Tail: r.Tail, StdoutTail: r.StdoutTail}).ErrorMessage()); last != "" && r.State == machine.RunFailed {
		line += " | " + health.DecodeOutput(last)
	}
	return line
}

func formatKillRequest(r machine.KillRequested) string {
	line := "kill requested by " + r.By
	if r.Lose {
		line = "kill (as LOST) requested by " + r.By
	}
	if r.Grace == 0 {
		line += ", no grace period"
	} else {
		line += ", grace period " + format.Duration(time.Duration(r.Grace))
	}
	return withReason(line, r.Reason)
}

func withReason(line, reason string) string {
	if reason == "" {
		return line
	}
	return line + ": " + reason
}

// DescribeExit describes how a run's main process exited: "exit status 3", "signal 11 (SEGV), core
// dumped", or "" if unknown.
func DescribeExit(exit *int, signal int, core bool) string {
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

// describeStopCause explains why a run must stop, naming the lost dependency if there is one.
func (f *RecordFormatter) describeStopCause(id task.RunID, c machine.Cause) string {
	if c != machine.CauseDependency || f.State == nil {
		return DescribeCause(c)
	}
	for _, p := range f.State.Processes {
		for i := range p.History {
			if r := &p.History[i]; p.Name == id.Process && r.Run == id.Run && r.DependencyNote != "" {
				return r.DependencyNote
			}
		}
	}
	return DescribeCause(c)
}

// StopReason explains why a run is being stopped, and who requested it.
func StopReason(r *machine.Run) string {
	switch {
	case r.Stop.Cause == machine.CauseRestart && r.RestartedBy != "":
		return "restart requested by " + r.RestartedBy
	case r.Stop.Cause == machine.CauseDependency && r.DependencyNote != "":
		return r.DependencyNote
	}
	return DescribeCause(r.Stop.Cause)
}

// DescribeCause returns a human-readable description of a cause.
func DescribeCause(c machine.Cause) string {
	switch c {
	case machine.CauseKill:
		return "the task is being killed"
	case machine.CauseCleanup:
		return "the task is finishing"
	case machine.CauseRestart:
		return "restart requested"
	case machine.CauseStop:
		return "stop requested"
	case machine.CauseNotReady:
		return "not ready within ready_timeout"
	case machine.CauseRuntime:
		return "max_runtime exceeded"
	case machine.CauseHealth:
		return "health check failed"
	case machine.CauseDependency:
		return "a dependency is no longer ready or healthy"
	case machine.CauseTimeout:
		return "did not exit within stop_timeout"
	case machine.CauseStopDeadline:
		return "the task's shutdown deadline has passed"
	case machine.CauseNextRun:
		return "leftover processes are blocking the next run"
	}
	return string(c)
}

// LastLine returns the last line of output that is not blank, with control characters
// replaced.
func LastLine(output string) string {
	output = strings.TrimRight(output, " \t\r\n\x00")
	if i := strings.LastIndexAny(output, "\r\n"); i >= 0 {
		output = output[i+1:]
	}
	return text.Printable(output)
}
