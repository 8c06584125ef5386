package health

import (
	"path"
	"slices"
	"strings"
)

// Version 0.5 neither sends nor reads Summary.Cause and VanishedLabel. The sentences that stand for
// them are in this file, and must not change.
const (
	reasonStarting = "the task is starting"

	// ReasonUnkillable is the BriefReason for CauseUnkillable.
	ReasonUnkillable = "a process survives SIGKILL"

	// CheckFailing follows the name of an unhealthy check in a Reason.
	CheckFailing = "is failing"

	// VanishedMarker follows the persistence ID, and precedes the problem, in the message of an update
	// with VanishedLabel.
	VanishedMarker = " has vanished: "
)

// hasLegacyCause is HasCause for a summary that has only a Reason.
func (s Summary) hasLegacyCause(c Cause) bool {
	words := strings.Fields(s.BriefReason())
	switch c {
	case CauseStarting:
		return s.Reason == reasonStarting
	case CauseUnkillable:
		return s.BriefReason() == ReasonUnkillable
	case CauseCheck:
		return slices.Contains(words, "check")
	case CauseLastFailure:
		return !s.Stopping && slices.Contains(words, s.LastFailure.Process)
	}
	return false
}

// Fails reports whether Reason names an unhealthy check that has an action. The executor adds no
// details to such a reason, in any version. process is empty for the task-level check.
func (s Summary) Fails(process, check string) bool {
	return s.Reason == "check "+path.Join(process, check)+" "+CheckFailing
}
