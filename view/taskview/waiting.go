package taskview

import (
	"fmt"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
)

// AwaitedSteps names the running processes that others wait for to finish, in a task that is not ready.
func AwaitedSteps(v *taskdir.View) (names []string) {
	if v.Launch == nil || v.State.State != machine.Active || v.Stale() {
		return nil
	}
	soon := taskdir.Now().Boot + int64(time.Second) // even a batch task is not ready in a step's first second
	if v.Health.At(soon).Ready {
		return nil
	}
	isAwaited := make(map[string]bool)
	for i, edges := range v.Launch.Task.Edges() {
		if p := &v.State.Processes[i]; p.State != machine.Waiting || p.Final {
			continue
		}
		for _, edge := range edges {
			if edge.When == task.WhenSuccess || edge.When == task.WhenExit {
				isAwaited[edge.Process] = true
			}
		}
	}
	for _, p := range v.State.Processes {
		if isAwaited[p.Name] && p.State == machine.Running {
			names = append(names, p.Name)
		}
	}
	return names
}

// DescribeAwaitedSteps formats a result of AwaitedSteps that is not empty.
func DescribeAwaitedSteps(names []string) string {
	if len(names) == 1 {
		return "waiting for step " + names[0]
	}
	return "waiting for steps " + AbbreviateList(names)
}

// DescribeDeadline formats a time in the near future: "14:05:09 (in 9m50s)".
func DescribeDeadline(deadline, now time.Time) string {
	return fmt.Sprintf("%s (in %s)", deadline.Format(time.TimeOnly), format.Duration(deadline.Sub(now)))
}

// DescribePendingUndo says when a deployment is undone, and how to go back sooner. flags is appended to
// the suggested command.
func DescribePendingUndo(u *taskdir.PendingUndo, now time.Time, flags string) string {
	if u.Interrupted {
		return `the deployment was interrupted; until the task has been ready, "dewar resume" or a reboot starts the previous version`
	}
	description := "the deployment is undone by " + DescribeDeadline(u.Deadline, now) + " unless the task is ready and passes its watch"
	if u.Previous == "" {
		return description
	}
	return description + "; " + GoBackAdvice(u.Previous, flags)
}

// DescribeStartRetry says why the task with an ID is still down after a restart or replacement has stopped
// it. flags is appended to the suggested command.
func DescribeStartRetry(retry *taskdir.StartRetry, id, flags string) string {
	return fmt.Sprintf(`a restart or replacement is being retried by process %d until this error ends: %s; to cancel it, run "dewar stop %s%s"`,
		retry.PID, retry.Error, id, flags)
}

// GoBackAdvice says how to go back to the task with an ID. flags is appended to the command.
func GoBackAdvice(id, flags string) string {
	return fmt.Sprintf(`to go back, run "dewar start --replace %s%s"`, id, flags)
}
