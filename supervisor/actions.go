package supervisor

import (
	"context"
	"time"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// dispatch performs an action, or defers it until evidence has been collected.
func (s *supervisor) dispatch(action machine.Action) {
	held, facts := s.evidence.deferAction(action)
	s.facts = append(s.facts, facts...)
	if !held {
		s.perform(action)
	}
}

// perform executes an action. Shim requests are queued for the next flush.
func (s *supervisor) perform(action machine.Action) {
	switch a := action.(type) {
	case machine.Spawn:
		s.start(a.RunID)
	case machine.Call:
		s.facts = append(s.facts, s.hooks.call(a)...)
	case machine.PreStop:
		s.facts = append(s.facts, s.hooks.preStop(a)...)
	case machine.Stop:
		s.hooks.cancel(a.RunID)
		s.hooks.writeStopReason(a.RunID)
		s.strays.beforeStop(a)
		s.signal(a.RunID, a.Signal, a.To, s.killDeadline(a.RunID))
	case machine.Signal:
		killAt := int64(0)
		if p := s.launch.processes[a.Process]; p != nil && p.StopSignal == a.Signal { // a user is stopping the process
			killAt = now().Boot + int64(p.StopTimeout)
		}
		s.signal(a.RunID, a.Signal, a.To, killAt)
	case machine.Kill:
		s.hooks.cancel(a.RunID)
		if !s.cancelDeferredStart(a.RunID) {
			s.shim.queue(client.Kill(a.RunID))
		}
	case machine.Clear:
		s.requestClear()
	case machine.End: // drive detects that the task has finished
	}
}

// pollStrays continues the stops, or the Clear, that are waiting for strays.
func (s *supervisor) pollStrays() {
	if s.machine.Clearing {
		s.perform(machine.Clear{})
		return
	}
	for _, id := range s.strays.poll(s.cgroups) {
		s.readRunStatus(id)
	}
}

// signal queues a signal for a run. killAt is the boot time at which the shim kills the run's
// remaining processes, or 0 if the signal is not a stop request.
func (s *supervisor) signal(id task.RunID, signal task.Signal, to task.StopTo, killAt int64) {
	if s.cancelDeferredStart(id) {
		return
	}
	req := client.Signal(id, signal.Number(), to)
	if killAt != 0 {
		req = client.Stop(id, signal.Number(), to, killAt)
	}
	s.shim.queue(req)
}

// killDeadline returns the boot time at which the shim kills the remaining processes of a
// stopped run. It is a fallback: normally the supervisor collects evidence when stop_timeout
// expires and then kills the run itself.
func (s *supervisor) killDeadline(id task.RunID) int64 {
	const margin = 5 * time.Second
	run, _ := s.machine.Run(id) // an unknown run has nothing to stop
	stop := run.Stop
	if !run.Live() {
		stop = run.OrphanStop
	}
	if stop == nil {
		return 0
	}
	return stop.Deadline + int64(margin)
}

// cancelDeferredStart records the exit of a run that is still waiting to be spawned, and
// reports whether it did. Such a run has nothing to stop.
func (s *supervisor) cancelDeferredStart(id task.RunID) bool {
	if !s.starter.deferred[id] {
		return false
	}
	s.queueExit(machine.Exit{RunID: id, Unspawned: true, At: now()})
	return true
}

// start starts a run or defers its start.
func (s *supervisor) start(id task.RunID) {
	if s.stale[id] {
		s.relist = true // reconciling with the shim determines its result
		return
	}
	s.recordStartError(id, s.starter.start(id))
}

// recordStartError queues the exit of a run that can never be started. It does nothing if err
// is nil.
func (s *supervisor) recordStartError(id task.RunID, err error) {
	if err != nil {
		s.queueExit(machine.Exit{RunID: id, Error: err.Error(), At: now()})
	}
}

// startDeferred starts the deferred runs. It skips runs with an unrecorded fact, because those
// have been stopped.
func (s *supervisor) startDeferred() {
	for _, id := range s.starter.popDeferred() {
		if !s.pending[id] {
			s.start(id)
		}
	}
}

// handleShimResponse handles the shim's response to a request. rejected is nil on success.
func (s *supervisor) handleShimResponse(r client.Request, rejected *client.RejectedError) error {
	switch {
	case rejected == nil && r.Kind == protocol.RequestKill: // the shim has recorded the KILL, so the exit is attributed to us
		s.cgroups.killRun(r.Run.Process)
	case rejected == nil && r.Kind == protocol.RequestClear:
		if !s.cgroups.isEmpty("") {
			s.cgroups.kill("")
		}
	case rejected == nil:
	case r.Kind == protocol.RequestSpawn:
		s.recordStartError(r.Run, s.starter.handleRejected(r.Run, rejected.Message))
	case r.Kind == protocol.RequestClear:
		return rejected
	case r.Kind == protocol.RequestSeen:
		s.logf("the shim still holds the data of an ended run: %v", rejected)
	default:
		s.logf("the shim's runs do not match the journal: %v", rejected)
		s.relist = true
	}
	return nil
}

// finish completes a finished task that has no processes left: it waits for
// Callbacks.AwaitAcknowledged, then lets the shim exit.
func (s *supervisor) finish(ctx context.Context) error {
	s.storage.release()
	if err := restoreTask(&s.Config, &s.launch); err != nil {
		s.logf("cannot repair task.json: %v", err)
	}
	if err := s.journal.restore(); err != nil {
		s.logf("cannot repair the journal: %v", err)
	}
	if err := s.journal.Release(); err != nil {
		s.logf("%v", err)
	}
	return s.cleanup.finish(ctx, s.handleRequest)
}
