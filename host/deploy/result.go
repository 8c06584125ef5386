package deploy

import (
	"cmp"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/why"
)

// Values of Result.Action, as in "dewar job run".
const (
	actionCreate = "create" // start a task where none is running
	actionUpdate = "update" // replace the running task
	actionNone   = "none"
)

// Result is the output of an atomic deployment with --json. It has the keys of a detachResult, which it
// replaces, so that the output remains a single JSON value.
type Result struct {
	ExitStatus int    `json:"exit_status"`
	Error      string `json:"error,omitempty"`
	Name       string `json:"name,omitempty"`
	Action     string `json:"action,omitempty"` // empty if the deployment has failed before it was known

	*detachResult // the new or unchanged task; nil if there is none

	Cause  string `json:"cause,omitempty"`  // why that task has failed or is not ready
	Undone bool   `json:"undone,omitempty"` // the previous task was started again

	// These are set by a dry run.
	Diff  []string `json:"diff,omitempty"`
	Notes []string `json:"notes,omitempty"`
}

func (r *Result) setTask(dir task.Dir, l *task.Launch) {
	r.detachResult = &detachResult{ID: l.ID, Directory: string(dir), Ports: l.Ports}
}

// recordResult notes what a replacement has done.
func (d *Deployer) recordResult(r *Replacement, l *task.Launch) {
	action := actionCreate
	if r.Restorable {
		action = actionUpdate
	}
	d.Result.Name = l.Task.Name
	d.Result.Action = cmp.Or(d.Result.Action, action)
	d.Result.Cause = r.result.Failure
	d.Result.Undone = r.result.Restored
	if r.result.Dir != "" {
		d.Result.setTask(r.result.Dir, l)
		d.Result.Previous = r.PreviousID
	}
}

// PrintResult prints the result of a deployment that has ended with err, and returns its exit status.
func (d *Deployer) PrintResult(err error) error {
	result := d.Result
	result.ExitStatus = cmdio.ExitCode(err)
	if err == nil {
		return d.IO.PrintResult(result, nil)
	}
	if result.Cause == "" && result.detachResult != nil { // another command may have stopped the task
		if v, err := taskctl.Read(task.Dir(result.Directory)); err == nil && !v.Summary().Ready {
			result.Cause = why.Explain(v, why.AllProcesses, why.TaskAndHost).OneLine(v)
		}
	}
	result.Error = cmp.Or(err.Error(), result.Cause)
	return d.IO.PrintResult(result, err)
}
