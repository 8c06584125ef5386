package shim

import (
	"bytes"
	"errors"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// stream is the stdout or stderr of a run.
type stream struct {
	name            string
	in              int   // our end of the pipe, -1 when the pipe has ended
	out             int   // the run's end, until the run is forked
	dir             int   // directory of the log file; -1 if there is no log file
	file            int   // the log file, -1 while it cannot be opened
	size            int64 // of the log file, when it was last checked
	end             byte  // the last byte of the log file
	uid             int   // owner of the log file
	gid             int
	wide            bool  // the pipe has been enlarged, because it was found full
	copied          bool  // splice does not work here, so bytes go through our memory
	dropped         int64 // bytes that could not be written
	unreportedDrops int64 // those of them that the log does not mention yet
	why             error // the last error for which bytes were dropped
	tail            ring  // for stderr: output that is no longer in the log file, or never was
	tailedSize      int64 // how much of the log file has been copied to tail
	times           times // the index beside the log file
}

func newStream(name string) stream {
	return stream{name: name, in: -1, out: -1, dir: -1, file: -1, times: times{fd: -1}}
}

// carrier is the state that all streams share.
type carrier struct {
	buf     []byte // allocated when bytes are first inspected
	peek    [2]int // a pipe for inspecting bytes without taking them from the log pipe; {0, 0} until it is needed
	console [2]console
	// unlooked is how many bytes went to the console since its size was last checked.
	unlooked     int
	last         int64  // boot time at which bytes were last carried
	fewBytesSoon bool   // these were few, and came soon after others
	copied       bool   // do not use splice(2)
	held         []*run // forgotten runs whose pipes still have a writer
}

const (
	readSize = 64 << 10
	turn     = 256 << 10 // how much one stream carries before the others have their turn
)

// openLogs makes the pipes and log files of a run.
func (s *shim) openLogs(r *run) error {
	for i := range r.streams {
		st := &r.streams[i]
		if i == 1 && r.spec.merged {
			return nil
		}
		st.copied, st.uid, st.gid = s.logs.copied, r.spec.uid, r.spec.gid
		if r.spec.file {
			dir, err := r.openLogDir()
			if err != nil {
				return err
			}
			st.dir = dir
			if st.file, err = newLog(dir, r.spec.logdir, st.name, r.spec.uid, r.spec.gid); err != nil {
				return err
			}
		}
		if err := st.openPipe(r.spec.uid, r.spec.gid); err != nil {
			return errors.New("make a log pipe: " + err.Error())
		}
		if err := s.watchFd(st.in, watchStdout+watchKind(i), r, unix.EPOLLIN); err != nil {
			return errors.New("watch a log pipe: " + err.Error())
		}
	}
	return nil
}

// openLogDir returns a new descriptor of the directory of a run's logs.
func (r *run) openLogDir() (int, error) {
	if first := r.streams[0].dir; first >= 0 {
		if fd, err := unix.FcntlInt(uintptr(first), unix.F_DUPFD_CLOEXEC, 0); err == nil {
			return fd, nil
		}
	}
	return openLogDir(unix.AT_FDCWD, r.spec.logdir, r.spec.uid, r.spec.gid)
}

// closeLogs closes all descriptors of a run's logs.
func (s *shim) closeLogs(r *run) {
	for i := range r.streams {
		s.drop(&r.streams[i].in)
		s.closeLog(&r.streams[i])
	}
}

// closeLog closes the descriptors of a stream except our end of its pipe.
func (s *shim) closeLog(st *stream) {
	s.drop(&st.out)
	s.drop(&st.file)
	s.drop(&st.dir)
	s.drop(&st.times.fd)
	s.giveBack(st.tail.buf)
	st.tail = ring{}
}

// closeFinishedLogs closes those logs of an ended run whose pipes have no writer any more. An untracked
// process of the run may still hold a pipe. It must not die of SIGPIPE, and its output is
// carried as before.
func (s *shim) closeFinishedLogs(r *run) {
	if !r.final {
		return
	}
	held := false
	for i := range r.streams {
		if st := &r.streams[i]; st.in < 0 {
			s.closeLog(st)
		} else {
			held = true
		}
	}
	if r.gone && !held {
		s.unsentPipes = without(s.unsentPipes, r)
		s.logs.held = without(s.logs.held, r)
		s.recycle(r)
	}
}

// carry moves what is in a run's pipe to its log, up to the size of one turn.
func (s *shim) carry(r *run, st *stream) {
	if st.in < 0 {
		return
	}
	n, err := s.pass(r, st, turn)
	if n == 0 && err != syscall.EAGAIN { // the pipe has no writer any more
		s.drop(&st.in)
		if st == &r.streams[0] {
			s.expectExit(r)
		}
		s.closeFinishedLogs(r)
		return
	}
	const soon, few = 4_000_000, widePipe / 2
	now := BootTime()
	s.logs.fewBytesSoon = n > 0 && n < few && now-s.logs.last < soon
	s.logs.last = now
}

// batchDelay waits for a millisecond if lines come one by one in quick succession. Otherwise each
// line would wake the shim, which costs several times as much as writing it.
func (l *carrier) batchDelay() {
	if l.fewBytesSoon {
		l.fewBytesSoon = false
		sleep(time.Millisecond)
	}
}

// drainLogs moves what is in the pipes now. It does not wait for processes that may still
// write to them.
func (s *shim) drainLogs(r *run) {
	for i := range r.streams {
		st := &r.streams[i]
		for left := st.waiting(); left > 0 && st.in >= 0; {
			n, err := s.pass(r, st, min(left, turn))
			if n == 0 || err != nil {
				break
			}
			left -= n
		}
		s.sayDropped(r, st)
		s.carry(r, st) // which notices the end of the pipe
	}
}

// drainHeld does the same for forgotten runs whose pipes still have a writer.
func (s *shim) drainHeld() {
	for i := len(s.logs.held) - 1; i >= 0; i-- { // without moves the last one to the place of one that is removed
		s.drainLogs(s.logs.held[i])
	}
}

// pass moves at most most bytes from a run's pipe to their destinations and returns how
// many. Like a read it returns 0 at the end of the pipe, and EAGAIN if the pipe is empty.
//
// Bytes that go only to the log file are moved by the kernel in one call, so that if we are
// killed, each byte is either in the file or still in the pipe. All other bytes are
// inspected first, and taken out of the pipe when they have been written.
func (s *shim) pass(r *run, st *stream, most int) (int, error) {
	if n := st.unseen(r, most); n > 0 {
		if n, err := st.move(n); err == nil || err == syscall.EAGAIN {
			return n, err
		}
	}
	b, err := s.look(st, most)
	if len(b) == 0 {
		return 0, err
	}
	if r.spec.console {
		i := 0
		if st == &r.streams[1] {
			i = 1
		}
		s.logs.boundConsole(len(b))
		st.dropped += int64(s.logs.console[i].write(i+1, b))
	}
	n := len(b)
	if r.spec.file {
		s.sayDropped(r, st)
		st.write(r, b, st.copied)
	} else {
		st.keep(r, b)
		if !st.copied {
			st.skip(b)
		}
	}
	return n, nil
}

// unseen returns how many bytes may go to the log file without being inspected. It is 0 if
// they also go elsewhere, or if the file may reach its limit.
func (st *stream) unseen(r *run, most int) int {
	if !r.spec.file || r.spec.console || st.file < 0 || st.copied || st.unreportedDrops > 0 {
		return 0
	}
	if r.spec.limit > 0 {
		if most = min(most, st.waiting()); int64(most) > r.spec.limit-st.size {
			return 0
		}
	}
	return most
}

// write appends b to the log file. At the file's limit it begins a new file: after the last
// complete line or, if b has no end of a line before the limit, exactly at the limit. If
// ours is false, b is a copy of the first bytes in the pipe; otherwise it is in no pipe.
func (st *stream) write(r *run, b []byte, ours bool) {
	for len(b) > 0 {
		if st.file < 0 {
			if err := st.reopen(r); err != nil {
				st.lose(r, b, ours, err)
				return
			}
		}
		chunk, full := b, false
		if limit := r.spec.limit; limit > 0 && int64(len(b)) > limit-st.size {
			chunk, full = b[:max(0, limit-st.size)], true
			if i := bytes.LastIndexByte(chunk, '\n'); i >= 0 {
				chunk = chunk[:i+1]
			} else if st.atLineStart() {
				chunk = nil
			}
		}
		n, err := st.store(chunk, ours)
		if err != nil {
			st.lose(r, b, ours, err)
			return
		}
		b = b[n:]
		if full && n == len(chunk) {
			st.rotate(r)
		}
	}
}

// lose counts bytes that cannot be written, and takes them out of the pipe.
func (st *stream) lose(r *run, b []byte, ours bool, err error) {
	st.count(len(b), err)
	st.keep(r, b)
	if !ours {
		st.skip(b)
	}
}

func (st *stream) count(n int, err error) {
	st.dropped += int64(n)
	st.unreportedDrops += int64(n)
	st.why = err
}

// sayDropped writes a note about dropped bytes to the log, once there is room again.
func (s *shim) sayDropped(r *run, st *stream) {
	if st.unreportedDrops == 0 || !r.spec.file {
		return
	}
	lost := st.unreportedDrops
	b := append([]byte(nil), "\n[dewar: "...)
	b = appendDecimal(b, int(lost))
	b = append(b, " bytes of this log could not be written: "...)
	b = append(b, st.why.Error()...)
	b = append(b, "]\n"...)
	dropped := st.dropped
	st.unreportedDrops = 0
	st.write(r, b, true)
	if st.dropped > dropped { // there is no room yet; our own note does not count as dropped
		st.dropped, st.unreportedDrops = dropped, lost
	}
}
