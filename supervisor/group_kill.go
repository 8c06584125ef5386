package supervisor

import (
	"context"
	"errors"
	"maps"
	"slices"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// patienceWithDead is how long killed processes may take to die before they are named.
const patienceWithDead = 10 * time.Second

// groupKill is what a goroutine reports that kills a control group.
type groupKill struct {
	process string           // "": the whole task
	err     error            // nil: the group was seen empty, and its leaves are removed
	leaves  []string         // the processes whose leaves these are
	tallies map[string]tally // OOM counts of the leaves, sent before these are removed
}

// over reports whether the group is empty and its leaves are removed.
func (k *groupKill) over() bool { return k.err == nil && k.tallies == nil }

// kill kills everything in the leaf of a process, or with "" in the whole task and in
// the control group of commands beside it. It does so in a goroutine of its own, which
// reports to kills: once when all processes are dead and their leaves removed, and
// before that whenever a process does not die or a leaf cannot be removed.
func (g *controlGroups) kill(process string) {
	if g.beingKilled[process] {
		return
	}
	g.beingKilled[process] = true
	leaves := []string{process}
	if process == "" {
		leaves = nil // the task is over, or only finalizers follow, in leaves of their own
		if !g.machine.Clearing {
			leaves = slices.Collect(maps.Keys(g.limited))
		}
	}
	for _, name := range leaves {
		g.oom.unwatch(name)
	}
	tree := g.tree
	g.killing.Go(func() { killGroup(g.until, tree, process, leaves, g.kills) })
}

// isBeingKilled reports whether the leaf of a process is being killed, alone or with the
// whole task.
func (g *controlGroups) isBeingKilled(process string) bool {
	return g.beingKilled[process] || g.beingKilled[""]
}

// killRun kills everything in the leaf of a process whose run was killed, unless the
// leaf may also hold processes that an earlier run was allowed to leave behind.
func (g *controlGroups) killRun(process string) {
	if g.tree == nil || !g.limited[process] && !g.tree.Process(process).Exists() {
		return
	}
	if p := g.launch.processes[process]; p != nil && p.Leave {
		return
	}
	g.kill(process)
}

// killGroup is the goroutine of controlGroups.kill.
func killGroup(until context.Context, tree *cgroup.Tree, process string, leaves []string, reports chan<- groupKill) {
	group := tree.Task()
	if process != "" {
		group = tree.Process(process)
	}
	tell := func(k groupKill) {
		select {
		case reports <- k:
		case <-until.Done():
		}
	}
	k := groupKill{process: process, leaves: leaves}
	for until.Err() == nil {
		inTime, cancel := context.WithTimeout(until, patienceWithDead)
		k.err = group.Kill(inTime)
		if k.err == nil && process == "" {
			k.err = tree.Checks().Kill(inTime) // commands that an earlier supervisor has started
		}
		cancel()
		if k.err == nil && len(leaves) > 0 {
			tell(groupKill{process: process, tallies: tallies(tree, leaves)})
			k.err = removeLeaves(until, tree, leaves)
		}
		tell(k)
		switch {
		case k.err == nil:
			return
		case errors.As(k.err, new(*cgroup.StillRunningError)), errors.Is(k.err, syscall.EBUSY): // Kill or Remove has waited already
		default: // the kernel could not be asked
			select {
			case <-time.After(patienceWithDead):
			case <-until.Done():
			}
		}
	}
}

// killed takes in a report about a group that is being killed. It returns the record of
// processes that do not die, unless these are known.
func (g *controlGroups) killed(k groupKill) []machine.Record {
	var alive *cgroup.StillRunningError
	switch {
	case k.tallies != nil:
		g.oom.remember(k.tallies)
	case k.err == nil:
		delete(g.beingKilled, k.process)
		for _, name := range k.leaves {
			delete(g.limited, name)
		}
	case errors.As(k.err, &alive):
		g.config.log("%v", alive)
		if undead := undeadOf(alive); !g.machine.Knows(undead) {
			return []machine.Record{machine.Unkillable{Processes: undead}}
		}
	default:
		g.config.log("killed processes have not exited: %v", k.err)
	}
	return nil
}

func undeadOf(alive *cgroup.StillRunningError) []machine.Undead {
	var undead []machine.Undead
	for _, p := range alive.Procs {
		undead = append(undead, machine.Undead{Pid: p.Pid, Command: p.Command, State: p.State, Channel: p.Wchan})
	}
	return undead
}

// removeLeaves removes the leaves of killed runs, so that the next runs get new ones.
// Kernels since 6.14 count the kills of a group. They kill a process at birth if it is
// cloned into a group that was killed more often than the group of its parent (kill_seq
// in kernel/cgroup/cgroup.c). The kernel may take its time to release a leaf; only the
// next run in it waits for that.
func removeLeaves(until context.Context, tree *cgroup.Tree, leaves []string) error {
	inTime, cancel := context.WithTimeout(until, vacateWithin)
	defer cancel()
	var all []error
	for _, name := range leaves {
		all = append(all, tree.Process(name).Remove(inTime))
	}
	return errors.Join(all...)
}

// killPaused lets paused processes die when their shim is dead: on v1, a KILL takes
// effect only after the thaw. No process runs on, because the KILL is sent first. It
// does not ask the kernel whether the task is frozen, because a freeze may just be in
// progress.
func (g *controlGroups) killPaused() error {
	if g.tree == nil {
		return nil
	}
	g.freezerKnown = false
	return errors.Join(g.tree.Task().Signal(syscall.SIGKILL), g.tree.Task().Thaw())
}

// killAll kills whatever is left in the task's control groups when no shim lives. It
// returns when they are empty.
func (g *controlGroups) killAll(ctx context.Context) error {
	if g.tree == nil {
		return nil
	}
	for _, group := range []cgroup.Group{g.tree.Task(), g.tree.Checks()} {
		if err := g.killAndWait(ctx, group); err != nil {
			return err
		}
		inTime, cancel := context.WithTimeout(ctx, vacateWithin)
		err := group.Remove(inTime) // see removeLeaves
		cancel()
		if err != nil && (!errors.Is(err, syscall.EBUSY) || errors.As(err, new(*cgroup.StillRunningError))) {
			return err
		}
		if err != nil { // the group is empty: no reason to fail the task
			g.config.log("a control group cannot be removed: %v", err)
		}
	}
	return nil
}

// killOrphansOf kills what a run of a dead shim has left in its leaf, and waits until it
// is empty. Then the leaf is removed in the background.
func (g *controlGroups) killOrphansOf(ctx context.Context, process string) error {
	if g.empty(process) {
		return nil
	}
	if err := g.killAndWait(ctx, g.tree.Process(process)); err != nil {
		return err
	}
	g.kill(process) // so that the next run gets a new leaf
	return nil
}

// killAndWait kills a control group and waits until it is empty. Meanwhile it has
// recorded which processes do not die.
func (g *controlGroups) killAndWait(ctx context.Context, group cgroup.Group) error {
	for {
		inTime, cancel := context.WithTimeout(ctx, patienceWithDead)
		err := group.Kill(inTime)
		cancel()
		var alive *cgroup.StillRunningError
		if err == nil || !errors.As(err, &alive) || ctx.Err() != nil {
			return err
		}
		g.config.log("%v", err)
		if err := g.recordUndead(undeadOf(alive)); err != nil {
			return err
		}
	}
}

// empty reports whether nothing lives in the leaf of a process, or with "" in the
// groups of the task. It is false if the kernel cannot be asked.
func (g *controlGroups) empty(process string) bool {
	if g.tree == nil {
		return true
	}
	groups := []cgroup.Group{g.tree.Task(), g.tree.Checks()}
	if process != "" {
		groups = []cgroup.Group{g.tree.Process(process)}
	}
	for _, one := range groups {
		populated, err := one.Populated()
		if err != nil {
			g.config.log("the processes in %s cannot be listed: %v", one, err)
		}
		if populated || err != nil {
			return false
		}
	}
	return true
}

// lingering returns how many processes live in the leaf of a process whose run has just
// ended. It is for runs of which the shim knows no living process: these have escaped
// from the shim.
func (g *controlGroups) lingering(process string) int {
	if g.empty(process) {
		return 0
	}
	pids, err := g.tree.Process(process).Procs()
	if err != nil {
		g.config.log("the processes in the group of %s cannot be listed: %v", process, err)
		return 1
	}
	return len(pids)
}
