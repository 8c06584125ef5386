package run

import (
	"context"
	"os"
	"sync"
	"time"

	"github.com/dewarhq/dewar/cli/tasks"
	"github.com/dewarhq/dewar/internal/stopsignal"
	"github.com/dewarhq/dewar/launch"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// interruptReason is the reason that an interrupted task records for its stop.
const interruptReason = "dewar run was interrupted"

// handleStopSignals calls handle for each signal until ctx is done, except for the echoes of the
// first; see package stopsignal.
func (f *follower) handleStopSignals(ctx context.Context, signals <-chan os.Signal, handle func(os.Signal)) {
	var request sync.WaitGroup
	defer request.Wait()
	select {
	case <-ctx.Done():
		return
	case first := <-signals:
		request.Go(func() { f.stopAfter(ctx, stopsignal.Window(first)) })
		second := stopsignal.DiscardEchoes(ctx, first, signals)
		if ctx.Err() != nil {
			return
		}
		handle(first)
		if second != nil {
			handle(second)
		}
	}
	for {
		select {
		case <-ctx.Done():
			return
		case sig := <-signals:
			handle(sig)
		}
	}
}

// stopAfter requests that the task stop after a delay, and make no progress until then. The signal
// may also have ended a program that the task uses, such as the writer of its input. A task that went
// on would then fail and send notifications, or start its next process on incomplete data.
//
// An error is only logged for debugging, because kill repeats the request.
func (f *follower) stopAfter(ctx context.Context, delay time.Duration) {
	request := control.Kill{Reason: interruptReason, Delay: task.Duration(delay)}
	if err := control.Do(ctx, f.dir, control.PathKill, request, nil); err != nil && ctx.Err() == nil {
		f.io.Debugf("request a delayed stop: %v", err)
	}
}

// kill requests that the task stop, immediately if force is set.
func (f *follower) kill(ctx context.Context, force bool) error {
	opts := tasks.KillOptions{Grace: tasks.DefaultGrace, Now: force}
	request := taskdir.StopRequest{Grace: opts.GracePeriod(f.dir), By: f.controller.Requester("dewar run"), Reason: interruptReason, At: time.Now()}
	acknowledged, err := launch.Kill(ctx, f.dir, request, tasks.RequestTimeout, f.controller.ShimStarter(ctx, f.dir))
	if tasks.IsFinished(err) {
		return nil
	}
	if err == nil && !acknowledged {
		f.io.Debugf("supervisor is not responding; the stop request is stored in %s", f.dir.Shutdown())
	}
	return err
}
