package executor

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/executor/session"
	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/task"
)

// imagePull fetches a task's images and artifacts, and waits for the orphans that are in its way.
// It runs in a goroutine, so that the loop can keep serving the agent.
type imagePull struct {
	request taskinfo.Request
	cancel  context.CancelFunc
	done    chan struct{} // closed when images and err are set
	images  map[string]task.Image
	err     error
}

func (e *executor) startPull(ctx context.Context, req taskinfo.Request, orphans []blockingOrphan) {
	pullCtx, cancel := context.WithCancel(ctx)
	p := &imagePull{request: req, cancel: cancel, done: make(chan struct{}), images: map[string]task.Image{}}
	program := container.FindSibling(e.Supervisor.ShimBinary, "dewar-image")
	go func() {
		defer close(p.done)
		if p.err = awaitOrphans(pullCtx, orphans); p.err != nil {
			return
		}
		for _, name := range req.Launch.Task.ImageNames() {
			e.log("pulling image %s", name)
			if p.images[name], p.err = useImage(pullCtx, program, name); p.err != nil {
				return
			}
		}
		if len(req.Launch.Task.Artifacts) > 0 {
			e.log("downloading artifacts")
			p.err = installArtifacts(pullCtx, program, e.Supervisor.Dir, req.Launch)
		}
	}()
	e.pull = p
	started := session.PullStarted{MaxRuntime: time.Duration(req.MaxRuntime), Artifacts: len(req.Launch.Task.Artifacts) > 0}
	if len(orphans) > 0 {
		started.Orphan = orphans[0].reason
	}
	e.step(ctx, started)
}

// transientPullError is a pull failure that is not caused by the image or the artifact: the
// download was killed, or the network, the server or a full disk made it fail. It is the host's fault.
type transientPullError struct{ error }

// useImage has dewar-image pull an image if it is missing.
func useImage(ctx context.Context, program, name string) (image task.Image, err error) {
	operation := "pull image " + name
	out, err := runPuller(ctx, operation, nil, program, "use", name)
	if err != nil {
		return image, err
	}
	if err := json.Unmarshal(out, &image); err != nil {
		return image, transientPullError{fmt.Errorf("%s with %s: %w", operation, program, err)}
	}
	return image, nil
}

// installArtifacts has dewar-image put a task's artifacts into its sandbox.
func installArtifacts(ctx context.Context, program string, dir task.Dir, l task.Launch) error {
	data, err := l.Encode()
	if err == nil {
		_, err = runPuller(ctx, "download artifacts", bytes.NewReader(data), program, "artifacts", string(dir))
	}
	return err
}

// runPuller runs dewar-image, which is killed if this process exits, and returns its output. The
// error is a transientPullError unless dewar-image rejected its input.
func runPuller(ctx context.Context, operation string, stdin io.Reader, program string, args ...string) ([]byte, error) {
	runtime.LockOSThread() // Pdeathsig is sent when the parent thread exits
	defer runtime.UnlockOSThread()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stdin = stdin
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.WaitDelay = time.Second // a login helper may hold the pipes
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() && len(exit.Stderr) > 0 {
		stderr := strings.TrimSpace(string(exit.Stderr))
		err = errors.New(stderr[strings.LastIndexByte(stderr, '\n')+1:])
		var failure struct {
			Transient bool `json:"transient"`
		}
		if json.Unmarshal(out, &failure) == nil && failure.Transient {
			return nil, transientPullError{err}
		}
		return nil, err
	}
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return nil, transientPullError{fmt.Errorf("%s with %s: %w", operation, program, err)}
	}
	return out, nil
}

// finished returns a channel that is closed when the pull has finished, or nil if p is nil.
func (p *imagePull) finished() <-chan struct{} {
	if p == nil {
		return nil
	}
	return p.done
}

// finishPull starts the task after a successful pull, or reports the failure.
func (e *executor) finishPull(ctx context.Context) {
	p := e.pull
	e.stopPull()
	switch {
	case ctx.Err() != nil: // the next executor process retries
	case e.rejectIfHostStopping(ctx):
	case p.err != nil:
		e.step(ctx, session.PullFailed{Message: formatSentence(p.err), HostFault: errors.As(p.err, new(transientPullError))})
	default:
		err := p.request.UseImages(p.images)
		e.startSupervisor(ctx, p.request, false, err)
	}
}

// stopPull cancels any pull in progress and waits for it.
func (e *executor) stopPull() {
	if e.pull != nil {
		e.pull.cancel()
		<-e.pull.done
		e.pull = nil
	}
}
