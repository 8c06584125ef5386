package supervisor

import (
	"errors"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// record writes records into the journal, and reports the new state of the task.
func (s *supervisor) record(space journal.Space, records ...machine.Record) error {
	err := s.journal.record(space, records...)
	if err == nil {
		s.inform()
	}
	return err
}

// recordFacts writes the queued facts into the journal, and queues requests to the shim
// to forget runs that are over. It writes them one by one, because a fact may be legal
// only after another one, or no longer. Facts for which there is no room stay queued,
// and the result is false.
func (s *supervisor) recordFacts() (bool, error) {
	for len(s.facts) > 0 {
		fact := s.facts[0]
		if err := s.machine.Legal(fact); err != nil && s.taken {
			s.log("a record that is known already, or too late, is ignored: %v", err)
			s.facts = s.facts[1:]
			continue
		}
		err := s.record(journal.Reserve, fact)
		if errors.Is(err, journal.ErrFull) {
			s.starts.becomeFull(err)
			return false, nil
		}
		if err != nil {
			return false, err
		}
		s.facts = s.facts[1:]
		s.recorded(fact)
	}
	clear(s.pending)
	return true, nil
}

// recorded does what follows from a recorded fact.
func (s *supervisor) recorded(fact machine.Record) {
	s.evidence.gatherAfter(fact)
	switch f := fact.(type) {
	case machine.TakenUp:
		s.taken = true
	case machine.Started:
		s.starts.linkLogs(f.RunID)
	case machine.Ended:
		s.hooks.close(f.RunID)
		s.starts.forget(f.RunID)
		if f.Left == 0 {
			s.shim.queue(client.Seen(f.RunID))
		}
	case machine.Emptied:
		s.shim.queue(client.Seen(f.RunID))
	case machine.Gathered:
		s.evidence.prune(f.Process)
	}
}

// decide records decisions and queues the acts that follow from them. Starts may not
// use the journal's reserve: if there is no other room, the machine is told that the
// disk is full, and decides again without them. The result is false if there is no room
// even in the reserve. The machine will then make the same decisions again.
func (s *supervisor) decide(decisions []machine.Decision) (bool, error) {
	space := journal.Ordinary
	if s.machine.Full() {
		space = journal.Reserve
	}
	records := make([]machine.Record, len(decisions))
	for i, d := range decisions {
		records[i] = d.Record
	}
	err := s.record(space, records...)
	if errors.Is(err, journal.ErrFull) {
		wasFull := s.machine.Full()
		s.starts.becomeFull(err)
		return !wasFull, nil
	}
	if err != nil {
		return false, err
	}
	for _, d := range decisions {
		if d.Act != nil {
			s.queue(d.Act)
		}
	}
	return true, nil
}

// recordAnswers records new answers of health checks, and gathers evidence of what is
// unhealthy.
func (s *supervisor) recordAnswers() error {
	for _, id := range s.checks.takeDue() {
		r, space, ok := s.checks.toRecord(id)
		if !ok {
			continue
		}
		err := s.record(space, r)
		if errors.Is(err, journal.ErrFull) {
			s.starts.becomeFull(err)
			continue
		}
		if err != nil {
			return err
		}
		s.checks.recorded(id)
		var facts []machine.Record
		switch {
		case r.State.Verdict != judge.Unhealthy:
		case s.machine.Sick != nil:
			_, facts = s.evidence.ofUnhealthyTask()
		default:
			_, facts = s.evidence.ofUnhealthyRun(task.RunID{Process: id.Process, Run: r.Run})
		}
		s.facts = append(s.facts, facts...)
	}
	return nil
}

// recordUndead records at once which processes do not die, because the loop does not
// run meanwhile. Without a journal, or room in it, the log has to do.
func (s *supervisor) recordUndead(undead []machine.Undead) error {
	if s.journal == nil || s.machine.Phase() == "" || s.machine.Phase().Over() || s.machine.Knows(undead) {
		return nil
	}
	err := s.record(journal.Reserve, machine.Unkillable{Processes: undead})
	if errors.Is(err, journal.ErrFull) {
		return nil
	}
	return err
}
