package supervisor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// controlGroups are the control groups that a task runs in. The group of one process is
// called its leaf. Without groups, tree is nil; then only the shim knows what lives.
type controlGroups struct {
	drivenTask
	recordUndead func([]machine.Undead) error // writes at once which processes do not die
	oom          oomWatch

	tree    *cgroup.Tree
	lost    bool // the task had groups that are gone: without new ones it cannot start anything
	shimPid int
	made    bool            // the task's group exists and has its limits, or the task has none
	limited map[string]bool // processes whose leaf this supervisor has made and limited
	fresh   map[string]bool // of these, those in whose leaf nothing was ever counted

	frozen       bool // the task is paused
	freezerKnown bool // frozen matches the state of the kernel's freezer

	beingKilled map[string]bool // groups that are being killed: the name of a process, or "" for the task's
	kills       chan groupKill  // reports of the goroutines that kill groups
	killing     sync.WaitGroup  // these goroutines
}

func newControlGroups(t drivenTask, recordUndead func([]machine.Undead) error) *controlGroups {
	g := &controlGroups{
		drivenTask: t, recordUndead: recordUndead,
		limited: make(map[string]bool), fresh: make(map[string]bool),
		beingKilled: make(map[string]bool), kills: make(chan groupKill),
	}
	g.oom = newOOMWatch(t, func() { g.kill("") })
	return g
}

var errNoGroups = errors.New("the task runs without control groups (dewar inspect says why)")

// open reads where the task's control groups are, if they were made before. They are
// gone if the machine was restarted since, or if systemd has removed their scope.
func (g *controlGroups) open(bootID string) {
	groups, found, err := sandbox.ReadGroups(g.config.Dir)
	if err != nil { // assume that there were groups; choosePlace writes the file again
		g.config.log("%v", err)
		g.lost = true
		return
	}
	if !found || !groups.Used() {
		return
	}
	if tree := cgroup.Open(groups.Place); groups.Place.Boot == bootID && !tree.ParentGone() {
		g.use(tree)
	}
	g.lost = g.tree == nil
}

func (g *controlGroups) use(tree *cgroup.Tree) {
	g.tree = tree
	g.oom.use(tree)
}

// place returns where the groups are, nil if there are none.
func (g *controlGroups) place() *cgroup.Place {
	if g.tree == nil {
		return nil
	}
	at := g.tree.Place()
	return &at
}

// setUp makes sure that the control groups exist, that shim and supervisor are
// outside of the task's limits, and that the limits are in force. If that is
// impossible, a task that has not begun fails: denied has the record of that. In a task
// that has begun, what runs goes on, and starts fail until it is possible: see enter.
func (g *controlGroups) setUp(ctx context.Context, shimPid int) (denied []machine.Record) {
	fresh := !g.begun() // a task that has begun is not failed for a lost scope
	g.shimPid, g.made = shimPid, false
	if err := g.make(); err != nil {
		if fresh && len(g.machine.Live()) == 0 {
			return []machine.Record{machine.Denied{Reason: err.Error()}}
		}
		g.config.log("the task's control groups cannot be set up completely: %v", err)
		return nil
	}
	if g.tree == nil {
		return nil
	}
	if err := g.oom.watch(); err != nil {
		g.config.log("kills for lack of memory are detected only when a process ends: %v", err)
	}
	for _, id := range g.machine.Live() {
		makeLeaf := cgroup.Group.Make
		if g.isComing(id) {
			makeLeaf = cgroup.Group.MakeMissing
		}
		if err := g.limitProcess(id.Process, makeLeaf); err != nil {
			g.config.log("the limits of %s may not hold: %v", id.Process, err)
		}
	}
	g.freezerKnown = false
	if err := g.settleFreezer(ctx); err != nil {
		g.config.log("%v", err)
	}
	return nil
}

// make makes sure that the task's group exists and is limited.
func (g *controlGroups) make() error {
	if g.made {
		return nil
	}
	if err := g.choosePlace(); err != nil {
		return err
	}
	if g.tree != nil {
		if err := g.fitAtFirst(); err != nil {
			return err
		}
		if err := g.tree.Make(g.ours()...); err != nil {
			return err
		}
		if err := g.limitTask(); err != nil {
			return err
		}
	}
	g.made = true
	return nil
}

// begun reports whether the start of any process was ever decided.
func (g *controlGroups) begun() bool {
	for _, p := range g.launch.Task.Processes {
		if state, ok := g.machine.Process(p.Name); ok && state.Runs > 0 {
			return true
		}
	}
	return false
}

// close waits for the goroutines that kill groups or watch memory. until must be done.
func (g *controlGroups) close() error {
	g.oom.stopRecheck()
	g.killing.Wait()
	return g.oom.ended()
}

// vacate removes the control groups of a task that is over. Shim and supervisor are the
// last processes in them, and first move back to where they came from. ctl/ stays if
// the kernel does not allow that (on v2, below a group that also hands controllers down
// to others), or if `dewar run` is in it, too. launch.RemoveGroups removes it later, which
// `dewar run` calls.
func (g *controlGroups) vacate(ctx context.Context, shimPid int) {
	if g.tree == nil {
		return
	}
	inTime, cancel := context.WithTimeout(ctx, vacateWithin)
	defer cancel()
	err := errors.Join(g.tree.Task().Remove(inTime), g.tree.Checks().Remove(inTime))
	if err == nil && g.tree.Place().Mode == cgroup.V2 {
		err = g.tree.MoveOutOfCtl(shimPid, os.Getpid())
		if errors.Is(err, syscall.EBUSY) {
			return
		}
	}
	if err == nil {
		err = g.tree.Remove(inTime)
	}
	if err != nil {
		g.config.log("the task's control groups cannot be removed: %v", err)
	}
}

// vacateWithin is how long the kernel may take to release a group whose last process
// has exited.
const vacateWithin = 2 * time.Second

// ours returns the processes that have to move into ctl/. That is necessary only on v2,
// where a group that hands controllers down may hold no process; on v1 each move would
// cost the kernel some 10 ms. With task.AllGroups the ancestors of the shim that are in
// our group and in its session are moved as well: `dewar run`, which has started the
// shim and follows the task, or what waits for the shim in a Mesos container. Any other
// process is foreign, and is not moved: see Tree.Make.
func (g *controlGroups) ours() []int {
	if g.tree.Place().Mode != cgroup.V2 {
		return nil
	}
	pids := []int{g.shimPid, os.Getpid()}
	if g.launch.Groups != task.AllGroups {
		return pids
	}
	beside, err := g.tree.OwnGroupProcs()
	if err != nil {
		g.config.log("the other processes in our control group cannot be listed: %v", err)
	}
	resident, err := shim.ReadStat(g.shimPid)
	for s := resident; err == nil && s.Sid == resident.Sid && slices.Contains(beside, s.Ppid); s, err = shim.ReadStat(s.Ppid) {
		pids = append(pids, s.Ppid)
	}
	return pids
}

// choosePlace decides where the control groups will be, and writes that into the task's
// directory.
func (g *controlGroups) choosePlace() error {
	if g.tree != nil {
		return nil
	}
	groups := sandbox.Groups{Why: g.launch.GroupsWhy}
	if g.launch.Groups != task.NoGroups {
		host, err := cgroup.Look()
		if err != nil {
			return err
		}
		groups.Place, err = host.Place(string(g.config.Dir))
		switch {
		case errors.Is(err, cgroup.ErrNone) && g.launch.Groups == task.AutoGroups && !g.lost:
			groups.Why = host.Why
		case err != nil:
			return err
		}
	}
	if err := groups.Write(g.config.Dir); err != nil {
		return err
	}
	if groups.Used() {
		g.use(cgroup.Open(groups.Place))
	}
	return nil
}

// isComing reports whether a shim that lives has begun a run that has not ended. If its
// leaf is empty, the main process is about to enter it.
func (g *controlGroups) isComing(id task.RunID) bool {
	s, found, err := g.config.status(id)
	return err != nil || found && s.State != shim.Ended && shim.Alive(s.Shim, s.ShimStart)
}

// settleFreezer pauses the task or lets it go on, as the machine wants.
func (g *controlGroups) settleFreezer(ctx context.Context) error {
	if g.tree == nil || g.freezerKnown && g.frozen == g.machine.Paused() {
		return nil
	}
	if g.machine.Paused() {
		if err := g.freeze(ctx); err != nil {
			return err
		}
	} else if err := g.tree.Task().Thaw(); err != nil {
		return fmt.Errorf("let the task go on: %w", err)
	}
	g.freezerKnown, g.frozen = true, g.machine.Paused()
	return nil
}

// freeze pauses the task.
func (g *controlGroups) freeze(ctx context.Context) error {
	if g.tree == nil {
		return errNoGroups
	}
	inTime, cancel := context.WithTimeout(ctx, freezeWithin)
	defer cancel()
	if err := g.tree.Task().Freeze(inTime); err != nil {
		return fmt.Errorf("pause the task: %w", err)
	}
	g.frozen = true
	return nil
}

// freezeWithin is how long a pause may take until all processes are frozen.
const freezeWithin = 2 * time.Second
