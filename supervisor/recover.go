package supervisor

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// redo repeats the recorded actions that a crashed supervisor may not have performed.
func (s *supervisor) redo() {
	if len(s.machine.Orphans()) > 0 {
		s.strays.schedule()
	}
	for _, action := range s.machine.Outstanding() {
		if needsRedo(&s.Config, action) {
			s.dispatch(action)
		}
	}
	s.starter.pruneAll()
}

// refresh fetches the shim's run list and reconciles it with the journal.
func (s *supervisor) refresh(ctx context.Context) error {
	s.relist = false
	if err := s.shim.list(); err != nil {
		return err
	}
	return s.reconcile(ctx, s.shim.latest)
}

// reconcile queues facts for all status changes that the machine has not seen. A run unknown to
// this shim was started by an earlier one. Its final status is used if it has one; otherwise
// its processes are killed and it is recorded as lost.
func (s *supervisor) reconcile(ctx context.Context, g client.Greeting) error {
	known := make(map[task.RunID]client.Run, len(g.Runs))
	for _, r := range g.Runs {
		known[r.RunID] = r
	}
	var shimless []shimlessRun
	if !s.attached {
		shimless = s.findStale(known)
	}
	s.attach()
	for _, id := range s.machine.Live() {
		if r, ok := known[id]; ok {
			s.reconcileKnown(id, r)
		} else if o, ok := s.reconcileUnknown(id); ok {
			shimless = append(shimless, o)
		}
	}
	for _, id := range s.machine.Orphans() {
		if o, ok := s.reconcileOrphans(id, known); ok {
			shimless = append(shimless, o)
		}
	}
	if err := s.killShimlessRuns(ctx, shimless); err != nil {
		return err
	}
	s.pruneShimRuns(g)
	return nil
}

// attach queues the records that must precede all others from this supervisor.
func (s *supervisor) attach() {
	if s.attached {
		return
	}
	if s.machine.Seq() == 0 {
		s.facts = append(s.facts, machine.Created{ID: s.launch.ID, Name: s.launch.Task.Name, Format: 1})
	}
	s.facts = append(s.facts, machine.Attached{Pid: os.Getpid(), Version: s.Version, BootID: s.bootID})
}

// reconcileKnown handles a live run that this shim knows.
func (s *supervisor) reconcileKnown(id task.RunID, r client.Run) {
	status, found, err := s.readStatus(id)
	switch {
	case found:
		s.applyStatus(id, status)
	case r.State == protocol.Ended:
		s.queueLost(id, "exit status unknown: %v", missingStatusError(err))
	default:
		s.logf("%s is running, but its status cannot be read: %v", id, missingStatusError(err))
	}
}

// missingStatusError returns err, or an error for a missing status file if err is nil.
func missingStatusError(err error) error {
	if err == nil {
		return fmt.Errorf("the status file is missing")
	}
	return err
}

// shimlessRun is a run whose shim is dead, with its last status.
type shimlessRun struct {
	task.RunID
	status   protocol.Status
	onKilled func() // queues the fact once the run has no processes left
}

// reconcileUnknown handles a live run that this shim does not know. It returns true if the run
// may have processes that must be killed first.
func (s *supervisor) reconcileUnknown(id task.RunID) (shimlessRun, bool) {
	status, found, err := s.readStatus(id)
	ended := found && status.State == protocol.Ended
	earlierBoot := found && status.Boot != s.bootID
	orphansGone := status.Orphans == 0 || earlierBoot || s.stale[id]
	applyExit := func() {
		status.Orphans = 0
		s.applyStatus(id, status)
	}
	switch {
	case ended && orphansGone:
		applyExit()
		return shimlessRun{}, false
	case ended:
		return shimlessRun{id, status, applyExit}, true
	case s.stale[id]: // its remaining processes were killed
		s.queueLost(id, "exit status unknown: the journal was truncated")
		return shimlessRun{}, false
	case s.rebooted() || earlierBoot:
		s.queueLost(id, "the host rebooted")
		return shimlessRun{}, false
	case found:
		return shimlessRun{id, status, func() { s.queueLost(id, "the shim died without recording an exit status") }}, true
	case err != nil:
		return shimlessRun{id, status, func() { s.queueLost(id, "the shim exited, and the run's status cannot be read: %v", err) }}, true
	}
	if run, _ := s.machine.Run(id); s.clear == clearReported || run.Stop != nil || run.Kill != "" {
		s.queueExit(machine.Exit{RunID: id, Unspawned: true, At: now()})
	}
	return shimlessRun{}, false // never started; Outstanding includes its spawn
}

// reconcileOrphans handles an exited run that left descendants behind. After a reboot, the
// machine already knows that they are gone.
func (s *supervisor) reconcileOrphans(id task.RunID, known map[task.RunID]client.Run) (shimlessRun, bool) {
	if s.rebooted() {
		return shimlessRun{}, false
	}
	status, found, err := s.readStatus(id)
	_, shimKnows := known[id]
	gone := found && status.Orphans == 0
	if shimKnows || gone {
		if found {
			s.applyStatus(id, status)
		} else {
			s.logf("processes of %s may still be running: %v", id, missingStatusError(err))
		}
		return shimlessRun{}, false
	}
	return shimlessRun{id, status, func() { s.queueFacts(id, machine.OrphansExited{RunID: id}) }}, true
}

// killShimlessRuns kills the processes of runs whose shim is dead, by matching the task's
// markers in their environment. This cannot affect the current shim's runs, which start only
// after the earlier ones are recorded as finished.
func (s *supervisor) killShimlessRuns(ctx context.Context, shimless []shimlessRun) error {
	if len(shimless) == 0 {
		return nil
	}
	statuses := make([]protocol.Status, 0, len(shimless))
	for _, o := range shimless {
		statuses = append(statuses, o.status)
	}
	if err := s.cgroups.killPaused(); err != nil {
		return err
	}
	if err := s.cgroups.unthrottleDuring(func() error { return client.KillOrphans(ctx, s.Dir, s.launch.ID, statuses) }); err != nil {
		return err
	}
	for _, o := range shimless {
		if err := s.cgroups.killOrphansOf(ctx, o.Process); err != nil {
			return err
		}
	}
	for _, o := range shimless {
		o.onKilled()
	}
	return nil
}

// pruneShimRuns tells the shim to forget runs whose exit is recorded, and to kill runs unknown
// to the journal.
func (s *supervisor) pruneShimRuns(g client.Greeting) {
	for _, r := range g.Runs {
		if s.pending[r.RunID] {
			continue
		}
		run, known := s.machine.Run(r.RunID)
		switch {
		case known && !run.Live() && run.Orphans == 0:
			s.shim.queue(client.Seen(r.RunID))
		case !known && r.State == protocol.Ended:
			s.shim.queue(client.Seen(r.RunID))
		case !known:
			s.logf("%s is running but is not in the journal; killing it", r.RunID)
			s.shim.queue(client.Kill(r.RunID))
		}
	}
}

// needsRedo reports whether a recorded action must still be performed.
func needsRedo(c *Config, action machine.Action) bool {
	switch a := action.(type) {
	case machine.Spawn: // not if a status exists: the shim may be reading the spec, which must not be rewritten
		_, found, err := c.readStatus(a.RunID)
		return !found && err == nil
	case machine.Stop:
		return needsSignal(c, a.RunID, a.Signal)
	case machine.Signal:
		return needsSignal(c, a.RunID, a.Signal)
	}
	return true
}

// needsSignal reports whether a signal must still be sent. A delivered signal is not resent,
// because many programs treat a second TERM as "exit immediately".
func needsSignal(c *Config, id task.RunID, signal task.Signal) bool {
	s, found, err := c.readStatus(id)
	if err != nil {
		c.logf("sending %s to %s, which may have received it already: %v", signal, id, err)
		return true
	}
	return found && !slices.Contains(s.Signals, signal.Number())
}
