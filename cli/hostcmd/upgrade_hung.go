package hostcmd

import (
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// exitTimeout is how long a supervisor may take to exit after it has released its task.
const exitTimeout = 10 * time.Second

var errNotExited = errors.New("the supervisor has not exited")

// ensureExit waits for the exit of a supervisor that has released its task, because the shim starts the
// successor only then. After exitTimeout, it kills the supervisor, which loses nothing, as in any crash.
func (o *upgradeOptions) ensureExit(ctx context.Context, id string, supervisor proc.Stat) error {
	ctx, cancel := context.WithTimeoutCause(ctx, exitTimeout, errNotExited)
	defer cancel()
	err := client.WaitForProcess(ctx, supervisor.Pid, supervisor.Start)
	if !errors.Is(err, errNotExited) {
		return err
	}
	o.io.Logf("warning: the previous supervisor of task %s (process %d) did not exit within %v; killing it", id, supervisor.Pid, exitTimeout)
	return client.SignalProcess(supervisor, syscall.SIGKILL)
}

// withFormerSupervisor adds the remedy to err if the task's previous supervisor still blocks the next one.
func withFormerSupervisor(err error, dir task.Dir) error {
	v, readErr := taskdir.Read(dir)
	if readErr != nil || v.FormerSupervisor == nil {
		return err
	}
	problem, fix := v.DescribeFormerSupervisor()
	return fmt.Errorf("%w: %s; %s", err, problem, fix)
}
