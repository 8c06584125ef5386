package machine

import (
	"cmp"

	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/task/logscan"
)

// Why returns the cause of a kill, also if an earlier release has recorded it.
func (k KillRequested) Why() health.KillCause {
	if k.Cause.Kind == "" {
		return health.ConvertKillReason(k.Reason)
	}
	return k.Cause
}

// UndoCause returns why the task's deployment has stopped it. ok is false if the task is active, or ends
// for any other reason.
func (s *State) UndoCause() (undo health.Undo, ok bool) {
	if s.Result != Killed || s.Kill == nil {
		return health.Undo{}, false
	}
	cause := s.Kill.Why()
	undo = cause.Undo
	undo.Failure = logscan.Redact(undo.Failure) // a deployment before 0.15 has not redacted them
	undo.Output = logscan.Redact(undo.Output)
	return undo, cause.Kind == health.KillForUndo
}

// undoneTask returns UndoneTask, also if an earlier release has recorded the undo.
func (m *Machine) undoneTask() string {
	if m.Undo == "" {
		return ""
	}
	return cmp.Or(m.UndoneTask, health.ConvertUndoNote(m.Undo))
}

// SanitizeCause applies SanitizeLine to the texts of a cause that another program has sent.
func SanitizeCause(c health.KillCause) health.KillCause {
	for _, field := range []*string{(*string)(&c.Kind), &c.Undo.Verdict, &c.Undo.Failure, &c.Undo.Output} {
		*field = SanitizeLine(*field)
	}
	return c
}
