package observer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/inotify"
	"github.com/dewarhq/dewar/internal/taskdir"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
)

// Change is what Follow reports.
type Change struct {
	View    *View
	Entries []machine.Entry // new entries since the last Change; in the first, all entries
	First   bool
}

// taskEvents are the events in a task's directory that may change a View: appends, replacements,
// and closed lock files, which are also closed when their owners die.
const taskEvents = unix.IN_MODIFY | unix.IN_CREATE | unix.IN_MOVED_TO | unix.IN_MOVED_FROM | unix.IN_DELETE | unix.IN_CLOSE_WRITE

// dirGone are the events that mean that a watched directory itself was removed or moved.
const dirGone = unix.IN_DELETE_SELF | unix.IN_MOVE_SELF | unix.IN_UNMOUNT

// gathering is the least time between two reports of Follow, and longest the greatest, while the
// task is not over. Changes in between are collected, because a busy task has thousands per second.
const gathering, longest = 25 * time.Millisecond, 500 * time.Millisecond

// Follow calls each with the current state of the task in dir, and again whenever that has changed,
// until each returns false or an error, which Follow returns. It also ends when ctx ends, with its
// cause, and with fs.ErrNotExist (errors.Is) when the directory is removed. Everything happens in
// the caller's goroutine. Changes in quick succession are reported together. Each entry is reported
// once and in order, whatever happens to the journal, unless the journal was compacted twice at
// once: then the snapshot itself says what is missing.
func Follow(ctx context.Context, dir task.Dir, each func(Change) (more bool, err error)) error {
	f, err := startFollowing(dir)
	if err != nil {
		return err
	}
	more := true
	for more && err == nil {
		f.gather()
		if f.due(time.Now()) {
			more, err = f.tell(each)
			continue
		}
		err = f.await(ctx)
	}
	return errors.Join(err, f.close())
}

// following is the state of a Follow.
type following struct {
	*fold
	watch   *inotify.Watcher
	dirWd   int // watch descriptor of the task's directory
	first   bool
	changed bool // since the last report
	news    []machine.Entry
	quiet   time.Time // time before which nothing is reported
}

func startFollowing(dir task.Dir) (*following, error) {
	w, wd, err := inotify.Open(string(dir), taskEvents|unix.IN_ONLYDIR|unix.IN_DELETE_SELF|unix.IN_MOVE_SELF)
	if err != nil {
		return nil, fmt.Errorf("follow task %s: %w", filepath.Base(string(dir)), err)
	}
	return &following{fold: newFold(dir), watch: w, dirWd: wd, first: true, changed: true}, nil
}

func (f *following) close() error {
	f.fold.close()
	if f.watch == nil {
		return nil
	}
	return f.watch.Close()
}

// gather reads the new entries of the journal.
func (f *following) gather() {
	var news []machine.Entry
	news, f.trouble = f.read()
	f.news = append(f.news, news...)
}

// due says whether to report now. The end of a task is reported at once.
func (f *following) due(now time.Time) bool {
	return f.changed && (f.machine.Phase().Over() || !now.Before(f.quiet))
}

func (f *following) tell(each func(Change) (bool, error)) (more bool, err error) {
	start := time.Now()
	holders, unsure := taskdir.ReadHolders(f.dir)
	f.gather()
	c := Change{View: f.view(holders, unsure), Entries: f.news, First: f.first}
	if f.reader == nil && errors.Is(exists(f.dir), fs.ErrNotExist) {
		return false, f.removed()
	}
	f.first, f.changed, f.news = false, false, nil
	more, err = each(c)
	// Viewing a large task takes time. This limits it to a tenth of ours.
	f.quiet = start.Add(min(max(gathering, 10*time.Since(start)), longest))
	return more, err
}

// await waits for a relevant event, or until a change that has already happened may be reported.
func (f *following) await(ctx context.Context) error {
	for {
		var until time.Time
		if f.changed {
			until = f.quiet
		}
		events, err := f.watch.Wait(ctx, until)
		if err != nil {
			return err
		}
		if len(events) == 0 {
			return nil
		}
		relevant := false
		for _, e := range events {
			if e.Mask&dirGone != 0 {
				return f.removed()
			}
			relevant = f.hear(e) || relevant
		}
		if relevant {
			f.changed = true
			return nil
		}
	}
}

// hearMore waits until there may be more in the logs that are watched, whose names begin with log.
func (f *following) hearMore(ctx context.Context, log string) error {
	for {
		events, err := f.watch.Wait(ctx, time.Time{})
		if err != nil {
			return err
		}
		more := false
		for _, e := range events {
			switch {
			case e.Watch == f.dirWd && e.Mask&dirGone != 0:
				return f.removed()
			case e.Watch == f.dirWd || e.Mask&unix.IN_Q_OVERFLOW != 0:
				more = f.hear(e) || more
			default:
				more = more || strings.HasPrefix(e.Name, log)
			}
		}
		if more {
			return nil
		}
	}
}

// hear says whether an event may change the View.
func (f *following) hear(e inotify.Event) bool {
	if e.Mask&unix.IN_Q_OVERFLOW != 0 {
		f.loadLaunch()
		return true
	}
	switch filepath.Join(string(f.dir), e.Name) {
	case f.dir.TaskJSON():
		f.loadLaunch()
		return true
	case f.dir.Journal(), f.dir.BrainFailing(), f.dir.AgentAway(), f.dir.Shutdown(), f.dir.ShimSock(), f.dir.ControlSock():
		return true
	case f.dir.Lock(), f.dir.ShimLock():
		return e.Mask&(unix.IN_CLOSE_WRITE|unix.IN_CREATE) != 0
	}
	return false
}

func (f *following) removed() error {
	return fmt.Errorf("follow task %s: its directory was removed: %w", filepath.Base(string(f.dir)), fs.ErrNotExist)
}
