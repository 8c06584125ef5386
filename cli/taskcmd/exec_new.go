package taskcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/mounts"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/oneoff"
	"github.com/dewarhq/dewar/taskdir"
)

// outputInterval is the time between two looks at a one-off task.
const outputInterval = 50 * time.Millisecond

// storageTimeout is how long a one-off task may wait for its volumes, which the supervisor of a task that
// has just finished may still hold.
const storageTimeout = 3 * time.Second

// runNew implements --new.
func (o *execOptions) runNew(ctx context.Context) error {
	if err := cmdutil.CheckOneOffCommand(o.command); err != nil && !o.interactive {
		return err
	}
	programs, err := o.Controller.Programs()
	if err != nil {
		return err
	}
	dir, groups, err := o.createTask(ctx)
	if err != nil {
		return err
	}
	cleanerPID, cleanUp, err := startCleaner(dir)
	if err != nil {
		return errors.Join(err, os.RemoveAll(string(dir)))
	}
	defer func() {
		if err := cleanUp(); err != nil {
			err = cmp.Or(mounts.CheckNone(string(dir)), err) // the cleaner reports only its exit status
			o.IO.Logf("warning: remove task %s: %v", filepath.Base(string(dir)), err)
		}
	}()
	if err := launch.MoveToCtl(dir, groups, cleanerPID); err != nil {
		return err
	}
	if err := launch.StartInForeground(dir, programs); err != nil {
		return err
	}
	if o.storage {
		if err := awaitStorage(ctx, dir); err != nil {
			return err
		}
	}
	if o.interactive {
		return o.enterPlaceholder(ctx, dir)
	}
	cmdutil.WarnAboutInput(o.IO)
	defer cmdutil.OnInterrupt(ctx, func(ctx context.Context) {
		if err := o.Controller.Stop(ctx, dir, "interrupted"); err != nil && ctx.Err() == nil {
			o.IO.Logf("dewar: %v", err)
		}
	})()
	return o.follow(ctx, dir)
}

// createTask creates the one-off task's directory next to the original task's, and returns it with
// the kind of cgroups that the task gets.
func (o *execOptions) createTask(ctx context.Context) (task.Dir, task.CgroupMode, error) {
	original, err := o.Finder.ViewActive(o.task)
	if err != nil {
		return "", "", err
	}
	if original.Container != nil {
		return "", "", cmdio.UsageError(fmt.Errorf(`task %s runs on Mesos; use "dewar job exec --new"`, original.ID))
	}
	if err := launch.CheckOwner(original.Dir); err != nil {
		return "", "", taskctl.WrapLaunchError(err)
	}
	if err := taskctl.CheckLaunch(original); err != nil {
		return "", "", fmt.Errorf("task %s: %w", original.ID, err)
	}
	command := launch.OneOff{Dir: original.Dir, Original: original.Launch, Process: o.process, Argv: o.command, Storage: o.storage}
	if o.interactive {
		command.Argv = oneoff.Placeholder()
	}
	request := launch.Request{EnterScope: func(w cgroup.Weights) { o.enterScope(ctx, w) }}
	l, err := command.Prepare(request, time.Now())
	if err != nil {
		return "", "", cmdio.UsageError(fmt.Errorf("task %s: %w", original.ID, err))
	}
	if o.storage {
		// The volumes are free between the stop and the start of a restart or replacement, which would fail
		// without them.
		lock, err := o.Controller.LockName(filepath.Dir(string(original.Dir)), l.VolumesOf, "")
		if err != nil {
			return "", "", err
		}
		defer lock.Close()
	} else if len(original.Launch.Task.Storage) > 0 {
		o.IO.Logf("note: the command does not have the storage of %s; see --storage", original.ID)
	}
	dir, err := command.CreateDir(l, func(partial task.Dir) error {
		if err := o.Images.PopulateSandbox(ctx, partial, l); err != nil {
			return err
		}
		return launch.CheckSameArtifacts(partial, original.Dir, l.Task.Artifacts)
	})
	return dir, l.Groups, taskctl.WrapLaunchError(err)
}

// startCleaner starts a process that stops and removes a task when cleanUp is called, or when this
// program exits in any other way.
func startCleaner(dir task.Dir) (pid int, cleanUp func() error, err error) {
	self, err := os.Executable()
	if err != nil {
		return 0, nil, fmt.Errorf("find the dewar program: %w", err)
	}
	const script = `read -r _; "$0" --root "$1" stop "$2"; exec "$0" --root "$1" rm "$2"`
	cmd := exec.Command(sandbox.Shell, "-c", script, self, filepath.Dir(string(dir)), filepath.Base(string(dir)))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return 0, nil, fmt.Errorf("start the process that removes the task: %w", err)
	}
	return cmd.Process.Pid, func() error { return errors.Join(input.Close(), cmd.Wait()) }, nil
}

// awaitStorage returns an error if a new task keeps waiting for its volumes, because one has vanished or
// still has a writer. A service would wait indefinitely, but a command must not block its caller and
// the original task.
func awaitStorage(ctx context.Context, dir task.Dir) error {
	if _, err := launch.WaitForLockHolder(ctx, dir); err != nil {
		return err
	}
	deadline := time.Now().Add(storageTimeout)
	for ctx.Err() == nil {
		v, err := taskctl.Read(dir)
		if err != nil {
			return err
		}
		hasStarted := len(v.State.Processes) > 0 && v.State.Processes[0].Runs > 0
		if hasStarted || v.Finished() || v.Unsupervised() {
			return nil
		}
		if v.State.StorageWait != "" && time.Now().After(deadline) {
			return cmdio.ConflictError(fmt.Errorf("cannot run the command: %s", v.State.StorageWait))
		}
		cmdio.Sleep(ctx, outputInterval)
	}
	return context.Cause(ctx)
}

// enterPlaceholder runs the command in the task's process, once that has started.
func (o *execOptions) enterPlaceholder(ctx context.Context, dir task.Dir) error {
	for ctx.Err() == nil {
		v, err := taskctl.Read(dir)
		if err != nil {
			return err
		}
		if v.Finished() {
			return noStatusError(v)
		}
		place, err := findRunning(v, "")
		if err == nil {
			return o.execute(place)
		}
		if cmdio.ExitCode(err) != cmdio.ExitConflict {
			return err
		}
		cmdio.Sleep(ctx, outputInterval)
	}
	return context.Cause(ctx)
}

// follow copies the command's output and returns its exit status.
func (o *execOptions) follow(ctx context.Context, dir task.Dir) error {
	// A shim that does not hold its lock yet would be taken for dead.
	if _, err := launch.WaitForLockHolder(ctx, dir); err != nil {
		return err
	}
	request := taskdir.ChunkRequest{Size: taskdir.MaxChunkSize, Follow: true, Exact: true}
	for ctx.Err() == nil {
		chunk := taskdir.ReadChunk(ctx, dir, request)
		if chunk.Error != "" {
			return fmt.Errorf("read the command's output: %s", chunk.Error)
		}
		for _, line := range chunk.Lines {
			if err := cmdutil.Relay(o.IO, string(line.Stream), string(line.Text)+line.Ending); err != nil {
				return err
			}
		}
		if len(chunk.Gaps) > 0 {
			return fmt.Errorf("part of %s is missing", strings.Join(chunk.Gaps, " and "))
		}
		if chunk.Done {
			return o.result(dir, chunk.Exit)
		}
		request.From = chunk.Next
		request.Stamp = chunk.Stamp
		if chunk.More {
			continue
		}
		if err := o.Controller.ShimStarter(ctx, dir)(); err != nil && !taskctl.IsFinished(err) { // if it has died
			return err
		}
		cmdio.Sleep(ctx, outputInterval)
	}
	return context.Cause(ctx)
}

func (o *execOptions) result(dir task.Dir, exit *int) error {
	v, err := taskctl.Read(dir)
	switch {
	case err != nil:
		return err
	case exit == nil:
		return noStatusError(v)
	case *exit > cmdio.ExitSystem: // killed by a signal, as at a limit
		o.IO.Logf("%s", v.State.Reason)
	}
	return cmdio.SilentExit(*exit)
}

// noStatusError returns the error for a task that has finished without an exit status of the command.
func noStatusError(v *taskdir.View) error {
	err := fmt.Errorf("the command has no exit status: its task is %s: %s", v.State.State, v.State.Reason)
	if code := cmdio.StateExitCode(v.State.State); code == cmdio.ExitKilled {
		return &cmdio.ExitError{Code: code, Err: err}
	}
	return err
}
