package clusterdeploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/dewarhq/dewar/cli/jobutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/view/jobs"
)

var errStale = errors.New("the result is unknown")

// watch is Watcher.Watch, except that a status which stays stale counts as an outage. A status is stale
// while the scheduler cannot confirm it with Mesos. The removal of the job is a conflict.
func (d *deployment) watch(ctx context.Context, w *jobutil.Watcher, s *step, check jobutil.CheckFunc) error {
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
		return jobutil.RemovedError(s.Job)
	case errors.Is(err, context.DeadlineExceeded) && stale != nil:
		return fmt.Errorf("%w, because the status of %s is %s", errStale, s.Job, text.Printable(stale.String()))
	}
	return err
}

// confirm returns a status that is about the file's configuration: the given one, or a later one. It
// returns a conflict if another command has replaced that configuration.
func (d *deployment) confirm(ctx context.Context, s *step, status *v1.JobStatus) (*v1.JobStatus, error) {
	isSameJob := s.status != nil && s.status.Created.Equal(status.Created) // a removed job starts at revision 1 again
	hasOwnRevision := status.Revision == s.revision && status.NewestRevision == s.revision
	isOwn := s.confirmed == "" && isSameJob && hasOwnRevision
	if !isOwn && version(status) != s.confirmed {
		o, err := observe(ctx, d.client, s.spec, d.KeepScale)
		if err != nil {
			return nil, err
		}
		if !o.matchesFile() {
			return nil, jobutil.SupersededError(ctx, d.client, s.Job)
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
	display := jobutil.NewProgressDisplay(d.IO, 1, d.JSON)
	wait := jobutil.UpdateWait{Client: d.client, Revision: revision, Note: display.LogAbove}
	var cause string
	wait.Show = func(p jobs.Progress) {
		// A rollback can take start_timeout or longer, so its cause is printed at once.
		if cause == "" && wait.Update.Status == v1.UpdateRollingBack {
			cause = jobutil.FailureCause(wait.Update)
			if cause != "" {
				display.Logf("the update of %s is being rolled back: %s", s.Job, text.Printable(cause))
				d.hasPrintedCause = true
			}
		}
		display.Update(0, s.Job, p)
	}
	err := d.watch(ctx, jobutil.NewWatcher(d.client, 1), s, wait.CheckFunc(ctx))
	if errors.Is(err, context.DeadlineExceeded) {
		d.timeoutCause = wait.Cause(ctx)
	}
	return wait.Update, err
}

// waitForUpdate waits for the update of a service, and returns an error unless it succeeds.
func (d *deployment) waitForUpdate(ctx context.Context, s *step) error {
	u, err := d.followUpdate(ctx, s, s.revision)
	s.rollout = u
	if err != nil || u == nil {
		return err
	}
	s.lostHosts, err = d.findLostHosts(ctx, u)
	if err != nil {
		return err
	}
	s.State, err = s.judgeUpdate(u)
	if err == nil && len(u.Skipped) > 0 {
		d.IO.Logf("warning: the update of %s %s", s.Job, jobs.Skipped(u))
	}
	toleratesFailures := u.Status == v1.UpdateRolledForward || jobutil.AwaitsPromotion(u)
	if toleratesFailures || len(u.Failures) == 0 {
		return err
	}
	f := u.Failures[0]
	return s.withLog(ctx, d.client, err, jobutil.FailedTask{Job: s.Job, ID: f.Task, Process: f.Process, StoredStderr: f.Stderr})
}

// judgeUpdate returns the State of a step whose update is over or paused, and an error unless the deployment
// may continue.
func (s *step) judgeUpdate(u *v1.Update) (state string, _ error) {
	switch {
	case jobutil.AwaitsPromotion(u):
		const format = `the canaries of %s are healthy; run "dewar job promote %[1]s" and then this command again, or "dewar job rollback %[1]s"`
		return statePaused, &cmdio.ExitError{Code: cmdio.ExitCanaries, Err: fmt.Errorf(format, s.Job)}
	case u.Paused():
		return statePaused, jobutil.UpdateError(u) // exit status 5
	case u.Status != v1.UpdateRolledForward:
		return stateFailed, jobutil.UpdateError(u) // exit status 1
	case len(u.Unplaced) > 0 && !s.excusesUnplaced(u):
		return stateFailed, jobutil.FailureErrorf(`the update of %s %s; the other instances have the new version; see "dewar job why %[1]s"`, s.Job, jobs.Skipped(u))
	}
	return stateStarted, nil
}

// excusesUnplaced reports whether the deployment continues although an update has skipped instances that fit
// on no host. The wait for readiness then judges them.
func (s *step) excusesUnplaced(u *v1.Update) bool {
	switch {
	case s.spec.Everywhere: // instances: all loses the instances without a host
		return true
	case s.deferredWait > 0: // the absent hosts of an earlier service may yet return
		return true
	case len(s.lostHosts) > 0: // the release may have taken them down
		return false
	}
	return 2*len(u.Skipped) < s.spec.Instances
}

// waitForSuccess waits until all instances of a batch job have finished, and returns an error unless they
// have succeeded.
func (d *deployment) waitForSuccess(ctx context.Context, s *step) error {
	display := jobutil.NewProgressDisplay(d.IO, 1, d.JSON)
	var p jobs.Progress
	var delay jobutil.DelayNote
	err := d.watch(ctx, jobutil.NewWatcher(d.client, 1), s, func(status *v1.JobStatus) (bool, time.Duration, error) {
		status, err := d.confirm(ctx, s, status)
		if err != nil {
			return false, 0, err
		}
		if len(status.Each) < s.spec.Instances {
			return false, 0, jobutil.ConflictErrorf("job %s was scaled down while this command was running, so some instances have no result", s.Job)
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
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf(`timed out after %v waiting for job %s (%s); see "dewar job why %[2]s"`, &d.Timeout, s.Job, cmp.Or(p.Summary, "no response"))
		return s.withCause(ctx, d.client, err, p.Blocking)
	}
	if err != nil {
		return err
	}
	err = s.judgeProgress(p)
	switch {
	case err == nil:
		s.State = state
	case p.Failed != "":
		s.State = stateFailed
		return s.withCause(ctx, d.client, err, p.Blocking)
	}
	return err
}

// judgeProgress returns the result of a job that has nothing left to wait for. A batch job has failed if any
// instance has failed for the last time (exit status 1), was stopped (3) or was lost (4). A service has if
// all its instances were stopped (3).
func (s *step) judgeProgress(p jobs.Progress) error {
	switch {
	case p.Failed != "":
		return &cmdio.ExitError{Code: jobutil.TaskExitCodes[p.Failed], Err: fmt.Errorf("job %s is %s", s.Job, p.Failed)}
	case len(p.Unknown) > 0: // an older scheduler has discarded the results
		return fmt.Errorf("%w; pass --rerun to run the job again, or name the other jobs to continue without it", jobutil.UnknownResultError(s.Job, p.Unknown))
	}
	return nil
}
