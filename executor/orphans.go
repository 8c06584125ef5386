package executor

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/dewarhq/dewar/executor/taskinfo"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/claim"
	"github.com/dewarhq/dewar/task"
)

// orphanGuard stops the agent's orphans, and lets other programs find this task if it becomes one.
// An agent with the posix launcher kills only the processes in the shim's session.
type orphanGuard struct {
	registration atomic.Pointer[claim.Registration] // set by the supervisor's goroutine
	cancel       context.CancelFunc                 // nil unless orphans were found
	wg           sync.WaitGroup
}

// blockingOrphan is an orphan that must be gone before the task starts.
type blockingOrphan struct {
	reason    string
	hasVolume bool
	stopped   chan error // receives the result of Stop
}

// registerFunc returns the supervisor.Callbacks.CgroupsReady of a task with the given volumes.
func (e *executor) registerFunc(volumes []taskinfo.Volume) func(task.Launch, int, cgroup.Location) {
	var ids []string
	for _, v := range volumes {
		ids = append(ids, v.ID)
	}
	return func(l task.Launch, shimPid int, cgroups cgroup.Location) {
		r, err := claim.Register(e.Supervisor.Dir, l, shimPid, cgroups, ids)
		if err != nil {
			e.log(`if the shim and the supervisor die, only "dewar kill TASK" and "dewar gc" will stop the task: %v`, err)
		}
		e.orphans.registration.Store(r)
	}
}

// stopOrphans starts stopping the agent's orphans, and returns those that have a port or a
// persistent volume of the task. For storage, the supervisor waits instead.
func (e *executor) stopOrphans(ctx context.Context, req *taskinfo.Request) (blocking []blockingOrphan) {
	agentDir := claim.AgentDir(e.Supervisor.Dir)
	if agentDir == "" {
		return nil
	}
	e.orphans.wg.Go(e.removeAbandonedShm)
	orphans, err := claim.FindOrphanedTasks(ctx, agentDir)
	if err != nil {
		e.log("cannot find all orphaned tasks: %v", err)
	}
	if len(orphans) == 0 {
		return nil
	}
	ctx, e.orphans.cancel = context.WithCancel(ctx)
	for _, o := range orphans {
		e.log("stopping %s of orphaned task %s", o.Processes(), o.ID)
		b := blockingOrphan{stopped: make(chan error, 1)}
		volume := slices.IndexFunc(req.Volumes, func(v taskinfo.Volume) bool { return slices.Contains(o.Volumes, v.ID) })
		if volume >= 0 {
			b.hasVolume = true
			b.reason = fmt.Sprintf("volume %s belongs to orphaned task %s, which is being stopped", req.Volumes[volume].Name, o.ID)
		} else if port := o.SharedPort(req.Launch.Ports); port != 0 {
			b.reason = fmt.Sprintf("port %d belongs to orphaned task %s, which is being stopped", port, o.ID)
		}
		if b.reason != "" {
			blocking = append(blocking, b)
		}
		e.orphans.wg.Go(func() {
			err := o.Stop(ctx)
			if err != nil && ctx.Err() == nil {
				e.log("%v", err)
			}
			b.stopped <- err
			e.removeAbandonedShm()
		})
	}
	return blocking
}

// removeAbandonedShm frees the shared memory of containers that were destroyed.
func (e *executor) removeAbandonedShm() {
	if err := claim.RemoveAbandonedShm(e.Supervisor.Dir); err != nil {
		e.log("%v", err)
	}
}

// awaitOrphans waits until the orphans have been stopped. One that cannot be killed is an error
// only if it has a volume; a port may be free nonetheless.
func awaitOrphans(ctx context.Context, orphans []blockingOrphan) error {
	for _, o := range orphans {
		select {
		case err := <-o.stopped:
			if err != nil && o.hasVolume {
				return transientPullError{err}
			}
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// close leaves the orphans that are still stopping to the next program that finds them.
func (g *orphanGuard) close() {
	if g.cancel != nil {
		g.cancel()
	}
	g.wg.Wait()
}
