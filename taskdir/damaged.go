package taskdir

import (
	"cmp"
	"errors"
	"io/fs"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// If task.json is damaged, the fold stops at the first record about a process, and so the task
// looks active forever. But a supervisor that finds the task's end in the journal exits at once.
// Readers must agree with it, or the task could be neither killed nor removed.

// recordsEnd reports whether a record says that the task has finished.
func recordsEnd(record machine.Record) bool {
	switch r := record.(type) {
	case machine.Finished:
		return true
	case machine.Snapshot:
		return r.Head.TaskState.IsTerminal()
	}
	return false
}

// recoverEnd is called for a record that ends the task. If the fold has not reached that record,
// recoverEnd replaces the machine with one that knows only how the task has ended.
func (r *taskReader) recoverEnd() {
	if r.machine.TaskState.IsTerminal() {
		return
	}
	if errors.Is(r.launchErr, fs.ErrNotExist) || errors.Is(r.launchErr, fs.ErrPermission) {
		return // the directory is not a task, or is another user's
	}
	m := machine.NewForLaunch(cmp.Or(r.launch, &task.Launch{}))
	for record, err := range Records(r.dir) {
		if err == nil {
			err = m.FoldTaskState(record.Entry)
		}
		if err != nil {
			return // the task stays in quarantine, for the reason that the fold has found
		}
		if m.TaskState.IsTerminal() {
			r.machine = m
			return
		}
	}
}

// cancelResume keeps a task that a host shutdown has stopped from being resumed, because err makes
// that impossible. The journal keeps its mark, so the task can be resumed once it is repaired.
func (v *View) cancelResume(err error) {
	if v.State.EndedByShutdown() {
		v.State.Kill.Shutdown = false
		v.Unresumable = err
	}
}
