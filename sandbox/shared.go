package sandbox

import (
	"cmp"

	"github.com/dewarhq/dewar/task"
)

// SharingProcess returns the first process that starts as another user than the owner of the
// sandbox, which therefore gets Shared access. It returns nil if there is none. The launch's
// images must be resolved.
func SharingProcess(l *task.Launch) *task.Process {
	for i, p := range l.Task.Processes {
		hasOwnUser := p.User != "" && p.User != l.User
		if hasOwnUser || hasOtherImageUser(l, p) {
			return &l.Task.Processes[i]
		}
	}
	return nil
}

// hasOtherImageUser reports whether, with private users, a process runs as a user of its image that
// does not represent the task's user.
func hasOtherImageUser(l *task.Launch, p task.Process) bool {
	if !l.Task.PrivateUsers() || !UsesImageUser(&l.Task, p) {
		return false
	}
	return uidOf(cmp.Or(l.Images[l.Task.ImageOf(p)].User, imageRoot)) != uidOf(MappedUser(l))
}
