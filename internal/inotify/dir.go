package inotify

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// pollInterval is how often a DirWatcher without inotify reports that anything may have changed.
const pollInterval = 100 * time.Millisecond

// DirWatcher watches a directory, also if other programs of the user have taken all inotify
// instances or watches. It then polls, until it gets what it has lacked. Its methods must not be
// called concurrently.
type DirWatcher struct {
	path string
	mask uint32
	dir  fs.FileInfo // identifies the directory while it is polled

	watcher *Watcher // nil while the directory is polled
	watch   int
	missed  bool // a limit has prevented the watch of a further directory, so polling never ends
}

// WatchDir returns a DirWatcher for the events in mask.
func WatchDir(path string, mask uint32) (*DirWatcher, error) {
	dir, err := os.Stat(path)
	if err != nil {
		return nil, fmt.Errorf("watch files: %w", err)
	}
	d := &DirWatcher{path: path, mask: mask | unix.IN_ONLYDIR, dir: dir}
	if err := d.tryOpen(); err != nil {
		return nil, err
	}
	return d, nil
}

// tryOpen starts to use inotify, unless a limit prevents that.
func (d *DirWatcher) tryOpen() (err error) {
	if d.missed {
		return nil
	}
	d.watcher, d.watch, err = Open(d.path, d.mask)
	if _, atLimit := errors.AsType[*limitError](err); atLimit {
		return nil
	}
	return err
}

// Add watches a further directory, and returns the descriptor of that watch, or 0 if it is polled.
func (d *DirWatcher) Add(path string, mask uint32) (watch int, err error) {
	if d.watcher != nil {
		watch, err = d.watcher.Add(path, mask|unix.IN_ONLYDIR)
		if _, atLimit := errors.AsType[*limitError](err); !atLimit {
			return watch, err
		}
	}
	d.missed = true
	err = d.Close()
	d.watcher = nil
	return 0, err
}

// Remove removes a watch that Add has returned.
func (d *DirWatcher) Remove(watch int) error {
	if d.watcher == nil {
		return nil
	}
	return d.watcher.Remove(watch)
}

// IsAdded reports whether an event is about a directory of Add.
func (d *DirWatcher) IsAdded(e Event) bool { return e.Watch > 0 && e.Watch != d.watch }

// Wait is like Watcher.Wait. A poll has one event: IN_DELETE_SELF if the path no longer names the
// directory, and otherwise IN_Q_OVERFLOW, which means that events may have been lost.
func (d *DirWatcher) Wait(ctx context.Context, deadline time.Time) ([]Event, error) {
	if d.watcher != nil {
		return d.watcher.Wait(ctx, deadline)
	}
	delay := pollInterval
	if !deadline.IsZero() {
		delay = min(delay, time.Until(deadline))
	}
	select {
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	case <-time.After(delay):
	}
	err := d.tryOpen()
	if d.isGone() {
		return []Event{{Mask: unix.IN_DELETE_SELF}}, nil
	}
	if err != nil {
		return nil, err
	}
	return []Event{{Mask: unix.IN_Q_OVERFLOW}}, nil
}

// isGone reports whether the directory has been removed, renamed or replaced.
func (d *DirWatcher) isGone() bool {
	current, err := os.Stat(d.path)
	if err != nil {
		return errors.Is(err, fs.ErrNotExist)
	}
	return !os.SameFile(current, d.dir)
}

// Unwatch removes the watch ahead of Close. Wait must not be called afterward.
func (d *DirWatcher) Unwatch() error { return d.Remove(d.watch) }

// Close releases the inotify instance, if there is one.
func (d *DirWatcher) Close() error {
	if d.watcher == nil {
		return nil
	}
	return d.watcher.Close()
}
