package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// Runner runs the commands of one task. Its methods may be called from any goroutine. While no
// command runs it has no goroutine, except the one that cleans up at first.
type Runner struct {
	dir       task.Dir
	tree      *cgroup.Tree
	container string
	limits    cgroup.Limits

	open  context.Context // when done, no further command is run
	close context.CancelFunc
	last  context.Context // when done, processes that do not die are no longer waited for
	leave context.CancelFunc
	owned sync.WaitGroup // goroutines that run commands and kill their orphans

	clearing sync.Mutex
	cleared  *cleanup // of commands of an earlier supervisor; nil: not begun

	naming sync.Mutex
	names  map[string]chan struct{} // closed when the last cell with that name is gone
}

// New returns a Runner. tree is nil for a task without control groups. container is the path of
// dewar-container, needed only for places with isolation.
func New(dir task.Dir, tree *cgroup.Tree, container string) *Runner {
	r := &Runner{dir: dir, tree: tree, container: container, names: make(map[string]chan struct{})}
	if tree != nil {
		r.limits = sandbox.CommandLimits(dir)
	}
	r.open, r.close = context.WithCancel(context.Background())
	r.last, r.leave = context.WithCancel(context.Background())
	return r
}

// cleanup is one attempt to clean up.
type cleanup struct {
	over   chan struct{} // closed when it has ended, and err is set
	err    error
	before error // result of the previous attempt
}

// clearWithin is the time for one attempt, independent of the time that the waiting commands have:
// reading each of ten thousand processes takes a second, and longer on a busy machine.
const clearWithin = 10 * time.Second

var errClearing = errors.New("kill the commands of an earlier executor: it takes a while")

// clear waits until the processes and groups that are left in checks/, usually from an earlier
// supervisor, are killed and removed. The first command starts that, and later commands start it
// again if it has failed.
func (r *Runner) clear(ctx context.Context) error {
	c := r.cleanup()
	select {
	case <-c.over:
		return c.err
	case <-ctx.Done():
		return cmp.Or(c.before, errClearing)
	}
}

// cleanup returns the attempt that is running or has succeeded, or starts a new one.
func (r *Runner) cleanup() *cleanup {
	r.clearing.Lock()
	defer r.clearing.Unlock()
	next := &cleanup{over: make(chan struct{})}
	if c := r.cleared; c != nil {
		select {
		case <-c.over:
			if next.before = c.err; c.err == nil {
				return c
			}
		default:
			return c
		}
	}
	r.cleared = next
	r.owned.Go(func() {
		defer close(next.over)
		ctx, cancel := context.WithTimeout(r.open, clearWithin)
		defer cancel()
		if err := r.clearAll(ctx); err != nil {
			next.err = fmt.Errorf("kill the commands of an earlier executor: %w", err)
		}
	})
	return next
}

func (r *Runner) clearAll(ctx context.Context) error {
	if r.tree == nil {
		return client.KillCommandOrphans(ctx, r.dir, mark, client.Anybody, 0, 0)
	}
	checks := r.tree.Checks()
	if err := checks.Kill(ctx); err != nil {
		return err
	}
	if err := checks.Remove(ctx); err != nil {
		return err
	}
	return checks.Make()
}

// Run runs a command until it ends, its deadline passes, or Close is called, and returns at most 50
// ms later. By then its orphans have been killed, and are dead if the kernel was quick.
func (r *Runner) Run(c Command, deadline time.Time) Result {
	cell := r.newSlot(&c)
	defer cell.close()
	return cell.run(deadline)
}

// Close kills all running commands, and waits until they are gone, but at most a second for
// processes that do not die.
func (r *Runner) Close() error {
	r.close()
	timer := time.AfterFunc(time.Second, r.leave)
	defer timer.Stop()
	r.owned.Wait()
	r.leave()
	return nil
}
