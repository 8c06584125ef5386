package supervisor

import (
	"context"
	"errors"
	"maps"
	"slices"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// killTimeout is how long killed processes may take to die before they are reported as
// unkillable.
const killTimeout = 10 * time.Second

// killReport is a progress report from a goroutine that kills a cgroup.
type killReport struct {
	process  string                 // "" for the whole task
	err      error                  // nil if the cgroup is empty and its leaves are removed
	leaves   []string               // names of the processes whose leaves are affected
	counters map[string]oomCounters // OOM counters of the leaves, sent before their removal
}

// done reports whether the cgroup is empty and its leaves are removed.
func (k *killReport) done() bool { return k.err == nil && k.counters == nil }

// kill kills everything in a process's leaf or, if process is "", in the task's cgroup and the
// sibling cgroup for commands. It runs in a goroutine that sends to killReports whenever a
// process does not die or a leaf cannot be removed, and once more when everything is gone.
func (cg *taskCgroups) kill(process string) {
	if cg.beingKilled[process] {
		return
	}
	cg.beingKilled[process] = true
	leaves := []string{process}
	if process == "" {
		leaves = nil // the task has finished, or only finalizers follow, in separate leaves
		if !cg.machine.Clearing {
			leaves = slices.Collect(maps.Keys(cg.limited))
		}
	}
	for _, name := range leaves {
		cg.oom.unwatch(name)
	}
	tree := cg.tree
	cg.wg.Go(func() { killCgroup(cg.lifetime, tree, process, leaves, cg.killReports) })
}

// isBeingKilled reports whether a process's leaf is being killed, alone or with the whole task.
func (cg *taskCgroups) isBeingKilled(process string) bool {
	return cg.beingKilled[process] || cg.beingKilled[""]
}

// killRun kills everything in the leaf of a process whose run was killed, unless the leaf may
// contain processes that an earlier run was allowed to leave behind.
func (cg *taskCgroups) killRun(process string) {
	if cg.tree == nil {
		return
	}
	if !cg.limited[process] && !cg.tree.Process(process).Exists() {
		return
	}
	if p := cg.launch.processes[process]; p != nil && p.Leave {
		cg.unthrottleUntilExit(process)
		return
	}
	cg.kill(process)
}

// unthrottleUntilExit keeps I/O limits from delaying the exit of a main process that the shim has
// killed, as Group.Kill would.
func (cg *taskCgroups) unthrottleUntilExit(process string) {
	state, _ := cg.machine.Process(process)
	run := state.Last()
	throttled := cg.inherited.io != (task.IO{}) || cg.machine.Limits(process).IO != nil
	if run == nil || !throttled {
		return
	}
	status, found, err := cg.config.readStatus(task.RunID{Process: process, Run: run.Run})
	if err != nil || !found { // the loop reports an unreadable status
		return
	}
	leaf := cg.tree.Process(process)
	cg.wg.Go(func() {
		_ = leaf.UnthrottleDuring(func() error { // after an error, the next supervisor or resize restores the limits
			for cg.lifetime.Err() == nil && proc.Alive(status.Pid, status.Start) {
				time.Sleep(50 * time.Millisecond)
			}
			return nil
		})
	})
}

// unthrottleDuring keeps I/O limits from delaying kill, which waits for the processes that it kills.
func (cg *taskCgroups) unthrottleDuring(kill func() error) error {
	if cg.tree == nil {
		return kill()
	}
	return cg.tree.Task().UnthrottleDuring(kill)
}

// killCgroup is the goroutine started by taskCgroups.kill.
func killCgroup(ctx context.Context, tree *cgroup.Tree, process string, leaves []string, reports chan<- killReport) {
	group := tree.Task()
	if process != "" {
		group = tree.Process(process)
	}
	send := func(k killReport) {
		select {
		case reports <- k:
		case <-ctx.Done():
		}
	}
	k := killReport{process: process, leaves: leaves}
	for ctx.Err() == nil {
		killCtx, cancel := context.WithTimeout(ctx, killTimeout)
		k.err = group.Kill(killCtx)
		if k.err == nil && process == "" {
			k.err = tree.Checks().Kill(killCtx) // commands started by an earlier supervisor
		}
		cancel()
		if k.err == nil && len(leaves) > 0 {
			send(killReport{process: process, counters: readAllCounters(tree, leaves)})
			k.err = removeLeaves(ctx, tree, leaves)
		}
		send(k)
		switch {
		case k.err == nil:
			return
		case errors.As(k.err, new(*cgroup.StillRunningError)), errors.Is(k.err, syscall.EBUSY): // Kill or Remove has already waited
		default: // the kernel request failed
			select {
			case <-time.After(killTimeout):
			case <-ctx.Done():
			}
		}
	}
}

// handleKillReport handles a report from killCgroup. It returns a record if the list of
// unkillable processes has changed.
func (cg *taskCgroups) handleKillReport(k killReport) []machine.Record {
	var stillRunning *cgroup.StillRunningError
	switch {
	case k.counters != nil:
		cg.oom.saveCounters(k.counters)
	case k.err == nil:
		delete(cg.beingKilled, k.process)
		for _, name := range k.leaves {
			delete(cg.limited, name)
		}
		if k.process != "" && len(cg.beingKilled) == 0 && len(cg.machine.Unkillable) > 0 {
			return []machine.Record{machine.Unkillable{}} // they have exited after all
		}
	case errors.As(k.err, &stillRunning):
		cg.config.logf("%v", stillRunning)
		if unkillable := unkillableProcesses(stillRunning); !cg.machine.UnkillableEquals(unkillable) {
			return []machine.Record{machine.Unkillable{Processes: unkillable}}
		}
	default:
		cg.config.logf("killed processes have not exited: %v", k.err)
	}
	return nil
}

func unkillableProcesses(stillRunning *cgroup.StillRunningError) []machine.UnkillableProcess {
	var unkillable []machine.UnkillableProcess
	for _, p := range stillRunning.Procs {
		unkillable = append(unkillable, machine.UnkillableProcess{Pid: p.Pid, Command: p.Command, State: p.State, Channel: p.Wchan})
	}
	return unkillable
}

// removeLeaves removes the leaves of killed runs so that the next runs get new ones. Since
// Linux 6.14, the kernel counts the kills of each cgroup and immediately kills a process that
// is cloned into a cgroup with a higher count than its parent's (kill_seq in
// kernel/cgroup/cgroup.c). Releasing a leaf can be slow; only the next run in that leaf waits
// for it.
func removeLeaves(ctx context.Context, tree *cgroup.Tree, leaves []string) error {
	removeCtx, cancel := context.WithTimeout(ctx, removeTimeout)
	defer cancel()
	var errs []error
	for _, name := range leaves {
		errs = append(errs, tree.Process(name).Remove(removeCtx))
	}
	return errors.Join(errs...)
}

// killPaused kills the paused processes of a dead shim. On cgroup v1, SIGKILL takes effect only
// after a thaw; sending it first ensures that no process resumes. It does not check whether the
// task is frozen, because a freeze may be in progress.
func (cg *taskCgroups) killPaused() error {
	if cg.tree == nil {
		return nil
	}
	cg.freezerKnown = false
	return errors.Join(cg.tree.Task().Signal(syscall.SIGKILL), cg.tree.Task().Thaw())
}

// killAll kills everything in the task's cgroups when no shim is running, and waits until they
// are empty.
func (cg *taskCgroups) killAll(ctx context.Context) error {
	if cg.tree == nil {
		return nil
	}
	for _, group := range []cgroup.Group{cg.tree.Task(), cg.tree.Checks()} {
		if err := cg.killAndRemove(ctx, group); err != nil {
			return err
		}
	}
	return nil
}

// killAndRemove empties and removes a cgroup. It starts over if a process has joined the cgroup in
// between, as a probe may.
func (cg *taskCgroups) killAndRemove(ctx context.Context, group cgroup.Group) (err error) {
	const maxAttempts = 20
	for range maxAttempts {
		if err := cg.killAndWait(ctx, group); err != nil {
			return err
		}
		removeCtx, cancel := context.WithTimeout(ctx, removeTimeout)
		err = group.Remove(removeCtx) // see removeLeaves
		cancel()
		switch {
		case errors.As(err, new(*cgroup.StillRunningError)):
		case errors.Is(err, syscall.EBUSY): // the cgroup is empty, so do not fail the task
			cg.config.logf("cannot remove a cgroup: %v", err)
			return nil
		default:
			return err
		}
	}
	return err
}

// killOrphansOf kills the processes that a dead shim's run left in its leaf and waits until the
// leaf is empty. The leaf is then removed in the background.
func (cg *taskCgroups) killOrphansOf(ctx context.Context, process string) error {
	if cg.isEmpty(process) {
		return nil
	}
	if err := cg.killAndWait(ctx, cg.tree.Process(process)); err != nil {
		return err
	}
	cg.kill(process) // so that the next run gets a new leaf
	return nil
}

// killAndWait kills a cgroup and waits until it is empty, recording unkillable processes in the
// meantime.
func (cg *taskCgroups) killAndWait(ctx context.Context, group cgroup.Group) error {
	kill := group.Kill
	if cg.config.Callbacks.Contained { // the shim has died, so the agent is about to kill this process
		kill = group.KillWithoutFreezing
	}
	for {
		killCtx, cancel := context.WithTimeout(ctx, killTimeout)
		err := kill(killCtx)
		cancel()
		var stillRunning *cgroup.StillRunningError
		if err == nil || !errors.As(err, &stillRunning) || ctx.Err() != nil {
			return err
		}
		cg.config.logf("%v", err)
		if err := cg.recordUnkillable(unkillableProcesses(stillRunning)); err != nil {
			return err
		}
	}
}

// isEmpty reports whether a process's leaf is empty or, if process is "", all of the task's
// cgroups. It returns false on error.
func (cg *taskCgroups) isEmpty(process string) bool {
	if cg.tree == nil {
		return true
	}
	groups := []cgroup.Group{cg.tree.Task(), cg.tree.Checks()}
	if process != "" {
		groups = []cgroup.Group{cg.tree.Process(process)}
	}
	for _, group := range groups {
		populated, err := group.Populated()
		if err != nil {
			cg.config.logf("cannot list the processes in %s: %v", group, err)
		}
		if populated || err != nil {
			return false
		}
	}
	return true
}

// countEscaped returns the number of processes in the leaf of a run that has just exited. It is
// used when the shim reports no live descendants, so any that remain have escaped the shim.
func (cg *taskCgroups) countEscaped(process string) int {
	if cg.isEmpty(process) {
		return 0
	}
	pids, err := cg.tree.Process(process).Procs()
	if err != nil {
		cg.config.logf("cannot list the processes in the cgroup of %s: %v", process, err)
		return 1
	}
	return len(pids)
}
