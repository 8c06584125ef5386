package logs

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/sys"
)

// The logs are in the sandbox, so a process that cleans its working directory deletes them, and so
// may a cleaner of old files. The shim then creates the log again when there is output for it.

// RestoreDelay is how long output waits in its pipe before a deleted log is created again. A program
// that prints while it deletes a tree, as "rm -rv" does, would otherwise fail because a directory that
// it has just emptied has a new file.
const RestoreDelay = int64(250 * time.Millisecond)

// nameCheckInterval is the time between two lookups of the name of a log that still has a link.
const nameCheckInterval = int64(time.Second)

// needsRestore reports whether there is output for a log that readers can no longer find under its name.
// A log that was moved, with another file in its place, counts only if the supervisor trims it.
func (st *Stream) needsRestore(o *Output, now int64) bool {
	var open, named syscall.Stat_t
	if st.file < 0 || syscall.Fstat(st.file, &open) != nil {
		return false
	}
	deleted := open.Nlink == 0
	if !deleted && now < st.nextNameCheck {
		return false
	}
	st.nextNameCheck = now + nameCheckInterval
	err := st.statName(&named)
	replaced := err == nil && named.Ino != open.Ino && (deleted || o.Config.trimmed)
	return (replaced || err == syscall.ENOENT) && st.buffered() > 0
}

// restore starts a new log file. A replacement, such as an edited copy, is kept as a rotated file.
func (st *Stream) restore(o *Output) {
	st.restoreDue = false
	var open, named syscall.Stat_t
	err := st.statName(&named)
	if (err != nil && err != syscall.ENOENT) || syscall.Fstat(st.file, &open) != nil {
		return
	}
	switch {
	case named.Ino == open.Ino:
	case named.Size > 0:
		st.rotateDue = true
		st.rotate(o)
	default:
		st.closeLog(o)
		st.unlink(kindIndex, 0)
		_ = st.reopen(o) // on failure, the next write retries
	}
}

// statName describes the file that has the log's name, without following a symlink.
func (st *Stream) statName(info *syscall.Stat_t) error {
	var scratch [40]byte
	fd, err := sys.OpenatZ(st.dir, st.fileName(scratch[:0], kindLog, 0), unix.O_PATH|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer sys.Close(fd)
	return syscall.Fstat(fd, info)
}

// restoreDir creates the log's directory again, and reports whether it has. It does not once the run's own
// directory is gone: the run was pruned or the task is being removed, and nothing would remove the logs.
func (st *Stream) restoreDir(o *Output) bool {
	if o.RunDir == "" || !sys.ExistsZ(sys.StringZ(o.RunDir)) {
		return false
	}
	dir, err := openLogDir(unix.AT_FDCWD, o.Config.Dir, o.Config.UID, o.Config.GID)
	if err != nil {
		return false
	}
	sys.Close(st.dir)
	st.dir = dir
	return true
}
