package executor

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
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

// pull gets a task's images in a goroutine, because the loop has to serve the agent meanwhile.
type pull struct {
	order  taskinfo.Request
	cancel context.CancelFunc
	done   chan struct{} // closed when images and err are set
	images map[string]task.Image
	err    error
}

func (b *executor) startPull(ctx context.Context, o taskinfo.Request) {
	pulling, cancel := context.WithCancel(ctx)
	p := &pull{order: o, cancel: cancel, done: make(chan struct{}), images: map[string]task.Image{}}
	program := container.FindBeside(b.Supervisor.ShimBinary, "dewar-image")
	go func() {
		defer close(p.done)
		for _, name := range o.Launch.Task.ImageNames() {
			b.log("the task waits for its image %s", name)
			if p.images[name], p.err = useImage(pulling, program, name); p.err != nil {
				return
			}
		}
	}()
	b.pull = p
	b.step(ctx, session.PullStarted{Within: time.Duration(o.Within)})
}

// useImage runs dewar-image, which dies with this process.
func useImage(ctx context.Context, program, name string) (i task.Image, err error) {
	runtime.LockOSThread() // Pdeathsig is sent when the parent's thread ends
	defer runtime.UnlockOSThread()
	cmd := exec.CommandContext(ctx, program, "use", name)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	cmd.WaitDelay = time.Second // a login helper may hold the pipes
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() && len(exit.Stderr) > 0 {
		said := strings.TrimSpace(string(exit.Stderr))
		return i, errors.New(said[strings.LastIndexByte(said, '\n')+1:])
	}
	if err == nil || errors.Is(err, exec.ErrWaitDelay) {
		err = json.Unmarshal(out, &i)
	}
	if err != nil {
		return i, fmt.Errorf("pull the image %s with %s: %w", name, program, err)
	}
	return i, nil
}

// ended returns nil if there is no pull.
func (p *pull) ended() <-chan struct{} {
	if p == nil {
		return nil
	}
	return p.done
}

// pulled starts the task whose pull has ended.
func (b *executor) pulled(ctx context.Context) {
	p := b.pull
	b.stopPull()
	switch {
	case ctx.Err() != nil: // the next executor process goes on
	case p.err != nil:
		b.step(ctx, session.PullFailed{Why: sentence(p.err)})
	default:
		err := p.order.UseImages(p.images)
		b.start(ctx, p.order, false, err)
	}
}

// stopPull ends a pull that is in progress, and waits for it.
func (b *executor) stopPull() {
	if b.pull != nil {
		b.pull.cancel()
		<-b.pull.done
		b.pull = nil
	}
}
