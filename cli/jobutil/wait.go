package jobutil

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/jobs"
)

// DefaultWaitTimeout is the default of --timeout. Commands that wait for an update have no
// default, because an update has its own limits and takes 45 s per instance by default.
const DefaultWaitTimeout = 10 * time.Minute

// ChangeOptions are the options shared by commands that change jobs.
type ChangeOptions struct {
	Printer
	Wait    bool
	Timeout cmdio.Duration // 0 means no limit
	Confirm Confirmation

	newClient   ClientFunc
	timeoutFlag *pflag.Flag // nil if the command has none
}

// NewChangeOptions returns options that print text and do not wait.
func NewChangeOptions(streams *cmdio.IOStreams, newClient ClientFunc) ChangeOptions {
	return ChangeOptions{newClient: newClient, Printer: Printer{IO: streams}}
}

// Client returns a client for the scheduler, which outlasts outages if the command waits.
func (o *ChangeOptions) Client() (*client.Client, error) {
	c, err := o.newClient()
	if err == nil && o.Wait {
		c.OutageTimeout = OutageTimeout
		if o.timeoutGiven() && o.Timeout > 0 {
			c.OutageTimeout = time.Duration(o.Timeout)
		}
	}
	return c, err
}

// AddFlags adds --wait, --timeout and --json to cmd.
func (o *ChangeOptions) AddFlags(cmd *cobra.Command, defaultTimeout time.Duration) {
	o.Timeout = cmdio.Duration(defaultTimeout)
	cmd.Flags().BoolVar(&o.Wait, "wait", false, "wait for the change to complete and show its progress")
	cmd.Flags().Var(&o.Timeout, "timeout", "maximum time to wait; 0 means no limit")
	o.timeoutFlag = cmd.Flags().Lookup("timeout")
	cmdutil.AddJSONFlag(cmd, &o.JSON)
}

// timeoutGiven reports whether Timeout is the user's choice and not the command's default.
func (o *ChangeOptions) timeoutGiven() bool { return o.timeoutFlag == nil || o.timeoutFlag.Changed }

// ChangeFunc requests a change of one job, and returns the scheduler's response.
type ChangeFunc func(*client.Client, Target) (*v1.Done, error)

// ChangeJobs calls change for each job that args select and prints the responses. If o.Wait is
// set, it then waits for the changed jobs to reach goal.
func (o *ChangeOptions) ChangeJobs(ctx context.Context, args []string, goal jobs.Goal, change ChangeFunc) error {
	c, err := o.Client()
	if err != nil {
		return err
	}
	targets, err := ResolveForChange(ctx, c, args)
	if err != nil {
		return err
	}
	return o.ChangeAndWait(ctx, c, targets, goal, change)
}

// ChangeAndWait is like ChangeJobs for jobs that are resolved already.
func (o *ChangeOptions) ChangeAndWait(ctx context.Context, c *client.Client, targets []Target, goal jobs.Goal, change ChangeFunc) error {
	changed, err := o.ChangeTargets(c, targets, change)
	if len(changed) == 0 {
		return err
	}
	return errors.Join(err, o.WaitForJobs(ctx, c, changed, goal))
}

// ChangeTargets asks for confirmation if necessary, calls change for each target and prints the
// responses. It continues after an error, and returns the targets that were changed.
func (o *ChangeOptions) ChangeTargets(c *client.Client, targets []Target, change ChangeFunc) ([]Target, error) {
	if err := o.Confirm.Check(o.IO, targets); err != nil {
		return nil, err
	}
	var changed []Target
	err := forEachTarget(targets, func(t Target) error {
		done, err := change(c, t)
		if err != nil {
			return err
		}
		t.Revision = done.Revision
		changed = append(changed, t)
		return o.PrintChange(done)
	})
	return changed, err
}

// NotifyInterrupt returns a context that is canceled by SIGINT or SIGTERM.
func NotifyInterrupt(ctx context.Context) (context.Context, context.CancelFunc) {
	return signal.NotifyContext(ctx, os.Interrupt, unix.SIGTERM)
}

// withTimeout returns a context that the timeout cancels with the cause context.DeadlineExceeded.
// restart makes the timeout start over, with some extra time.
func (o *ChangeOptions) withTimeout(parent context.Context) (ctx context.Context, restart func(extra time.Duration), stop func()) {
	ctx, cancel := context.WithCancelCause(parent)
	if o.Timeout <= 0 {
		return ctx, func(time.Duration) {}, func() { cancel(nil) }
	}
	timer := time.AfterFunc(time.Duration(o.Timeout), func() { cancel(context.DeadlineExceeded) })
	restart = func(extra time.Duration) { timer.Reset(time.Duration(o.Timeout) + extra) }
	stop = func() {
		timer.Stop()
		cancel(nil)
	}
	return ctx, restart, stop
}

// TaskExitCodes maps the statuses of tasks that did not succeed to exit statuses.
var TaskExitCodes = map[string]int{
	v1.TaskFailed: cmdio.ExitFailed,
	v1.TaskKilled: cmdio.ExitKilled,
	v1.TaskLost:   cmdio.ExitLost,
}

// WaitForJobs waits for targets to reach goal, if o.Wait is set. The exit status comes from the
// first failed instance, as for "dewar run"; a crash loop counts as a failure.
func (o *ChangeOptions) WaitForJobs(ctx context.Context, c *client.Client, targets []Target, goal jobs.Goal) error {
	if !o.Wait {
		return nil
	}
	ctx, stop := NotifyInterrupt(ctx)
	defer stop()
	display := NewProgressDisplay(o.IO, len(targets), o.JSON)
	progress := make([]jobs.Progress, len(targets))
	w := NewWatcher(c, len(targets))
	err := w.forEach(ctx, func(ctx context.Context, i int) (err error) {
		progress[i], err = o.waitForJob(ctx, w, targets[i], goal, display.Row(i, targets[i].Key))
		return err
	})
	if err != nil {
		command := "dewar job wait"
		if goal != jobs.Terminated && goal != jobs.Finished {
			command += " --ready"
		}
		return explainOutage(err, command, targets)
	}
	if goal == jobs.Terminated {
		return o.reportStops(ctx, c, targets, progress)
	}
	for i, p := range progress {
		if code, failed := TaskExitCodes[p.Failed]; failed {
			err := fmt.Errorf(`job %s is %s; see "dewar job why %[1]s"`, targets[i].Key, p.Failed)
			cause := describeInstance(ctx, c, p.Blocking)
			if p.Blocking == nil { // the next run of a cron job has replaced the task
				cause = describeLastTask(ctx, c, targets[i].Key, p.Failed)
			}
			return &cmdio.ExitError{Code: code, Err: WithCause(err, cause)}
		}
	}
	return nil
}

// WithCause adds a line with a cause to an error, unless the cause is "".
func WithCause(err error, cause string) error {
	if cause == "" {
		return err
	}
	return fmt.Errorf("%w\n%s", err, cause)
}

// WithInstanceCause adds to an error why an instance, which may be nil, is in its state. It works after ctx is done.
func WithInstanceCause(ctx context.Context, c *client.Client, err error, i *v1.Instance) error {
	return WithCause(err, describeInstance(ctx, c, i))
}

// describeInstance returns the cause for WithInstanceCause.
func describeInstance(ctx context.Context, c *client.Client, i *v1.Instance) string {
	if i == nil || i.Task == nil {
		return ""
	}
	cause := InstanceCause(context.WithoutCancel(ctx), c, i.Task.Job, i.Instance)
	if cause == "" {
		return ""
	}
	return fmt.Sprintf("instance %d: %s", i.Instance, cause)
}

// describeLastTask returns the message of a job's newest task with a status, or "".
func describeLastTask(ctx context.Context, c *client.Client, key, status string) string {
	ctx, cancel := context.WithTimeout(ctx, ExplainTimeout)
	defer cancel()
	tasks, err := c.ListTasks(ctx, client.TaskFilter{Job: key, Status: status, Limit: 1})
	if err != nil || len(tasks) == 0 || tasks[0].Message == "" {
		return ""
	}
	return fmt.Sprintf("instance %d: %s", tasks[0].Instance, text.Printable(jobs.Message(tasks[0].Message)))
}

// explainOutage adds the command with which to continue, if a wait has given up on the scheduler.
func explainOutage(err error, command string, targets []Target) error {
	if !errors.Is(err, client.ErrUnavailable) {
		return err
	}
	keys := "KEY..."
	if len(targets) == 1 {
		keys = targets[0].String()
	}
	return fmt.Errorf("%w\nthe result is unknown; when the scheduler is back, run \"%s %s\"", err, command, keys)
}

// waitForJob waits for one job to reach goal, and calls show with its progress. An instance that has
// terminated unsuccessfully is not an error; see Progress.Failed.
func (o *ChangeOptions) waitForJob(ctx context.Context, w *Watcher, t Target, goal jobs.Goal, show func(jobs.Progress)) (jobs.Progress, error) {
	ctx, restartTimeout, stop := o.withTimeout(ctx)
	defer stop()
	var p jobs.Progress
	var delay DelayNote
	var created, began time.Time
	var run cronWait
	rollout := ""
	err := w.Watch(ctx, t.Key, func(status *v1.JobStatus) (bool, time.Duration, error) {
		created = cmp.Or(created, status.Created)
		began = cmp.Or(began, status.Time)
		if t.isSuperseded(status, created, goal) {
			return false, 0, SupersededError(ctx, w.client, t.Key)
		}
		p = jobs.ComputeProgress(status, goal, t.Instances)
		if goal == jobs.Finished && status.Cron != "" {
			schedule, err := w.client.CronStatus(ctx, t.Key, 1)
			if err != nil {
				return false, 0, err
			}
			p = run.progress(p, schedule.Runs)
		}
		show(delay.AddTo(ctx, w.client, status, p))
		if goal == jobs.Restarted && status.Rolling != rollout && !o.timeoutGiven() {
			rollout = status.Rolling
			restartTimeout(watchPeriod(ctx, w.client, t.Key))
		}
		return p.Done() || p.CrashLoop != "" || p.RestartFailure != "", 0, nil
	})
	p.Lost = lostSince(p.Lost, began) // reportStops decides about the others
	if client.IsNotFound(err) && goal == jobs.Terminated {
		return p, nil // it was removed, or was killed before it had a task
	}
	if client.IsNotFound(err) && goal == jobs.Finished {
		return p, RemovedError(t.Key)
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return p, WithInstanceCause(ctx, w.client, o.jobWaitError(t.Key, p, err), p.Blocking)
	}
	return p, o.jobWaitError(t.Key, p, err)
}

// watchPeriod returns the watch of a job, or the default if its configuration cannot be read.
func watchPeriod(ctx context.Context, c *client.Client, key string) time.Duration {
	job, err := ReadJob(ctx, c, key)
	if err != nil || job.Update == nil {
		return time.Duration(task.DefaultUpdateConfig().Watch)
	}
	return time.Duration(job.Update.Watch)
}

// isSuperseded reports whether a status is no longer about the target's revision. created is from the
// first status of the wait.
func (t Target) isSuperseded(status *v1.JobStatus, created time.Time, goal jobs.Goal) bool {
	switch {
	case t.Revision == 0:
		return false
	case status.Cron != "": // a run keeps its configuration
		return false
	case goal == jobs.Restarted && status.NewestRevision == status.Revision: // a mere change of settings lets it continue
		return false
	}
	return status.NewestRevision != t.Revision || !status.Created.Equal(created)
}

// SupersededError returns the conflict for a job that another command has changed, and names its user.
func SupersededError(ctx context.Context, c *client.Client, key string) error {
	author := ""
	if list, err := c.ListRevisions(ctx, key); err == nil && len(list.Revisions) > 0 { // it only adds detail
		newest := list.Revisions[0]
		author = fmt.Sprintf(" by %s (revision %d)", text.Printable(cmp.Or(newest.By, "another command")), newest.Revision)
	}
	return ConflictErrorf(`job %s was changed%s while this command was running; see "dewar job revisions %[1]s"`, key, author)
}

// RemovedError returns the conflict for a job that was removed before its last status could be read.
func RemovedError(key string) error {
	return ConflictErrorf("job %s was removed while waiting for it, so its result is unknown", key)
}

// UnknownResultError returns the error for a job that has no record of how some instances ended.
func UnknownResultError(key string, instances []int) error {
	return fmt.Errorf("the result of job %s is unknown, because the scheduler has discarded the record of %s", key, jobs.FormatInstances(instances))
}

func (o *ChangeOptions) jobWaitError(key string, p jobs.Progress, err error) error {
	switch {
	case errors.Is(err, context.DeadlineExceeded) && p.Rollout != "":
		return fmt.Errorf(`timed out after %v waiting for the rollout of job %s (%s); see "dewar job status %[2]s"`, &o.Timeout, key, p.Rollout)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf(`timed out after %v waiting for job %s (%d of %s in the desired state); see "dewar job why %[2]s"`,
			&o.Timeout, key, p.Reached, text.Count(p.Wanted, "instance"))
	case errors.Is(err, context.Canceled):
		return fmt.Errorf("interrupted while waiting for job %s; the change continues", key)
	case err != nil:
		return WithExitCode(err)
	case p.RestartFailure != "":
		return FailureErrorf(`the restart of %s has failed: %s; see "dewar job why %[1]s"`, key, p.RestartFailure)
	case p.CrashLoop != "":
		return FailureErrorf(`%s; the scheduler keeps retrying, see "dewar job why %s"`, p.CrashLoop, key)
	case p.Failed == "" && len(p.Unknown) > 0:
		return UnknownResultError(key, p.Unknown)
	}
	return nil
}
