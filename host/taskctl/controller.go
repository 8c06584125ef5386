package taskctl

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/sandbox/cgroup/scope"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/supervisor/network"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

const (
	// RequestTimeout is how long a command waits for a supervisor's response, including the
	// time to start the supervisor.
	RequestTimeout = 8 * time.Second

	// BootTimeout replaces RequestTimeout when all services of a host start at once.
	BootTimeout = time.Minute
)

// Controller starts, stops and sends requests to tasks.
type Controller struct {
	IO     *cmdio.IOStreams
	Getenv func(string) string

	// Turn is set during an operation that stops a task in order to start one. Retry requires it.
	Turn *Turn
}

// WithIO returns a copy of c that prints to streams.
func (c *Controller) WithIO(streams *cmdio.IOStreams) *Controller {
	return &Controller{IO: streams, Getenv: c.Getenv, Turn: c.Turn}
}

// Programs returns the paths of the shim and the supervisor.
func (c *Controller) Programs() (launch.Programs, error) {
	return launch.FindPrograms(c.Getenv("DEWAR_LIBEXEC"), c.Getenv("PATH"))
}

// ContainerProgram returns the expected path of dewar-container.
func (c *Controller) ContainerProgram() string {
	programs, err := c.Programs()
	if err != nil {
		return container.Program
	}
	return container.Find(programs.Supervisor)
}

// Requester describes the current user and command for the journal.
func (c *Controller) Requester(command string) string {
	name := c.Getenv("USER")
	if name == "" {
		return fmt.Sprintf("uid %d, %s", os.Getuid(), command)
	}
	return fmt.Sprintf("uid %d (%s), %s", os.Getuid(), name, command)
}

// ShimStarter returns a function that starts a new shim if the task has neither a shim nor
// a supervisor. That function returns a *FinishedError if the task has finished.
func (c *Controller) ShimStarter(ctx context.Context, dir task.Dir) func() error {
	return func() error {
		v, err := Read(dir)
		if err != nil {
			return err
		}
		if err := CheckActive(v); err != nil {
			return err
		}
		started, err := c.startShim(ctx, dir)
		if started {
			c.IO.Logf("task %s had no shim or supervisor; started a new shim", v.ID)
		}
		return err
	}
}

// startShim starts the task's shim unless a shim or supervisor is running.
func (c *Controller) startShim(ctx context.Context, dir task.Dir) (started bool, err error) {
	if mesosContainer := taskdir.ContainerOf(dir); mesosContainer != nil {
		holders, err := taskdir.ReadLockHolders(dir)
		if err != nil || holders != (taskdir.LockHolders{}) {
			return false, err
		}
		return false, containerExitedError(mesosContainer)
	}
	programs, err := c.Programs()
	if err != nil {
		return false, err
	}
	started, scopeErr, err := launch.Wake(ctx, dir, programs)
	if scopeErr != nil {
		c.IO.Debugf("%v", scopeErr)
	}
	return started, WrapLaunchError(err)
}

// containerExitedError returns the error for an unfinished Mesos task whose shim and
// supervisor have exited. Such a task cannot be resumed.
func containerExitedError(c *taskdir.Container) error {
	return cmdio.ConflictError(fmt.Errorf("the task in container %s has no shim or supervisor: %s", c.ID, taskdir.ContainerExited))
}

// Call sends a request to the task's supervisor and decodes the response into response,
// which may be nil.
func (c *Controller) Call(ctx context.Context, dir task.Dir, path string, request, response any) error {
	return launch.Call(ctx, dir, path, request, response, c.ShimStarter(ctx, dir))
}

// WarnAboutLogout warns if a logout will stop a task that this process starts in the background.
// The process must already be in the task's scope, if the task has one.
func (c *Controller) WarnAboutLogout(ctx context.Context, id string) {
	logout, err := scope.CheckLogout(ctx)
	if err != nil {
		c.IO.Debugf("%v", err)
	}
	if logout != nil {
		c.IO.Logf("warning: task %s will be %s; to keep it running, %s", id, logout.Effect, logout.Remedy)
	}
}

// WarnAboutNetwork warns if this host cannot keep a task's published ports apart from its loopback.
func (c *Controller) WarnAboutNetwork(ctx context.Context, l *task.Launch) {
	if !l.Task.PrivateNetwork() || len(l.Forwards()) == 0 {
		return
	}
	program, err := network.Check()
	if err != nil {
		return // the task's runs report it
	}
	if warning := network.LoopbackWarning(ctx, program); warning != "" {
		c.IO.Logf("warning: %s", warning)
	}
}
