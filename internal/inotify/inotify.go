package inotify

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// Watcher is an inotify instance. Wait must not be called concurrently.
type Watcher struct {
	file *os.File
	buf  [16 << 10]byte
}

// Event is an inotify event. Watch is the descriptor returned by Add, Mask holds unix.IN_*
// bits, and Name is set for entries of a watched directory.
type Event struct {
	Watch int
	Mask  uint32
	Name  string
}

// limitError reports an exhausted limit by its name. The kernel's text for a lack of watches is "no space
// left on device", which would send an operator to the disk.
type limitError struct {
	resource string // "instances" or "watches"
	errno    error
}

func (e *limitError) Error() string {
	return fmt.Sprintf("the user has too many inotify %s; raise fs.inotify.max_user_%[1]s", e.resource)
}

func (e *limitError) Unwrap() error { return e.errno }

// New returns a Watcher with no watches.
func New() (*Watcher, error) {
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if errors.Is(err, unix.EMFILE) {
		return nil, fmt.Errorf("watch files: %w", &limitError{resource: "instances", errno: err})
	}
	if err != nil {
		return nil, fmt.Errorf("watch files: %w", err)
	}
	return &Watcher{file: os.NewFile(uintptr(fd), "inotify")}, nil
}

// Open returns a Watcher of one path, and the descriptor of that watch.
func Open(path string, mask uint32) (w *Watcher, watch int, err error) {
	if w, err = New(); err != nil {
		return nil, 0, err
	}
	if watch, err = w.Add(path, mask); err != nil {
		return nil, 0, errors.Join(err, w.Close())
	}
	return w, watch, nil
}

// Close removes all watches and unblocks a concurrent Wait.
func (w *Watcher) Close() error { return w.file.Close() }

// Add starts watching a path. If the file is already watched, its mask is replaced.
func (w *Watcher) Add(path string, mask uint32) (watch int, err error) {
	watch, err = unix.InotifyAddWatch(int(w.file.Fd()), path, mask)
	if errors.Is(err, unix.ENOSPC) {
		return 0, fmt.Errorf("watch %s: %w", path, &limitError{resource: "watches", errno: err})
	}
	if err != nil {
		return 0, fmt.Errorf("watch %s: %w", path, err)
	}
	return watch, nil
}

// Remove removes a watch. Earlier events may still be delivered. It is not an error if the
// watch was already removed along with its file.
func (w *Watcher) Remove(watch int) error {
	if _, err := unix.InotifyRmWatch(int(w.file.Fd()), uint32(watch)); err != nil && !errors.Is(err, unix.EINVAL) {
		return fmt.Errorf("stop watching: %w", err)
	}
	return nil
}

// Wait blocks until there are events and returns those since the last call. It returns no
// events if the deadline passes; a zero deadline means none. If ctx is canceled, the error is
// its cause.
func (w *Watcher) Wait(ctx context.Context, deadline time.Time) ([]Event, error) {
	if err := w.file.SetReadDeadline(deadline); err != nil {
		return nil, fmt.Errorf("read file events: %w", err)
	}
	stop := context.AfterFunc(ctx, func() {
		_ = w.file.SetReadDeadline(time.Unix(1, 0)) // the same call has succeeded above
	})
	n, err := w.file.Read(w.buf[:])
	stop()
	switch {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read file events: %w", err)
	}
	return parseEvents(w.buf[:n]), nil
}

func parseEvents(b []byte) []Event {
	var events []Event
	for len(b) >= unix.SizeofInotifyEvent {
		size := unix.SizeofInotifyEvent + int(binary.NativeEndian.Uint32(b[12:]))
		events = append(events, Event{
			Watch: int(int32(binary.NativeEndian.Uint32(b))),
			Mask:  binary.NativeEndian.Uint32(b[4:]),
			Name:  strings.TrimRight(string(b[unix.SizeofInotifyEvent:size]), "\x00"),
		})
		b = b[size:]
	}
	return events
}
