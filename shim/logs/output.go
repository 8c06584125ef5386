package logs

import (
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/protocol"
)

// Config holds the log settings of a run.
type Config struct {
	UID, GID int    // owner of the logs
	Dir      string // relative to the task directory
	file     bool
	console  bool
	limit    int64 // size of one log file in bytes; 0: no rotation
	backups  int
	trimmed  bool // see protocol.Spec.Trimmed
	merged   bool // the second stream is not used
}

// NewConfig returns the log settings of a spec. Its Dir aliases the spec's memory.
func NewConfig(s *protocol.Spec) Config {
	uid, gid := s.LogOwner()
	c := Config{
		UID: uid, GID: gid, Dir: s.LogDir, backups: s.Backups, trimmed: s.Trimmed, merged: s.Merged,
		file:    s.Dest == protocol.ToFile || s.Dest == protocol.ToBoth,
		console: s.Dest == protocol.ToConsole || s.Dest == protocol.ToBoth,
	}
	if s.Mode == protocol.LogRotate {
		c.limit = s.LogSize
	}
	return c
}

// Output is the stdout and stderr of one run.
type Output struct {
	Config  Config
	Streams [2]Stream

	// RunDir is the run's directory, relative to the task's, which must be the working directory. If it is
	// empty, a deleted log directory is not created again.
	RunDir string

	tail []byte // backs the result of Forwarder.StderrTail
}

// NewOutput returns an Output that has no descriptors yet.
func NewOutput() Output {
	return Output{Streams: [2]Stream{newStream("stdout"), newStream("stderr")}}
}

// Stderr returns the stream that carries the run's stderr.
func (o *Output) Stderr() *Stream {
	if o.Config.merged {
		return &o.Streams[0]
	}
	return &o.Streams[1]
}

// Dropped returns the number of bytes that could not be written.
func (o *Output) Dropped() int64 {
	return o.Streams[0].dropped + o.Streams[1].dropped + o.consoleDropped()
}

func (o *Output) consoleDropped() int64 {
	return o.Streams[0].consoleDropped + o.Streams[1].consoleDropped
}

// FillStatus records in a status how many bytes were written and dropped.
func (o *Output) FillStatus(s *protocol.Status) {
	s.Dropped = o.Dropped()
	s.ConsoleDropped = o.consoleDropped()
	s.StdoutBytes = o.Streams[0].logged
	s.StderrBytes = o.Streams[1].logged
}

// HasOpenPipe reports whether the read end of either pipe is open.
func (o *Output) HasOpenPipe() bool { return o.Streams[0].ReadEnd >= 0 || o.Streams[1].ReadEnd >= 0 }

// CloseWriteEnds closes the write ends of the pipes, once the run has inherited them.
func (o *Output) CloseWriteEnds() {
	for i := range o.Streams {
		closeAndReset(&o.Streams[i].WriteEnd)
	}
}

// closeAndReset closes *fd and sets it to -1.
func closeAndReset(fd *int) {
	sys.Close(*fd)
	*fd = -1
}

// openLogDir returns a new descriptor of the directory of a run's logs.
func (o *Output) openLogDir() (int, error) {
	if first := o.Streams[0].dir; first >= 0 {
		if fd, err := unix.FcntlInt(uintptr(first), unix.F_DUPFD_CLOEXEC, 0); err == nil {
			return fd, nil
		}
	}
	return openLogDir(unix.AT_FDCWD, o.Config.Dir, o.Config.UID, o.Config.GID)
}
