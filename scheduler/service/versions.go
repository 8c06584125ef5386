package service

import (
	"fmt"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// jobVersion identifies the revisions of a job that a client has seen. The zero value stands for a
// job that does not exist.
type jobVersion struct {
	created         int64 // a job that was removed starts at revision 1 again
	current, newest int
}

const versionFormat = "%d.%d.%d"

func versionOf(j *fsm.Job) jobVersion {
	if j == nil {
		return jobVersion{}
	}
	return jobVersion{created: j.Created.UnixNano(), current: j.Revision, newest: max(j.Revision, j.Newest)}
}

func (v jobVersion) String() string {
	return fmt.Sprintf(versionFormat, v.created, v.current, v.newest)
}

// checkVersion rejects the submission of a job that would overwrite a configuration which the caller
// has not seen. The event must have been admitted, so that no other submission can intervene.
func (s *Service) checkVersion(version string, e *fsm.Event) (err error) {
	if version == "" {
		return nil
	}
	var seen jobVersion
	if _, err := fmt.Sscanf(version, versionFormat, &seen.created, &seen.current, &seen.newest); err != nil {
		return errorf(Invalid, "if_version", "invalid if_version %s: expected the version in a diff", task.Quote(version))
	}
	if err := s.node.RequireCurrent(); err != nil {
		return err
	}
	s.store.View(func(state *fsm.State) {
		if _, isRetry := state.Requests[e.Request]; !isRetry {
			err = findUnseenChange(state, seen, submittedJob(e))
		}
	})
	return err
}

// findUnseenChange returns a conflict if a revision that is in use is newer than seen, and equals
// neither the configuration that was current then nor the wanted one. Scaling creates no revision.
func findUnseenChange(state *fsm.State, seen jobVersion, wanted *task.Job) error {
	j := state.Jobs[fsm.KeyOf(wanted)]
	switch {
	case versionOf(j) == seen:
		return nil
	case j == nil:
		return errorf(Conflict, "if_version", "job %s was removed after it was checked", fsm.KeyOf(wanted))
	case versionOf(j).created != seen.created:
		seen = jobVersion{}
	}
	inUse := []int{j.Revision}
	if j.Update != nil {
		inUse = append(inUse, j.Update.Revision)
	}
	for _, use := range OtherRevisions(state, j) {
		inUse = append(inUse, use.Revision)
	}
	checked := j.Configs[seen.current]
	for _, revision := range inUse {
		c := j.Configs[revision]
		switch {
		case revision <= seen.newest:
		case len(task.DiffJobs(c.Job, *wanted)) == 0:
		case checked != nil && len(task.DiffJobs(c.Job, checked.Job)) == 0:
		default:
			return errorf(Conflict, "if_version", `job %s was changed%s (revision %d), after it was checked; see "dewar job diff" before you deploy it again`,
				j.Key, describeAuthor(c.By, c.At), revision)
		}
	}
	return nil
}

// describeAuthor returns " by USER at TIME". by may be empty.
func describeAuthor(by string, at time.Time) string {
	if by != "" {
		by = " by " + by
	}
	return by + " at " + at.UTC().Format(time.DateTime+" MST")
}

// describeRetry completes the response to a request that was applied earlier. The job may have newer
// revisions by now, which the client must not take for its own.
func describeRetry(state *fsm.State, request string, isUpdate bool, done *v1.Done) {
	j := state.Jobs[fsm.Key(done.Job)]
	if j == nil {
		return
	}
	applied := state.Requests[request]
	done.Revision = versionOf(j).newest
	for j.Configs[done.Revision] != nil && j.Configs[done.Revision].At.After(applied) {
		done.Revision--
	}
	if c := j.Configs[done.Revision]; isUpdate && c != nil {
		done.Unchanged = !c.At.Equal(applied)
		done.Unproven = c.Job.Service && (done.Unchanged || c.Result == fsm.ResultUnverified)
	}
}
