package supervisor

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// redo repeats acts that follow from the journal, and that may not have been performed
// when the supervisor died.
func (s *supervisor) redo() {
	for _, act := range s.machine.Outstanding() {
		if isDue(&s.Config, act) {
			s.queue(act)
		}
	}
	s.starts.pruneAll()
}

// noteCleared queues the record that nothing of the task lives. The shim has said so,
// and was just asked for everything that it knows. If something lives all the same, it
// is killed first.
func (s *supervisor) noteCleared() {
	s.cleared = false
	if len(s.machine.Live()) > 0 || s.shim.alive() > 0 {
		s.log("all processes were recorded as ended, but some are still running: killing them")
		s.queue(machine.Clear{})
		return
	}
	if !s.groups.empty("") {
		s.awaitingEmpty = true
		s.groups.kill("")
		return
	}
	s.clearing = false
	s.facts = append(s.facts, machine.Cleared{})
}

// list asks the shim for everything that it knows, and compares that with the journal.
func (s *supervisor) list(ctx context.Context) error {
	s.relist = false
	if err := s.shim.list(); err != nil {
		return err
	}
	return s.compare(ctx, s.shim.said)
}

// compare queues as facts all that the status files say and the machine does not know.
// A run that this shim does not know was started by an earlier one. If it has a final
// status, that counts. If not, what is left of it is killed, and then it is lost.
func (s *supervisor) compare(ctx context.Context, g client.Greeting) error {
	known := make(map[task.RunID]client.Run, len(g.Runs))
	for _, r := range g.Runs {
		known[r.RunID] = r
	}
	var gone []orphanedRun
	if !s.taken {
		gone = s.findStale(known)
	}
	s.takeUp()
	for _, id := range s.machine.Live() {
		if r, ok := known[id]; ok {
			s.compareKnown(id, r)
		} else if o, ok := s.compareUnknown(id); ok {
			gone = append(gone, o)
		}
	}
	for _, id := range s.machine.Orphans() {
		if o, ok := s.compareOrphans(id, known); ok {
			gone = append(gone, o)
		}
	}
	if err := s.killOrphanedRuns(ctx, gone); err != nil {
		return err
	}
	s.tidy(g)
	return nil
}

// takeUp queues the records that must come before any other one of this supervisor.
func (s *supervisor) takeUp() {
	if s.taken {
		return
	}
	if s.machine.Seq() == 0 {
		s.facts = append(s.facts, machine.Created{ID: s.launch.ID, Name: s.launch.Task.Name, Format: 1})
	}
	s.facts = append(s.facts, machine.TakenUp{Pid: os.Getpid(), Version: s.Version, BootID: s.boot})
}

// compareKnown handles a live run that this shim knows.
func (s *supervisor) compareKnown(id task.RunID, r client.Run) {
	status, found, err := s.status(id)
	switch {
	case found:
		s.applyStatus(id, status)
	case r.State == shim.Ended:
		s.lost(id, "it has ended, and its exit status is lost: %v", absent(err))
	default:
		s.log("%s is running, and its status cannot be read: %v", id, absent(err))
	}
}

// absent returns why there is no status: err, or that the file does not exist.
func absent(err error) error {
	if err == nil {
		return fmt.Errorf("there is no status")
	}
	return err
}

// orphanedRun is a run whose shim is dead, with its last status.
type orphanedRun struct {
	task.RunID
	status shim.Status
	after  func() // queues the fact, when nothing of the run lives
}

// compareUnknown handles a live run that this shim does not know. It returns true if
// something of the run may live, which must then be killed first.
func (s *supervisor) compareUnknown(id task.RunID) (orphanedRun, bool) {
	status, found, err := s.status(id)
	switch {
	case found && status.State == shim.Ended && (status.Left == 0 || status.Boot != s.boot || s.stale[id]):
		status.Left = 0
		s.applyStatus(id, status)
		return orphanedRun{}, false
	case found && status.State == shim.Ended:
		return orphanedRun{id, status, func() { status.Left = 0; s.applyStatus(id, status) }}, true
	case s.stale[id]: // what it had left was killed
		s.lost(id, "the end of the journal is lost, and the exit status of the run is unknown")
		return orphanedRun{}, false
	case s.rebooted() || found && status.Boot != s.boot:
		s.lost(id, "the machine was restarted while it ran")
		return orphanedRun{}, false
	case found:
		return orphanedRun{id, status, func() { s.lost(id, "the shim died, and left no result") }}, true
	case err != nil:
		return orphanedRun{id, status, func() { s.lost(id, "the shim has exited, and the status of the run is lost: %v", err) }}, true
	}
	if run, _ := s.machine.Run(id); s.cleared || run.Stop != nil || run.Kill != "" {
		s.queueEnd(machine.Exit{RunID: id, Unspawned: true, At: now()})
	}
	return orphanedRun{}, false // it was never started, and Outstanding has it
}

// compareOrphans handles a run that has ended and left descendants behind. After a
// reboot they are gone, and the machine knows that.
func (s *supervisor) compareOrphans(id task.RunID, known map[task.RunID]client.Run) (orphanedRun, bool) {
	if s.rebooted() {
		return orphanedRun{}, false
	}
	status, found, err := s.status(id)
	if _, ok := known[id]; ok || found && status.Left == 0 {
		if found {
			s.applyStatus(id, status)
		} else {
			s.log("processes of %s may still be running: %v", id, absent(err))
		}
		return orphanedRun{}, false
	}
	return orphanedRun{id, status, func() { s.fact(id, machine.Emptied{RunID: id}) }}, true
}

// killOrphanedRuns makes sure that nothing lives of runs whose shim is dead. It kills every
// process that has the task's marks in its environment. That cannot hit runs of the
// present shim, because these are started only when the earlier ones are recorded as
// over.
func (s *supervisor) killOrphanedRuns(ctx context.Context, gone []orphanedRun) error {
	if len(gone) == 0 {
		return nil
	}
	statuses := make([]shim.Status, 0, len(gone))
	for _, o := range gone {
		statuses = append(statuses, o.status)
	}
	if err := s.groups.killPaused(); err != nil {
		return err
	}
	if err := client.KillOrphans(ctx, s.Dir, s.launch.ID, statuses); err != nil {
		return err
	}
	for _, o := range gone {
		if err := s.groups.killOrphansOf(ctx, o.Process); err != nil {
			return err
		}
	}
	for _, o := range gone {
		o.after()
	}
	return nil
}

// tidy asks the shim to forget the runs whose end is recorded, and to kill runs that
// the journal does not know.
func (s *supervisor) tidy(g client.Greeting) {
	for _, r := range g.Runs {
		if s.pending[r.RunID] {
			continue
		}
		run, known := s.machine.Run(r.RunID)
		switch {
		case known && !run.Live() && run.Left == 0:
			s.shim.queue(client.Seen(r.RunID))
		case !known && r.State == shim.Ended:
			s.shim.queue(client.Seen(r.RunID))
		case !known:
			s.log("%s is running, but is not in the journal: it is killed", r.RunID)
			s.shim.queue(client.Kill(r.RunID))
		}
	}
}

// isDue reports whether an act that follows from the journal must still be performed.
func isDue(c *Config, act machine.Act) bool {
	switch a := act.(type) {
	case machine.Spawn: // not if there is a status: the shim may just be reading the run's spec, which must not be written again
		_, found, err := c.status(a.RunID)
		return !found && err == nil
	case machine.Stop:
		return isSignalDue(c, a.RunID, a.Signal)
	case machine.Signal:
		return isSignalDue(c, a.RunID, a.Signal)
	}
	return true
}

// isSignalDue reports whether a signal must still be sent. A signal that the status
// shows as delivered is not sent again: to many programs the second TERM means "now".
func isSignalDue(c *Config, id task.RunID, signal task.Signal) bool {
	s, found, err := c.status(id)
	if err != nil {
		c.log("%s may already have got its %s, and gets it now: %v", id, signal, err)
		return true
	}
	return found && !slices.Contains(s.Signals, signal.Number())
}
