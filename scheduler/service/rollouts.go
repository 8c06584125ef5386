package service

import (
	"fmt"
	"maps"
	"slices"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/query"
	"github.com/dewarhq/dewar/scheduler/wording"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// describeRollout describes the update, rolling restart or other change of a job's instances that is
// in progress, or returns "".
func describeRollout(s *fsm.State, j *fsm.Job) string {
	switch u, r := j.Update, j.Rolling; {
	case u != nil:
		return describeUpdateProgress(updateProgress(u))
	case r != nil:
		return fmt.Sprintf("%s; %s to go", r.Reason, text.Count(len(r.Remaining), "more instance"))
	case query.AwaitsHostCount(s, j):
		return "adding an instance for each eligible host"
	}
	return ""
}

// updateProgress returns the progress of an update, or nil if u is nil.
func updateProgress(u *fsm.Update) *v1.UpdateProgress {
	if u == nil {
		return nil
	}
	return &v1.UpdateProgress{
		Revision:    u.Revision,
		Status:      string(u.Status),
		RollingBack: u.IsRollingBack(),
		Instances:   len(u.Order),
		Done:        u.Next - u.InFlight - u.Failed,
		Skipped:     len(u.Skipped),
	}
}

func describeUpdateProgress(p *v1.UpdateProgress) string {
	outcome := "updated"
	if p.RollingBack {
		outcome = "rolled back"
	}
	if p.Skipped > 0 {
		outcome += fmt.Sprintf(", %d skipped", p.Skipped)
	}
	return fmt.Sprintf("update to revision %d: %s, %d of %s %s", p.Revision, p.Status, p.Done, text.Count(p.Instances, "instance"), outcome)
}

// rollbackCause returns why an update, which may be nil, is being rolled back: its first failure, or else the
// reason that the scheduler or a user gave. It returns "" if there is no rollback or no reason.
func rollbackCause(u *fsm.Update) string {
	if u == nil || !u.IsRollingBack() {
		return ""
	}
	for _, step := range u.Steps {
		if step.Status != fsm.RollingBack {
			continue
		}
		if len(u.Failures) > 0 && !u.Failures[0].At.After(step.At) { // a later one is the rollback's own
			return describeUpdateFailure(u.Failures[0])
		}
		return wording.Reword(step.Message)
	}
	return ""
}

func describeUpdateFailure(f fsm.Failure) string {
	return fmt.Sprintf("instance %d: %s", f.Instance, health.Reword(wording.Reword(f.Message)))
}

func convertRestartFailure(f *fsm.RestartFailure) *v1.RestartFailure {
	if f == nil {
		return nil
	}
	return &v1.RestartFailure{At: f.At, Message: wording.Reword(f.Message), Remaining: slices.Sorted(slices.Values(f.Remaining))}
}

// OtherRevisions returns the revisions that wanted instances of a service run, and whose tasks differ
// from those of the job's own revision.
func OtherRevisions(s *fsm.State, j *fsm.Job) (others []v1.RevisionUse) {
	current := j.Configs[j.Revision]
	if !current.Job.Service || len(j.Configs) == 1 {
		return nil
	}
	instances := map[int][]int{}
	for i := range j.Size {
		if slot := (fsm.Slot{Job: j.Key, Instance: i}); s.Instances[slot].Wanted == fsm.Runs {
			revision := s.RunningRevision(slot)
			instances[revision] = append(instances[revision], i)
		}
	}
	for _, revision := range slices.Sorted(maps.Keys(instances)) {
		if !fsm.SameTasks(j.Configs[revision], current) {
			others = append(others, v1.RevisionUse{Revision: revision, Instances: instances[revision]})
		}
	}
	return others
}

// diffRunning returns a line of a diff for each of a job's OtherRevisions, and whether all of them have
// the tasks of desired. The secrets of desired must have been hidden from the principal.
func (s *Service) diffRunning(p Principal, key fsm.Key, desired *task.Job) (lines []string, allMatch bool) {
	var j *fsm.Job
	var others []v1.RevisionUse
	s.store.View(func(state *fsm.State) {
		j = state.Jobs[key]
		if j != nil {
			others = OtherRevisions(state, j)
		}
	})
	allMatch = true
	for _, use := range others {
		running := j.Configs[use.Revision].Job
		HideSecrets(p, &running)
		relation := "matches"
		if !fsm.SameTasks(&fsm.Config{Job: running}, fsm.NewConfig(*desired)) {
			relation = "differs from"
			allMatch = false
		}
		lines = append(lines, fmt.Sprintf("running: %s with revision %d, which %s the file", text.Count(len(use.Instances), "instance"), use.Revision, relation))
	}
	return lines, allMatch
}
