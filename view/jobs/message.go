package jobs

import (
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/task/health"
)

// Message returns a message of the API as people should read it: on one printable line, with the cause of a
// failure in place of its consequence (see health.Reword), and with the scheduler's advice in the commands
// of the guides. Commands that a task's output mentions keep their spelling.
//
// Commands, pages and the scheduler's log use it for the message of a task, an event, an update's step, a
// failure, a change, a cron run or an agent. Do not use it for:
//
//   - Aurora's commands, whose output scripts parse.
//   - Deciding anything, because its wording may change.
//   - A sentence that the scheduler has composed for display, such as a v1.Cause. That is reworded
//     already, and whatever follows a task's output in it could be taken for more output, and dropped.
func Message(message string) string {
	return health.Reword(health.RewordCanaryPause(message))
}

// StepMessage is Message for a step of an update. If a user has taken the step, its message is their reason,
// which keeps its wording.
func StepMessage(by, message string) string {
	if by != "" {
		return text.Printable(message)
	}
	return Message(message)
}
