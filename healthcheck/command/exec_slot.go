package command

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/shim/client"
)

// execSlot is where one command is run, possibly several times. Its control group is reused for the
// next time if no process in it had to be killed.
type execSlot struct {
	r     *Runner
	c     *Command
	open  context.Context
	shut  context.CancelFunc
	group cgroup.Group  // if the task has control groups
	made  bool          // the group exists and is empty
	dying chan struct{} // if not nil, closed when killed processes are dead, of this cell or of the previous one with the same name
	gone  chan struct{} // closed when this cell is gone
}

func (r *Runner) newSlot(c *Command) *execSlot {
	x := &execSlot{r: r, c: c, gone: make(chan struct{})}
	x.open, x.shut = context.WithCancel(r.open)
	if r.tree != nil {
		x.group = r.tree.Check(c.Name)
	}
	r.naming.Lock()
	defer r.naming.Unlock()
	x.dying, r.names[c.Name] = r.names[c.Name], x.gone
	return x
}

// close removes the group. If processes in it are still dying, that happens later. Call it once.
func (x *execSlot) close() {
	x.shut()
	if dying := x.dying; dying != nil {
		x.r.owned.Go(func() {
			select {
			case <-dying:
			case <-x.r.last.Done():
			}
			x.leave()
		})
		return
	}
	if x.made {
		ctx, cancel := context.WithTimeout(x.r.last, lateBy)
		defer cancel()
		_ = x.group.Remove(ctx) // if this fails, the next runner or the end of the task removes the group
	}
	x.leave()
}

// leave releases the name for the next cell.
func (x *execSlot) leave() {
	close(x.gone)
	x.r.naming.Lock()
	defer x.r.naming.Unlock()
	if x.r.names[x.c.Name] == x.gone {
		delete(x.r.names, x.c.Name)
	}
}

var (
	errDying  = errors.New("the previous command has not exited yet")
	errClosed = errors.New("no more commands are run")
)

// ready ensures that the group exists and is empty.
func (x *execSlot) ready(deadline time.Time) error {
	ctx, cancel := context.WithDeadline(x.open, deadline)
	defer cancel()
	err := x.prepare(ctx)
	if x.open.Err() != nil {
		return errClosed
	}
	return err
}

func (x *execSlot) prepare(ctx context.Context) error {
	if err := x.r.clear(ctx); err != nil {
		return err
	}
	if x.dying != nil {
		select {
		case <-x.dying:
			x.dying = nil
		case <-ctx.Done():
			return errDying
		}
	}
	if x.r.tree == nil || x.made && x.group.Exists() {
		return nil
	}
	if err := x.group.Make(); err != nil {
		return err
	}
	if _, err := x.group.Limit(x.r.limits); err != nil {
		return err
	}
	x.made = true
	return nil
}

// run runs the command once.
func (x *execSlot) run(deadline time.Time) Result {
	x.r.owned.Add(1)
	defer x.r.owned.Done()
	start := time.Now()
	r := x.attempt(deadline)
	if r.Took == 0 {
		r.Took = time.Since(start)
	}
	return x.c.isolatedResult(r)
}

func (x *execSlot) attempt(deadline time.Time) Result {
	start := time.Now()
	if err := x.ready(deadline); err != nil {
		return Result{Exit: -1, Why: err.Error(), Ours: true, Cut: err == errClosed}
	}
	spec, err := x.c.spec(x.r.container)
	if err != nil {
		return x.c.notExecuted(err)
	}
	if x.r.tree != nil {
		spec.Group, spec.Joins = x.group.Entry()
	}
	ours, theirs, err := newPipe(spec.UID, spec.GID)
	if err != nil {
		return x.c.notExecuted(err)
	}
	was := x.readCounters()
	in, closeIn, err := x.c.stdin()
	var p *process
	if err == nil {
		p, err = fork(&spec, in, theirs)
		closeIn()
	}
	theirs.Close()
	if err != nil {
		ours.Close()
		x.made = false // the group may be the cause
		return x.c.notExecuted(err)
	}
	out := newOutput(ours, x.c.Keep)
	r := x.await(p, deadline)
	r.Took, r.Held = time.Since(start), was.at.Sub(start)
	now := x.readCounters() // before the group is removed
	x.clear(p)
	r.Output = out.finish()
	x.judge(&r, p)
	if !r.OK() {
		now.noteStarvation(&r, was)
	}
	return r
}

// await waits until the command has ended, or its time is over.
func (x *execSlot) await(p *process, deadline time.Time) (r Result) {
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	r.Exit = -1
	select {
	case <-p.exited:
	case <-timer.C:
		r.Late = true
	case <-x.open.Done():
		r.Cut = true
	}
	return r
}

// judge fills in how the main process ended, if it was not killed at the deadline or by Close.
func (x *execSlot) judge(r *Result, p *process) {
	if r.Late || r.Cut {
		return
	}
	err := p.err
	if err == nil && p.end.Failure != nil {
		err = p.end.Failure
		if x.c.isolated() { // the program that could not be executed is dewar-container
			err = errors.New(p.end.Failure.Sentence)
		}
	}
	if err == nil {
		r.Exit, r.Signal = p.end.Exit, p.end.Signal
		return
	}
	took := r.Took
	*r = x.c.notExecuted(err)
	r.Took = took
	x.made = x.made && !r.Ours
}

// clear kills the processes that are left of the command. It waits a moment for their end; after
// that, the killing continues in the background.
func (x *execSlot) clear(p *process) {
	if x.r.tree != nil && isClosed(p.exited) {
		close(p.release)
		<-p.reaped
		if populated, err := x.group.Populated(); err == nil && !populated && p.end.Signal != syscall.SIGKILL {
			return // a process that died of SIGKILL may itself have killed the group, which is then unusable
		}
	}
	dying := make(chan struct{})
	x.dying, x.made = dying, false
	x.r.owned.Go(func() {
		defer close(dying)
		x.killRemaining(p)
	})
	select {
	case <-dying:
		x.dying = nil
	case <-time.After(lateBy):
	}
}

// killRemaining kills all processes that are left, and returns when they are dead, or when the runner stops
// waiting.
func (x *execSlot) killRemaining(p *process) {
	if x.r.tree == nil {
		x.retry(func(ctx context.Context) error {
			return client.KillCommandOrphans(ctx, x.r.dir, mark+x.c.Name, x.c.Spec.UID, p.child.Pid, p.start)
		})
		close(p.release)
	} else {
		if !isClosed(p.release) {
			// On v1 it may not have joined the group yet.
			_ = syscall.Kill(p.child.Pid, syscall.SIGKILL)
		}
		x.retry(x.group.Kill)
		if !isClosed(p.release) {
			close(p.release)
		}
	}
	select {
	case <-p.reaped:
	case <-x.r.last.Done():
		return
	}
	if x.r.tree != nil {
		_ = x.group.Remove(x.r.last) // errors do not matter, because the group is made again in any case
	}
}

// retry repeats do until it succeeds, or the runner stops waiting.
func (x *execSlot) retry(do func(context.Context) error) {
	for x.r.last.Err() == nil && do(x.r.last) != nil {
		pause(x.r.last)
	}
}

// pause waits for a second between two attempts, or until ctx ends.
func pause(ctx context.Context) {
	select {
	case <-time.After(time.Second):
	case <-ctx.Done():
	}
}
