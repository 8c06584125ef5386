package run

import (
	"context"
	"os"
	"sync"
	"time"

	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/host/taskctl"
	"github.com/dewarhq/dewar/internal/stopsignal"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// interruptReason is the reason that an interrupted task records for its stop.
const interruptReason = "dewar run was interrupted"

// delayedStop is the request that the first signal sends; see stopAfter.
type delayedStop struct {
	done         chan struct{} // closed when the request has returned
	acknowledged bool          // valid once done is closed
}

// await reports whether the supervisor acknowledges the request before deadline.
func (d *delayedStop) await(deadline time.Time) bool {
	select {
	case <-d.done:
		return d.acknowledged
	case <-time.After(time.Until(deadline)):
		return false
	}
}

// handleStopSignals calls handle for each signal until ctx is done, except for the echoes of the
// first; see package stopsignal.
func (f *follower) handleStopSignals(ctx context.Context, signals <-chan os.Signal, handle func(os.Signal)) {
	var request sync.WaitGroup
	defer request.Wait()
	select {
	case <-ctx.Done():
		return
	case first := <-signals:
		delayed := &delayedStop{done: make(chan struct{})}
		f.delayedStop.Store(delayed)
		request.Go(func() {
			defer close(delayed.done)
			delayed.acknowledged = f.stopAfter(ctx, stopsignal.Window(first))
		})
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
// It reports whether the supervisor has acknowledged the request. If not, kill repeats it.
func (f *follower) stopAfter(ctx context.Context, delay time.Duration) bool {
	request := control.Kill{Reason: interruptReason, Delay: task.Duration(delay)}
	err := control.Do(ctx, f.dir, control.PathKill, request, nil)
	if err != nil && ctx.Err() == nil {
		f.io.Debugf("request a delayed stop: %v", err)
	}
	return err == nil
}

// kill requests that the task stop, immediately if force is set. It does not repeat a graceful stop
// that a signal has requested. Waiting for that request counts toward the timeout, after which a hung
// supervisor is bypassed.
func (f *follower) kill(ctx context.Context, force bool) error {
	deadline := time.Now().Add(taskctl.RequestTimeout)
	if delayed := f.delayedStop.Load(); !force && delayed != nil && delayed.await(deadline) {
		return nil
	}
	opts := taskctl.KillOptions{Grace: taskctl.DefaultGrace, Now: force}
	request := taskdir.StopRequest{Grace: opts.GracePeriod(f.dir), By: f.controller.Requester("dewar run"), Reason: interruptReason, At: time.Now()}
	acknowledged, err := launch.Kill(ctx, f.dir, request, time.Until(deadline), f.controller.ShimStarter(ctx, f.dir))
	if force || taskctl.IsFinished(err) {
		f.insist()
	}
	if taskctl.IsFinished(err) {
		return nil
	}
	if err == nil && !acknowledged {
		f.io.Debugf("supervisor is not responding; the stop request is stored in %s", f.dir.Shutdown())
	}
	return err
}
