package images

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
)

// PopulateSandbox installs the artifacts and files of a task that has not started yet. A stop
// signal makes it return an error, so that the caller can remove what was downloaded.
//
// That happens before task.json exists, which is the commit point: a crash repeats the installation,
// and nothing is rewritten under a running process. The Mesos fetcher is not used, because it verifies
// no checksum, and a host without Mesos lacks it.
func (p *Puller) PopulateSandbox(ctx context.Context, dir task.Dir, l task.Launch) error {
	if len(l.Task.Artifacts) > 0 {
		ctx, stop := signal.NotifyContext(ctx, syscall.SIGINT, syscall.SIGTERM)
		defer stop()
		if err := p.installArtifacts(ctx, dir, l); err != nil {
			return err
		}
	}
	return sandbox.WriteFiles(dir, &l.Task, true)
}

func (p *Puller) installArtifacts(ctx context.Context, dir task.Dir, l task.Launch) error {
	data, err := l.Encode()
	if err != nil {
		return err
	}
	_, err = p.runArtifactCommand(ctx, l.Task.Name, data, "artifacts", string(dir))
	return err
}

// runArtifactCommand runs dewar-image for a task that has not started yet, and returns its output.
// The program is terminated if this one exits.
func (p *Puller) runArtifactCommand(ctx context.Context, taskName string, input []byte, args ...string) (string, error) {
	program, err := launch.FindProgram("dewar-image", p.Getenv("DEWAR_LIBEXEC"), p.Getenv("PATH"))
	if err != nil {
		return "", err
	}
	runtime.LockOSThread() // Pdeathsig is sent when the parent thread exits
	defer runtime.UnlockOSThread()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stderr = p.IO.ErrOut
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	cmd.WaitDelay = time.Second
	output, err := cmd.Output()
	if ctx.Err() != nil {
		return "", fmt.Errorf("install artifacts: %w", context.Cause(ctx))
	}
	if exitErr, ok := errors.AsType[*exec.ExitError](err); ok && exitErr.Exited() { // dewar-image printed the cause
		return "", fmt.Errorf("task %s was not started, because an artifact could not be installed", taskName)
	}
	if err != nil {
		return "", fmt.Errorf("install artifacts: %w", err)
	}
	return string(output), nil
}
