package supervisor

import (
	"errors"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// oomWatch finds out which runs have lost processes for want of memory, and has the task
// killed if it is to die with them.
type oomWatch struct {
	drivenTask
	tree     *cgroup.Tree // nil without control groups
	killTask func()       // kills everything in the task's control group

	watcher          *cgroup.Watcher             // nil if no OOMs are watched
	notified         map[cgroup.Group]bool       // groups with an OOM notification, to be looked at again
	recheck          *time.Timer                 // runs only while notified has groups
	killedWithVictim map[task.RunID]*machine.OOM // runs that were killed along with an OOM victim, and whose end is not recorded
	tallies          map[string]tally            // of leaves that were removed
}

func newOOMWatch(t drivenTask, killTask func()) oomWatch {
	o := oomWatch{
		drivenTask: t, killTask: killTask,
		notified: make(map[cgroup.Group]bool), recheck: time.NewTimer(time.Hour), tallies: make(map[string]tally),
	}
	o.stopRecheck()
	return o
}

func (o *oomWatch) use(tree *cgroup.Tree) { o.tree = tree }

func (o *oomWatch) stopRecheck() { o.recheck.Stop() }

// remember keeps the counts of leaves that are removed, by process.
func (o *oomWatch) remember(counts map[string]tally) { maps.Copy(o.tallies, counts) }

// tally is what the kernel has counted of OOMs in the leaf of a process and in the
// task's whole group.
type tally struct{ leaf, whole cgroup.OOMCounts }

// takeTally reads the counts. The error is errors.ErrUnsupported if the kernel does not
// count.
func takeTally(tree *cgroup.Tree, process string) (t tally, err error) {
	if t.leaf, err = tree.Process(process).OOM(); err != nil {
		return t, err
	}
	if t.leaf.Kills < 0 {
		return t, errors.ErrUnsupported
	}
	t.whole, err = tree.Task().OOM()
	return t, err
}

// tallies returns the counts of some processes, as far as the kernel has them.
func tallies(tree *cgroup.Tree, processes []string) map[string]tally {
	all := make(map[string]tally)
	for _, name := range processes {
		if t, err := takeTally(tree, name); err == nil {
			all[name] = t
		}
	}
	return all
}

// counts returns, in this order, the OOM kills in the leaf, the OOMs at the leaf's
// limit, and the OOMs at the task's limit.
func (t *tally) counts() []int { return []int{int(t.leaf.Kills), int(t.leaf.Hits), int(t.whole.Hits)} }

// tally returns the counts of a process. If its leaf was removed, it returns the last
// ones, because ends of runs may still have to be handled.
func (o *oomWatch) tally(process string) (tally, bool) {
	t, err := takeTally(o.tree, process)
	if err == nil {
		return t, true
	}
	t, removed := o.tallies[process]
	return t, removed
}

// count returns what the kernel has counted so far for a process; nil if the kernel
// does not count. The spec of each run keeps these numbers, so that a later supervisor
// can tell what the run has added.
func (o *oomWatch) count(process string) []int {
	t, err := takeTally(o.tree, process)
	if err != nil {
		return nil
	}
	return t.counts()
}

// mayBeOOMKilled reports whether the end of a run may have to do with memory: something of
// the run was killed, or there is a memory limit that may have been hit.
func (o *oomWatch) mayBeOOMKilled(id task.RunID, s *shim.Status) bool {
	const kill, killed = 9, 128 + 9 // 128 + signal: how a shell reports a killed child
	return o.tree != nil && (s.Signal == kill || s.Exit == killed || o.machine.Limits("").RAM > 0 || o.machine.Limits(id.Process).RAM > 0)
}

// outOfMemory says how many processes of a run the kernel has killed for want of memory
// since the run began, and at whose limit; nil if none. For a run that was killed along
// with a victim, the number is 0.
func (o *oomWatch) outOfMemory(id task.RunID) *machine.OOM {
	t, ok := o.tally(id.Process)
	if !ok {
		return o.killedWithVictim[id]
	}
	spec, _, err := client.ReadSpec(o.config.Dir, id)
	was, is := spec.Counts, t.counts()
	if err != nil || len(was) != len(is) {
		o.config.log("whether %s ran out of memory is not known: %v", id, err)
		return o.killedWithVictim[id]
	}
	if is[0] <= was[0] {
		return o.killedWithVictim[id]
	}
	oom := &machine.OOM{Limit: machine.LevelMachine, Kills: is[0] - was[0], Peak: max(0, t.leaf.Peak)}
	switch {
	case t.leaf.Limit > 0 && is[1] > was[1]:
		oom.Limit, oom.Bytes = machine.LevelProcess, t.leaf.Limit
	case t.whole.Limit > 0 && is[2] > was[2]:
		oom.Limit, oom.Bytes = machine.LevelTask, t.whole.Limit
	}
	return oom
}

// explain handles the OOM kills of a run that has ended. If they are the cause of the
// end, they become part of its record, and the rest of the task is killed if it is to
// share them. If not, they are an earlier event of the run, which oomKilled has.
func (o *oomWatch) explain(e *machine.Exit, s *shim.Status) (oomKilled []machine.OOMKilled) {
	if o.mayBeOOMKilled(e.RunID, s) {
		oomKilled = o.attribute(e)
	}
	delete(o.killedWithVictim, e.RunID)
	return oomKilled
}

func (o *oomWatch) attribute(e *machine.Exit) (oomKilled []machine.OOMKilled) {
	oom := o.outOfMemory(e.RunID)
	switch {
	case oom == nil:
	case oom.Kills == 0 && e.Signal != killNumber: // the run ended before our KILL reached it
	case o.isCause(oom, e):
		e.OOM = oom
		o.killWithVictim(e.RunID)
	default:
		return o.unlessKnown(e.RunID, oom)
	}
	return nil
}

// isCause reports whether OOM kills have caused the end of a run. The answer is yes if
// the run ended like a killed process, like a shell that reports one, or without having
// started, and no if it is known to have lived on for a while after the kill. If the
// whole task is to die with a victim, the answer is always yes.
func (o *oomWatch) isCause(oom *machine.OOM, e *machine.Exit) bool {
	const aWhile, toldByShell = int64(time.Second), 128 + killNumber
	if o.launch.sharesOOM() || oom.Kills == 0 {
		return true
	}
	if e.Error == "" && e.Signal != killNumber && (e.Exit == nil || *e.Exit != toldByShell) {
		return false
	}
	run, _ := o.machine.Run(e.RunID)
	if run.OOMKilled == nil || oom.Kills > run.OOMKilled.Kills {
		return true
	}
	return e.At.Boot-run.OOMKilled.At.Boot < aWhile && !slices.Contains(e.Signals, killNumber)
}

const killNumber = int(syscall.SIGKILL)

// unlessKnown returns the record that a live run has lost a process to an OOM kill. There
// is none if that is known.
func (o *oomWatch) unlessKnown(id task.RunID, oom *machine.OOM) []machine.OOMKilled {
	if run, known := o.machine.Run(id); known && run.Live() && (run.OOMKilled == nil || oom.Kills > run.OOMKilled.Kills) {
		return []machine.OOMKilled{{RunID: id, OOM: *oom}}
	}
	return nil
}

// watch prepares to be notified of OOM kills. The leaf of each process is watched,
// because on v1 a group is not notified of OOMs in the groups below it.
func (o *oomWatch) watch() (err error) {
	if o.watcher == nil {
		o.watcher, err = cgroup.Watch(o.until)
	}
	return err
}

// watchLeaf begins to watch the new leaf of a process. If that fails, the process may
// still run, unless the whole task is to die with an OOM victim.
func (o *oomWatch) watchLeaf(process string) error {
	delete(o.tallies, process)
	if o.watcher == nil || o.count(process) == nil {
		return nil
	}
	err := o.watcher.OOM(o.tree.Process(process))
	if err != nil && !o.launch.sharesOOM() {
		o.config.log("in %s, kills for lack of memory are detected only when a process ends: %v", process, err)
		return nil
	}
	return err
}

// unwatch ends the watch of a leaf that is about to be removed.
func (o *oomWatch) unwatch(process string) {
	if o.watcher == nil {
		return
	}
	if err := o.watcher.Forget(o.tree.Process(process)); err != nil {
		o.config.log("%v", err)
	}
}

// events returns the notifications of OOMs, or nil if none can come.
func (o *oomWatch) events() <-chan cgroup.Event {
	if o.watcher == nil {
		return nil
	}
	return o.watcher.Events()
}

// ended waits until the watch has ended. There will be no more notifications of OOMs.
func (o *oomWatch) ended() error {
	if o.watcher == nil {
		return nil
	}
	err := o.watcher.Wait()
	o.watcher = nil
	return err
}

// moment is how long after its notification a group is looked at again.
const moment = 250 * time.Millisecond

// readEvents handles an OOM notification of a group. If others are to die with a victim, it
// looks for one at once. In any case there is a second look after a moment, for two
// reasons: on v1 the notification may come before the kernel has chosen a victim, and is
// not repeated; and if the victim is a run's main process, the run has ended by then.
// The second look also covers all notifications that come before it: on v2 a group that
// lives at its limit sends a hundred a second.
func (o *oomWatch) readEvents(g cgroup.Group) {
	if o.notified[g] {
		return
	}
	if len(o.notified) == 0 {
		o.recheck.Reset(moment)
	}
	o.notified[g] = true
	if o.launch.sharesOOM() {
		o.victims(func(process string) bool { return o.tree.Process(process) == g })
	}
}

// lookAgain is the second look.
func (o *oomWatch) lookAgain() []machine.OOMKilled {
	notified := o.notified
	o.notified = make(map[cgroup.Group]bool)
	return o.victims(func(process string) bool { return notified[o.tree.Process(process)] })
}

// victims looks for OOM victims among the live runs of some processes, or with nil of
// all. If the whole task is to die with a victim, it has the task killed. Otherwise it
// returns the records of the runs that have lost a process, and go on. If the victim is
// the main process of its run, there is none: the record of the run's end will say it.
func (o *oomWatch) victims(of func(process string) bool) (oomKilled []machine.OOMKilled) {
	if o.watcher == nil {
		return nil
	}
	for _, id := range o.machine.Live() {
		if of != nil && !of(id.Process) || o.killedWithVictim[id] != nil {
			continue
		}
		oom := o.outOfMemory(id)
		switch {
		case oom == nil:
		case o.launch.sharesOOM():
			o.killWithVictim(id)
			return oomKilled
		default:
			if run, _ := o.machine.Run(id); !isDying(run.Pid) {
				oomKilled = append(oomKilled, o.unlessKnown(id, oom)...)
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
	if s, err := shim.ReadStat(pid); err != nil || s.Dead() || s.Exiting {
		return true
	}
	content, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/status")
	if err != nil {
		return true
	}
	_, pending, _ := strings.Cut(string(content), "\nSigPnd:\t")
	pending, _, _ = strings.Cut(pending, "\n")
	set, err := strconv.ParseUint(pending, 16, 64)
	return err == nil && set&(1<<(killNumber-1)) != 0
}

// killWithVictim has the whole task killed for the OOM victim in one of its runs, if the
// task is to die with a victim.
func (o *oomWatch) killWithVictim(id task.RunID) {
	if !o.launch.sharesOOM() || o.killedWithVictim[id] != nil {
		return
	}
	o.config.log("%s is out of memory, so the whole task is ended", id)
	o.killedWithVictim = make(map[task.RunID]*machine.OOM)
	for _, live := range o.machine.Live() {
		o.killedWithVictim[live] = &machine.OOM{Limit: machine.LevelTask}
	}
	o.killTask()
}
