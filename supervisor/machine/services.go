package machine

import (
	"slices"

	"github.com/dewarhq/dewar/task"
)

// Services returns the indexes of a task's service processes: the MainProcesses with a restart policy.
func Services(t *task.Task) []int {
	return slices.DeleteFunc(MainProcesses(t), func(i int) bool { return !HasRestartPolicy(t.Processes[i]) })
}

// MainProcesses returns the indexes of a task's processes, except for ephemeral and final ones, and for
// steps whose success or exit another process waits for.
func MainProcesses(t *task.Task) []int {
	isAwaited := t.AwaitedProcesses()
	var indexes []int
	for i, p := range t.Processes {
		if !p.Final && !p.Ephemeral && !isAwaited[p.Name] {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// FinishedSteps returns the ordinary processes that have succeeded, and do not run again unless the
// task starts over. In particular, they are not repeated after a host crash.
func (s *State) FinishedSteps() []*ProcessState {
	var steps []*ProcessState
	for i := range s.Processes {
		p := &s.Processes[i]
		if !p.Final && p.Retired == RetiredFinished && p.State == RunSuccess {
			steps = append(steps, p)
		}
	}
	return steps
}
