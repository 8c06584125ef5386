package taskdir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/dewarhq/dewar/task"
)

// TailOptions selects what Tail writes. The zero value selects the entire stdout of the latest
// run of a task's only process.
type TailOptions struct {
	Process string
	Run     *int   // if nil, the latest run and, with Follow, all later ones
	Stream  Stream // defaults to Stdout
	Last    *int   // write only this many existing lines, from the newest file; nil for all
	Follow  bool
	// OnRunStart, if not nil, is called at the start of each run's log.
	OnRunStart func(task.RunID) error
	// OnLoss is as in LinesOptions.
	OnLoss func(*LossError)
}

// Tail writes the log of a run to w. With Follow, it continues until the selected run has ended
// or the process will not run again. When ctx is done, it returns the cause. Tail follows log
// rotation.
func Tail(ctx context.Context, dir task.Dir, o TailOptions, w io.Writer) error {
	if o.Stream == "" {
		o.Stream = Stdout
	}
	f, err := newFollower(dir)
	if err != nil {
		return err
	}
	t := &tailer{follower: f, TailOptions: o, out: w}
	err = t.run(ctx)
	return errors.Join(err, t.closeLog(), f.close())
}

// tailer holds the state of a call to Tail.
type tailer struct {
	*follower
	TailOptions
	out         io.Writer
	name        string      // the selected process
	runID       *task.RunID // the run whose log is being read
	log         *logFile    // nil until the log exists
	started     bool        // the log of at least one run has been opened
	live        bool        // the run had not ended when it was last read
	ignoreDrops bool        // see lineSource
}

func (t *tailer) run(ctx context.Context) error {
	for {
		// Read the journal before the log: a run that the journal shows as ended has already
		// written its whole log.
		t.readEntries()
		t.pending = nil
		done, err := t.step()
		if err != nil || done {
			return err
		}
		if !t.Follow {
			return t.noLogError()
		}
		if err := t.waitForLogs(ctx, string(t.Stream), t.live && (t.log == nil || t.log.emptied)); err != nil {
			return err
		}
	}
}

// step copies the available output, run by run, and reports whether it is complete.
func (t *tailer) step() (done bool, err error) {
	p, err := t.process()
	if err != nil {
		return false, err
	}
	if t.runID == nil {
		t.runID, err = t.selectRun(p)
		if t.runID == nil {
			return t.Follow && p.final, err
		}
	}
	for {
		ended := p.hasEnded(t.runID.Run)
		t.live = !ended
		if err := t.copyLog(); err != nil {
			return false, err
		}
		if !t.Follow {
			return t.log != nil && t.log.file != nil, nil
		}
		if !ended {
			return false, nil
		}
		next := p.nextRun(t.runID.Run)
		if t.Run != nil || next == nil {
			return t.Run != nil || p.final, nil
		}
		if err := t.closeLog(); err != nil {
			return false, err
		}
		t.runID = next
	}
}

// copyLog writes the new data in the current log.
func (t *tailer) copyLog() error {
	if t.log == nil {
		l, err := t.openRunLog(*t.runID, t.Stream, t.Follow)
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		if err := t.startLog(l); err != nil {
			return err
		}
	}
	return t.log.copyTo(t.out)
}

func (t *tailer) startLog(l *logFile) error {
	t.log = l
	last := -1
	if !t.started && t.Last != nil {
		last = *t.Last
	}
	t.ignoreDrops = last >= 0 && hasDropped(t.dir, *t.runID)
	t.started = true
	if err := l.openTail(last); err != nil {
		return err
	}
	if t.OnRunStart != nil {
		return t.OnRunStart(*t.runID)
	}
	return nil
}

// closeLog closes the current log, and reports if the shim has dropped a part of it.
func (t *tailer) closeLog() error {
	l := t.log
	if l == nil {
		return nil
	}
	t.log = nil
	if t.OnLoss != nil && !t.ignoreDrops && hasDropped(t.dir, *t.runID) {
		t.OnLoss(&LossError{RunID: *t.runID, Dropped: true})
	}
	return errors.Join(t.watch.Remove(l.watch), l.close())
}

// noLogError returns an error that explains why there was no log to write. It returns nil
// for a run that is still starting: its log is about to be created, and counts as empty.
func (t *tailer) noLogError() error {
	switch p, err := t.process(); {
	case err != nil:
		return err
	case t.runID == nil:
		return fmt.Errorf("process %s has not run yet", task.Quote(p.name))
	case p.isStarting(t.runID.Run):
		return nil
	default:
		return fmt.Errorf("no %s log for %s", t.Stream, t.runID)
	}
}
