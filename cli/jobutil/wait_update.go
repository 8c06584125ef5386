package jobutil

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

// WaitForRollouts waits for the updates or reverts to which the scheduler has given these responses,
// if o.Wait is set. If one replaced no task and proves nothing, it waits for readiness instead.
func (o *ChangeOptions) WaitForRollouts(ctx context.Context, c *client.Client, responses []*v1.Done) error {
	var updated, unproven []Target
	for _, done := range responses {
		t := Target{Key: done.Job, Revision: done.Revision}
		switch {
		case done.Unproven:
			unproven = append(unproven, t)
		case !done.Unchanged:
			updated = append(updated, t)
		}
	}
	ctx, _, stop := o.withTimeout(ctx) // for both waits together
	defer stop()
	err := o.WaitForUpdates(ctx, c, updated, v1.UpdateRolledForward)
	if err != nil || len(unproven) == 0 {
		return err
	}
	if !o.timeoutGiven() {
		o.Timeout = cmdio.Duration(DefaultWaitTimeout)
	}
	return o.WaitForJobs(ctx, c, unproven, jobs.Settled)
}

// WaitForUpdates waits until the update of each target has finished or is paused, if o.Wait is
// set. It returns an error unless each update then has one of the wanted statuses.
func (o *ChangeOptions) WaitForUpdates(ctx context.Context, c *client.Client, targets []Target, wanted ...string) error {
	if !o.Wait {
		return nil
	}
	ctx, stopSignals := NotifyInterrupt(ctx)
	defer stopSignals()
	ctx, _, stop := o.withTimeout(ctx)
	defer stop()
	display := NewProgressDisplay(o.IO, len(targets), o.JSON)
	w := NewWatcher(c, len(targets))
	err := w.forEach(ctx, func(ctx context.Context, i int) error {
		t := targets[i]
		wait := UpdateWait{Client: c, Revision: t.Revision, Show: display.Row(i, t.Key), Note: display.LogAbove}
		err := w.Watch(ctx, t.Key, wait.CheckFunc(ctx))
		switch {
		case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
			stopped := fmt.Errorf(`stopped waiting for the update of %s, which continues; see "dewar update status %[1]s"`, t.Key)
			if errors.Is(err, context.Canceled) {
				return stopped
			}
			return WithCause(stopped, wait.Cause(ctx))
		case err != nil:
			return WithExitCode(err)
		case wait.Update == nil || slices.Contains(wanted, wait.Update.Status):
			return nil
		}
		return UpdateError(wait.Update)
	})
	return explainOutage(err, "dewar update status", targets)
}

// UpdateWait follows one update until it has finished or is paused.
type UpdateWait struct {
	Client   *client.Client
	Revision int // of the update; 0 selects the one that is the latest at first
	Show     func(jobs.Progress)
	Note     func(message string) // called at most once, to explain the pace of the update

	Update *v1.Update // as last seen; nil if the change required none

	status *v1.JobStatus // that belongs to Update
}

// Cause explains in one line why the update has not finished, or returns "" if it was never seen. It works after
// ctx is done.
func (w *UpdateWait) Cause(ctx context.Context) string {
	u := w.Update
	if u == nil {
		return ""
	}
	if u.Status == v1.UpdateRollingBack {
		return FailureCause(u)
	}
	blocking := jobs.ComputeProgress(w.status, jobs.Settled, nil).Blocking
	if t := delayedTask(w.status); t != nil { // which may be held while the old task serves
		blocking = &v1.Instance{Instance: t.Instance, Task: t}
	}
	if cause := describeInstance(ctx, w.Client, blocking); cause != "" {
		return cause
	}
	return strings.TrimSuffix(text.Printable(w.status.Rolling)+"; "+jobs.DescribeWatch(u), "; ")
}

// CheckFunc returns the argument for Watcher.Watch.
func (w *UpdateWait) CheckFunc(ctx context.Context) CheckFunc {
	var delay DelayNote
	noted := false
	return func(status *v1.JobStatus) (bool, time.Duration, error) {
		updates, err := w.Client.ListUpdates(ctx, status.Key)
		if err != nil || (w.Update == nil && status.Cron != "") || (w.Revision == 0 && len(updates) == 0) {
			return true, 0, err
		}
		if w.Revision == 0 {
			w.Revision = updates[0].Revision
		}
		w.Update = w.find(updates)
		w.status = status
		if w.Update == nil {
			return false, 0, SupersededError(ctx, w.Client, status.Key)
		}
		if note := jobs.DescribeWatch(w.Update); note != "" && !noted {
			w.Note(note)
			noted = true
		}
		w.Show(delay.AddTo(ctx, w.Client, status, jobs.UpdateProgress(w.Update)))
		return w.Update.Over || w.Update.Paused(), 0, nil
	}
}

// find returns the awaited update, or nil. Later entries with its revision are requests that changed
// nothing, or belong to a job that was removed and created again.
func (w *UpdateWait) find(updates []v1.Update) *v1.Update {
	for _, u := range slices.Backward(updates) {
		if u.Revision == w.Revision && (w.Update == nil || w.Update.Steps[0].At.Equal(u.Steps[0].At)) {
			return &u
		}
	}
	return nil
}

// AwaitsPromotion reports whether an update is paused only so that a user can promote its healthy
// canaries.
func AwaitsPromotion(u *v1.Update) bool {
	return u.Status == v1.UpdateForwardPaused && isPausedAfterCanaries(u) && u.Failed+len(u.UnhealthyCanaries) == 0
}

// isPausedAfterCanaries reports whether the scheduler has paused an update after its canaries.
func isPausedAfterCanaries(u *v1.Update) bool { return u.AfterCanaries != nil && *u.AfterCanaries }

// continueCommand returns the command that continues a paused update.
func continueCommand(u *v1.Update) string {
	if isPausedAfterCanaries(u) {
		return "job promote"
	}
	return "update resume"
}

// UpdateError explains why an update is paused or did not reach its goal.
func UpdateError(u *v1.Update) error {
	switch {
	case len(u.UnhealthyCanaries) > 0:
		return ConflictErrorf("update of %s is %s: %s", u.Job, u.Status, jobs.UnhealthyCanaries(u))
	case !u.Over:
		err := ConflictErrorf(`update of %s is %s; run "dewar %[3]s %[1]s" or "dewar job rollback %[1]s"`, u.Job, u.Status, continueCommand(u))
		if AwaitsPromotion(u) {
			return err
		}
		return WithCause(err, text.Printable(FailureCause(u)))
	}
	result := u.Status
	if cause := FailureCause(u); cause != "" {
		result += ": " + cause
	}
	return FailureErrorf(`update of %s is %s; see "dewar update status %[1]s"`, u.Job, result)
}

// FailureCause returns why an update is rolling back or has ended without reaching its goal, or "" if no
// reason was recorded. The result is also part of the JSON of "dewar job run", so it has the message of a
// step, which may be a user's reason, as it is.
func FailureCause(u *v1.Update) string {
	if len(u.Failures) > 0 {
		return fmt.Sprintf("instance %d: %s", u.Failures[0].Instance, jobs.Message(u.Failures[0].Message))
	}
	if last := u.Steps[len(u.Steps)-1]; last.Message != "" || last.Status != v1.UpdateRolledBack {
		return last.Message
	}
	if i := slices.IndexFunc(u.Steps, func(s v1.UpdateStep) bool { return s.Status == v1.UpdateRollingBack }); i >= 0 {
		return u.Steps[i].Message
	}
	return ""
}
