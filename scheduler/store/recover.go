package store

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// Recovery is the state of a stopped node without the events and timers that panic.
//
// A running node never skips such an event: another version may apply it without a panic, so the nodes
// would diverge.
type Recovery struct {
	State *fsm.State
	Index uint64 // of the last log entry

	Skipped  []*PanicError // events that were left out
	Canceled []*PanicError // timers that were canceled; Index is 0 if no event had triggered one yet
	Later    int           // number of events that were kept after the first panic

	// UnknownLaunches is the number of tasks that were launched after the first skipped event,
	// and that State lacks because task IDs depend on earlier events. It is 0 unless a leader
	// has applied that event without a panic, for example with another version.
	UnknownLaunches int

	// Upcoming, if not nil, is a panic that is expected soon after a restore, and that
	// canceling a timer does not prevent.
	Upcoming *PanicError

	cursor uint64
}

const (
	// checkpointInterval is the maximum number of events that are applied again after a panic.
	checkpointInterval = 10_000
	// timerHorizon is how far into the future Recover tries timers.
	timerHorizon = time.Hour
)

// Recover replays the log in the directory of a stopped node, without changing the directory.
// An event that panics is left out, and has no effect at all. If a timer that it triggers
// panics, the timer is canceled instead, because every later event would trigger it again.
// The jobs in withoutJobs are removed from the result.
func Recover(dir string, withoutJobs []fsm.Key) (*Recovery, error) {
	return recoverState(dir, withoutJobs, applyEvent)
}

func recoverState(dir string, withoutJobs []fsm.Key, apply applyFunc) (*Recovery, error) {
	node, err := openOffline(dir)
	if err != nil {
		return nil, err
	}
	defer node.log.Close()
	r := &replayer{apply: apply}
	fsm := newStateMachine(&Config{apply: r.applyOrSkip, Log: slog.New(slog.DiscardHandler)}, func(error) {})
	if err := catchPanic(func() error { return node.replay(fsm, r.beginEntry) }); err != nil {
		return nil, err
	}
	if fsm.current.index == 0 {
		return nil, node.readError(errors.New("the log is empty"))
	}
	r.State = fsm.current.state
	r.Index = fsm.current.index
	r.cursor = fsm.current.recent.last
	for _, key := range withoutJobs {
		if fsm.current.state.Jobs[key] == nil {
			return nil, fmt.Errorf("job %s does not exist in %s", task.Quote(string(key)), dir)
		}
		r.State = r.State.WithoutJob(key)
	}
	r.cancelUpcomingTimers(time.Now())
	return &r.Recovery, nil
}

// WriteBackup writes the state as a backup. It fails if Restore would reject the state.
func (r *Recovery) WriteBackup(w io.Writer) error {
	var reader snapshotReader
	err := snapshotState{state: r.State, recent: eventBuffer{last: r.cursor}}.write(io.MultiWriter(w, &reader), false)
	if err == nil {
		_, err = reader.finish()
	}
	return err
}

// replayer applies events, and undoes those that panic.
type replayer struct {
	Recovery
	apply applyFunc

	current    *fsm.State  // the state that events are applied to; a restore in the log replaces it
	checkpoint *fsm.State  // an earlier copy of current
	applied    []fsm.Event // the events since checkpoint

	log      *raft.Log // the entry that is being applied
	position int       // of the current event in it, from 1
}

func (r *replayer) beginEntry(log *raft.Log) { r.log, r.position = log, 0 }

// applyOrSkip is the applyFunc of a replay. It does not panic.
func (r *replayer) applyOrSkip(s *fsm.State, e fsm.Event) fsm.Outcome {
	if s != r.current || len(r.applied) == checkpointInterval {
		r.current, r.checkpoint, r.applied = s, s.Copy(), nil
	}
	r.position++
	for {
		outcome, panicked := tryApply(r.apply, s, e)
		if panicked == nil {
			r.applied = append(r.applied, e)
			r.count(&e, outcome.Rejection)
			return outcome
		}
		entry, _ := decodeEntry(r.log.Data) // cannot fail: e comes from it
		panicked.Index = r.log.Index
		panicked.Position = r.position
		panicked.Events = len(entry.Events)
		r.rollBack()
		if panicked.Timer == nil || !r.checkpoint.CancelTimer(panicked.Timer.ID, e.At) {
			r.Skipped = append(r.Skipped, panicked)
			*s = *r.checkpoint.Copy()
			return fsm.Outcome{Rejection: &fsm.RejectedError{Kind: fsm.Invalid, Message: panicked.Error()}}
		}
		r.Canceled = append(r.Canceled, panicked)
		*s = *r.checkpoint.Copy()
	}
}

// count updates the totals for an event that did not panic.
func (r *replayer) count(e *fsm.Event, refusal *fsm.RejectedError) {
	switch {
	case refusal == nil && len(r.Skipped)+len(r.Canceled) > 0:
		r.Later++
	case refusal != nil && refusal.Kind == fsm.Missing && e.Assigned != nil && len(r.Skipped) > 0:
		r.UnknownLaunches++
	}
}

// rollBack advances the checkpoint to just before the current event.
func (r *replayer) rollBack() {
	for _, e := range r.applied {
		r.apply(r.checkpoint, e)
	}
	r.applied = nil
}

// cancelUpcomingTimers cancels the timers that would panic soon after a restore. The log ends
// at the first timer that panics, but other tasks of the same job often have one, too.
func (r *replayer) cancelUpcomingTimers(now time.Time) {
	if r.State.Now.After(now) {
		now = r.State.Now
	}
	wake := fsm.Event{At: now.Add(timerHorizon), Woken: &fsm.Woken{}}
	for {
		_, panicked := tryApply(r.apply, r.State.Copy(), wake)
		if panicked == nil {
			return
		}
		if panicked.Timer == nil || !r.State.CancelTimer(panicked.Timer.ID, wake.At) {
			r.Upcoming = panicked
			return
		}
		r.Canceled = append(r.Canceled, panicked)
	}
}
