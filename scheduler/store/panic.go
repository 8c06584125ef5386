package store

import (
	"fmt"
	"runtime/debug"

	"github.com/dewarhq/dewar/scheduler/fsm"
)

// PanicError reports that applying an event panicked. The event is already in the log, so it
// is likely to stop every node at every start. Recover writes a backup without it.
type PanicError struct {
	Index    uint64 // of the log entry
	Position int    // of the event in the entry, from 1
	Events   int    // number of events in the entry

	Event fsm.Event
	Job   fsm.Key   // the job that Event refers to; "" if there is none
	Timer *fsm.Task // if not nil, Event only triggered this task's timer, which panicked

	Value any // the argument of panic
	Stack []byte
}

func (e *PanicError) Error() string {
	location := e.Describe()
	if e.Timer != nil {
		location = fmt.Sprintf("the timer of task %s of job %s, triggered by %s", e.Timer.ID, e.Timer.Job, location)
	}
	return fmt.Sprintf("panic in %s: %v", location, e.Value)
}

// Describe names the event without quoting its content, which may include secrets.
func (e *PanicError) Describe() string {
	details := fmt.Sprintf("%q", e.Event.Kind())
	if e.Job != "" {
		details += ", job " + string(e.Job)
	}
	if e.Event.By != "" {
		details += fmt.Sprintf(", by %q", e.Event.By)
	}
	return fmt.Sprintf("log entry %d, event %d of %d (%s)", e.Index, e.Position, e.Events, details)
}

// applyFunc is fsm.State.Apply, or a wrapper of it.
type applyFunc = func(*fsm.State, fsm.Event) fsm.Outcome

// tryApply applies an event, and returns a panic as an error without its position in the log.
// After a panic the state is inconsistent, and must be discarded.
func tryApply(apply applyFunc, s *fsm.State, e fsm.Event) (_ fsm.Outcome, err *PanicError) {
	defer func() {
		if value := recover(); value != nil {
			err = &PanicError{Event: e, Job: s.JobOf(&e), Timer: s.FiringTimer(), Value: value, Stack: debug.Stack()}
		}
	}()
	return apply(s, e), nil
}

// Replayed reports whether a log entry was already in the log when the store was opened. Such
// an entry is applied before this node leads, so its result does not depend on leadership.
func (s *Store) Replayed(index uint64) bool { return index <= s.indexAtOpen }
