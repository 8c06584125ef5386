package service

import (
	"fmt"
	"slices"

	"github.com/dewarhq/dewar/scheduler/core"
)

// abortWarning returns the warning for a stop that has aborted its job's update, or "". The instances keep their
// revisions, so starting the job would run a release that nothing watches or rolls back.
func abortWarning(state *core.State, e *core.Event, outcome core.Outcome) string {
	j := state.Jobs[e.Killed.Job]
	if j == nil || !hasAbortedUpdate(state, e, outcome) {
		return ""
	}
	warning := fmt.Sprintf("the stop has aborted the update of %s to revision %d", j.Key, LastUpdate(j).Revision)
	if !hasChangedInstances(state, j) {
		return warning
	}
	// Without --to, a revert ignores stopped instances, and would go back one release further.
	start := core.Advise("job start", j.Key)
	revert := core.Advise(fmt.Sprint("job revert --to ", j.Revision), j.Key)
	return fmt.Sprintf("%s; %q would run the updated instances without a rollback; to start revision %d instead, run %q", warning, start, j.Revision, revert)
}

// hasAbortedUpdate reports whether an event has aborted the last update of its job, which must exist, now or in an
// earlier attempt.
func hasAbortedUpdate(state *core.State, e *core.Event, outcome core.Outcome) bool {
	u := LastUpdate(state.Jobs[e.Killed.Job])
	if u == nil || u.Status != core.UpdateAborted {
		return false
	}
	if outcome.Duplicate {
		return u.Steps[len(u.Steps)-1].At.Equal(state.Requests[e.Request])
	}
	return slices.ContainsFunc(outcome.Changes, func(c core.Change) bool { return c.About == core.AboutUpdate })
}

// hasChangedInstances reports whether the next task of any instance would differ from the job's current revision.
func hasChangedInstances(state *core.State, j *core.Job) bool {
	revisions := map[int]bool{}
	for i := range j.Size {
		revisions[state.RunningRevision(core.Slot{Job: j.Key, Instance: i})] = true
	}
	for revision := range revisions {
		if !core.SameTasks(j.Configs[revision], j.Configs[j.Revision]) {
			return true
		}
	}
	return false
}
