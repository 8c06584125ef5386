package clusterdeploy

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/host/cmdio"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/jobs"
)

// Values of step.Version.
const (
	versionNew       = "new"
	versionOld       = "old"
	versionMixed     = "mixed"
	versionUnchanged = "unchanged"
	versionOther     = "other" // someone else's
	versionUnknown   = "unknown"
)

const supersededNote = "someone else has changed or stopped the job"

// result returns the Result of a deployment that has ended with err.
func (d *deployment) result(err error) Result {
	result := Result{Jobs: []JobResult{}}
	switch {
	case err != nil:
		d.summarize()
		result.Summary = d.formatSummary(err)
		if failure, ok := errors.AsType[logError](err); ok {
			result.Log = failure.log
		}
	case d.DryRun:
		for _, s := range d.steps {
			s.Diff = s.diff
		}
		result.Plan = d.formatPlan()
	}
	for _, s := range d.steps {
		result.Jobs = append(result.Jobs, s.JobResult)
	}
	return result
}

// formatPlan returns the differences and the steps.
func (d *deployment) formatPlan() string {
	var b strings.Builder
	for _, s := range d.steps {
		b.WriteString(jobs.Diff(s.diff))
	}
	b.WriteString("\nsteps:\n")
	for _, stage := range d.stages() {
		for _, s := range stage.services {
			fmt.Fprintf(&b, "  %s: %s\n", s.Job, s.describe())
		}
		if awaited := stage.awaited(); len(awaited) > 0 {
			b.WriteString("  wait until these services are ready\n")
		}
		if s := stage.batch; s != nil {
			fmt.Fprintf(&b, "  %s: %s\n", s.Job, s.describe())
		}
	}
	return b.String()
}

// summarize sets what each job is left with by a deployment that has ended early.
func (d *deployment) summarize() {
	for _, s := range d.steps {
		if s.Action != "" || s.change != nil {
			s.Version, s.Note = s.describeVersion()
			s.Undo = s.undoCommands()
		}
	}
}

// formatSummary returns the result of summarize, or "" if the error is the whole story.
func (d *deployment) formatSummary(err error) string {
	isSingle := len(d.steps) == 1 && !d.hasChanges()
	hasBegun := func(s *step) bool { return s.State != stateWaiting || s.isUnconfirmed || s.change != nil }
	if isSingle || !slices.ContainsFunc(d.steps, hasBegun) {
		return ""
	}
	var table format.Table
	for _, s := range d.steps {
		table = append(table, []string{fmt.Sprintf("%-9s", s.describeState()), s.Job, s.Version, s.Note})
	}
	summary := "the deployment is incomplete:"
	if cmdio.ExitCode(err) == cmdio.ExitCanaries {
		summary = "the deployment is waiting for you to promote its canaries:"
	}
	for line := range strings.Lines(table.String()) {
		summary += "\n  " + strings.TrimSuffix(line, "\n")
	}
	var commands []string
	for _, s := range slices.Backward(d.steps) {
		commands = append(commands, s.Undo...)
	}
	if len(commands) > 0 {
		summary += "\nto undo what remains of it:\n  " + strings.Join(commands, "\n  ")
	}
	return summary
}

// describeState returns the State of a step for people. A command that only completes the undo of another
// attempt reaches no job, but those that were undone are not waiting for anything.
func (s *step) describeState() string {
	switch {
	case s.State != stateWaiting, s.change == nil:
		return s.State
	case s.change.undone:
		return "reverted"
	case s.rolloutIs(v1.UpdateRolledBack):
		return stateFailed
	}
	return s.State
}

// describeVersion returns the Version and the Note of a step.
func (s *step) describeVersion() (_, note string) {
	c := s.change
	switch {
	case s.isUnconfirmed:
		return versionUnknown, "the scheduler has not confirmed the request"
	case c == nil && s.Action == actionNone:
		return versionUnchanged, ""
	case s.Kind == kindBatch && s.State == stateWaiting:
		return versionOld, "not run"
	case s.Kind == kindBatch:
		return versionNew, "the effects of a batch job stay"
	case c == nil:
		return s.describeWithoutChange()
	case c.superseded:
		return versionOther, supersededNote
	case c.before == nil:
		return versionNew, "a new job"
	case c.undone && c.wasStopped:
		return versionOld, fmt.Sprintf("reverted to revision %d, but no longer stopped", c.before.Revision)
	case c.undone:
		return versionOld, fmt.Sprint("reverted to revision ", c.before.Revision)
	case c.final && !s.rolloutIs(v1.UpdateRolledBack):
		return s.versionOfRollout(), "a command has finished this deployment"
	case c.undoErr != nil:
		return versionUnknown, fmt.Sprint("the revert did not complete: ", c.undoErr)
	}
	return s.versionOfRollout(), ""
}

// describeWithoutChange is describeVersion for a service or cron job that differed from the file, but that the
// deployment has not changed.
func (s *step) describeWithoutChange() (_, note string) {
	switch {
	case s.Action == actionJoin:
		return s.versionOfRollout(), "another command has started this update"
	case s.State != stateWaiting:
		return versionUnchanged, ""
	case s.status == nil:
		return versionOld, "not created"
	case version(s.status) != version(s.checked.status):
		return versionOther, supersededNote
	}
	return versionOld, ""
}

func (s *step) versionOfRollout() string {
	switch {
	case s.Kind == kindCron, s.Action == actionCreate, s.Action == actionNone: // there is no update
		return versionNew
	case s.rolloutIs(v1.UpdateRolledForward):
		return versionNew
	case s.rolloutIs(v1.UpdateRolledBack):
		return versionOld
	}
	return versionMixed
}

// rolloutIs reports whether the update that a step has waited for was last seen with a status.
func (s *step) rolloutIs(status string) bool { return s.rollout != nil && s.rollout.Status == status }

// undoCommands returns the commands that undo what remains of this command's change to a job.
func (s *step) undoCommands() (commands []string) {
	c := s.change
	stop := "dewar job stop " + s.Job
	rollback := "dewar job rollback --wait " + s.Job
	switch {
	case s.startsBatch() && s.State == stateStarted:
		return []string{stop}
	case c == nil, c.superseded:
		return nil
	case s.rolloutIs(v1.UpdateRolledBack), s.rolloutIs(v1.UpdateRollingBack):
		return nil
	case c.before == nil:
		return []string{stop}
	case s.State == statePaused:
		return []string{rollback}
	}
	if !c.undone {
		isUpdate := s.Kind == kindService && (s.Action == actionUpdate || s.Action == actionJoin)
		revert := fmt.Sprintf("dewar job revert --wait --to %d %s", c.before.Revision, s.Job)
		hasEnded := s.rollout != nil && s.rollout.Over
		if isUpdate && !hasEnded {
			revert = rollback + " || " + revert // the update may have ended by then
		}
		commands = append(commands, revert)
		if s.Kind == kindService && !s.spec.Everywhere && c.instances != c.before.Instances {
			commands = append(commands, fmt.Sprintf("dewar job scale %s %d", s.Job, c.before.Instances))
		}
	}
	if c.wasStopped {
		commands = append(commands, stop)
	}
	return commands
}
