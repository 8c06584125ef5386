package taskctl

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// WaitForProcessStop waits until the run has ended that a recorded stop or restart of a process concerns,
// along with the orphans that its stop includes. It does not wait for the next run.
func (c *Controller) WaitForProcessStop(ctx context.Context, dir task.Dir, process string) error {
	errStopped := errors.New("the run has ended")
	problems := &ProblemReporter{IO: c.IO}
	target := -1
	err := Watch(ctx, dir, c.ShimStarter(ctx, dir), func(change taskdir.Change) error {
		v := change.View
		if err := checkRecordsExits(v); err != nil {
			return fmt.Errorf("wait for %s of task %s to stop: %w", task.Quote(process), v.ID, err)
		}
		problems.Report(v)
		i := slices.IndexFunc(v.State.Processes, func(p machine.ProcessState) bool { return p.Name == process })
		if i < 0 {
			return nil // a shortage has failed the read, which is repeated
		}
		p := &v.State.Processes[i]
		if target < 0 {
			target = requestedRun(p, v.State.State)
		}
		leavesOrphans := slices.ContainsFunc(v.Launch.Task.Processes, func(def task.Process) bool { return def.Name == process && def.Leave })
		for _, run := range p.History {
			wasStopped := run.PreStop != nil || run.Stop != nil || run.Kill != ""
			if run.Run == target && (run.Live() || (run.Orphans > 0 && wasStopped && !leavesOrphans)) {
				return nil
			}
		}
		return errStopped
	})
	if errors.Is(err, errStopped) {
		return nil
	}
	return err
}

// requestedRun returns the number of the run that a recorded stop or restart concerns, or -1. That is the
// latest run, unless a restart has already replaced it.
func requestedRun(p *machine.ProcessState, state machine.TaskState) int {
	last := p.Last()
	if last == nil {
		return -1
	}
	isReplacement := last.Live() && p.HeldBy == "" && !p.RestartPending && state == machine.Active
	if isReplacement {
		return -1
	}
	return last.Run
}

// checkRecordsExits returns an error if the journal of a task will not show that a run has ended.
func checkRecordsExits(v *taskdir.View) error {
	switch {
	case v.Shortage() != nil:
		return nil
	case v.ReadOnly:
		return errors.New(v.SupervisorFailure())
	}
	return v.Quarantine
}
