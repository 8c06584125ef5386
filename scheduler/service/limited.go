package service

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/task"
)

// checkPrivileges returns an error if an event would let a limited token start a task with more
// privileges than its role's user has. That applies to a job in the event, and also to a stored
// configuration, which an unlimited token may have submitted.
func checkPrivileges(st *store.Store, p Principal, e *fsm.Event) error {
	if !p.IsLimited() || onlyStops(e) {
		return nil
	}
	if job := submittedJob(e); job != nil {
		if problems := privilegedFields(job); len(problems) > 0 {
			return errorf(PermissionDenied, "jobs[0]."+problems[0].Path.String(), "permission denied: %s, so job %s cannot use these settings:%s",
				p.describeLimit(), fsm.KeyOf(job), listProblems(problems))
		}
	}
	if v := findForeignVolume(st, e); v != nil {
		return errorf(PermissionDenied, "", "permission denied: %s, so it cannot use or delete volume %s (storage %s of %s), which holds the data of another user",
			p.describeLimit(), v.ID, v.Name, v.Slot())
	}
	if e.Created != nil { // it replaces the stored configuration, and requires that nothing runs
		return nil
	}
	key := JobOf(e)
	for _, config := range configsInUse(st, key) {
		if problems := privilegedFields(&config.Job); len(problems) > 0 {
			return errorf(PermissionDenied, "", "permission denied: %s, so it can stop job %s but not change or start it, because the job has these settings:%s",
				p.describeLimit(), key, listProblems(problems))
		}
	}
	return nil
}

// findForeignVolume returns a volume that an event would delete or give to a submitted job, and that
// was last used by a user other than the job's role. It returns nil if there is none.
func findForeignVolume(st *store.Store, e *fsm.Event) (found *fsm.Volume) {
	key := JobOf(e)
	job := submittedJob(e)
	isAffected := func(v *fsm.Volume) bool {
		if job == nil {
			isRemoved := e.VolumeRemoved != nil && e.VolumeRemoved.Volume == v.ID
			mayBeUsed := e.VolumeSelected != nil && v.State == fsm.VolumeReady
			return isRemoved || mayBeUsed
		}
		return v.State == fsm.VolumeReady && slices.ContainsFunc(job.Task.Storage, func(s task.Storage) bool { return s.Name == v.Name })
	}
	st.View(func(s *fsm.State) {
		for _, v := range s.Volumes {
			if !v.OtherUser || v.Job != key || !isAffected(v) {
				continue
			}
			if found == nil || v.ID < found.ID {
				found = v
			}
		}
	})
	return found
}

// onlyStops reports whether an event is known to start no task.
func onlyStops(e *fsm.Event) bool {
	switch {
	case e.UpdateControlled != nil:
		return e.UpdateControlled.Action == fsm.Pause || e.UpdateControlled.Action == fsm.Abort
	case e.CronControlled != nil:
		return e.CronControlled.Action == fsm.CronPause
	}
	return e.Killed != nil || e.Removed != nil || e.RestartCanceled != nil || e.DeploymentFinished != nil
}

// configsInUse returns the configurations from which a job could start a task, oldest first: the
// current one, its instances' revisions, and the sources and target of its update.
func configsInUse(st *store.Store, key fsm.Key) (configs []*fsm.Config) {
	st.View(func(s *fsm.State) {
		j := s.Jobs[key]
		if j == nil {
			return
		}
		revisions := map[int]bool{j.Revision: true}
		for i := range j.Size {
			revisions[s.Instances[fsm.Slot{Job: key, Instance: i}].Revision] = true
		}
		if u := j.Update; u != nil {
			revisions[u.Revision] = true
			for _, before := range u.Before {
				revisions[before.Revision] = true
			}
		}
		for _, revision := range slices.Sorted(maps.Keys(revisions)) {
			if config := j.Configs[revision]; config != nil {
				configs = append(configs, config)
			}
		}
	})
	return configs
}

// listProblems formats problems as indented lines, each with a leading newline.
func listProblems(problems task.Problems) string {
	const maxLines = 10
	var b strings.Builder
	for _, p := range problems[:min(len(problems), maxLines)] {
		fmt.Fprintf(&b, "\n  %s %s", p.Path, p.Sentence)
	}
	if more := len(problems) - maxLines; more > 0 {
		fmt.Fprintf(&b, "\n  and %d more", more)
	}
	return b.String()
}
