package claim

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/network"
	"github.com/dewarhq/dewar/task"
)

// OrphanedTask is a Mesos task whose shim and supervisor are dead, but which still has processes.
// No supervisor will run for it again. The name is that of "dewar kill --orphans"; in the rest of the
// supervisor, an orphan is an OS process that has outlived its run or its shim.
type OrphanedTask struct {
	Registration
	Pids []int // when the task was found
}

// OrphanedTaskIn returns the task of a Mesos container if it is orphaned, and otherwise nil. The caller
// must not hold the task's locks.
func OrphanedTaskIn(dir task.Dir, l *task.Launch, cgroups cgroup.Location) (*OrphanedTask, error) {
	boot, err := proc.BootID()
	if err != nil {
		return nil, err
	}
	if !cgroups.IsFor(string(dir), boot) { // the agent may use another path to the directory
		resolved, err := filepath.EvalSymlinks(string(dir))
		if err != nil || !cgroups.IsFor(resolved, boot) {
			return nil, nil
		}
	}
	o := &OrphanedTask{Registration: Registration{Holder: describeTask(dir, l, boot, &cgroups)}}
	supervised, err := isSupervised(dir)
	if supervised || err != nil {
		return nil, err
	}
	if o.Pids, err = o.survivors(); len(o.Pids) == 0 {
		return nil, err
	}
	return o, nil
}

func isSupervised(dir task.Dir) (bool, error) {
	shim, shimErr := filelock.Holder(dir.ShimLock())
	supervisor, supervisorErr := filelock.Holder(dir.Lock())
	return shim != 0 || supervisor != 0, errors.Join(shimErr, supervisorErr)
}

// survivors returns the processes in the task's cgroups, and the one that forwards its ports.
func (o *OrphanedTask) survivors() ([]int, error) {
	pids, err := o.processes(context.Background(), "") // with cgroups, this does not block
	if err != nil {
		return nil, fmt.Errorf("find the processes of task %s: %w", o.ID, err)
	}
	if pid := network.Pid(o.Dir); pid != 0 {
		pids = append(pids, pid)
	}
	return pids, nil
}

// Processes names some of Pids.
func (o *OrphanedTask) Processes() string { return describeProcesses(o.Pids) }

// SharedPort returns a port of the task that is also in ports, or 0.
func (o *OrphanedTask) SharedPort(ports map[string]int) int {
	shared := 0
	for _, port := range ports {
		if slices.Contains(o.Ports, port) {
			shared = max(shared, port)
		}
	}
	return shared
}

// killTimeout is how long killed processes may take to exit.
const killTimeout = 10 * time.Second

// Stop sends the stop signals, kills what remains after stop_timeout, and removes the cgroups. It
// fails if a process survives that. If ctx is done first, any program can continue later.
func (o *OrphanedTask) Stop(ctx context.Context) error {
	if err := o.stop(ctx); err != nil {
		return fmt.Errorf("stop orphaned task %s: %w", o.ID, err)
	}
	return nil
}

func (o *OrphanedTask) stop(ctx context.Context) error {
	var s stopper
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, 250*time.Millisecond) {
		pids, err := o.processes(ctx, "")
		if err != nil {
			return err
		}
		if len(pids) == 0 {
			break
		}
		stepCtx, cancel := context.WithTimeout(ctx, killTimeout)
		err = s.step(stepCtx, &o.Holder)
		cancel()
		if err != nil && s.isOverdue(&o.Holder, killTimeout) { // a failed signal must not prevent the kill
			return err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	if err := network.Kill(ctx, o.Dir); err != nil {
		return err
	}
	o.discard(ctx)
	return nil
}

// discard removes the cgroups and the registration of a task without processes. After a failure,
// the registration remains for another attempt.
func (o *OrphanedTask) discard(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if cgroup.Open(*o.Cgroups).Remove(ctx) == nil {
		o.Remove()
	}
}
