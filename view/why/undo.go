package why

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// This file explains an undone deployment. It changes only the form for people.

// AppendUndoCause extends the note of a task that an undo has started again with the cause of the failure, and
// with the command that explains it. v is the view that was explained, and flags are for that command. It reads
// the failed task with the caller's permissions, and does nothing if that task is gone.
func (e *Explanation) AppendUndoCause(v *taskdir.View, flags string) {
	id := v.State.UndoneTask
	if id == "" || id == v.ID { // a task that has reused the ID was removed
		return
	}
	failed, err := taskdir.Read(task.Dir(filepath.Join(filepath.Dir(string(v.Dir)), id)))
	if err != nil || failed.ID != id || !failed.Finished() {
		return
	}
	cause := taskview.Cause(failed)
	cause = health.WithOutput(cause, taskview.LastOutput(failed, cause))
	if undone, ok := failed.State.UndoCause(); ok {
		cause = undone.Finding()
	}
	for i, f := range e.facts {
		if f.text == v.State.Undo {
			e.facts[i].shortText = fmt.Sprintf(`%s: %s; for details, run "dewar why %s%s"`, f.text, cause, text.ShellQuote(id), flags)
		}
	}
}

// quoteUndoneChecks quotes the processes whose checks were unhealthy when an undo stopped their task, as its
// deployment did. Their runs were killed and have not failed, so nothing else explains them.
func (x *explainer) quoteUndoneChecks() {
	s := &x.view.State
	if !x.view.Finished() || x.undoCause == (health.Undo{}) {
		return
	}
	isUnhealthy := func(c machine.CheckState) bool { return c.Judged.Verdict == judge.Unhealthy }
	target := ""
	if slices.ContainsFunc(s.Checks, isUnhealthy) {
		target = x.taskCheckTarget()
	}
	start := len(x.facts)
	for i := range s.Processes {
		p := &s.Processes[i]
		isChecked := p.Name == target || slices.ContainsFunc(p.Checks, isUnhealthy)
		if isChecked && !x.explained[p.Name] && p.Last() != nil {
			x.quoteOutput(x.readOutput(p.Name, p.Last()))
			x.addLogsCommand(p.Name, nil)
		}
	}
	if !slices.ContainsFunc(x.facts, func(f fact) bool { return isFromLogs(f.label) }) {
		x.addLogsCommand(AllProcesses, nil)
	}
	x.restrictFrom(start, forPeople)
}
