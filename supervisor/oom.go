package supervisor

import (
	"errors"
	"maps"
	"slices"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// oomWatcher attributes OOM kills to runs, and kills the task if its OOM policy requires it.
type oomWatcher struct {
	taskContext
	tree     *cgroup.Tree // nil without cgroups
	killTask func()       // kills everything in the task's cgroup

	watcher          *cgroup.Watcher             // nil when not watching
	hasCounters      bool                        // the kernel is known to count OOM kills
	notified         map[cgroup.Group]bool       // cgroups with an OOM event that await a recheck
	recheck          *time.Timer                 // armed only while notified is not empty
	killedWithVictim map[task.RunID]*machine.OOM // runs killed along with an OOM victim whose exit is not yet recorded
	victim           task.RunID                  // the run that they were killed with
	savedCounters    map[string]oomCounters      // last counters of removed leaves
}

func newOOMWatcher(t taskContext, killTask func()) oomWatcher {
	o := oomWatcher{
		taskContext: t, killTask: killTask,
		notified: make(map[cgroup.Group]bool), recheck: time.NewTimer(time.Hour), savedCounters: make(map[string]oomCounters),
	}
	o.stopRecheck()
	return o
}

func (o *oomWatcher) setTree(tree *cgroup.Tree) { o.tree = tree }

func (o *oomWatcher) stopRecheck() { o.recheck.Stop() }

// saveCounters stores the counters of leaves that are being removed, by process.
func (o *oomWatcher) saveCounters(counts map[string]oomCounters) { maps.Copy(o.savedCounters, counts) }

// oomCounters holds the kernel's OOM counters for a process's leaf and for the task's cgroup.
type oomCounters struct{ leaf, task cgroup.OOMCounts }

// readCounters reads the OOM counters. It returns errors.ErrUnsupported if the kernel has none.
func readCounters(tree *cgroup.Tree, process string) (c oomCounters, err error) {
	if c.leaf, err = tree.Process(process).OOM(); err != nil {
		return c, err
	}
	if c.leaf.Kills < 0 {
		return c, errors.ErrUnsupported
	}
	c.task, err = tree.Task().OOM()
	return c, err
}

// readAllCounters returns the available counters of the given processes.
func readAllCounters(tree *cgroup.Tree, processes []string) map[string]oomCounters {
	counters := make(map[string]oomCounters)
	for _, name := range processes {
		if c, err := readCounters(tree, name); err == nil {
			counters[name] = c
		}
	}
	return counters
}

// values returns, in order, the OOM kills in the leaf, the OOM events at the leaf's limit, and
// those at the task's limit.
func (c *oomCounters) values() []int {
	return []int{int(c.leaf.Kills), int(c.leaf.Hits), int(c.task.Hits)}
}

// countersFor returns a process's counters. If its leaf was removed, it returns the last saved
// values, because run exits may still need to be handled.
func (o *oomWatcher) countersFor(process string) (oomCounters, bool) {
	c, err := readCounters(o.tree, process)
	if err == nil {
		return c, true
	}
	c, removed := o.savedCounters[process]
	return c, removed
}

// baseline returns a process's current counter values, or nil if the kernel has none. They are
// stored in each run's spec so that a later supervisor can compute the run's share.
func (o *oomWatcher) baseline(process string) []int {
	c, err := readCounters(o.tree, process)
	if err != nil {
		return nil
	}
	return c.values()
}

// mayBeOOMKilled reports whether a run's exit may be memory-related: one of its processes was
// killed, or a memory limit may have been hit.
func (o *oomWatcher) mayBeOOMKilled(id task.RunID, s *protocol.Status) bool {
	killed := s.Signal == sigkill || s.Exit == shellKilledStatus
	limited := o.machine.Limits("").RAM > 0 || o.machine.Limits(id.Process).RAM > 0
	return o.tree != nil && (killed || limited)
}

// oomForRun returns how many of a run's processes were OOM-killed and at which limit, or nil if
// none were. The count is 0 for a run that was killed along with a victim.
func (o *oomWatcher) oomForRun(id task.RunID) *machine.OOM {
	c, ok := o.countersFor(id.Process)
	if !ok {
		return o.killedWithVictim[id]
	}
	spec, _, err := client.ReadSpec(o.config.Dir, id)
	before, after := spec.OOMBaseline, c.values()
	if err != nil || len(before) != len(after) {
		o.config.logf("cannot determine whether %s ran out of memory: %v", id, err)
		return o.killedWithVictim[id]
	}
	kills := after[0] - before[0]
	hitLeafLimit := after[1] > before[1]
	hitTaskLimit := after[2] > before[2]
	if kills <= 0 {
		return o.killedWithVictim[id]
	}
	oom := &machine.OOM{Limit: machine.LevelMachine, Kills: kills, Peak: max(0, c.leaf.Peak)}
	if o.launch.oomKillsTask() {
		oom.Kills = 1 // v2 also counts the processes that it kills with the victim, and may count the victim twice
	}
	switch {
	case c.leaf.Limit > 0 && hitLeafLimit:
		oom.Limit = machine.LevelProcess
		oom.Bytes = c.leaf.Limit
		if o.machine.Limits(id.Process).RAM == 0 { // see inheritedLimits
			oom.Limit = machine.LevelTask
		}
	case c.task.Limit > 0 && hitTaskLimit:
		oom.Limit = machine.LevelTask
		oom.Bytes = c.task.Limit
	}
	return oom
}

// handleExit handles the OOM kills of an exited run. If they caused the exit, they are added to
// e, and the rest of the task is killed if its policy requires it. Otherwise they are returned
// as earlier events.
func (o *oomWatcher) handleExit(e *machine.Exit, s *protocol.Status) (oomKilled []machine.OOMKilled) {
	if o.mayBeOOMKilled(e.RunID, s) {
		oomKilled = o.attribute(e)
	}
	delete(o.killedWithVictim, e.RunID)
	return oomKilled
}

func (o *oomWatcher) attribute(e *machine.Exit) (oomKilled []machine.OOMKilled) {
	oom := o.oomForRun(e.RunID)
	switch {
	case oom == nil:
	case oom.Kills == 0 && e.Signal != sigkill: // the run exited before our KILL reached it
	case o.causedExit(oom, e):
		e.OOM = oom
		o.killWithVictim(e.RunID)
	default:
		return o.newKillRecords(e.RunID, oom)
	}
	return nil
}

// causedExit reports whether OOM kills caused a run's exit. That is the case if the run was
// killed, exited like a shell with a killed child, or never started, unless it is known to have
// outlived the OOM kill for a while. It is always true if an OOM kill kills the whole task.
func (o *oomWatcher) causedExit(oom *machine.OOM, e *machine.Exit) bool {
	if o.launch.oomKillsTask() || oom.Kills == 0 {
		return true
	}
	childKilled := e.Exit != nil && *e.Exit == shellKilledStatus
	if e.Error == "" && e.Signal != sigkill && !childKilled {
		return false
	}
	run, _ := o.machine.Run(e.RunID)
	if run.OOMKilled == nil || oom.Kills > run.OOMKilled.Kills {
		return true
	}
	maxDelay := maxOOMExitDelay
	if e.Signal != sigkill && run.StoppedFor() == "" { // a shell that is being stopped may kill its child itself
		maxDelay = maxShellExitDelay
	}
	return time.Duration(e.At.Boot-run.OOMKilled.At.Boot) < maxDelay && !slices.Contains(e.Signals, sigkill)
}

const (
	sigkill           = int(syscall.SIGKILL)
	shellKilledStatus = 128 + sigkill // how a shell reports a killed child
)

// How long after the record of an OOM kill a run's exit is still attributed to it.
const (
	maxOOMExitDelay = time.Second
	// A shell exits only after its child has freed its memory, at the task's share of the CPU.
	maxShellExitDelay = time.Minute
)

// newKillRecords returns the record of an OOM kill in a live run, unless it is already
// recorded.
func (o *oomWatcher) newKillRecords(id task.RunID, oom *machine.OOM) []machine.OOMKilled {
	run, known := o.machine.Run(id)
	recorded := run.OOMKilled != nil && oom.Kills <= run.OOMKilled.Kills
	if known && run.Live() && !recorded {
		return []machine.OOMKilled{{RunID: id, OOM: *oom}}
	}
	return nil
}

// watch starts the OOM watcher. Each leaf is watched separately, because on v1 a cgroup gets no
// OOM events for its descendants.
func (o *oomWatcher) watch() (err error) {
	if o.watcher == nil {
		o.watcher, err = cgroup.Watch(o.lifetime)
	}
	return err
}

// watchLeaf starts watching a process's new leaf. A failure prevents the process from running
// only if an OOM kill must kill the whole task.
func (o *oomWatcher) watchLeaf(process string) error {
	delete(o.savedCounters, process)
	if o.watcher == nil {
		return nil
	}
	if !o.hasCounters && o.baseline(process) == nil {
		return nil
	}
	o.hasCounters = true
	err := o.watcher.OOM(o.tree.Process(process))
	if err != nil && !o.launch.oomKillsTask() {
		o.config.logf("OOM kills in %s are detected only when a process exits: %v", process, err)
		return nil
	}
	return err
}

// unwatch stops watching a leaf that is about to be removed.
func (o *oomWatcher) unwatch(process string) {
	if o.watcher == nil {
		return
	}
	if err := o.watcher.Forget(o.tree.Process(process)); err != nil {
		o.config.logf("%v", err)
	}
}

// events returns the channel of OOM events, or nil when not watching.
func (o *oomWatcher) events() <-chan cgroup.Event {
	if o.watcher == nil {
		return nil
	}
	return o.watcher.Events()
}

// wait waits for the watcher to stop. No more events are delivered afterward.
func (o *oomWatcher) wait() error {
	if o.watcher == nil {
		return nil
	}
	err := o.watcher.Wait()
	o.watcher = nil
	return err
}

// oomRecheckDelay is the delay between an OOM event and the recheck of its cgroup.
const oomRecheckDelay = 250 * time.Millisecond

// handleEvent handles an OOM event. If an OOM kill must kill the whole task, it looks for a
// victim immediately. It always schedules a recheck, for two reasons: on v1, the event may
// arrive before the kernel has chosen a victim and is not repeated; and if the victim is a
// run's main process, the run will have exited by then. The recheck also coalesces events: on
// v2, a cgroup at its limit sends a hundred per second.
func (o *oomWatcher) handleEvent(g cgroup.Group) {
	if o.notified[g] {
		return
	}
	if len(o.notified) == 0 {
		o.recheck.Reset(oomRecheckDelay)
	}
	o.notified[g] = true
	if o.launch.oomKillsTask() {
		o.findVictims(func(process string) bool { return o.tree.Process(process) == g })
	}
}

// recheckNotified looks for victims in the cgroups that had an OOM event.
func (o *oomWatcher) recheckNotified() []machine.OOMKilled {
	notified := o.notified
	o.notified = make(map[cgroup.Group]bool)
	return o.findVictims(func(process string) bool { return notified[o.tree.Process(process)] })
}

// findVictims looks for OOM victims in the live runs of the matching processes, or of all if
// match is nil. If the task's policy requires it, it kills the task. Otherwise it returns
// records for the runs that lost a process and are still running. A run whose main process is
// the victim is omitted, because its exit record reports the kill.
func (o *oomWatcher) findVictims(match func(process string) bool) (oomKilled []machine.OOMKilled) {
	if o.watcher == nil {
		return nil
	}
	for _, id := range o.machine.Live() {
		selected := match == nil || match(id.Process)
		if !selected || o.killedWithVictim[id] != nil {
			continue
		}
		oom := o.oomForRun(id)
		switch {
		case oom == nil:
		case o.launch.oomKillsTask():
			o.killWithVictim(id)
			return oomKilled
		default:
			if run, _ := o.machine.Run(id); !isDying(run.Pid) {
				oomKilled = append(oomKilled, o.newKillRecords(id, oom)...)
			}
		}
	}
	return oomKilled
}

// isDying reports whether a process is dead, or has a pending SIGKILL.
func isDying(pid int) bool {
	if pid == 0 { // not known yet
		return false
	}
	if s, err := proc.ReadStat(pid); err != nil || s.Dead() || s.Exiting {
		return true
	}
	status, err := proc.ReadStatus(pid)
	if err != nil {
		return true
	}
	// A thread clears its own bit before it starts to exit. The bit of the process stays set.
	return slices.ContainsFunc([]string{"SigPnd", "ShdPnd"}, func(field string) bool {
		set, err := status.Mask(field)
		return err == nil && set&(1<<(sigkill-1)) != 0
	})
}

// killWithVictim kills the whole task after an OOM kill in one run, if the task's policy
// requires it.
func (o *oomWatcher) killWithVictim(id task.RunID) {
	if !o.launch.oomKillsTask() || o.killedWithVictim[id] != nil {
		return
	}
	o.config.logf("%s is out of memory; killing the whole task", id)
	o.victim = id
	o.killedWithVictim = make(map[task.RunID]*machine.OOM)
	for _, live := range o.machine.Live() {
		o.killedWithVictim[live] = &machine.OOM{Limit: machine.LevelTask, Victim: id.Process}
	}
	o.killTask()
}

// awaitsVictim reports whether the exit of a run must not be recorded yet, because it was killed
// with an OOM victim that is still exiting. The victim has the most memory to free and so exits
// last, but its failure must come first to be the cause of the task's.
func (o *oomWatcher) awaitsVictim(id task.RunID) bool {
	if id == o.victim || o.killedWithVictim[id] == nil || o.killedWithVictim[o.victim] == nil {
		return false
	}
	victim, known := o.machine.Run(o.victim)
	return known && victim.Live() && len(o.machine.Unkillable) == 0
}
