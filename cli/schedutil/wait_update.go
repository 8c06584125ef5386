package schedutil

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/cli/cmdutil"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

// WaitForRollouts waits for the updates or reverts to which the scheduler has given these responses,
// if o.Wait is set. If one replaced no task and proves nothing, it waits for readiness instead.
func (o *ChangeOptions) WaitForRollouts(ctx context.Context, c *client.Client, responses []*v1.Done) error {
	var updated []string
	var unproven []Target
	for _, done := range responses {
		if done.Unproven {
			unproven = append(unproven, Target{Key: done.Job})
		} else {
			updated = append(updated, done.Job)
		}
	}
	err := o.WaitForUpdates(ctx, c, updated, v1.UpdateRolledForward)
	if err != nil || len(unproven) == 0 {
		return err
	}
	if !o.timeoutGiven() {
		o.Timeout = cmdutil.Duration(DefaultWaitTimeout)
	}
	return o.WaitForJobs(ctx, c, unproven, jobs.Settled)
}

// WaitForUpdates waits until the latest update of each job has finished or is paused, if o.Wait is
// set. It returns an error unless each update then has one of the wanted statuses.
func (o *ChangeOptions) WaitForUpdates(ctx context.Context, c *client.Client, keys []string, wanted ...string) error {
	if !o.Wait {
		return nil
	}
	ctx, stopSignals := NotifyInterrupt(ctx)
	defer stopSignals()
	ctx, _, stop := o.withTimeout(ctx)
	defer stop()
	display := NewProgressDisplay(o.IO, len(keys), o.JSON)
	return JoinDistinct(cmdutil.Parallel(len(keys), func(i int) error {
		latest, err := WatchUpdate(ctx, c, keys[i], display.Row(i, keys[i]))
		switch {
		case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
			return fmt.Errorf(`stopped waiting for the update of %s, which continues; see "dewar update status %[1]s"`, keys[i])
		case err != nil:
			return WithExitCode(err)
		case latest == nil || slices.Contains(wanted, latest.Status):
			return nil
		}
		return UpdateError(latest)
	})...)
}

// WatchUpdate calls show with the progress of a job's latest update, and returns that update when it
// has finished or is paused. It returns nil if the job has never been updated.
func WatchUpdate(ctx context.Context, c *client.Client, key string, show func(jobs.Progress)) (latest *v1.Update, err error) {
	var delay delayNote
	err = WatchJob(ctx, c, key, func(status *v1.JobStatus) (bool, error) {
		updates, err := c.ListUpdates(ctx, key)
		if err != nil || len(updates) == 0 {
			return true, err
		}
		latest = &updates[0]
		show(delay.addTo(ctx, c, status, jobs.UpdateProgress(latest)))
		return latest.Over || latest.Paused(), nil
	})
	return latest, err
}

// AwaitsPromotion reports whether an update is paused only so that a user can promote its healthy
// canaries.
func AwaitsPromotion(u *v1.Update) bool {
	return u.Status == v1.UpdateForwardPaused && continueCommand(u) == "promote" && u.Failed+len(u.UnhealthyCanaries) == 0
}

// continueCommand returns the subcommand of "dewar update" that continues a paused update. It is
// "promote" if the scheduler recommends that, which it does after the canaries.
func continueCommand(u *v1.Update) string {
	if n := len(u.Steps); n > 0 && strings.Contains(u.Steps[n-1].Message, "dewar update promote") {
		return "promote"
	}
	return "resume"
}

// UpdateError explains why an update is paused or did not reach its goal.
func UpdateError(u *v1.Update) error {
	switch {
	case len(u.UnhealthyCanaries) > 0:
		return ConflictErrorf("update of %s is %s: %s", u.Job, u.Status, jobs.UnhealthyCanaries(u))
	case !u.Over:
		return ConflictErrorf(`update of %s is %s; run "dewar update %[3]s %[1]s" or "dewar update rollback %[1]s"`, u.Job, u.Status, continueCommand(u))
	}
	result := u.Status
	if cause := failureCause(u); cause != "" {
		result += ": " + cause
	}
	return FailureErrorf(`update of %s is %s; see "dewar update status %[1]s"`, u.Job, result)
}

// failureCause returns why an update has ended without reaching its goal, or "" if no reason was
// recorded.
func failureCause(u *v1.Update) string {
	if len(u.Failures) > 0 {
		return fmt.Sprintf("instance %d: %s", u.Failures[0].Instance, u.Failures[0].Message)
	}
	if last := u.Steps[len(u.Steps)-1]; last.Message != "" || last.Status != v1.UpdateRolledBack {
		return last.Message
	}
	if i := slices.IndexFunc(u.Steps, func(s v1.UpdateStep) bool { return s.Status == v1.UpdateRollingBack }); i >= 0 {
		return u.Steps[i].Message
	}
	return ""
}
