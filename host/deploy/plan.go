package deploy

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// plan is what "dewar deploy" has found out about the task that has the name of its request.
type plan struct {
	name       string
	current    *taskdir.View      // the active task; nil if there is none
	comparison *launch.Comparison // with current; nil unless that is running
	unchanged  bool               // there is nothing to deploy
}

// errDeployedMeanwhile ends a replacement whose release another command has deployed since the plan was made.
var errDeployedMeanwhile = errors.New("the release has been deployed meanwhile")

// Deploy implements "dewar deploy". It calls replace, which must lead to Replace or PrintPlan, unless the
// request's task is running and unchanged.
func (d *Deployer) Deploy(ctx context.Context, request launch.Request, replace func() error) error {
	name, err := request.DeployedName()
	if err != nil {
		return cmdio.UsageError(err)
	}
	d.Result.Name = name
	current, err := d.readSettled(request, name)
	if err != nil {
		return err
	}
	if err := d.makePlan(ctx, request, name, current); err != nil {
		return err
	}
	if !d.plan.unchanged {
		if !d.DryRun {
			d.reportChanges()
		}
		if err := replace(); !errors.Is(err, errDeployedMeanwhile) {
			return err
		}
	}
	return d.keepUnchanged(ctx)
}

// readSettled returns the active task with a name, or nil. Except in a dry run, it first waits for a
// deployment in progress, because that task may still be undone.
func (d *Deployer) readSettled(request launch.Request, name string) (*taskdir.View, error) {
	if _, err := os.Stat(request.Root); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if !d.DryRun {
		locks, err := d.lockNames(request, name)
		if err != nil {
			return nil, err
		}
		defer closeLocks(locks)
	}
	return readActive(request.Root, name)
}

func closeLocks(locks []*os.File) {
	for _, lock := range locks {
		lock.Close()
	}
}

// readActive returns the only active task with a name, or nil.
func readActive(root, name string) (*taskdir.View, error) {
	dir, err := findActive(root, name)
	if err != nil || dir == "" {
		return nil, err
	}
	return taskctl.Read(dir)
}

// makePlan compares the request with the active task, which may be nil.
func (d *Deployer) makePlan(ctx context.Context, request launch.Request, name string, current *taskdir.View) error {
	d.plan = &plan{name: name, current: current}
	if current == nil || !isRunning(current) {
		d.Result.Action = actionCreate
		return nil
	}
	c, err := launch.CompareDeployment(request, *current.Launch, d.Images.Resolver(ctx, request))
	if err != nil {
		return taskctl.WrapRequestError(err)
	}
	d.plan.comparison = c
	d.plan.unchanged = !d.Force && len(c.Differences) == 0 && len(c.Unverifiable) == 0
	d.Result.Action = actionUpdate
	if d.plan.unchanged {
		d.Result.Action = actionNone
	}
	return nil
}

// isRunning reports whether an active task continues by itself, and is not about to be stopped or undone.
func isRunning(v *taskdir.View) bool {
	if v.Launch == nil || v.Quarantine != nil || v.Unsupervised() || v.Stopping() {
		return false
	}
	undo := v.ReadPendingUndo()
	return v.State.State == machine.Active && (undo == nil || !undo.Interrupted)
}

// checkPlan returns errDeployedMeanwhile if another task has become active since the plan was made, and is
// what the request describes. The caller must hold the lock of the name.
func (d *Deployer) checkPlan(ctx context.Context, request launch.Request) error {
	if d.plan == nil {
		return nil
	}
	current, err := readActive(request.Root, d.plan.name)
	if err != nil || current == nil {
		return err
	}
	if d.plan.comparison != nil && d.plan.current.Dir == current.Dir {
		return nil
	}
	if err := d.makePlan(ctx, request, d.plan.name, current); err != nil {
		return err
	}
	if d.plan.unchanged {
		return errDeployedMeanwhile
	}
	return nil
}

// reportChanges prints why the running task is replaced. It omits the values, which only a dry run shows,
// except for new defaults.
func (d *Deployer) reportChanges() {
	c := d.plan.comparison
	if c == nil {
		return
	}
	var fields []string
	for i, line := range c.Lines() {
		if difference := c.Differences[i]; slices.Contains(c.NewDefaults, difference.String()) {
			d.IO.Logf("%s", line)
		} else {
			fields = append(fields, difference.Field)
		}
	}
	if len(fields) > 0 {
		d.IO.Logf("task %s differs in %s", d.plan.current.ID, strings.Join(slices.Compact(fields), ", "))
	}
	d.IO.PrintWarnings(c.Unverifiable)
}

// keepUnchanged waits until the unchanged task is ready. It never stops that task.
func (d *Deployer) keepUnchanged(ctx context.Context) error {
	v := d.plan.current
	d.IO.PrintWarnings(d.plan.comparison.Warnings)
	d.IO.PrintWarnings(taskview.DescribeOutdatedSecrets(v.ID, v.OutdatedSecrets()))
	d.Result.setTask(v.Dir, v.Launch)
	if d.DryRun {
		return d.printDryRun(nil)
	}
	if !d.JSON {
		if err := d.IO.Printf("%s\n", v.ID); err != nil {
			return err
		}
	}
	if !v.Summary().Ready {
		d.IO.Logf("task %s is unchanged; waiting until it is ready", v.ID)
		if err := d.awaitUnchanged(ctx, v.Dir); err != nil {
			return err
		}
	}
	d.IO.Logf("task %s is unchanged, so nothing was restarted; to apply changes to mounted files or the host's programs, use --force", v.ID)
	return nil
}

// awaitUnchanged returns an error with the cause unless a task becomes ready or succeeds in time.
func (d *Deployer) awaitUnchanged(ctx context.Context, dir task.Dir) error {
	ctx, cancel := context.WithTimeout(ctx, d.Timeout)
	defer cancel()
	d.Replaces = true
	stopReporting := d.reportWait(dir, taskctl.TimeoutAdvice(ctx))
	v, err := d.Controller.WaitReady(ctx, dir)
	stopReporting()
	if err != nil && ctx.Err() != nil {
		v, err = taskctl.Read(dir)
	}
	if err != nil {
		return err
	}
	code := d.reportReadiness(v)
	if code == cmdio.ExitSuccess {
		return nil
	}
	d.Result.Cause = health.WithOutput(d.explainedCause, d.explainedOutput)
	err = fmt.Errorf("task %s is unchanged, but not ready: %s; to replace it anyway, use --force", v.ID, d.Result.Cause)
	return &cmdio.ExitError{Code: code, Err: err}
}
