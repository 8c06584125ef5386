package taskctl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/why"
)

// WithTimeout applies a --timeout flag, of which zero means no timeout.
func WithTimeout(ctx context.Context, timeout cmdio.Duration) (context.Context, context.CancelFunc) {
	if timeout == 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Duration(timeout))
}

// WaitReady is like Wait, but also returns when the task is ready or keeps failing.
func (c *Controller) WaitReady(ctx context.Context, dir task.Dir) (*taskdir.View, error) {
	return c.WaitReadyUnless(ctx, dir, func(*taskdir.View) bool { return false })
}

// WaitReadyUnless is like WaitReady, but also returns an active task that is not ready if hasFailed is true for it.
func (c *Controller) WaitReadyUnless(ctx context.Context, dir task.Dir, hasFailed func(*taskdir.View) bool) (*taskdir.View, error) {
	start := taskdir.Now()
	for {
		// Time alone can make a task ready, so a timer ends the watch, and the next one checks again.
		watchCtx, stopWatching := context.WithCancel(ctx)
		timer := time.AfterFunc(time.Hour, stopWatching)
		var result *taskdir.View
		finished, err := c.waitPassively(watchCtx, dir, func(v *taskdir.View) {
			now := taskdir.Now()
			ready := v.Health.At(now.Boot).Ready
			isActive := v.State.State == machine.Active && v.State.Kill == nil // otherwise the task's result decides
			failed := !ready && isActive && (keepsFailing(v, start, now) || hasFailed(v))
			if (ready && !hasUnrecordedExit(v)) || failed {
				result = v
				stopWatching()
			} else if next := v.Health.NextChange(now.Boot); next > now.Boot {
				timer.Reset(time.Duration(next - now.Boot))
			}
		})
		timer.Stop()
		stopWatching()
		if result != nil {
			return result, nil
		}
		if !errors.Is(err, context.Canceled) || ctx.Err() != nil {
			return finished, err
		}
	}
}

// hasUnrecordedExit reports whether the main process of a live run has exited. After "server &",
// the run lasts until the shim has stopped its session, which is long enough to count as ready.
func hasUnrecordedExit(v *taskdir.View) bool {
	if s := v.State.Supervisor; s == nil || s.Pid != v.Supervisor {
		return false // the journal's PIDs may be from another namespace
	}
	return slices.ContainsFunc(v.State.Processes, func(p machine.ProcessState) bool {
		run := p.Last()
		return run != nil && run.State == machine.Running && !proc.Alive(run.Pid, uint64(run.Start))
	})
}

// keepsFailing reports whether a required process is in a crash loop, or is a server that keeps
// exiting prematurely. Failures before start do not count while a new attempt is under way, because
// the user may just have fixed their cause. Nor do those of a step that an undo is going to tolerate.
func keepsFailing(v *taskdir.View, start, now machine.Instant) bool {
	return slices.ContainsFunc(v.State.Processes, func(p machine.ProcessState) bool {
		streak := p.Failing(now.Wall)
		if streak == nil || !streak.Repeated() || p.Tolerable {
			return false
		}
		failedAt := streak.Last.Ended.Wall
		retrying := p.Last().Run != streak.Last.Run || failedAt < v.State.Since.Wall
		if retrying && failedAt < start.Wall {
			return false
		}
		if p.Ephemeral { // it delays readiness only through its checks
			return v.Launch != nil && slices.ContainsFunc(v.Launch.Task.Processes, func(def task.Process) bool { return def.Name == p.Name && len(def.Checks) > 0 })
		}
		return streak.Last.State == machine.RunSuccess || v.Health.InCrashLoop(p.Name, now.Boot)
	})
}

// ReadinessExitCode returns the exit status for a result of WaitReady.
func ReadinessExitCode(v *taskdir.View) int {
	if v.Summary().Ready || v.State.State == machine.Success {
		return cmdio.ExitSuccess
	}
	if v.Finished() {
		return cmdio.StateExitCode(v.State.State)
	}
	return cmdio.ExitFailed
}

// PrintExplanation prints the output of "dewar why" to stderr, and returns it.
func PrintExplanation(streams *cmdio.IOStreams, finder *Finder, v *taskdir.View) *why.Explanation {
	explanation := why.Explain(v, why.AllProcesses, why.TaskAndHost)
	explanation.AppendLogsFlags(finder.Flags())
	_ = streams.Redirect(streams.ErrOut, streams.ErrOut).Printf("%s", explanation) // the status matters more
	return explanation
}

// waitTimeoutError describes a task for which a wait has timed out.
func waitTimeoutError(dir task.Dir) error {
	v, err := Read(dir)
	if err != nil {
		return err
	}
	state := string(v.State.State)
	if summary := v.Summary(); !summary.Ready {
		state = "not ready: " + summary.Reason
		if cause := why.Explain(v, why.AllProcesses, why.TaskOnly).OneLine(v); !strings.Contains(state, cause) {
			state += "\ncause: " + cause
		}
	}
	return fmt.Errorf("timed out waiting for task %s, which was not stopped and is %s", v.ID, state)
}
