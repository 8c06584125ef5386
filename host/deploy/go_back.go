package deploy

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/host/worker"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
)

// generatedID matches the IDs from task.NewID. Unlike a --task-id, each stands for one release.
var generatedID = regexp.MustCompile(`-\d{8}-\d{6}-[0-9a-z]{4}$`)

// goBackResult is the output of "dewar start --replace --json".
type goBackResult struct {
	ID       string `json:"id"`
	Started  bool   `json:"started"`            // false if the task was already active
	Previous string `json:"previous,omitempty"` // the task that was stopped
}

// GoBack implements "dewar start --replace" for a standalone task. It waits until the task is ready, but
// holds no trial.
func (d *Deployer) GoBack(ctx context.Context, target *taskdir.View) error {
	if err := d.checkGoBack(ctx, target); err != nil {
		return fmt.Errorf("cannot go back to task %s, so nothing was stopped: %w", target.ID, err)
	}
	defer d.reportInterrupt("the start of task " + target.ID)()
	var result restorationResult
	err := worker.Call(d.IO, RestoreOperation, &Restoration{Target: target.Dir, Name: target.Launch.Task.Name}, &result)
	d.Replaces = true
	d.PreviousID = result.Previous
	if err == nil && !d.awaitRestored(ctx, target.Dir, result.OccupiedPorts) {
		err = &cmdio.ExitError{Code: cmdio.ExitFailed, Err: fmt.Errorf("task %s is not ready", target.ID)}
	}
	switch {
	case err != nil && result.Previous != "" && !result.Canceled:
		return fmt.Errorf(`%w; task %s was stopped; to start it again, run "dewar start --replace %[2]s%s"`, err, result.Previous, d.Finder.Flags())
	case err != nil:
		return err
	case d.JSON:
		return d.IO.PrintJSON(result.goBackResult)
	}
	return d.IO.Printf("task %s is ready\n", target.ID)
}

// checkGoBack returns an error if it is already known that target could not replace the current task.
func (d *Deployer) checkGoBack(ctx context.Context, target *taskdir.View) error {
	isCurrent := !target.Finished() || target.State.EndedByShutdown()
	if isCurrent && !generatedID.MatchString(target.ID) {
		return cmdio.ConflictError(errors.New("it is the current version, and --task-id keeps no earlier one; deploy the earlier version again"))
	}
	if err := launch.CheckOwner(target.Dir); err != nil {
		return err
	}
	if _, err := d.Controller.Programs(); err != nil {
		return err
	}
	if isHostStopping(ctx) {
		return cmdio.ConflictError(errors.New("the host is shutting down"))
	}
	current, err := findCurrent(filepath.Dir(string(target.Dir)), target.Launch.Task.Name)
	if err != nil || staysActive(target) {
		return err
	}
	var freedPorts map[int]bool
	if current != nil {
		if err := errors.Join(launch.CheckOwner(current.Dir), taskctl.CheckOutside(current), taskctl.CheckSpace(current)); err != nil {
			return err
		}
		freedPorts = findFreedPorts(current)
	}
	if err := launch.CheckRestore(target, freedPorts); err != nil {
		return cmdio.ConflictError(err)
	}
	return nil
}

// findFreedPorts returns the ports that stopping a task may free. They include its named ports while it
// runs a process, for which another program may listen, as Docker does.
func findFreedPorts(v *taskdir.View) map[int]bool {
	freed := make(map[int]bool)
	for port := range v.Launch.Forwards() {
		freed[port] = true
	}
	runsProcess := slices.ContainsFunc(v.State.Processes, func(p machine.ProcessState) bool { return p.State == machine.Running })
	sockets, _ := usage.ReadSockets("tcp") // after an error, no owner is known
	for port, pids := range sockets.Listeners {
		owner, err := usage.FindOwner([]*taskdir.View{v}, pids[0])
		switch {
		case err != nil || owner.PID == 0: // unknown
		case owner.Task != nil:
			freed[port] = true
		case !runsProcess:
			delete(freed, port)
		}
	}
	return freed
}

// findCurrent returns the task with a name that is active or waits to be resumed, or nil.
func findCurrent(root, name string) (*taskdir.View, error) {
	locations := taskdir.Locations{Root: root}
	active, err := findActive(root, name)
	if err != nil {
		return nil, err
	}
	dirs, err := locations.AwaitingResume(name)
	if err != nil {
		return nil, err
	}
	if active != "" && !slices.Contains(dirs, active) { // a restart may just have stopped it
		dirs = append(dirs, active)
	}
	if len(dirs) == 0 {
		return nil, nil
	}
	if len(dirs) > 1 {
		return nil, cmdio.ConflictError(fmt.Errorf(`several tasks named %s are active or wait to be resumed; run "dewar stop %s" first`, name, filepath.Base(string(dirs[0]))))
	}
	v, err := taskctl.ReadComplete(dirs[0])
	if err == nil && v.Launch == nil {
		return nil, cmdio.ConflictError(fmt.Errorf("task %s is %s", v.ID, v.Condition()))
	}
	return v, err
}

// staysActive reports whether a task has neither finished nor begun to stop.
func staysActive(v *taskdir.View) bool {
	return !v.Finished() && v.State.Result == "" && !v.Stopping()
}
