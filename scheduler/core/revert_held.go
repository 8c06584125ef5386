package core

import "slices"

// An update whose holds were canceled may have changed no instance, but it is still what a user means to
// revert. So the first revert selects the current revision (RevertTarget), and only the second goes further
// back. The history of updates tells the two apart, so the first must appear there even if it changes nothing.

// ForcedUpdateNote is the Updated.Note of an update that must take place although it changes nothing. Apply
// never skips an update with a Note, whereas a field for this purpose would require a new format. The value is
// not a Thrift struct, so the Aurora API of every release treats it as no Note.
const ForcedUpdateNote = "forced"

// EffectiveRevision returns the revision that a revert treats as the current one. A forced revert during an
// outage creates an unverified copy of a complete revision. The original then stands in for the copy, or else
// the revert of a later aborted update would go back one release too far.
func (j *Job) EffectiveRevision() int {
	c := j.Configs[j.Revision]
	u := j.UpdateTo(j.Revision)
	wasForced := u != nil && string(u.Note) == ForcedUpdateNote
	if wasForced && c.Result == ResultUnverified && j.Configs[c.RevertsTo] != nil {
		return c.RevertsTo
	}
	return j.Revision
}

// HasCanceledHolds reports whether an update has canceled holds since the whole job was last deployed.
func (j *Job) HasCanceledHolds() bool {
	for _, u := range slices.Backward(j.RecentUpdates) {
		if u.HoldsCanceled {
			return true
		}
		if u.result().Complete() {
			return false
		}
	}
	return false
}

// MustForceRevert reports whether the first revert after canceled holds requires ForcedUpdateNote, because
// skipUpdate might not record it. That is so during an outage, while the current revision is unverified, and
// after an update of selected instances. The job must have canceled holds.
func (s *State) MustForceRevert(j *Job) bool {
	isDown := j.Size > 0 && s.servingCount(j.Key) == 0
	isUnverified := s.RevisionResult(j, j.Revision) == ResultUnverified
	last := j.RecentUpdates[len(j.RecentUpdates)-1]
	return isDown || isUnverified || last.Status == RolledForward
}
