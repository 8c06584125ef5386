package supervisor

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/network"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// cleanup does what is left to do when a task is over or its shim has died, also in
// quarantine: it kills the remaining processes, waits until the caller of Run has
// acknowledged the task's end, removes what the task has outside of its directory, and
// lets the shim exit.
type cleanup struct {
	*Config
	launch   *launched // empty if task.json cannot be read
	shim     *shimLink
	control  *controlServer
	upgrade  *upgrade
	groups   *controlGroups
	notifier *notifier
	network  *network.Keeper // nil without a private network
}

// answerFunc answers a control request.
type answerFunc func(context.Context, controlRequest) error

// end finishes a task that is over and of which nothing lives.
func (c *cleanup) end(ctx context.Context, answer answerFunc) error {
	c.endNetwork(ctx)
	if err := c.awaitAcknowledged(ctx, answer); err != nil {
		return err
	}
	c.release(ctx)
	return c.shim.end()
}

// endWithoutShim does the same for a contained task whose shim has died. It waits no
// longer than Patience, and releases everything in any case, because no later supervisor
// will. It returns ErrShimLost.
func (c *cleanup) endWithoutShim(ctx context.Context, answer answerFunc) error {
	if err := c.control.open(ctx); err != nil {
		return fmt.Errorf("%w: %w", ErrShimLost, err)
	}
	soon, cancel := context.WithTimeoutCause(ctx, Patience, ErrShimLost)
	defer cancel()
	if err := c.awaitAcknowledged(soon, answer); err != nil {
		c.log("%v", err)
	}
	c.release(ctx)
	return ErrShimLost
}

// awaitAcknowledged calls Callbacks.AwaitAcknowledged. It returns when that has returned and
// people are notified of the task's end, or cannot be. Meanwhile it serves control requests
// and the shim. Either the control server must be open, or the shim alive.
func (c *cleanup) awaitAcknowledged(ctx context.Context, answer answerFunc) error {
	c.notifier.follow()
	if c.Callbacks.AwaitAcknowledged == nil && !c.notifier.pending() {
		return nil
	}
	if c.shim.events() != nil {
		if err := c.control.open(ctx); err != nil {
			return err
		}
		if err := c.shim.hello(); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	acknowledged := make(chan error, 1)
	go func() {
		defer close(acknowledged)
		if c.Callbacks.AwaitAcknowledged != nil {
			acknowledged <- c.Callbacks.AwaitAcknowledged(ctx)
		}
	}()
	defer func() {
		cancel()
		for range acknowledged { // closed when AwaitAcknowledged has returned
		}
	}()
	return c.serve(ctx, acknowledged, answer)
}

// serve answers control requests and the shim until Callbacks.AwaitAcknowledged has
// returned, unless acknowledged is nil, and nobody is to be notified any more. The latter
// takes no longer than a minute, or until a request to kill the task.
func (c *cleanup) serve(ctx context.Context, acknowledged <-chan error, answer answerFunc) error {
	notifying, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	late := notifying.Done()
	for acknowledged != nil || c.notifier.pending() {
		select {
		case err := <-acknowledged:
			if err != nil {
				return fmt.Errorf("report the task's end: %w", err)
			}
			acknowledged = nil
		case a := <-c.notifier.attempts():
			c.notifier.done(a)
			c.notifier.follow()
		case <-c.notifier.timer():
			c.notifier.follow()
		case <-late:
			c.notifier.giveUp()
			late = nil
		case e, ok := <-c.shim.events():
			if !ok {
				return c.shim.gone()
			}
			if e.Kind == shim.EventShutdown { // the shim takes a supervisor that is silent now for one that hangs
				if err := c.shim.list(); err != nil {
					return err
				}
			}
		case a := <-c.control.requests():
			if _, kill := a.request.(control.Kill); kill {
				c.notifier.giveUp()
			}
			if err := answer(ctx, a); err != nil {
				return err
			}
		case s := <-c.upgrade.answered():
			if err := c.upgrade.handOver(s); err != nil {
				return err
			}
		case <-c.Callbacks.Kills: // there is nothing left to kill
		}
	}
	return nil
}

// release removes what a finished task has outside of its directory: the shared memory
// of its isolation, its control groups and its disk quota. It may be called again.
func (c *cleanup) release(ctx context.Context) {
	if err := container.Clear(string(c.Dir)); err != nil {
		c.log("%v", err)
	}
	c.groups.vacate(ctx, c.shim.greeting().ShimPid)
	if err := sandbox.ReleaseDisk(c.Dir); err != nil {
		c.log("%v", err)
	}
}

// newShim kills what a dead shim has left of these runs and starts another one. The new
// shim's supervisor goes on with recovery, and records our runs as lost.
func (c *cleanup) newShim(ctx context.Context, runs []task.RunID) error {
	if err := c.killAll(ctx, runs); err != nil {
		return err
	}
	return startShim(ctx, c.Config)
}

// killAll kills all that a dead shim has left. It returns when that is gone, and the
// last output from the log pipes is in the logs.
func (c *cleanup) killAll(ctx context.Context, runs []task.RunID) error {
	c.endNetwork(ctx)
	if err := c.groups.killPaused(); err != nil {
		return err
	}
	if err := c.killOrphans(ctx, runs); err != nil {
		return fmt.Errorf("kill what a dead shim has left: %w", err)
	}
	if err := c.shim.saveLogs(); err != nil {
		c.log("%v", err)
	}
	return nil
}

// killOrphans kills what lives in the task's groups, and what an earlier shim has left of
// these runs.
func (c *cleanup) killOrphans(ctx context.Context, runs []task.RunID) error {
	if err := c.groups.killAll(ctx); err != nil { // first, because it names the processes that do not die
		return err
	}
	var statuses []shim.Status
	for _, id := range runs {
		if s, found, err := c.status(id); err != nil {
			c.log("processes of %s can be found only by their environment: %v", id, err)
		} else if found {
			statuses = append(statuses, s)
		}
	}
	return client.KillOrphans(ctx, c.Dir, c.taskID(), statuses)
}

// taskID returns the task's ID. If task.json cannot be read, it is the name of the
// task's directory.
func (c *cleanup) taskID() string {
	if c.launch.ID != "" {
		return c.launch.ID
	}
	return filepath.Base(string(c.Dir))
}

// everyRun lists the runs of a task that have a directory.
func everyRun(dir task.Dir) []task.RunID {
	var ids []task.RunID
	processes, err := os.ReadDir(dir.Runs())
	if err != nil {
		return nil
	}
	for _, p := range processes {
		runs, err := os.ReadDir(filepath.Join(dir.Runs(), p.Name()))
		if err != nil {
			continue
		}
		for _, r := range runs {
			if n, err := strconv.Atoi(r.Name()); err == nil {
				ids = append(ids, task.RunID{Process: p.Name(), Run: n})
			}
		}
	}
	return ids
}
