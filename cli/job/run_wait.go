package job

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/schedutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

const (
	failureLogLines = 10               // number of log lines that follow the cause of a failure
	explainTimeout  = 10 * time.Second // limit for reading that cause and those lines
)

// waitForUpdate waits for the update of a service, and returns an error unless it succeeds.
func (d *deployment) waitForUpdate(ctx context.Context, s *step) error {
	display := schedutil.NewProgressDisplay(d.IO, 1, d.JSON)
	u, err := schedutil.WatchUpdate(ctx, d.client, s.Job, display.Row(0, s.Job))
	switch {
	case err != nil || u == nil:
		return err
	case u.Status == v1.UpdateRolledForward:
		if len(u.Skipped) > 0 {
			d.IO.Logf("warning: the update of %s %s", s.Job, jobs.Skipped(u))
		}
		return nil
	case schedutil.AwaitsPromotion(u):
		s.State = statePaused
		const format = `the canaries of %s are healthy; run "dewar update promote %[1]s" and then this command again, or "dewar update rollback %[1]s"`
		return &cmdutil.ExitError{Code: cmdutil.ExitCanaries, Err: fmt.Errorf(format, s.Job)}
	case u.Paused():
		s.State = statePaused
	default:
		s.State = stateFailed
	}
	if len(u.Failures) == 0 {
		return schedutil.UpdateError(u)
	}
	f := u.Failures[0]
	return withLog(schedutil.UpdateError(u), cmp.Or(lastLogLines(ctx, d.client, s.Job, f.Instance, f.Task), f.Stderr))
}

// waitUntilReady waits until services are ready, or one of them fails. It shows progress only for
// those that are not ready at once.
func (d *deployment) waitUntilReady(ctx context.Context, services []*step) error {
	var unready []*step
	for _, s := range services {
		status, err := d.client.JobStatus(ctx, s.Job)
		if err != nil {
			return err
		}
		s.State = stateReady
		if p := jobs.ComputeProgress(status, jobs.Serving, nil); !p.Done() || p.Failed != "" {
			s.State = stateStarted
			unready = append(unready, s)
		}
	}
	display := schedutil.NewProgressDisplay(d.IO, len(unready), d.JSON)
	group, ctx := errgroup.WithContext(ctx)
	for i, s := range unready {
		timeout := cmdutil.Duration(cmp.Or(s.spec.Update, new(task.DefaultUpdateConfig())).StartTimeout)
		group.Go(func() error {
			return d.waitFor(ctx, s, jobs.Serving, cmp.Or(d.timeout, timeout), display.Row(i, s.Job))
		})
	}
	return group.Wait()
}

func (d *deployment) waitForSuccess(ctx context.Context, s *step) error {
	display := schedutil.NewProgressDisplay(d.IO, 1, d.JSON)
	return d.waitFor(ctx, s, jobs.Finished, d.timeout, display.Row(0, s.Job))
}

// waitFor waits for the job of a step to reach a goal. Its error ends with the cause and the log of
// an instance that has not.
func (d *deployment) waitFor(ctx context.Context, s *step, goal jobs.Goal, timeout cmdutil.Duration, show func(jobs.Progress)) error {
	waiter := schedutil.ChangeOptions{Timeout: timeout}
	p, err := waiter.WaitForJob(ctx, d.client, schedutil.Target{Key: s.Job}, goal, show)
	switch {
	case err == nil && p.Failed == "" && goal == jobs.Finished:
		s.State = stateSucceeded
		return nil
	case err == nil && p.Failed == "":
		s.State = stateReady
		return nil
	case errors.Is(ctx.Err(), context.Canceled):
		return err
	case err == nil:
		s.State = stateFailed
		err = &cmdutil.ExitError{Code: schedutil.TaskExitCodes[p.Failed], Err: fmt.Errorf("job %s is %s", s.Job, p.Failed)}
	case p.CrashLoop != "":
		s.State = stateFailed
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), explainTimeout)
	defer cancel()
	i := p.Blocking
	if i == nil || i.Task == nil {
		return err
	}
	if p.CrashLoop == "" { // whose description includes the cause
		if cause := schedutil.InstanceCause(ctx, d.client, s.Job, i.Instance); cause != "" {
			err = fmt.Errorf("%w\ninstance %d: %s", err, i.Instance, cause)
		}
	}
	id := i.Task.ID
	if h := i.Health; h != nil && h.CrashLoop && h.LastFailure != nil {
		id = h.LastFailure.Task
	}
	return withLog(err, lastLogLines(ctx, d.client, s.Job, i.Instance, id))
}

// lastLogLines returns the end of the log of an instance's current or previous task. It returns ""
// if that cannot be read, for example because the host has no observer.
func lastLogLines(ctx context.Context, c *client.Client, key string, instance int, taskID string) string {
	ctx, cancel := context.WithTimeout(ctx, explainTimeout)
	defer cancel()
	for _, previous := range []bool{false, true} {
		var lines []v1.LogLine
		query := v1.LogQuery{Instances: []int{instance}, Lines: new(failureLogLines), Previous: previous}
		err := c.Logs(ctx, key, query, func(batch *v1.LogBatch) error {
			lines = append(lines, batch.Lines...)
			return nil
		})
		lines = slices.DeleteFunc(lines, func(l v1.LogLine) bool { return l.Task != taskID })
		if err != nil || len(lines) == 0 {
			continue
		}
		var b strings.Builder
		for _, l := range lines {
			fmt.Fprintf(&b, "%s: %s\n", l.Process, l.Line)
		}
		return b.String()
	}
	return ""
}

// withLog appends lines of a log to an error.
func withLog(err error, log string) error {
	for line := range strings.Lines(log) {
		err = fmt.Errorf("%w\n  | %s", err, strings.TrimSuffix(line, "\n"))
	}
	return err
}
