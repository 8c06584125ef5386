package health

// KillCause is why a task is killed on its host. The reason of a kill request is free text, which users
// can choose, so nothing may be concluded from it.
type KillCause struct {
	Kind KillKind `json:"kind"`
	Undo Undo     `json:"undo,omitzero"` // only for KillForUndo
}

// KillKind identifies a KillCause. The values are stored.
type KillKind string

const (
	KillOnRequest  KillKind = "request" // any kill that has no other kind
	KillForRestart KillKind = "restart" // the first half of "dewar restart"
	KillForUndo    KillKind = "undo"    // the task's deployment has failed
)

// RestartReason is the text of KillForRestart.
const RestartReason = "restart requested"

// Undo is why a deployment has stopped the task that it had started.
type Undo struct {
	Verdict string `json:"verdict"` // a predicate about the task, such as "did not become ready"
	Failure string `json:"failure"`
	Output  string `json:"output,omitempty"` // the line that follows the failure, in quotes

	HadPrevious bool `json:"had_previous,omitempty"` // otherwise there was nothing to undo
}

// Finding returns the failure with its output.
func (u Undo) Finding() string { return WithOutput(u.Failure, u.Output) }

// Describe returns the undo as a predicate about the task.
func (u Undo) Describe() string {
	if !u.HadPrevious {
		return u.Verdict + ", so the deployment failed: " + u.Finding()
	}
	return u.Verdict + ", so the deployment was undone: " + u.Finding()
}

// Reason returns the reason of the kill request. Unlike Describe, it is in the words that ConvertKillReason
// reads, because a supervisor before 0.16 stores only the reason.
func (u Undo) Reason() string {
	verdict := u.Verdict
	if !u.HadPrevious {
		verdict += ", and had no previous task"
	}
	return verdict + ", so the deployment was undone: " + u.Finding()
}

// UndoNote returns the note for the task that is started again after the deployment of another has failed.
func UndoNote(failedTask string) string {
	return "the deployment of task " + failedTask + " failed, and was undone"
}
