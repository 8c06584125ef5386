package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// queueFacts queues records about a run for the journal.
func (s *supervisor) queueFacts(id task.RunID, facts ...machine.Record) {
	s.facts = append(s.facts, facts...)
	s.pending[id] = true
}

// queueExit queues the record of a run's exit.
func (s *supervisor) queueExit(e machine.Exit) {
	s.queueFacts(e.RunID, s.machine.ExitRecord(now(), e))
}

// readRunStatus reads the status of a run after a notification from the shim.
func (s *supervisor) readRunStatus(id task.RunID) {
	status, err := client.ReadStatus(s.Dir, id)
	if err != nil {
		s.relist = true // the meaning depends on whether the shim knows the run
		return
	}
	s.applyStatus(id, status)
}

// applyStatus queues records for the changes in status that the machine has not seen yet.
func (s *supervisor) applyStatus(id task.RunID, status protocol.Status) {
	run, known := s.machine.Run(id)
	switch {
	case s.pending[id]:
		s.relist = true // the queued records may be older than this status
	case !known:
	case run.Live():
		s.applyLiveStatus(id, run, status)
	case run.Orphans > 0 && status.Orphans == 0 && s.cgroups.isEmpty(id.Process):
		s.queueEmptied(id.Process) // other runs may have waited for the shared leaf to empty
	}
}

// applyLiveStatus is applyStatus for a run that the machine considers live.
func (s *supervisor) applyLiveStatus(id task.RunID, run machine.Run, status protocol.Status) {
	if run.State == machine.Forked && status.StartedBoot != 0 {
		at := machine.Instant{Boot: status.StartedBoot, Wall: status.StartedWall}
		s.queueFacts(id, machine.Started{RunID: id, Pid: status.Pid, Start: int64(status.Start), At: at})
	}
	if status.Ready && run.Ready == (machine.Instant{}) && status.StartedBoot != 0 {
		s.queueFacts(id, machine.Ready{RunID: id})
	}
	if status.Extended > run.Extended && status.State == protocol.Running {
		s.queueFacts(id, machine.Extended{RunID: id, Deadline: status.Extended})
	}
	if status.State == protocol.Ended && !s.cgroups.oom.awaitsVictim(id) {
		e := s.exitFromStatus(id, status)
		s.queueOOMKills(s.cgroups.oom.handleExit(&e, &status))
		if e.Orphans == 0 {
			e.Orphans = s.cgroups.countEscaped(id.Process)
		}
		ended := s.machine.ExitRecord(now(), e)
		ended.Lingered = status.Lingered
		s.probers.keepSecrets(id)
		if ended.State == machine.RunFailed && e.Error == "" {
			if output, ok := s.launch.failedOutput(id, s.shim.greeting().ShimPid); ok {
				ended.Tail, ended.StdoutTail = output.tails(run, status)
			}
		}
		if ended.State == machine.RunFailed {
			s.launch.addCommandHint(&ended)
		}
		s.queueFacts(id, ended)
	}
}

// exitFromStatus converts a final status to a machine.Exit.
func (s *supervisor) exitFromStatus(id task.RunID, status protocol.Status) machine.Exit {
	e := machine.Exit{
		RunID:   id,
		Signals: status.Signals,
		At:      machine.Instant{Boot: status.EndedBoot, Wall: status.EndedWall},
		Rusage:  machine.Rusage{User: status.UTime, System: status.STime, MaxRSS: status.MaxRSS},
		Orphans: status.Orphans,
	}
	startErr := status.Error
	if startErr == "" {
		startErr, e.Lost = s.launch.setupFailure(id)
	}
	switch {
	case e.Lost != "":
	case startErr != "" && len(status.Signals) > 0: // the signal probably prevented the start
		e.Unspawned = true
	case status.Error != "" && protocol.IsNoSpaceError(status.Error):
		e.Lost = "cannot start because the disk is full: " + truncateMessage(status.Error)
		s.starter.markDiskFull(errors.New(status.Error))
	case startErr != "":
		e.Error = truncateMessage(startErr)
	case status.Signal >= 0:
		e.Signal = status.Signal
		e.Core = status.Core
	default:
		e.Exit = &status.Exit
	}
	return e
}

// truncateMessage shortens a message that may contain an arbitrarily long command name.
func truncateMessage(message string) string {
	return text.TruncateMiddle(strings.ToValidUTF8(message, "\ufffd"), 1<<10)
}

// queueLost queues a record that a run's result is unknown. The run must have no processes
// left.
func (s *supervisor) queueLost(id task.RunID, format string, args ...any) {
	s.queueExit(machine.Exit{RunID: id, Lost: fmt.Sprintf(format, args...), At: now()})
}

// readStatus reads the status of a run. found is false if there is none.
func (c *Config) readStatus(id task.RunID) (s protocol.Status, found bool, err error) {
	s, err = client.ReadStatus(c.Dir, id)
	if errors.Is(err, fs.ErrNotExist) {
		return s, false, nil
	}
	return s, err == nil, err
}

// queueOOMKills queues the records of runs that lost a process to the OOM killer.
func (s *supervisor) queueOOMKills(runs []machine.OOMKilled) {
	for _, r := range runs {
		s.queueFacts(r.RunID, r)
	}
}

// handleKillReport handles a progress report from a cgroup kill.
func (s *supervisor) handleKillReport(k killReport) {
	s.facts = append(s.facts, s.cgroups.handleKillReport(k)...)
	if !k.done() {
		return
	}
	for _, process := range k.leaves {
		s.queueEmptied(process)
	}
	if k.process == "" {
		s.handleCgroupCleared()
	}
	if !s.machine.DiskFull() {
		s.startDeferred()
	}
}

// queueEmptied records that a process's exited runs have no descendants left, provided that the
// shim agrees.
func (s *supervisor) queueEmptied(process string) {
	for _, id := range s.machine.Orphans() {
		if id.Process != process {
			continue
		}
		status, found, err := s.readStatus(id)
		shimAgrees := err == nil && found && status.Orphans == 0
		if shimAgrees && !s.pending[id] {
			s.queueFacts(id, machine.OrphansExited{RunID: id})
		} else {
			s.relist = true
		}
	}
}
