package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// fact queues records about a run, to be written into the journal.
func (s *supervisor) fact(id task.RunID, facts ...machine.Record) {
	s.facts = append(s.facts, facts...)
	s.pending[id] = true
}

// queueEnd queues the record of a run's end.
func (s *supervisor) queueEnd(e machine.Exit) {
	s.fact(e.RunID, s.machine.Judge(now(), e))
}

// readRunStatus reads the status of a run after a notification from the shim.
func (s *supervisor) readRunStatus(id task.RunID) {
	status, err := client.ReadStatus(s.Dir, id)
	if err != nil {
		s.relist = true // what this means depends on whether the shim knows the run
		return
	}
	s.applyStatus(id, status)
}

// applyStatus queues records of what a status says and the machine does not know yet.
func (s *supervisor) applyStatus(id task.RunID, status shim.Status) {
	run, known := s.machine.Run(id)
	switch {
	case s.pending[id]:
		s.relist = true // the queued records may be older than this status
	case !known:
	case run.Live():
		s.applyLiveStatus(id, run, status)
	case run.Left > 0 && status.Left == 0 && s.groups.empty(id.Process):
		s.fact(id, machine.Emptied{RunID: id})
	}
}

// applyLiveStatus is applyStatus for a run that still lives as far as the machine knows.
func (s *supervisor) applyLiveStatus(id task.RunID, run machine.Run, status shim.Status) {
	if run.State == machine.Forked && status.StartedBoot != 0 {
		at := machine.Instant{Boot: status.StartedBoot, Wall: status.StartedWall}
		s.fact(id, machine.Started{RunID: id, Pid: status.Pid, Start: int64(status.Start), At: at})
	}
	if status.Ready && run.Ready == (machine.Instant{}) && status.StartedBoot != 0 {
		s.fact(id, machine.Ready{RunID: id})
	}
	if status.Extended > run.Extended && status.State == shim.Running {
		s.fact(id, machine.Extended{RunID: id, By: status.Extended})
	}
	if status.State == shim.Ended {
		e := s.exit(id, status)
		s.oomKilled(s.groups.oom.explain(&e, &status))
		if e.Left == 0 {
			e.Left = s.groups.lingering(id.Process)
		}
		ended := s.machine.Judge(now(), e)
		if ended.State == machine.RunFailed && e.Error == "" && !s.machine.Full() {
			ended.Tail = s.launch.tail(id, status)
		}
		if ended.State == machine.RunFailed {
			s.launch.adviseCwd(&ended)
		}
		s.fact(id, ended)
	}
}

// exit translates a final status into the end of a run.
func (s *supervisor) exit(id task.RunID, status shim.Status) machine.Exit {
	e := machine.Exit{
		RunID:   id,
		Signals: status.Signals,
		At:      machine.Instant{Boot: status.EndedBoot, Wall: status.EndedWall},
		Rusage:  machine.Rusage{User: status.UTime, System: status.STime, MaxRSS: status.MaxRSS},
		Left:    status.Left,
	}
	why := status.Error
	if why == "" {
		why, e.Lost = s.launch.unstarted(id)
	}
	switch {
	case e.Lost != "":
	case why != "" && len(status.Signals) > 0: // most likely the signal kept it from starting
		e.Unspawned = true
	case status.Error != "" && saysNoRoom(status.Error):
		e.Lost = "there was no room to start it: " + brief(status.Error)
		s.starts.becomeFull(errors.New(status.Error))
	case why != "":
		e.Error = brief(why)
	case status.Signal >= 0:
		e.Signal, e.Core = status.Signal, status.Core
	default:
		e.Exit = &status.Exit
	}
	return e
}

// brief shortens a sentence that may contain a command's name of any length.
func brief(sentence string) string {
	const most = 1 << 10
	sentence = strings.ToValidUTF8(sentence, "\ufffd")
	if len(sentence) <= most {
		return sentence
	}
	head, tail := sentence[:most/2], sentence[len(sentence)-most/2:]
	return strings.ToValidUTF8(head, "") + "…" + strings.ToValidUTF8(tail, "")
}

// lost queues the record that the end of a run is unknown. It must be called only when
// nothing of the run lives any more.
func (s *supervisor) lost(id task.RunID, format string, args ...any) {
	s.queueEnd(machine.Exit{RunID: id, Lost: fmt.Sprintf(format, args...), At: now()})
}

// status reads the status of a run; found is false if there is none.
func (c *Config) status(id task.RunID) (s shim.Status, found bool, err error) {
	s, err = client.ReadStatus(c.Dir, id)
	if errors.Is(err, fs.ErrNotExist) {
		return s, false, nil
	}
	return s, err == nil, err
}

// oomKilled queues the records of runs that have lost a process to an OOM kill.
func (s *supervisor) oomKilled(runs []machine.OOMKilled) {
	for _, r := range runs {
		s.fact(r.RunID, r)
	}
}

// groupKilled handles a report about killing a control group.
func (s *supervisor) groupKilled(k groupKill) {
	s.facts = append(s.facts, s.groups.killed(k)...)
	if !k.over() {
		return
	}
	for _, process := range k.leaves {
		s.noteEmpty(process)
	}
	if k.process == "" && s.awaitingEmpty {
		s.awaitingEmpty, s.cleared, s.relist = false, s.clearing, true
	}
	if !s.machine.Full() {
		s.startWaiting()
	}
}

// noteEmpty queues the record that nothing is left of a process' ended runs, if the
// shim knows of nothing either.
func (s *supervisor) noteEmpty(process string) {
	for _, id := range s.machine.Orphans() {
		if id.Process != process {
			continue
		}
		if status, found, err := s.status(id); err == nil && found && status.Left == 0 && !s.pending[id] {
			s.fact(id, machine.Emptied{RunID: id})
		} else {
			s.relist = true
		}
	}
}
