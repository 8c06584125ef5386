package observer

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"

	"github.com/dewarhq/dewar/internal/taskdir"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// foldLost folds the end of a task whose container is over, if no program has written that end down. No
// supervisor continues such a task, and the agent kills the processes that are left in the
// container. The task is lost, unless another end was already decided, or its end was asked for.
func (f *fold) foldLost(asked *taskdir.EndRequest) error {
	kill := machine.KillAsked{Lose: true, By: "the agent", Reason: "its container has ended, and its end was not recorded"}
	if asked != nil {
		kill = machine.KillAsked{By: asked.By, Reason: asked.Reason}
	}
	at := f.lastWritten()
	var next []machine.Record
	for _, run := range f.machine.Live() {
		e := f.unrecordedExit(run)
		if e.At.Wall > at.Wall {
			at = e.At
		}
		next = append(next, f.machine.Judge(at, e))
	}
	for next = append(next, kill); !f.machine.Phase().Over(); {
		for _, r := range next {
			if err := f.machine.Apply(at, r); err != nil {
				return fmt.Errorf("its container has ended, but not its journal: %w", err)
			}
		}
		next = f.machine.End(machine.Instant{Boot: math.MaxInt64}) // all time to end is up: nothing is started
	}
	return nil
}

// unrecordedExit returns the end of a run that no supervisor has recorded, as far as the shim wrote it
// down.
func (f *fold) unrecordedExit(run task.RunID) machine.Exit {
	e := machine.Exit{RunID: run}
	s, err := client.ReadStatus(f.dir, run)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		e.Lost = "its container has ended, and it was not started"
	case err != nil:
		e.Lost = "its container has ended, and how it ended cannot be read: " + err.Error()
	case s.State != shim.Ended:
		e.Lost = "its container has ended, and it left no result"
	case s.Error != "":
		e.Error = s.Error
	case s.Signal >= 0:
		e.Signal, e.Core = s.Signal, s.Core
	default:
		e.Exit = &s.Exit
	}
	if err == nil && s.State == shim.Ended {
		e.Signals, e.Tail = s.Signals, s.Tail
		e.At = machine.Instant{Boot: s.EndedBoot, Wall: s.EndedWall}
	}
	return e
}

// lastWritten returns the time at which the journal was last written.
func (f *fold) lastWritten() machine.Instant {
	at := Now()
	if info, err := os.Lstat(f.dir.Journal()); err == nil {
		ago := at.Wall - info.ModTime().UnixNano()
		at.Wall, at.Boot = at.Wall-ago, max(1, at.Boot-ago) // that may have been in an earlier boot
	}
	return at
}
