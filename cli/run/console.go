package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/inotify"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
)

// consoleReader reads a task's console file, which holds the shim's messages and the output
// of processes that log to the console. When the file is full the shim replaces it, and
// reading continues in the new file.
type consoleReader struct {
	path   string
	events *inotify.DirWatcher
	file   *os.File // nil until the file exists
	offset int64    // where reading starts

	skipped bool // the shim has discarded a file that was not read
}

// openConsole returns a reader for the whole console or, if skipExisting is set, only for new
// output.
func openConsole(dir task.Dir, skipExisting bool) (*consoleReader, error) {
	r := &consoleReader{path: dir.Console()}
	var err error
	r.events, err = inotify.WatchDir(string(dir), unix.IN_CREATE|unix.IN_MODIFY)
	if err != nil {
		return nil, err
	}
	if info, err := os.Lstat(r.path); skipExisting && err == nil {
		r.offset = info.Size()
	}
	if err := r.open(); err != nil {
		return nil, errors.Join(err, r.close())
	}
	if _, err := os.Lstat(r.rotatedPath()); err == nil && !skipExisting {
		r.skipped = true
	}
	return r, nil
}

// rotatedPath returns the name that the shim gives a full file.
func (r *consoleReader) rotatedPath() string { return r.path + ".1" }

// follow copies output to w as it is written, until ctx is done.
func (r *consoleReader) follow(ctx context.Context, w io.Writer) error {
	for {
		if err := r.copyTo(w); err != nil {
			return err
		}
		if err := r.wait(ctx); err != nil {
			return err
		}
	}
}

// wait blocks until the console may have changed.
func (r *consoleReader) wait(ctx context.Context) error {
	isRelevant := func(e inotify.Event) bool {
		return strings.HasPrefix(e.Name, filepath.Base(r.path)) || e.Mask&unix.IN_Q_OVERFLOW != 0
	}
	for {
		events, err := r.events.Wait(ctx, time.Time{})
		if err != nil || slices.ContainsFunc(events, isRelevant) {
			return err
		}
	}
}

// unwatch removes the watch after follow has returned. Closing an inotify instance that holds
// the last watch of a file blocks for 8 to 20 ms, a third of the time of a short task. If the
// watch was removed a moment earlier, it does not. Removing two such watches at once is as slow,
// which is why only the directory is watched.
func (r *consoleReader) unwatch() error { return r.events.Unwatch() }

// copyTo copies the output written since the last call.
func (r *consoleReader) copyTo(w io.Writer) error {
	for {
		if r.file == nil {
			if err := r.open(); err != nil || r.file == nil {
				return err
			}
		}
		// Check before copying, so that the end of a replaced file is known to be final.
		replaced, err := r.isReplaced()
		if err != nil {
			return err
		}
		if _, err := io.Copy(w, r.file); err != nil {
			return fmt.Errorf("copy task console: %w", err)
		}
		if !replaced {
			return nil
		}
		if err := r.openNext(); err != nil {
			return err
		}
	}
}

// openNext continues in the newest file. That follows the one that was read only if the latter is still the
// rotated file afterward.
func (r *consoleReader) openNext() error {
	previous := r.file
	defer previous.Close() // read-only
	r.file = nil
	r.offset = 0
	if err := r.open(); err != nil {
		return err
	}
	read, err := previous.Stat()
	if err != nil {
		return fmt.Errorf("stat task console: %w", err)
	}
	if rotated, err := os.Lstat(r.rotatedPath()); err != nil || !os.SameFile(read, rotated) {
		r.skipped = true
	}
	return nil
}

// isReplaced reports whether the path now refers to a different file.
func (r *consoleReader) isReplaced() (bool, error) {
	current, err := os.Lstat(r.path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil // inotify will report the creation of the new file
	}
	opened, statErr := r.file.Stat()
	if err := errors.Join(err, statErr); err != nil {
		return false, fmt.Errorf("stat task console: %w", err)
	}
	return !os.SameFile(current, opened), nil
}

// open opens the console file, if it exists.
func (r *consoleReader) open() error {
	f, err := safefile.Open(filepath.Dir(r.path), r.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read task console: %w", err)
	}
	r.file = f
	if info, err := f.Stat(); err == nil && info.Size() < r.offset {
		r.offset = 0 // already replaced
	}
	if _, err := f.Seek(r.offset, io.SeekStart); err != nil {
		return fmt.Errorf("read task console: %w", err)
	}
	return nil
}

func (r *consoleReader) close() error {
	err := r.events.Close()
	if r.file != nil {
		err = errors.Join(err, r.file.Close())
	}
	return err
}
