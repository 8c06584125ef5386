package shim

import (
	"encoding/binary"
	"syscall"

	"golang.org/x/sys/unix"
)

// The content of a pipe is lost when its last reader dies. So the supervisor can ask for
// copies of our ends of all log pipes. It never reads from them while we live. It gets the
// pipes of a run before the run executes anything. From then on they are in its socket,
// even if the shim dies.

// askedPipes handles the request for them.
func (s *shim) askedPipes() {
	s.conn.pipes = true
	s.unsentPipes = s.unsentPipes[:0]
	for _, r := range s.runs {
		s.unsentPipes = append(s.unsentPipes, r)
	}
	s.unsentPipes = append(s.unsentPipes, s.logs.held...)
}

// share sends the supervisor a run's pipes, later if the connection accepts nothing now.
func (s *shim) share(r *run) {
	if s.conn.pipes {
		s.unsentPipes = append(s.unsentPipes, r)
		s.shareAll()
	}
}

// shareAll sends the pipes that have not been sent yet, after all frames that were queued
// before.
func (s *shim) shareAll() {
	for len(s.unsentPipes) > 0 && s.conn.fd >= 0 {
		r := s.unsentPipes[0]
		if !r.isPiped() || s.conn.sendPipes(r, s.null) {
			s.unsentPipes = without(s.unsentPipes, r)
			continue
		}
		return
	}
}

func (r *run) isPiped() bool { return r.streams[0].in >= 0 || r.streams[1].in >= 0 }

// sendPipes sends one frame with both descriptors; null replaces a pipe that has ended. The
// queued frames go in the same call, so that the supervisor wakes once. It
// returns false if the connection accepts nothing now.
func (c *conn) sendPipes(r *run, null int) bool {
	if c.rights == nil {
		c.rights = unix.UnixRights(null, null)
	}
	for i := range r.streams {
		fd := null
		if in := r.streams[i].in; in >= 0 {
			fd = in
		}
		binary.NativeEndian.PutUint32(c.rights[unix.CmsgLen(4*i):], uint32(fd))
	}
	queued := len(c.out)
	c.say(SayPipes, r.dir)
	n, err := sendNow(c.fd, c.out, c.rights)
	if err != nil {
		c.out = c.out[:queued]
		return err != syscall.EAGAIN // after ETOOMANYREFS, for example, the supervisor does without them
	}
	c.out = c.out[:copy(c.out, c.out[n:])]
	return true
}
