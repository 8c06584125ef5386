package query

import (
	"fmt"
	"maps"
	"slices"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// RevertTarget returns the revision that undoes the newest deployment of a job, or an error that says why none
// does. It never goes further back, because a pipeline that reverts after a failed deployment, or retries its
// revert, would then remove a good release.
func RevertTarget(s *fsm.State, j *fsm.Job) (int, error) {
	newest := slices.Max(slices.Collect(maps.Keys(j.Configs)))
	isCurrent := newest == j.Revision
	target := lastComplete(s, j, min(j.Revision, newest-1))
	switch {
	case j.Configs[newest].RevertsTo != 0:
		return 0, fmt.Errorf("revision %d of %s is itself a revert", newest, j.Key)
	case target == 0:
		return 0, fmt.Errorf("job %s has no earlier configuration that was completely rolled out", j.Key)
	case isCurrent && fsm.SameSettings(j.Configs[target], j.Configs[newest]):
		return 0, fmt.Errorf("revision %d of %s has the configuration of revision %d, so a revert would change nothing", newest, j.Key, target)
	case isCurrent, hasOtherInstances(s, j, newest):
		return target, nil
	case s.RevisionResult(j, newest) == fsm.Result(fsm.RolledBack):
		return 0, fmt.Errorf("revision %d of %s was already rolled back", newest, j.Key)
	}
	return 0, fmt.Errorf("no instance of %s has the changes of revision %d, so there is nothing to revert", j.Key, newest)
}

// lastComplete returns the newest complete revision of a job up to limit, or 0. A revert that is unverified
// stands for the revision that it has copied, so the releases that it has undone are skipped.
func lastComplete(s *fsm.State, j *fsm.Job, limit int) int {
	for _, revision := range slices.Backward(slices.Sorted(maps.Keys(j.Configs))) {
		result := s.RevisionResult(j, revision)
		switch original := j.Configs[revision].RevertsTo; {
		case revision > limit:
		case result.Complete():
			return revision
		case result == fsm.ResultUnverified && original != 0:
			limit = original
		}
	}
	return 0
}

// hasOtherInstances reports whether an incomplete update has left an instance, even a stopped one, with tasks
// that differ from the job's current revision. A successful update of selected instances is a separate
// deployment, and counts only if it is the newest.
func hasOtherInstances(s *fsm.State, j *fsm.Job, newest int) bool {
	checked := map[int]bool{}
	for i := range j.Size {
		inst := s.Instances[fsm.Slot{Job: j.Key, Instance: i}]
		revision := j.RevisionOf(inst)
		if inst.Wanted == fsm.Absent || checked[revision] {
			continue
		}
		isEarlierDeployment := revision < newest && s.RevisionResult(j, revision) == fsm.ResultPartial
		if !isEarlierDeployment && !fsm.SameTasks(j.Configs[revision], j.Configs[j.Revision]) {
			return true
		}
		checked[revision] = true
	}
	return false
}
