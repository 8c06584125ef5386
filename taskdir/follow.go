package taskdir

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/inotify"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// Change is an update delivered by Follow.
type Change struct {
	View    *View
	Entries []machine.Entry // entries since the previous Change; all entries in the first
	First   bool
}

// taskEvents are the inotify events in a task directory that may change a View: appends,
// replacements, and the closing of lock files, which also happens when their holders die.
const taskEvents = unix.IN_MODIFY | unix.IN_CREATE | unix.IN_MOVED_TO | unix.IN_MOVED_FROM | unix.IN_DELETE | unix.IN_CLOSE_WRITE

// followEvents are the events for which a follower watches the task directory.
const followEvents = taskEvents | unix.IN_DELETE_SELF | unix.IN_MOVE_SELF

// dirGoneEvents indicate that the watched directory itself was removed or moved.
const dirGoneEvents = unix.IN_DELETE_SELF | unix.IN_MOVE_SELF | unix.IN_UNMOUNT

// minReportInterval and maxReportInterval bound the time for which Follow batches the changes
// of an unfinished task. A busy task has thousands of changes per second.
const minReportInterval, maxReportInterval = 25 * time.Millisecond, 500 * time.Millisecond

// Follow calls fn with the current state of the task in dir, and again after each change, until
// fn returns false or an error, which Follow returns. It also returns the cause of ctx when ctx
// is done, and an error matching fs.ErrNotExist when the directory is removed. fn runs in the
// caller's goroutine.
//
// Changes in quick succession are batched. Each entry is delivered exactly once and in order,
// unless the journal is compacted twice between reads; the snapshot then stands in for the
// missed entries.
func Follow(ctx context.Context, dir task.Dir, fn func(Change) (more bool, err error)) error {
	watch, err := inotify.WatchDir(string(dir), followEvents)
	if err != nil {
		return fmt.Errorf("follow task %s: %w", filepath.Base(string(dir)), err)
	}
	f := &follower{taskReader: newTaskReader(dir), first: true, changed: true}
	more := true
	for more && err == nil {
		f.readEntries()
		if f.isReportDue(time.Now()) {
			more, err = f.reportChange(fn)
			continue
		}
		err = f.waitForChange(ctx, watch)
	}
	return errors.Join(err, f.close(), watch.Close())
}

// follower holds the state of a call to Follow, Tail or Lines.
type follower struct {
	*taskReader
	watch      *inotify.DirWatcher // nil unless logs are followed
	first      bool
	changed    bool // since the last report
	pending    []machine.Entry
	nextReport time.Time // earliest time of the next report
}

// newFollower returns a follower to which the watches of logs can be added.
func newFollower(dir task.Dir) (*follower, error) {
	w, err := inotify.WatchDir(string(dir), followEvents)
	if err != nil {
		return nil, fmt.Errorf("follow task %s: %w", filepath.Base(string(dir)), err)
	}
	return &follower{taskReader: newTaskReader(dir), watch: w}, nil
}

func (f *follower) close() error {
	f.taskReader.close()
	if f.watch == nil {
		return nil
	}
	return f.watch.Close()
}

// logEvents are the inotify events in a log directory that indicate new data, or that the directory is
// being deleted.
const logEvents = unix.IN_MODIFY | unix.IN_CREATE | unix.IN_MOVED_TO | unix.IN_DELETE

// openRunLog returns a reader of a run's log, and if watch is set, watches its directory. The error
// matches fs.ErrNotExist if there is no such directory.
func (f *follower) openRunLog(run task.RunID, stream Stream, watch bool) (*logFile, error) {
	l := &logFile{stream: stream}
	l.openDir = func() (*os.File, error) {
		d, err := safefile.OpenDir(string(f.dir), f.dir.Logs(run))
		if err != nil || !watch {
			return d, err
		}
		l.watch, err = f.watch.Add(fmt.Sprintf("/proc/self/fd/%d", d.Fd()), logEvents)
		if err != nil {
			return nil, errors.Join(err, d.Close())
		}
		return d, nil
	}
	var err error
	l.dir, err = l.openDir()
	if err != nil {
		return nil, err
	}
	return l, nil
}

// readEntries reads new journal entries into pending.
func (f *follower) readEntries() {
	f.readErr = f.read(func(e machine.Entry) { f.pending = append(f.pending, e) })
}

// isReportDue reports whether to call the callback now. The end of a task is reported
// immediately.
func (f *follower) isReportDue(now time.Time) bool {
	return f.changed && (f.machine.TaskState.IsTerminal() || !now.Before(f.nextReport))
}

func (f *follower) reportChange(fn func(Change) (bool, error)) (more bool, err error) {
	start := time.Now()
	holders, holdersErr := ReadLockHolders(f.dir)
	f.readEntries()
	c := Change{View: f.view(holders, holdersErr), Entries: f.pending, First: f.first}
	if f.reader == nil && errors.Is(checkDir(f.dir), fs.ErrNotExist) {
		return false, f.removedError()
	}
	f.first = false
	f.changed = false
	f.pending = nil
	more, err = fn(c)
	// Building the View of a large task is expensive. Spend at most a tenth of the time on it.
	f.nextReport = start.Add(min(max(minReportInterval, 10*time.Since(start)), maxReportInterval))
	return more, err
}

// waitForChange waits for a relevant event, or until a pending change may be reported.
func (f *follower) waitForChange(ctx context.Context, watch *inotify.DirWatcher) error {
	if IsShortage(f.launchErr) || IsShortage(f.readErr) {
		return f.waitToReadAgain(ctx)
	}
	for {
		var until time.Time
		if f.changed {
			until = f.nextReport
		}
		events, err := watch.Wait(ctx, until)
		if err != nil {
			return err
		}
		if len(events) == 0 {
			return nil
		}
		relevant := false
		for _, e := range events {
			if e.Mask&dirGoneEvents != 0 {
				return f.removedError()
			}
			relevant = f.handleEvent(e) || relevant
		}
		if relevant {
			f.changed = true
			return nil
		}
	}
}

// waitToReadAgain prepares another attempt after a shortage has failed a read. No event announces the
// end of a shortage, and the task may have finished meanwhile.
func (f *follower) waitToReadAgain(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(maxReportInterval):
	}
	f.loadLaunch()
	f.changed = true
	return nil
}

// waitForLogs waits until a watched log whose name starts with prefix may have new data. If the directory
// of a live run's log is missing, set poll: no event announces that the shim has created it again.
func (f *follower) waitForLogs(ctx context.Context, prefix string, poll bool) error {
	var deadline time.Time
	if poll {
		deadline = time.Now().Add(maxReportInterval)
	}
	for {
		events, err := f.watch.Wait(ctx, deadline)
		if err != nil {
			return err
		}
		more := len(events) == 0
		for _, e := range events {
			switch {
			case f.watch.IsAdded(e):
				more = more || strings.HasPrefix(e.Name, prefix) || e.Mask&unix.IN_DELETE != 0
			case e.Mask&dirGoneEvents != 0:
				return f.removedError()
			default:
				more = f.handleEvent(e) || more
			}
		}
		if more {
			return nil
		}
	}
}

// handleEvent processes an inotify event and reports whether it may change the View.
func (f *follower) handleEvent(e inotify.Event) bool {
	if e.Mask&unix.IN_Q_OVERFLOW != 0 {
		f.reloadLaunchIfChanged()
		return true
	}
	switch filepath.Join(string(f.dir), e.Name) {
	case f.dir.TaskJSON():
		f.reloadLaunchIfChanged()
		return true
	case f.dir.Journal(), f.dir.SupervisorFailing(), f.dir.AgentDisconnected(), f.dir.Shutdown(), f.dir.ShimSock(), f.dir.ControlSock():
		return true
	case f.dir.Lock(), f.dir.ShimLock():
		return e.Mask&(unix.IN_CLOSE_WRITE|unix.IN_CREATE) != 0
	}
	return false
}

// reloadLaunchIfChanged starts over if task.json has other content than before. An event alone does not
// show that, and starting over would repeat a whole journal, or skip the unread end of a replaced one.
func (f *follower) reloadLaunchIfChanged() {
	var current digest // as launchDigest, zero if the file is unreadable
	if data, err := readLaunchFile(f.dir); err == nil {
		current = current.add(data)
	}
	if current != f.launchDigest {
		f.loadLaunch()
	}
}

func (f *follower) removedError() error {
	return fmt.Errorf("follow task %s: task directory was removed: %w", filepath.Base(string(f.dir)), fs.ErrNotExist)
}
