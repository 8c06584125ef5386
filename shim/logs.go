package shim

import (
	"errors"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/logs"
	"github.com/dewarhq/dewar/shim/protocol"
)

// openLogs creates the pipes and log files of a run, and watches the pipes.
func (s *shim) openLogs(r *run) error {
	if err := s.logs.Open(&r.output); err != nil {
		return err
	}
	for i := range r.output.Streams {
		fd := r.output.Streams[i].ReadEnd
		if fd < 0 {
			continue
		}
		if err := s.watchFd(fd, watchStdout+watchKind(i), r, unix.EPOLLIN); err != nil {
			return errors.New("watch log pipe: " + err.Error())
		}
	}
	return nil
}

// closeLogs closes all descriptors of a run's logs.
func (s *shim) closeLogs(r *run) {
	for i := range r.output.Streams {
		st := &r.output.Streams[i]
		s.closeWatched(&st.ReadEnd)
		s.logs.CloseStream(st)
	}
}

// closeFinishedLogs closes the logs of an ended run whose pipes have no writers left. An
// untracked process of the run may still hold a pipe. It must not die of SIGPIPE, so its output
// continues to be forwarded.
func (s *shim) closeFinishedLogs(r *run) {
	if !r.final {
		return
	}
	for i := range r.output.Streams {
		if st := &r.output.Streams[i]; st.ReadEnd < 0 {
			s.logs.CloseStream(st)
		}
	}
	if r.forgotten && !r.output.HasOpenPipe() {
		s.unsentPipes = removeRun(s.unsentPipes, r)
		s.stillLogging = removeRun(s.stillLogging, r)
		s.recycle(r)
	}
}

// forwardLog forwards pending output of a run, and handles EOF on the pipe.
func (s *shim) forwardLog(r *run, st *logs.Stream) {
	if st.ReadEnd < 0 {
		return
	}
	state := s.logs.Forward(&r.output, st)
	if r.status.State == protocol.Running && r.status.Dropped == 0 && r.output.Dropped() > 0 {
		s.writeStatus(r, false) // readers must learn of the loss although the log cannot be written
	}
	switch state {
	case logs.Paused:
		s.modifyWatch(st.ReadEnd, 0) // epoll still reports that the last writer has closed the pipe
		s.resumeLogsAt = proc.BootTime() + logs.RestoreDelay
	case logs.AtEOF:
		s.closeWatched(&st.ReadEnd)
		if st == &r.output.Streams[0] {
			s.expectExit(r)
		}
		s.closeFinishedLogs(r)
	}
}

// resumeLogs watches the pipes of paused streams again, once that is due.
func (s *shim) resumeLogs(now int64) {
	if now < s.resumeLogsAt {
		return
	}
	s.resumeLogsAt = never
	for fd, w := range s.watches {
		if w.kind == watchStdout || w.kind == watchStderr {
			s.modifyWatch(fd, unix.EPOLLIN)
		}
	}
}

// drainLogs forwards the current content of a run's pipes. It does not wait for processes that
// may still write to them.
func (s *shim) drainLogs(r *run) {
	for i := range r.output.Streams {
		st := &r.output.Streams[i]
		s.logs.Drain(&r.output, st)
		s.forwardLog(r, st) // detects EOF
	}
}

// drainLingering drains the logs of forgotten runs whose pipes still have a writer.
func (s *shim) drainLingering() {
	for i := len(s.stillLogging) - 1; i >= 0; i-- { // backward, because removeRun moves the last element into the gap
		s.drainLogs(s.stillLogging[i])
	}
}
