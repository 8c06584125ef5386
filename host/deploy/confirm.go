package deploy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/taskdir"
)

// observeInterval is the time between two observations of a trial.
const observeInterval = 100 * time.Millisecond

// confirm holds the trial of the new task, and returns nil if the release is accepted. ready is the
// view in which the task was first ready or successful.
func (r *Replacement) confirm(ctx context.Context, ready *taskdir.View) error {
	t := &trial{id: ready.ID, watchLength: r.Watch, deadline: r.deadline, failures: ready.State.Watch.Failures}
	verdict, v := r.awaitVerdict(t, ready)
	switch verdict {
	case abandoned:
		return r.reportStopped(ctx, v)
	case rejected:
		if t.rejection.inWatch {
			r.explainFailedWatch(t, v)
		}
		return t.rejection
	}
	r.reportUnconfirmed(v)
	oomVictims := taskctl.WarnAboutOOMKills(r.IO, v, nil)
	doubts := findDoubts(v)
	for _, doubt := range doubts {
		r.IO.Logf(`warning: %s; see "dewar why %s%s"`, text.Printable(doubt), v.ID, r.Finder.Flags())
	}
	r.inDoubt = len(oomVictims) > 0 || len(doubts) > 0
	return nil
}

// explainFailedWatch is explain for a task that the trial has rejected. The explanation finds nothing wrong
// with exits with status 0, or with probes that fail in a check's grace period, so the trial names those causes.
func (r *Replacement) explainFailedWatch(t *trial, v *taskdir.View) {
	explanation := taskctl.PrintExplanation(r.IO, r.Finder, v)
	o := observe(v, r.PreviousSteps)
	switch {
	case explanation.Operational && t.failedWatches >= maxFailedWatches && o.exitedWithZero:
		r.explainedCause = o.lastExit
	case explanation.Operational && t.isWatching() && o.failingCheck != "":
		r.explainedCause = "check " + o.failingCheck + " kept failing until the timeout"
	default:
		r.explainedCause, r.explainedOutput = explanation.OneLineParts(v)
	}
}

// reportAccepted prints the last line of an atomic deployment that has succeeded.
func (r *Replacement) reportAccepted() {
	if r.inDoubt {
		r.IO.Logf("task %s: the release was accepted despite the warnings above", r.launch.ID)
		return
	}
	r.IO.Logf("task %s: the release was accepted", r.launch.ID)
}

// awaitVerdict observes the task, beginning with v, until the trial has a verdict. It also returns
// the last view.
func (r *Replacement) awaitVerdict(t *trial, v *taskdir.View) (verdict, *taskdir.View) {
	defer r.reportWait(v.Dir, r.trialOutlook)()
	var previous observation
	for {
		o := observe(v, r.PreviousSteps)
		o.foreignPort = r.oldListeners.findForeignPort()
		before := *t
		if verdict := t.judge(o); verdict != undecided {
			return verdict, v
		}
		r.reportWatch(&before, t, o)
		r.reportDelay(previous, o)
		previous = o
		time.Sleep(observeInterval)
		next, err := taskdir.Read(v.Dir)
		if errors.Is(err, fs.ErrNotExist) { // it was stopped and removed
			return abandoned, v
		}
		if err == nil && next.Launch != nil { // other errors say nothing about the release
			v = next
		}
	}
}

// reportStopped waits for a task that another command is stopping, and explains its result.
func (r *Replacement) reportStopped(ctx context.Context, v *taskdir.View) error {
	stopped, err := r.Controller.Wait(ctx, v.Dir)
	if err != nil {
		return &cmdio.ExitError{Code: cmdio.ExitKilled, Err: fmt.Errorf("task %s was stopped during its watch: %w", v.ID, err)}
	}
	return cmdio.SilentExit(r.reportReadiness(stopped))
}

// reportWatch prints that an observation has ended or begun a watch.
func (r *Replacement) reportWatch(before, after *trial, o observation) {
	switch {
	case after.failedWatches > before.failedWatches:
		r.IO.Logf("%s; waiting for the task to be ready again", text.Printable(o.lastExit))
	case before.isWatching() && !o.ready && !o.awaitsCheck:
		r.IO.Logf("task %s is no longer ready; waiting for it to be ready again", after.id)
	}
	if after.watches > before.watches {
		length := min(r.Watch, time.Until(after.deadline).Round(observeInterval))
		attempt := ""
		if after.watches > 1 {
			attempt = fmt.Sprintf(" (attempt %d)", after.watches)
		}
		r.IO.Logf("watching task %s for %v%s", after.id, length, attempt)
	}
}

// reportDelay prints what has begun to delay the watch of a ready task.
func (r *Replacement) reportDelay(previous, o observation) {
	if o.step != "" && o.step != previous.step {
		r.IO.Logf("waiting for step %s", o.step)
	}
	if o.foreignPort != 0 && o.foreignPort != previous.foreignPort {
		r.IO.Logf("waiting for the task to listen on port %d, which another program uses", o.foreignPort)
	}
}
