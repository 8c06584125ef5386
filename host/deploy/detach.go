package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

// detachResult is the output of "dewar run --detach --json".
type detachResult struct {
	ID        string         `json:"id"`
	Directory string         `json:"directory"`
	Ports     map[string]int `json:"ports"`
	Previous  string         `json:"previous,omitempty"` // see Deployer.PreviousID
}

// Detach waits until the task is active and prints its ID. With --wait, it then waits
// until the task is ready. occupiedPorts is the result of why.OccupiedPorts.
func (d *Deployer) Detach(ctx context.Context, l task.Launch, dir task.Dir, specifiedPorts map[string]int, occupiedPorts string) error {
	ctx, cancel := taskctl.WithTimeout(ctx, cmdio.Duration(d.Timeout))
	defer cancel()
	if err := d.reportActive(ctx, l, dir, specifiedPorts); err != nil || !d.Wait {
		return err
	}
	v, err := d.waitReady(ctx, dir, occupiedPorts, taskctl.TimeoutAdvice(ctx))
	if err == nil {
		taskctl.WarnAboutOOMKills(d.IO, v, nil)
	}
	return err
}

// reportActive waits until the task is active, and prints its ID.
func (d *Deployer) reportActive(ctx context.Context, l task.Launch, dir task.Dir, specifiedPorts map[string]int) error {
	err := waitActive(ctx, dir, taskctl.RequestTimeout)
	if errors.Is(err, context.DeadlineExceeded) { // on a busy host the supervisor starts late
		err = waitActive(ctx, dir, taskctl.BootTimeout)
	}
	if d.Wait && (ctx.Err() != nil || taskdir.EndsFinished(dir)) {
		err = nil // WaitReady reports both
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("task %s did not become active within %v; see %s", l.ID, taskctl.RequestTimeout+taskctl.BootTimeout, dir.SupervisorLog())
	}
	if err != nil {
		return err
	}
	if v, err := taskctl.Read(dir); err == nil { // a finished task may have been removed
		taskctl.Warn(d.IO, v, nil)
		if !d.Wait { // otherwise WaitReady reports it
			reporter := taskctl.ProblemReporter{IO: d.IO, Storage: true}
			reporter.Report(v)
		}
	}
	if d.JSON && d.Atomic {
		return nil
	}
	if d.JSON {
		return d.IO.PrintJSON(detachResult{ID: l.ID, Directory: string(dir), Ports: l.Ports, Previous: d.PreviousID})
	}
	d.PrintAssignedPorts(l, specifiedPorts)
	return d.IO.Printf("%s\n", l.ID)
}

// waitReady returns the view in which the task is ready or has succeeded. If the task fails or enters
// a crash loop instead, it prints the cause and returns an error without a message. For outlook,
// see reportWait.
func (d *Deployer) waitReady(ctx context.Context, dir task.Dir, occupiedPorts string, outlook func() []string) (*taskdir.View, error) {
	stopReporting := d.reportWait(dir, outlook)
	v, err := d.Controller.WaitReadyUnless(ctx, dir, func(v *taskdir.View) bool { return d.Atomic && findStoppedBeforeSuccess(v) != "" })
	stopReporting()
	if err != nil {
		return nil, err
	}
	v = d.awaitBind(ctx, v, occupiedPorts)
	code := d.reportReadiness(v)
	if code == cmdio.ExitSuccess { // otherwise the explanation has them
		taskctl.WarnAboutRedirects(d.IO, v, nil)
	}
	return v, cmdio.SilentExit(code)
}

// reportReadiness returns the exit status for a result of WaitReady, and explains any but ExitSuccess.
func (d *Deployer) reportReadiness(v *taskdir.View) int {
	code := taskctl.ReadinessExitCode(v)
	if code != cmdio.ExitSuccess {
		d.explain(v)
	}
	return code
}

// explain prints why a task has failed, and keeps the cause for an undo.
func (d *Deployer) explain(v *taskdir.View) {
	d.explainedCause, d.explainedOutput = taskctl.PrintExplanation(d.IO, d.Finder, v).OneLineParts(v)
}

// awaitBind gives a ready task time to fail if its ports were occupied before its start. It returns the
// view of that failure, or else v.
func (d *Deployer) awaitBind(ctx context.Context, v *taskdir.View, occupiedPorts string) *taskdir.View {
	if occupiedPorts == "" || !v.Summary().Ready {
		return v
	}
	d.IO.Logf("warning: %s, which is older than the task and may be answering its checks; watching the task for %v", text.Printable(occupiedPorts), bindTimeout)
	return cmp.Or(awaitFailure(ctx, v.Dir), v)
}

// bindTimeout is the time in which a server is expected to find that its port is in use. The port
// alone proves nothing: it may be shared, or belong to a dependency.
const bindTimeout = 10 * time.Second

// awaitFailure returns the view of a task that finishes, or has a failure that ends its readiness,
// within bindTimeout. Otherwise it returns nil.
func awaitFailure(ctx context.Context, dir task.Dir) (result *taskdir.View) {
	ctx, cancel := context.WithTimeout(ctx, bindTimeout)
	defer cancel()
	isFailing := func(p machine.ProcessState) bool { return p.Failing(taskdir.Now().Wall) != nil }
	onUnsupervised := func() error { return taskctl.ErrStopMonitoring }
	_ = taskctl.Watch(ctx, dir, onUnsupervised, func(c taskdir.Change) error { // after an error, the task counts as ready
		v := c.View
		isDown := !v.Summary().Ready && slices.ContainsFunc(v.State.Processes, isFailing)
		if v.Finished() || isDown {
			result = v
			return context.Canceled
		}
		return nil
	})
	return result
}

// waitActive waits until a new task is ACTIVE and has started a process, so that every
// command works on it. The task may have finished by then. It fails if the shim keeps
// exiting, the supervisor keeps failing, or the task finishes before any process has run.
func waitActive(ctx context.Context, dir task.Dir, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	errActive := errors.New("task is active")
	onUnsupervised := func() error {
		if v, err := taskctl.Read(dir); err == nil && v.State.State != "" {
			return taskctl.ErrStopMonitoring
		}
		return nil // on a busy host the shim starts late
	}
	var last *taskdir.View
	err := taskctl.Watch(ctx, dir, onUnsupervised, func(c taskdir.Change) error {
		last = c.View
		hasNoRecord := last.State.State == ""
		supervisorFails := last.Quarantine != nil || last.CrashLoop != nil
		switch {
		case hasNoRecord && !supervisorFails:
			return nil
		case hasNoRecord:
			return fmt.Errorf("task %s did not become active: %s", last.ID, strings.Join(taskview.SupervisionProblems(last, time.Now()), "; "))
		case hasStartedProcess(last):
			return errActive
		case last.Finished():
			return fmt.Errorf("task %s finished as %s before any process ran: %s", last.ID, last.State.State, last.State.Reason)
		case awaitsVanishedVolume(last):
			return errActive
		}
		return nil
	})
	switch {
	case errors.Is(err, errActive):
		return nil
	case errors.Is(err, context.DeadlineExceeded) && last != nil && last.State.State != "":
		return nil // the processes are delayed; "dewar status" shows why
	}
	return err
}

func hasStartedProcess(v *taskdir.View) bool {
	for i := range v.State.Processes {
		if v.State.Processes[i].Last() != nil {
			return true
		}
	}
	return false
}

// awaitsVanishedVolume reports whether a task cannot start until a volume returns.
func awaitsVanishedVolume(v *taskdir.View) bool {
	hasVanished := func(s task.Storage) bool { return sandbox.HasVanished(v.Dir, s) }
	return v.State.StorageWait != "" && slices.ContainsFunc(v.Launch.Task.Storage, hasVanished)
}

// PrintAssignedPorts prints the ports that the user did not specify.
func (d *Deployer) PrintAssignedPorts(l task.Launch, specified map[string]int) {
	for _, name := range slices.Sorted(maps.Keys(l.Ports)) {
		if specified[name] == 0 {
			d.IO.Logf("port %s = %d", name, l.Ports[name])
		}
	}
}
