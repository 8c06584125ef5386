package taskview

import (
	"fmt"
	"strings"

	"github.com/dewarhq/dewar/internal/health"
	"github.com/dewarhq/dewar/internal/logscan"
)

// A deployment that fails stores a sentence in the task that it stops, and another in the one that it starts
// again. Other releases parse them, so they may not be reworded.
const (
	// undoMarker precedes the cause in the reason for the stop. Releases before 0.11 stored no cause.
	undoMarker = ", so the deployment was undone: "

	// noPreviousMarker precedes undoMarker, since 0.15, if there was no task to start again.
	noPreviousMarker = ", and had no previous task"

	undoNoteFormat = "the deployment of task %s failed, and was undone"
)

// UndoReason returns the reason for which a deployment stops a task that has failed. verdict is a phrase such
// as "did not become ready".
func UndoReason(verdict, cause string, hasPrevious bool) string {
	if !hasPrevious {
		verdict += noPreviousMarker
	}
	return verdict + undoMarker + cause
}

// UndoCause is why a deployment has stopped its task.
type UndoCause struct {
	Failure string
	Output  string // the line that follows the failure, in quotes; "" if there is none

	HadPrevious bool // otherwise there was nothing to undo
}

// ParseUndoReason returns the cause in a task's reason, if that includes an UndoReason.
func ParseUndoReason(reason string) (c UndoCause, ok bool) {
	verdict, cause, ok := strings.Cut(reason, undoMarker)
	if !ok {
		return UndoCause{}, false
	}
	c.Failure, c.Output, _ = strings.Cut(logscan.Redact(cause), health.OutputLabel)
	c.HadPrevious = !strings.HasSuffix(verdict, noPreviousMarker)
	return c, true
}

func (c UndoCause) String() string {
	if c.Output == "" {
		return c.Failure
	}
	return c.Failure + health.OutputLabel + c.Output
}

// rewordUndo returns a task's reason for people. A deployment without a previous task has undone nothing.
func rewordUndo(reason string) string {
	verdict, cause, ok := strings.Cut(reason, undoMarker)
	if !ok {
		return reason
	}
	cause = logscan.Redact(cause) // a deployment before 0.15 has not redacted it
	if verdict, isFirst := strings.CutSuffix(verdict, noPreviousMarker); isFirst {
		return verdict + ", so the deployment failed: " + cause
	}
	return verdict + undoMarker + cause
}

// HasUndoCause reports whether the task's reason says why its deployment has stopped it.
func (s Status) HasUndoCause() bool { return strings.Contains(s.Reason, undoMarker) }

// UndoNote returns the note for the task that is started again after the deployment of a task has failed.
func UndoNote(failedID string) string { return fmt.Sprintf(undoNoteFormat, failedID) }

// ParseUndoNote returns the task ID in an UndoNote.
func ParseUndoNote(note string) (failedID string, ok bool) {
	_, err := fmt.Sscanf(note, undoNoteFormat, &failedID)
	return failedID, err == nil
}
