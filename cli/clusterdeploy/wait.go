package clusterdeploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/cli/schedutil"
	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

var errStale = errors.New("the result is unknown")

// watch is Watcher.Watch, except that a status which stays stale counts as an outage.
func (d *deployment) watch(ctx context.Context, w *schedutil.Watcher, s *step, check schedutil.CheckFunc) error {
	var stale *v1.Stale
	var rollout string
	lastEvidence := time.Now()
	err := w.Watch(ctx, s.Job, func(status *v1.JobStatus) (bool, time.Duration, error) {
		if stale == nil || status.Stale == nil || status.Rolling != rollout {
			lastEvidence = time.Now()
		}
		stale = status.Stale
		rollout = status.Rolling
		if time.Since(lastEvidence) >= d.client.OutageTimeout {
			return false, 0, context.DeadlineExceeded
		}
		return check(status)
	})
	switch {
	case client.IsNotFound(err):
		return schedutil.RemovedError(s.Job)
	case errors.Is(err, context.DeadlineExceeded) && stale != nil:
		return fmt.Errorf("%w, because the status of %s is %s", errStale, s.Job, text.Printable(stale.String()))
	}
	return err
}

// confirm returns a status that is about the file's configuration: the given one, or a later one. It
// returns a conflict if another command has replaced that configuration.
func (d *deployment) confirm(ctx context.Context, s *step, status *v1.JobStatus) (*v1.JobStatus, error) {
	isSameJob := s.status != nil && s.status.Created.Equal(status.Created) // a removed job starts at revision 1 again
	isOwn := s.confirmed == "" && isSameJob && status.Revision == s.revision && status.NewestRevision == s.revision
	if !isOwn && version(status) != s.confirmed {
		o, err := observe(ctx, d.client, s.spec, d.KeepScale)
		if err != nil {
			return nil, err
		}
		if !o.matchesFile() {
			return nil, schedutil.SupersededError(ctx, d.client, s.Job)
		}
		if o.diff.MatchesUpdate != nil { // which may yet be rolled back
			o.status.Rolling = cmp.Or(o.status.Rolling, "an update is ending")
			return o.status, nil
		}
		status = o.status
	}
	s.confirmed = version(status)
	return status, nil
}

// followUpdate waits until the update to a revision is over or paused, and returns it as last seen. It
// returns nil if the change required no update.
func (d *deployment) followUpdate(ctx context.Context, s *step, revision int) (*v1.Update, error) {
	display := schedutil.NewProgressDisplay(d.IO, 1, d.JSON)
	wait := schedutil.UpdateWait{Client: d.client, Revision: revision, Show: display.Row(0, s.Job)}
	err := d.watch(ctx, schedutil.NewWatcher(d.client, 1), s, wait.CheckFunc(ctx))
	return wait.Update, err
}

// waitForUpdate waits for the update of a service, and returns an error unless it succeeds.
func (d *deployment) waitForUpdate(ctx context.Context, s *step) error {
	u, err := d.followUpdate(ctx, s, s.revision)
	s.rollout = u
	if err != nil || u == nil {
		return err
	}
	if s.lostHosts, err = d.findLostHosts(ctx, u); err != nil {
		return err
	}
	mayAwaitHosts := s.spec.Everywhere || s.deferredWait > 0 // instances: all loses the instances without a host
	isExcused := len(s.lostHosts) == 0 && 2*len(u.Skipped) < s.spec.Instances
	switch {
	case u.Status == v1.UpdateRolledForward && len(u.Unplaced) > 0 && !mayAwaitHosts && !isExcused:
		s.State = stateFailed
		return schedutil.FailureErrorf(`the update of %s %s; the other instances have the new version; see "dewar job why %[1]s"`, s.Job, jobs.Skipped(u))
	case u.Status == v1.UpdateRolledForward:
		if len(u.Skipped) > 0 {
			d.IO.Logf("warning: the update of %s %s", s.Job, jobs.Skipped(u))
		}
		return nil
	case schedutil.AwaitsPromotion(u):
		s.State = statePaused
		const format = `the canaries of %s are healthy; run "dewar job promote %[1]s" and then this command again, or "dewar job rollback %[1]s"`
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

func (d *deployment) waitForSuccess(ctx context.Context, s *step) error {
	display := schedutil.NewProgressDisplay(d.IO, 1, d.JSON)
	var p jobs.Progress
	var delay schedutil.DelayNote
	err := d.watch(ctx, schedutil.NewWatcher(d.client, 1), s, func(status *v1.JobStatus) (bool, time.Duration, error) {
		status, err := d.confirm(ctx, s, status)
		if err != nil {
			return false, 0, err
		}
		if len(status.Each) < s.spec.Instances {
			return false, 0, schedutil.ConflictErrorf("job %s was scaled down while this command was running, so some instances have no result", s.Job)
		}
		p = jobs.ComputeProgress(status, jobs.Finished, nil)
		display.Update(0, s.Job, delay.AddTo(ctx, d.client, status, p))
		return p.Done(), 0, nil
	})
	return d.conclude(ctx, s, stateSucceeded, p, err)
}

// conclude returns the result of a wait that has ended with err, and moves the step to the given state
// if that is a success.
func (d *deployment) conclude(ctx context.Context, s *step, state string, p jobs.Progress, err error) error {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		err = fmt.Errorf(`timed out after %v waiting for job %s (%s); see "dewar job why %[2]s"`, &d.Timeout, s.Job, cmp.Or(p.Summary, "no response"))
	case err != nil:
		return err
	case p.Failed != "":
		s.State = stateFailed
		err = &cmdutil.ExitError{Code: schedutil.TaskExitCodes[p.Failed], Err: fmt.Errorf("job %s is %s", s.Job, p.Failed)}
	case len(p.Unknown) > 0:
		return fmt.Errorf("%w; pass --rerun to run the job again, or name the other jobs to continue without it", schedutil.UnknownResultError(s.Job, p.Unknown))
	default:
		s.State = state
		return nil
	}
	return withCause(ctx, d.client, err, p.Blocking)
}
