package machine

import (
	"slices"
	"strings"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// A final process often delivers the task's result, as an upload does, so a task with task.RequireFinal
// succeeds only if its final processes do. They must see the result of the ordinary plan, so the
// Cleaning record still has SUCCESS, and the Finished record corrects it. Whoever acts on a success before
// the task has finished must therefore consult ResultDependsOnFinals.

func isRequiredFinal(p task.Process) bool { return p.Final && !p.Ephemeral }

// ResultDependsOnFinals reports whether Result is SUCCESS, but becomes FAILED if the task finishes now.
func (m *Machine) ResultDependsOnFinals() bool {
	if m.Result != Success || m.terminal() || !m.task.Has(task.RequireFinal) {
		return false
	}
	return slices.ContainsFunc(m.procs, func(p process) bool { return isRequiredFinal(p.def) && p.retired != RetiredFinished })
}

// isAwaited reports whether the plan of a process lasts until it is retired. A final plan with only
// ephemeral processes would otherwise be complete before any of them has started.
//
// Next to a final process that is not ephemeral, an ephemeral one is not awaited, and is killed
// when the others have finished.
func (m *Machine) isAwaited(p *process) bool {
	return !p.def.Ephemeral || (p.def.Final && m.awaitsEphemeralFinals)
}

// finalFailureReason names the final processes that have failed. If none has, it is the note of
// decideFinish, which explains why they have not finished.
func (m *Machine) finalFailureReason(note string) string {
	failures := m.joinDescriptions(func(p *process) string {
		if !p.def.Final || p.retired != RetiredFailed {
			return ""
		}
		return "final process " + health.QuoteName(p.def.Name) + " " + p.describeFinalFailure()
	})
	if failures == "" {
		return strings.TrimPrefix(note, "; ")
	}
	return failures
}
