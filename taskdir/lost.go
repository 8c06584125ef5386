package taskdir

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"time"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
	"github.com/dewarhq/dewar/task/logscan"
	"github.com/dewarhq/dewar/task/mask"
)

// foldLost synthesizes the end of a task whose container exited before the end was recorded. No
// supervisor will resume such a task; see View.Orphan for its remaining processes. The task
// becomes lost unless its outcome was already decided or a stop was requested.
func (r *taskReader) foldLost(request *StopRequest) error {
	kill := machine.KillRequested{Lose: true, By: "the agent", Reason: "the container exited before the task's result was recorded"}
	if request != nil {
		kill = machine.KillRequested{By: request.By, Reason: request.Reason}
	}
	kill.Cause.Kind = health.KillOnRequest
	at := r.containerExit()
	var next []machine.Record
	for _, run := range r.machine.Live() {
		e := r.unrecordedExit(run)
		if e.At.Wall > at.Wall {
			at = e.At
		}
		next = append(next, r.machine.ExitRecord(at, e))
	}
	for next = append(next, kill); !r.machine.TaskState.IsTerminal(); {
		for _, record := range next {
			if err := r.machine.Apply(at, record); err != nil {
				return fmt.Errorf("complete the journal of an exited container: %w", err)
			}
		}
		next = r.machine.FinishRecords(machine.Instant{Boot: math.MaxInt64}) // every deadline has passed, so nothing is started
	}
	return nil
}

// unrecordedExit returns the exit of a run that no supervisor recorded, based on the shim's
// status file.
func (r *taskReader) unrecordedExit(run task.RunID) machine.Exit {
	e := machine.Exit{RunID: run}
	s, err := client.ReadStatus(r.dir, run)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		e.Lost = "the container exited before the process started"
	case err != nil:
		e.Lost = "the container exited and the exit status is unreadable: " + err.Error()
	case s.State != protocol.Ended:
		e.Lost = "the container exited before an exit status was recorded"
	case s.Error != "":
		e.Error = s.Error
	case s.Signal >= 0:
		e.Signal, e.Core = s.Signal, s.Core
	default:
		e.Exit = &s.Exit
	}
	if err == nil && s.State == protocol.Ended {
		e.Signals = s.Signals
		known := logscan.Run{Secrets: mask.New(client.KnownSecrets(r.dir, 0, run))} // the shim is gone
		stderr := logscan.Log{End: logscan.SplitLines(s.Tail, time.Unix(0, s.EndedWall)), IsCut: len(s.Tail) == protocol.MaxTail}
		e.Tail = logscan.QuoteRun(known, stderr)[0].Stored()
		e.At = machine.Instant{Boot: s.EndedBoot, Wall: s.EndedWall}
	}
	return e
}

// containerExit estimates when the container exited. The agent touches its directory at that time,
// for garbage collection. Until it has, the result is the latest sign of life.
func (r *taskReader) containerExit() machine.Instant {
	now := Now()
	var wall int64
	for _, path := range []string{r.dir.Journal(), string(r.dir)} {
		if info, err := os.Lstat(path); err == nil {
			wall = max(wall, info.ModTime().UnixNano())
		}
	}
	if wall == 0 {
		return now
	}
	return machine.Instant{Wall: wall, Boot: max(1, now.Boot-(now.Wall-wall))} // possibly during an earlier boot
}
