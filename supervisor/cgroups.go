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

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// taskCgroups manages a task's cgroups. The cgroup of a single process is called its leaf.
// Without cgroups, tree is nil and only the shim tracks processes.
type taskCgroups struct {
	taskContext
	recordUnkillable func([]machine.UnkillableProcess) error // records unkillable processes immediately
	oom              oomWatcher

	tree    *cgroup.Tree
	lost    bool // the task's cgroups have disappeared; starts require new ones
	shimPid int
	created bool            // the task's cgroup exists with its limits, or the task uses none
	limited map[string]bool // processes whose leaf this supervisor has created and limited
	fresh   map[string]bool // the subset of limited whose OOM counters are still zero

	inherited     inheritedLimits
	visibleLimits bool // see sandbox.Cgroups

	unapplied      map[string][]cgroup.Unapplied // by source; see setUnapplied
	savedUnapplied []cgroup.Unapplied            // the list in the groups file

	defaultIOWeight bool // see cgroup.Tree.NeedsDefaultIOWeight

	frozen       bool // the task is paused
	freezerKnown bool // frozen matches the state of the kernel's freezer

	processShares bool               // a process sets its own cpu or nice
	leafCPU       map[string]float64 // the weights that divideCPU has set, by process

	beingKilled map[string]bool // kills in progress, by process name; "" is the whole task
	killReports chan killReport // reports from the kill goroutines
	wg          sync.WaitGroup  // tracks the kill goroutines
}

func newTaskCgroups(t taskContext, recordUnkillable func([]machine.UnkillableProcess) error) *taskCgroups {
	g := &taskCgroups{
		taskContext: t, recordUnkillable: recordUnkillable,
		limited: make(map[string]bool), fresh: make(map[string]bool),
		beingKilled: make(map[string]bool), killReports: make(chan killReport),
		processShares: hasProcessShares(&t.launch.Task), leafCPU: make(map[string]float64),
	}
	g.unapplied = make(map[string][]cgroup.Unapplied)
	g.oom = newOOMWatcher(t, func() { g.kill("") })
	return g
}

var errNoCgroups = errors.New("the task runs without cgroups (see \"dewar inspect\" for the reason)")

// errWaitsForSpace marks a setup that has failed only because the task's disk is full. It does not apply under
// Mesos, where a failed task can move to another host.
var errWaitsForSpace = errors.New("the task waits for disk space")

// open loads the location of the task's cgroups, if they were created earlier. They no longer
// exist after a reboot or after systemd has removed their scope.
func (cg *taskCgroups) open(bootID string) {
	groups, found, err := sandbox.ReadCgroups(cg.config.Dir)
	if err != nil { // assume that cgroups existed; choosePlace rewrites the file
		cg.config.logf("%v", err)
		cg.lost = true
		return
	}
	cg.savedUnapplied = groups.Unapplied
	cg.visibleLimits = groups.VisibleLimits
	if !found || !groups.Used() {
		return
	}
	if tree := cgroup.Open(groups.Location); groups.Location.Boot == bootID && !tree.ParentGone() {
		cg.setTree(tree)
	}
	cg.lost = cg.tree == nil
}

func (cg *taskCgroups) setTree(tree *cgroup.Tree) {
	cg.tree = tree
	cg.oom.setTree(tree)
}

// place returns the location of the cgroups, or nil if there are none.
func (cg *taskCgroups) place() *cgroup.Location {
	if cg.tree == nil {
		return nil
	}
	place := cg.tree.Location()
	return &place
}

// setUp ensures that the cgroups exist, that the limits are applied, and that the shim and
// supervisor are outside them. On failure, a task that has not started fails with the record in
// denied. A started task keeps running, but new starts fail until setup succeeds; see
// prepareRun.
func (cg *taskCgroups) setUp(ctx context.Context, shimPid int) (denied []machine.Record) {
	fresh := !cg.taskStarted() // a lost scope does not fail a started task
	cg.shimPid = shimPid
	cg.created = false
	if err := cg.ensureCreated(); err != nil {
		if fresh && len(cg.machine.Live()) == 0 && !errors.Is(err, errWaitsForSpace) {
			return []machine.Record{machine.Denied{Reason: err.Error()}}
		}
		cg.config.logf("cannot fully set up the task's cgroups: %v", err)
		return nil
	}
	if cg.tree == nil {
		return nil
	}
	for _, id := range cg.machine.Live() {
		makeLeaf := cgroup.Group.Create
		if cg.isInProgress(id) {
			makeLeaf = cgroup.Group.CreateIfMissing
		}
		if err := cg.limitProcess(id.Process, makeLeaf); err != nil {
			cg.config.logf("the limits of %s may not be enforced: %v", id.Process, err)
		}
	}
	cg.freezerKnown = false
	if err := cg.syncFreezer(ctx); err != nil {
		cg.config.logf("%v", err)
	}
	return nil
}

// ensureCreated creates the task's cgroup and applies its limits, if necessary.
func (cg *taskCgroups) ensureCreated() error {
	if cg.created {
		return nil
	}
	if err := cg.choosePlace(); err != nil {
		return err
	}
	if cg.tree != nil {
		if err := cg.checkInitialLimits(); err != nil {
			return err
		}
		if err := cg.tree.Create(cg.ctlPids()...); err != nil {
			return err
		}
		cg.defaultIOWeight = cg.tree.NeedsDefaultIOWeight(cg.config.Dir.Sandbox())
		cg.initWeights()
		if err := cg.limitTask(); err != nil {
			return err
		}
		if err := cg.oom.watch(); err != nil {
			cg.config.logf("OOM kills are detected only when a process exits: %v", err)
		}
	}
	cg.reportUnenforced()
	cg.created = true
	return nil
}

// taskStarted reports whether a start has ever been recorded for any process.
func (cg *taskCgroups) taskStarted() bool {
	for _, p := range cg.launch.Task.Processes {
		if state, ok := cg.machine.Process(p.Name); ok && state.Runs > 0 {
			return true
		}
	}
	return false
}

// close waits for the kill and OOM watcher goroutines. The lifetime context must be done.
func (cg *taskCgroups) close() error {
	cg.oom.stopRecheck()
	cg.wg.Wait()
	return cg.oom.wait()
}

// remove removes the cgroups of a finished task. The shim and supervisor are the last processes
// in them and first move back to their original cgroup. ctl/ remains if the kernel forbids that
// move (on v2, if the target also delegates controllers to other children) or if it also
// contains "dewar run", which later removes it with launch.RemoveGroups.
func (cg *taskCgroups) remove(ctx context.Context, shimPid int) {
	if cg.tree == nil {
		return
	}
	removeCtx, cancel := context.WithTimeout(ctx, removeTimeout)
	defer cancel()
	err := errors.Join(cg.tree.Task().Remove(removeCtx), cg.tree.Checks().Remove(removeCtx))
	if err == nil && cg.tree.Location().Mode == cgroup.V2 {
		err = cg.tree.MoveOutOfCtl(shimPid, os.Getpid())
		if errors.Is(err, syscall.EBUSY) {
			return
		}
	}
	if err == nil {
		err = cg.tree.Remove(removeCtx)
	}
	if err != nil {
		cg.config.logf("cannot remove the task's cgroups: %v", err)
	}
}

// removeTimeout is how long the kernel may take to release a cgroup after its last process
// exits.
const removeTimeout = 2 * time.Second

// ctlPids returns the processes that must move into ctl/. This is required only on v2, where a
// cgroup that delegates controllers cannot contain processes; on v1, each move would cost about
// 10 ms. With task.CgroupsExclusive, it includes the shim's ancestors in the same cgroup and session:
// "dewar run", which started the shim and follows the task, or the process that waits for the
// shim in a Mesos container. No other process is moved; see Tree.Make.
func (cg *taskCgroups) ctlPids() []int {
	if cg.tree.Location().Mode != cgroup.V2 {
		return nil
	}
	pids := []int{cg.shimPid, os.Getpid()}
	if cg.launch.Groups != task.CgroupsExclusive {
		return pids
	}
	siblings, err := cg.tree.OwnGroupProcs()
	if err != nil {
		cg.config.logf("cannot list the other processes in the supervisor's cgroup: %v", err)
	}
	s, err := proc.ReadStat(cg.shimPid)
	session := s.Sid
	for err == nil && s.Sid == session && slices.Contains(siblings, s.Ppid) {
		pids = append(pids, s.Ppid)
		s, err = proc.ReadStat(s.Ppid)
	}
	return pids
}

// choosePlace chooses the location of the cgroups and saves it in the task directory.
func (cg *taskCgroups) choosePlace() error {
	if cg.tree != nil {
		return nil
	}
	if !cg.lost {
		cg.visibleLimits = !cg.config.HideTaskLimits
	}
	groups := sandbox.Cgroups{Reason: cg.launch.GroupsWhy, Unapplied: cg.savedUnapplied, VisibleLimits: cg.visibleLimits}
	if cg.launch.Groups != task.CgroupsNone {
		host, err := cgroup.Detect()
		if err != nil {
			return err
		}
		groups.Location, err = host.Locate(string(cg.config.Dir))
		switch {
		case errors.Is(err, cgroup.ErrNone) && cg.launch.Groups == task.CgroupsAuto && !cg.lost:
			groups.Reason = host.Reason
		case err != nil:
			return err
		}
	}
	err := groups.Write(cg.config.Dir)
	if disk.IsFull(err) && !cg.config.isUnderMesos() {
		return fmt.Errorf("%w: %w", errWaitsForSpace, err)
	}
	if err != nil {
		return err
	}
	if groups.Used() {
		cg.setTree(cgroup.Open(groups.Location))
	}
	return nil
}

// isInProgress reports whether a live shim has started a run that has not exited. If the run's
// leaf is empty, its main process is about to enter it.
func (cg *taskCgroups) isInProgress(id task.RunID) bool {
	s, found, err := cg.config.readStatus(id)
	if err != nil { // it may be
		return true
	}
	return found && s.State != protocol.Ended && proc.Alive(s.Shim, s.ShimStart)
}

// syncFreezer freezes or thaws the task to match the machine's state.
func (cg *taskCgroups) syncFreezer(ctx context.Context) error {
	if cg.tree == nil {
		return nil
	}
	if cg.freezerKnown && cg.frozen == cg.machine.Paused() {
		return nil
	}
	if cg.machine.Paused() {
		if err := cg.freeze(ctx); err != nil {
			return err
		}
	} else if err := cg.tree.Task().Thaw(); err != nil {
		return fmt.Errorf("unpause the task: %w", err)
	}
	cg.freezerKnown = true
	cg.frozen = cg.machine.Paused()
	return nil
}

// freeze pauses the task.
func (cg *taskCgroups) freeze(ctx context.Context) error {
	if cg.tree == nil {
		return errNoCgroups
	}
	freezeCtx, cancel := context.WithTimeout(ctx, freezeTimeout)
	defer cancel()
	if err := cg.tree.Task().Freeze(freezeCtx); err != nil {
		return fmt.Errorf("pause the task: %w", err)
	}
	cg.frozen = true
	return nil
}

// freezeTimeout limits how long a pause waits for all processes to freeze.
const freezeTimeout = 2 * time.Second
