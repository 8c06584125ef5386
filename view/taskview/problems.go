package taskview

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task/logscan"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

// Problem is a problem with a task's supervision, as opposed to a failure of the task itself.
type Problem struct {
	Text string
	Fix  string // what to do about it; may be empty
}

func (p Problem) String() string {
	if p.Fix == "" {
		return p.Text
	}
	return p.Text + "; " + p.Fix
}

// DiskFullFix is the advice for a full disk.
const DiskFullFix = `run "dewar top --disk" to see which tasks use the space`

// DetachedFix is the advice for a task whose link to a volume was replaced.
const DetachedFix = "move the files to the volume before the task's directory is removed; change the command to replace only the contents of the directory"

// SupervisionProblems is like Problems, but returns one line for each. The result is not nil.
func SupervisionProblems(v *taskdir.View, now time.Time) []string {
	lines := []string{}
	for _, p := range Problems(v, now) {
		lines = append(lines, p.String())
	}
	return lines
}

// Problems returns the problems with a task's directory, shim and supervisor, the most serious
// first. A missing shim or supervisor is not a problem once the task has finished.
func Problems(v *taskdir.View, now time.Time) []Problem {
	var problems []Problem
	add := func(text, fix string) { problems = append(problems, Problem{text, fix}) }
	switch {
	case errors.Is(v.Quarantine, fs.ErrPermission):
		return []Problem{{Text: fmt.Sprintf("cannot read another user's task: %v", v.Quarantine)}}
	case errors.Is(v.Quarantine, taskdir.ErrNotTask):
		return []Problem{{Text: v.Quarantine.Error()}}
	case v.Quarantine != nil:
		add(fmt.Sprintf("quarantined: %v", v.Quarantine), fmt.Sprintf(`the task can only be killed: run "dewar kill %s"`, v.ID))
	}
	if v.ReadOnly {
		add(v.SupervisorFailure(), "see the kernel log, and repair the file system")
	}
	if v.Orphan != nil {
		add("orphaned: the shim and the supervisor are dead, but not "+v.Orphan.Processes(), fmt.Sprintf(`run "dewar kill %s"`, v.ID))
	} else if v.Unsupervised() {
		problems = append(problems, orphanProblem(v))
	}
	if v.FormerSupervisor != nil {
		add(v.DescribeFormerSupervisor())
	}
	if v.CrashLoop != nil && !v.Finished() && !v.ReadOnly {
		add(describeSupervisorFailure(v, now), "see "+v.Dir.SupervisorLog())
	}
	if v.StopRequest != nil && !v.Finished() {
		add(fmt.Sprintf("kill requested by %s, grace period %s", v.StopRequest.By, format.Duration(v.StopRequest.Grace)), "")
	}
	if v.Forgotten {
		add("the Mesos agent no longer knows the task, probably because the agent has a new ID; the task keeps running until the agent's recovery timeout expires", fmt.Sprintf(`run "dewar kill %s" to stop it now`, v.ID))
	} else if !v.DisconnectedAt.IsZero() {
		add(fmt.Sprintf("the Mesos agent has been disconnected for %s; the task keeps running, but will be killed unless the agent reconnects in time", format.Duration(now.Sub(v.DisconnectedAt))), "")
	}
	if v.State.StorageWait != "" && !v.Finished() {
		add(v.State.StorageWait, "")
	}
	if v.State.Detached != "" && !v.Finished() {
		add(v.State.Detached, DetachedFix)
	}
	if v.State.DiskFull {
		add("the disk is full, so no process can start", DiskFullFix)
	}
	if v.TornBytes > 0 && v.Quarantine == nil {
		add(fmt.Sprintf("the journal ends with an incomplete record (%s), which the next supervisor will remove", text.Count(int(v.TornBytes), "byte")), "")
	}
	for _, err := range v.Problems {
		add(err.Error(), "")
	}
	return problems
}

// orphanProblem describes an unfinished task that has neither a shim nor a supervisor.
func orphanProblem(v *taskdir.View) Problem {
	if v.Container != nil {
		return Problem{Text: taskdir.ContainerExited}
	}
	p := Problem{Text: "orphaned: neither the shim nor the supervisor is running"}
	if v.Rebooted {
		p.Text = "orphaned: the host was rebooted"
	}
	switch {
	case v.Quarantine != nil: // the quarantine has the only fix
	case v.StopRequest != nil:
		p.Fix = fmt.Sprintf(`run "dewar kill %s" to complete the pending kill`, v.ID)
	default:
		p.Fix = fmt.Sprintf(`run "dewar resume %s" or "dewar kill %s"`, v.ID, v.ID)
	}
	return p
}

// describeSupervisorFailure reports that the supervisor is crash looping and, if the shim is
// running, when it will retry.
func describeSupervisorFailure(v *taskdir.View, now time.Time) string {
	loop := v.CrashLoop
	description := fmt.Sprintf("%s; last failure %s ago", v.SupervisorFailure(), format.Duration(now.Sub(loop.At)))
	if v.Shim != 0 && loop.Next.After(now) {
		description += ", retrying in " + format.Duration(loop.Next.Sub(now))
	}
	if loop.Signal == int(syscall.SIGKILL) || loop.Error != "" {
		return description // the supervisor could not log the cause
	}
	lines := strings.Split(loop.Stderr, "\n")
	if i := logscan.ErrorLine(lines); i >= 0 {
		description += "; stderr: " + logscan.Quote(lines[i])
	}
	return description
}
