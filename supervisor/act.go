package supervisor

import (
	"context"
	"time"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// queue performs an act, or holds it back until evidence has been gathered.
func (s *supervisor) queue(act machine.Act) {
	held, facts := s.evidence.holdBack(act)
	s.facts = append(s.facts, facts...)
	if !held {
		s.perform(act)
	}
}

// perform performs an act. What it asks of the shim is queued for the next send.
func (s *supervisor) perform(act machine.Act) {
	switch a := act.(type) {
	case machine.Spawn:
		s.start(a.RunID)
	case machine.Call:
		s.facts = append(s.facts, s.hooks.call(a)...)
	case machine.PreStop:
		s.facts = append(s.facts, s.hooks.preStop(a)...)
	case machine.Stop:
		s.hooks.close(a.RunID)
		s.hooks.tellReason(a.RunID)
		s.signal(a.RunID, a.Signal, a.To, s.stopUntil(a.RunID))
	case machine.Signal:
		until := int64(0)
		if p := s.launch.processes[a.Process]; p != nil && p.StopSignal == a.Signal { // a user stops it
			until = now().Boot + int64(p.StopTimeout)
		}
		s.signal(a.RunID, a.Signal, a.To, until)
	case machine.Kill:
		s.hooks.close(a.RunID)
		if !s.endUnspawned(a.RunID) {
			s.shim.queue(client.Kill(a.RunID))
		}
	case machine.Clear:
		s.hooks.closeAll()
		s.cleanup.killPasta(s.until) // its ports are free when the task is over
		s.clearing = true
		s.facts = append(s.facts, s.evidence.abandon()...)
		s.shim.queue(client.Clear())
	case machine.End: // drive notices that the task is over
	}
}

// signal queues a signal to a run. until is the boot time at which the shim kills what
// is left of the run; 0 if the signal does not ask the run to stop.
func (s *supervisor) signal(id task.RunID, signal task.Signal, to task.StopTo, until int64) {
	if s.endUnspawned(id) {
		return
	}
	ask := client.Signal(id, signal.Number(), to)
	if until != 0 {
		ask = client.Stop(id, signal.Number(), to, until)
	}
	s.shim.queue(ask)
}

// stopUntil is the boot time at which the shim kills what is left of a stopped run.
// This is a safety net: a living supervisor gathers evidence at the end of
// stop_timeout, and then kills the run itself.
func (s *supervisor) stopUntil(id task.RunID) int64 {
	const margin = 5 * time.Second
	run, _ := s.machine.Run(id) // of one that is not known nothing is to stop
	stop := run.Stop
	if !run.Live() {
		stop = run.LeftStop
	}
	if stop == nil {
		return 0
	}
	return stop.By + int64(margin)
}

// endUnspawned reports whether a run still waits to be spawned. There is nothing to stop
// then, so endUnspawned records the end of the run.
func (s *supervisor) endUnspawned(id task.RunID) bool {
	if !s.starts.waiting[id] {
		return false
	}
	s.queueEnd(machine.Exit{RunID: id, Unspawned: true, At: now()})
	return true
}

// start starts a run, unless it has to wait.
func (s *supervisor) start(id task.RunID) {
	if s.stale[id] {
		s.relist = true // the comparison with the shim finds out what became of it
		return
	}
	s.endUnstartable(id, s.starts.begin(id))
}

// endUnstartable records the end of a run that can never be started; nil: it can.
func (s *supervisor) endUnstartable(id task.RunID, why error) {
	if why != nil {
		s.queueEnd(machine.Exit{RunID: id, Error: why.Error(), At: now()})
	}
}

// startWaiting starts the runs that had to wait. It skips runs with an unrecorded fact,
// because those were told to stop.
func (s *supervisor) startWaiting() {
	for _, id := range s.starts.takeWaiting() {
		if !s.pending[id] {
			s.start(id)
		}
	}
}

// answered handles the shim's answer to a request; refused is nil if it was done.
func (s *supervisor) answered(r client.Request, refused *client.Refused) error {
	switch {
	case refused == nil && r.Kind == shim.AskKill: // the shim has recorded the KILL, so the run's end is known to be our doing
		s.groups.killRun(r.Run.Process)
	case refused == nil && r.Kind == shim.AskClear:
		if !s.groups.empty("") {
			s.groups.kill("")
		}
	case refused == nil:
	case r.Kind == shim.AskSpawn:
		s.endUnstartable(r.Run, s.starts.refused(r.Run, refused.Sentence))
	case r.Kind == shim.AskClear:
		return refused
	case r.Kind == shim.AskSeen:
		s.log("the shim still holds the data of an ended run: %v", refused)
	default:
		s.log("the shim's runs differ from the journal's: %v", refused)
		s.relist = true
	}
	return nil
}

// end finishes a task that is over and of which nothing lives: it waits for
// Callbacks.AwaitAcknowledged, then lets the shim exit.
func (s *supervisor) end(ctx context.Context) error {
	if err := restoreTask(&s.Config, &s.launch); err != nil {
		s.log("task.json stays damaged: %v", err)
	}
	if err := s.journal.restore(); err != nil {
		s.log("the journal stays damaged: %v", err)
	}
	if err := s.journal.Release(); err != nil {
		s.log("%v", err)
	}
	return s.cleanup.end(ctx, s.answer)
}
