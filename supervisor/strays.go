package supervisor

import (
	"bytes"
	"cmp"
	"slices"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// The shim recognizes the daemons of a run by their environment. A stray is a daemon that it does
// not recognize: Redis and nginx overwrite their environment with a title, "env -i" clears it, and
// a daemon of "dewar exec" does not descend from the shim. The shim neither signals a stray nor
// reports its exit, so the supervisor does both.
//
// A stray must not get the signal together with its run. The script that started it may stop it in
// its own way, as with "nginx -s quit", and a signal would cut that shutdown short. Therefore:
//
//  1. Just before a run is signaled, the roots of the process trees in its cgroup are noted. Any
//     process that becomes a root later has had the signal, or was started by a signal handler.
//  2. When all other processes have exited, the roots that are left are strays. They and their
//     descendants get the signal. It is delayed while anything in the task may be stopping, for up
//     to half of the stop's time.
//  3. The cgroup is polled until it is empty.
//
// A daemon is not a stray while it is its script's child, as after "setsid server &", or if the shim
// recognized it before it changed its title. It then gets the signal together with the script, unless
// stop_to is main. An ordinary daemon can be a stray on an overloaded host, if it is still starting
// when its script exits.
//
// None of this is recorded, so a new supervisor may repeat a signal. For tasks without cgroups, see
// strays_clear.go.
//
// No rule suits every daemon, because the supervisor cannot see whether a script's trap has told its
// daemon to stop. If it has not, a slow daemon needs the signal at once; if it has, the signal
// interrupts the shutdown. Signaling all daemons last would kill a slow one while it saves.

// strayPollInterval applies only during a stop. Cgroup v1 does not report that a cgroup is empty.
const strayPollInterval = 50 * time.Millisecond

// strayStopper stops the daemons that the shim cannot attribute to a run.
type strayStopper struct {
	taskContext
	tree    func() *cgroup.Tree // returns nil if the task has no cgroups
	shimPid func() int

	// due is the boot time of the next call of poll or, while the task is being cleared, of
	// delayClear. It is 0 if none is required.
	due int64

	// roots holds the result of step 1, by process, because the runs of a process share a cgroup.
	// An entry becomes nil when it is signaled, and is deleted when the next run starts.
	roots map[string][]proc.Stat

	// These are used only without cgroups.
	signaled map[int]uint64 // start times of the processes that the shim has signaled, by pid
	clearAt  int64          // boot time until which delayClear waits; 0 before it has begun to
}

// beforeStop must be called before the shim is asked to perform a stop.
func (s *strayStopper) beforeStop(stop machine.Stop) {
	mayStay := s.launch.processes[stop.Process].Leave && s.machine.TaskState == machine.Active
	if mayStay || stop.To == task.StopMain { // a stop of the run's orphans follows
		return
	}
	run, _ := s.machine.Run(stop.RunID)
	if s.tree() == nil {
		s.captureSignaled(&run)
		return
	}
	s.captureRoots(stop.RunID)
	if !run.Live() {
		s.schedule()
	}
}

func (s *strayStopper) schedule() { s.due = now().Boot + int64(strayPollInterval) }

// forget discards what was noted for the previous run of a process.
func (s *strayStopper) forget(process string) { delete(s.roots, process) }

// captureRoots performs step 1, unless that has been done. An isolated run cannot leave a daemon.
func (s *strayStopper) captureRoots(id task.RunID) {
	if _, noted := s.roots[id.Process]; noted || s.launch.Task.Isolation.Enabled() {
		return
	}
	// With stop_to: main, or after a crash of the supervisor, a signal handler may have run already.
	status, found, _ := s.config.readStatus(id) // the loop reports an unreadable status
	stopHasBegun := found && status.StopUntil > now().Boot
	s.roots[id.Process] = slices.DeleteFunc(s.readRoots(id.Process), func(root proc.Stat) bool {
		return stopHasBegun && root.Start > status.StopTick
	})
}

// readRoots returns the members of a process's cgroup whose parents are outside it, except open commands.
func (s *strayStopper) readRoots(process string) (roots []proc.Stat) {
	members, err := s.tree().Process(process).Procs()
	if err != nil {
		s.config.logf("daemons of %s may get no stop signal: %v", process, err)
	}
	for _, pid := range members {
		member, err := proc.ReadStat(pid)
		if err != nil {
			continue
		}
		if _, hasParentInside := slices.BinarySearch(members, member.Ppid); !hasParentInside && !s.isOpenCommand(member) {
			roots = append(roots, member)
		}
	}
	return roots
}

// isOpenCommand reports whether "dewar exec" is waiting for a process, whose parent is outside its
// cgroup. The parent of a daemon is instead the shim, init, or another subreaper.
func (s *strayStopper) isOpenCommand(p proc.Stat) bool {
	if p.Ppid == s.shimPid() || p.Ppid == 1 {
		return false
	}
	var name [32]byte
	n, err := proc.ReadEntry(p.Ppid, "comm", name[:])
	if err != nil { // the parent is in another PID namespace, so it has not adopted the process
		return true
	}
	return bytes.HasPrefix(name[:n], []byte("dewar"))
}

// poll performs steps 2 and 3. It returns runs whose cgroups have become empty.
func (s *strayStopper) poll(cgroups *taskCgroups) (emptied []task.RunID) {
	s.due = 0
	if s.tree() == nil {
		return nil
	}
	orphaned := make(map[string][]task.RunID) // several runs only with leave: true
	for _, id := range s.machine.Orphans() {
		orphaned[id.Process] = append(orphaned[id.Process], id)
	}
	var stops []orphanStop
	for process, ids := range orphaned {
		latest := ids[len(ids)-1]
		run, _ := s.machine.Run(latest)
		if run.OrphanStop == nil || cgroups.isBeingKilled(process) {
			continue
		}
		if cgroups.isEmpty(process) {
			emptied = append(emptied, latest)
			continue
		}
		s.captureRoots(latest) // an earlier supervisor may have begun the stop
		stops = append(stops, orphanStop{process: process, run: run, onlyStrays: s.hasOnlyStrays(process, ids)})
	}
	mustWait := s.isStillStopping(stops)
	for _, stop := range stops {
		if stop.onlyStrays && (!mustWait || stop.isHalfOver()) {
			s.signalTrees(s.roots[stop.process], syscall.Signal(stop.run.OrphanStop.Signal.Number()))
			s.roots[stop.process] = nil
		}
		s.schedule()
	}
	return emptied
}

// orphanStop is the stop of what the ended runs of a process have left in its cgroup.
type orphanStop struct {
	process    string
	run        machine.Run // the latest of those runs, which has an OrphanStop
	onlyStrays bool        // all that is left is strays that await their signal
}

func (o *orphanStop) isHalfOver() bool {
	begin := cmp.Or(o.run.Stop, o.run.OrphanStop).At.Boot
	return now().Boot >= begin+(o.run.OrphanStop.Deadline-begin)/2
}

// mayHaveToldStrays reports whether the script or its pre_stop may have told the strays to stop, without
// waiting for them. That is ruled out only if the stop signal has simply killed the main process.
// A script with only an EXIT trap dies of the signal too, so its strays get theirs at once.
func (o *orphanStop) mayHaveToldStrays() bool {
	diedOfSignal := o.run.Stop != nil && o.run.Signal == o.run.Stop.Signal.Number()
	return !diedOfSignal || o.run.PreStop != nil
}

// isStillStopping reports whether anything in the task may be in the middle of its shutdown. Signaling
// a stray could interrupt its own shutdown, or that of a client, such as a worker that flushes to Redis.
func (s *strayStopper) isStillStopping(stops []orphanStop) bool {
	for _, id := range s.machine.Live() {
		if run, _ := s.machine.Run(id); run.PreStop != nil || run.Stop != nil {
			return true
		}
	}
	return slices.ContainsFunc(stops, func(stop orphanStop) bool { return !stop.onlyStrays || stop.mayHaveToldStrays() })
}

// hasRecognizedOrphans reports whether the shim may still count descendants of an ended run.
func (s *strayStopper) hasRecognizedOrphans(id task.RunID) bool {
	status, found, _ := s.config.readStatus(id) // the loop reports an unreadable status
	return !found || status.Orphans > 0
}

// hasOnlyStrays reports whether a process has no live run, and nothing else of its orphaned runs is
// left. The shim's count is not enough: it loses a script behind "su -" when that wrapper dies.
func (s *strayStopper) hasOnlyStrays(process string, orphaned []task.RunID) bool {
	if slices.ContainsFunc(s.machine.Live(), func(id task.RunID) bool { return id.Process == process }) {
		return false
	}
	if slices.ContainsFunc(orphaned, s.hasRecognizedOrphans) {
		return false
	}
	for _, root := range s.readRoots(process) {
		if !slices.ContainsFunc(s.roots[process], func(noted proc.Stat) bool { return noted.Pid == root.Pid }) {
			return false
		}
	}
	return true
}

// signalTrees signals the roots that are still alive, and then their descendants.
func (s *strayStopper) signalTrees(roots []proc.Stat, signal syscall.Signal) {
	for _, root := range roots {
		if !proc.Alive(root.Pid, root.Start) {
			continue
		}
		for _, p := range append([]proc.Stat{root}, s.descendants(root.Pid)...) {
			// The process may have exited or become another user's. The kill at the timeout remains.
			_ = syscall.Kill(p.Pid, signal)
			if p.State == 'T' { // a suspended process would not handle the signal
				_ = syscall.Kill(p.Pid, syscall.SIGCONT)
			}
		}
	}
}

// descendants returns the live descendants of a process.
func (s *strayStopper) descendants(pid int) []proc.Stat {
	all, err := proc.Descendants([]int{pid}, 0)
	if err != nil {
		s.config.logf("daemons may get no stop signal: %v", err)
	}
	return slices.DeleteFunc(all, func(p proc.Stat) bool { return p.Dead() })
}
