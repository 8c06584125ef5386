package why

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// This file explains an undone deployment. It changes only the form for people.

// AppendUndoCause extends the note of a task that an undo has started again with the cause of the failure, and
// with the command that explains it. v is the view that was explained, and flags are for that command. It reads
// the failed task with the caller's permissions, and does nothing if that task is gone.
func (e Explanation) AppendUndoCause(v *taskdir.View, flags string) {
	id, ok := taskview.ParseUndoNote(v.State.Undo)
	if !ok || id == v.ID { // a task that has reused the ID was removed
		return
	}
	failed, err := taskdir.Read(task.Dir(filepath.Join(filepath.Dir(string(v.Dir)), id)))
	if err != nil || failed.ID != id || !failed.Finished() {
		return
	}
	cause := taskview.WithLastOutput(failed, taskview.Cause(failed))
	if _, finding, isUndone := strings.Cut(cause, taskview.UndoMarker); isUndone {
		cause = finding
	}
	for i, d := range e.Details {
		if d.Text == v.State.Undo {
			e.Details[i].displayText = fmt.Sprintf(`%s: %s; for details, run "dewar why %s%s"`, d.Text, cause, text.ShellQuote(id), flags)
		}
	}
}

// quoteUndoneChecks quotes the processes whose checks were unhealthy when an undo stopped their task, as its
// deployment did. Their runs were killed and have not failed, so nothing else explains them.
func (x *explainer) quoteUndoneChecks() {
	s := &x.view.State
	if !x.view.Finished() || !strings.Contains(s.Reason, taskview.UndoMarker) {
		return
	}
	isUnhealthy := func(c machine.CheckState) bool { return c.Judged.Verdict == judge.Unhealthy }
	target := ""
	if slices.ContainsFunc(s.Checks, isUnhealthy) {
		target = x.taskCheckTarget()
	}
	quoter := *x
	quoter.Explanation = Explanation{ID: x.ID} // so that the JSON keeps its entries
	for i := range s.Processes {
		p := &s.Processes[i]
		isChecked := p.Name == target || slices.ContainsFunc(p.Checks, isUnhealthy)
		if isChecked && !x.explained[p.Name] && p.Last() != nil {
			quoter.addOutput(x.readOutput(p.Name, p.Last()))
			quoter.addLogsCommand(p.Name, nil)
		}
	}
	if !slices.ContainsFunc(slices.Concat(x.Details, quoter.Details), Detail.FromLogs) {
		quoter.addLogsCommand(AllProcesses, nil)
	}
	x.displayOnly = quoter.Details
}
