package supervisor

import (
	"errors"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// record writes records to the journal and reports the task's new state.
func (s *supervisor) record(records ...machine.Record) error {
	err := s.journal.record(records...)
	if err == nil {
		s.reportState()
	}
	return err
}

// recordFacts writes the queued facts to the journal, and queues requests for the shim to
// forget finished runs. Facts are written one at a time, because each can change whether the
// next is legal. If the journal is full, the remaining facts stay queued and the result is
// false.
//
// A new supervisor reports the state only after recording everything it found. Otherwise a run
// that exited in the meantime would appear to have stayed up.
func (s *supervisor) recordFacts() (bool, error) {
	record := s.record
	if !s.attached {
		record = s.journal.record
		defer func() {
			if s.attached {
				s.reportState()
			}
		}()
	}
	for len(s.facts) > 0 {
		fact := s.facts[0]
		if err := s.machine.Validate(fact); err != nil && s.attached {
			s.logf("ignoring a duplicate or outdated record: %v", err)
			s.facts = s.facts[1:]
			continue
		}
		if ended, ok := fact.(machine.Ended); ok && s.machine.DiskFull() {
			ended.Tail = "" // the reserve has no room for the output of every process
			ended.StdoutTail = ""
			fact = ended
		}
		err := record(fact)
		if errors.Is(err, journal.ErrFull) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		s.facts = s.facts[1:]
		s.afterRecord(fact)
	}
	clear(s.pending)
	return true, nil
}

// afterRecord performs the follow-up work for a recorded fact.
func (s *supervisor) afterRecord(fact machine.Record) {
	s.evidence.collectAfter(fact)
	switch f := fact.(type) {
	case machine.Attached:
		s.attached = true
	case machine.Started:
		s.cgroups.niceAutogroup(f)
		s.starter.linkLogs(f.RunID)
		s.cgroups.limitStarted(f.Process)
		s.disk.noteStarted()
		s.strays.forget(f.Process)
	case machine.Unkillable:
		s.relist = true // see awaitsVictim
	case machine.Ended:
		if f.RunID == s.cgroups.oom.victim {
			s.relist = true // see awaitsVictim
		}
		s.hooks.cancel(f.RunID)
		s.starter.forget(f.RunID)
		if f.Orphans == 0 {
			s.shim.queue(client.Seen(f.RunID))
		}
		s.facts = append(s.facts, s.storage.checkLinks()...) // before the exit can finish the task
	case machine.OrphansExited:
		s.shim.queue(client.Seen(f.RunID))
	case machine.EvidenceCollected:
		s.evidence.prune(f.Process)
	}
}

// decide records decisions and dispatches their actions. If a start finds the disk full, the machine
// decides again without starts. The result is false if other decisions cannot be recorded either;
// the machine then repeats them later.
func (s *supervisor) decide(decisions []machine.Decision) (bool, error) {
	wasFull := s.machine.DiskFull()
	records := make([]machine.Record, len(decisions))
	for i, d := range decisions {
		records[i] = d.Record
	}
	err := s.record(records...)
	if errors.Is(err, journal.ErrFull) {
		return !wasFull, nil
	}
	if err != nil {
		return false, err
	}
	for _, d := range decisions {
		if d.Action != nil {
			s.dispatch(d.Action)
		}
	}
	return true, nil
}

// recordCheckResults records new health check results and collects evidence from unhealthy
// runs.
func (s *supervisor) recordCheckResults() error {
	for _, id := range s.checks.popDue() {
		r, ok := s.checks.pendingRecord(id)
		if !ok {
			continue
		}
		err := s.record(r)
		if errors.Is(err, journal.ErrFull) {
			continue
		}
		if err != nil {
			return err
		}
		s.checks.markRecorded(id)
		var facts []machine.Record
		switch {
		case r.State.Verdict != judge.Unhealthy:
		case s.machine.Unhealthy != nil:
			_, facts = s.evidence.collectUnhealthyTask()
		default:
			_, facts = s.evidence.collectUnhealthyRun(task.RunID{Process: id.Process, Run: r.Run})
		}
		s.facts = append(s.facts, facts...)
	}
	return nil
}

// recordUnkillable records unkillable processes immediately, because the loop is blocked. If
// the journal is missing or full, they are only logged.
func (s *supervisor) recordUnkillable(procs []machine.UnkillableProcess) error {
	if s.journal == nil {
		return nil
	}
	acceptsRecords := s.machine.TaskState != "" && !s.machine.TaskState.IsTerminal()
	if !acceptsRecords || s.machine.UnkillableEquals(procs) {
		return nil
	}
	err := s.record(machine.Unkillable{Processes: procs})
	if errors.Is(err, journal.ErrFull) {
		return nil
	}
	return err
}
