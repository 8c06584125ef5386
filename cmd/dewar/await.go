package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/internal/launch"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/internal/taskdir"
	"github.com/dewarhq/dewar/observer"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

const (
	endTimeout    = 3 * time.Second // how long to wait for the shim and the supervisor of a finished task to end
	maxShimStarts = 5               // how often to restart a shim that keeps ending
)

// errStopWatching, returned by lost, ends the watch over the task's shim and supervisor.
var errStopWatching = errors.New("the task's shim and supervisor need not be watched any more")

// followTask calls each with every change of a task, always from one goroutine, until the
// task has ended or each fails. It calls lost whenever the task has had neither a shim
// nor a supervisor for a second. It runs the functions in beside at the same time,
// until their context ends. It returns when everything that it started has returned.
func followTask(ctx context.Context, dir task.Dir, lost func() error, each func(observer.Change) error, beside ...func(context.Context) error) error {
	g, ctx := errgroup.WithContext(ctx)
	over := errors.New("the task is over")
	g.Go(restoring(ctx, func() error {
		err := observer.Follow(ctx, dir, func(c observer.Change) (bool, error) {
			return !c.View.Over(), each(c)
		})
		if err == nil {
			err = over
		}
		return err
	}))
	g.Go(restoring(ctx, func() error { return watchKeepers(ctx, dir, lost) }))
	for _, run := range beside {
		g.Go(restoring(ctx, func() error { return run(ctx) }))
	}
	if err := g.Wait(); !errors.Is(err, over) {
		return err
	}
	return nil
}

func watchKeepers(ctx context.Context, dir task.Dir, lost func() error) error {
	for tries := 0; tries < maxShimStarts; {
		keeper, err := launch.AwaitKeeper(ctx, dir)
		if err == nil && keeper != 0 {
			tries = 0
			err = client.AwaitEnd(ctx, keeper)
		} else if err == nil {
			tries++
			err = lost()
		}
		if finished := (*errOver)(nil); errors.As(err, &finished) || errors.Is(err, errStopWatching) {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return doesNotStay(dir)
}

// doesNotStay returns the error for a shim that ends soon after its start, with the
// last line that it wrote.
func doesNotStay(dir task.Dir) error {
	err := fmt.Errorf("the shim of task %s exited at once", filepath.Base(string(dir)))
	const most = 4096
	f, readErr := safefile.Open(string(dir), dir.Console())
	if readErr != nil {
		return err
	}
	defer f.Close()
	if text, readErr := safefile.End(f, most); readErr == nil {
		if last := show.LastLine(string(text)); last != "" {
			return fmt.Errorf("%w; the last line of %s: %s", err, dir.Console(), last)
		}
	}
	return err
}

// awaitKeepers waits until the shim and the supervisor of a finished task have ended,
// and then removes the control groups that they could not remove.
func (a *app) awaitKeepers(ctx context.Context, dir task.Dir) error {
	ctx, cancel := context.WithTimeout(ctx, endTimeout)
	defer cancel()
	for {
		k, err := taskdir.ReadHolders(dir)
		if err != nil {
			return err
		}
		if k.Shim == 0 && k.Supervisor == 0 {
			a.removeGroups(ctx, dir)
			return nil
		}
		pid := k.Supervisor
		if pid == 0 {
			pid = k.Shim
		}
		err = client.AwaitEnd(ctx, pid)
		if errors.Is(err, context.DeadlineExceeded) {
			return nil // the task has ended in any case
		}
		if err != nil {
			return err
		}
	}
}

// removeGroups removes the remaining control groups of a finished task. If that fails, gc
// tries again.
func (a *app) removeGroups(ctx context.Context, dir task.Dir) {
	if err := launch.RemoveGroups(ctx, dir, stillOver); err != nil {
		a.detail("%v", err)
	}
}
