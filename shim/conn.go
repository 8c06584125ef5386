package shim

import (
	"errors"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/internal/sys"
	"github.com/dewarhq/dewar/shim/logs"
	"github.com/dewarhq/dewar/shim/protocol"
)

// conn is the connection to the supervisor. There is at most one at a time.
type conn struct {
	fd            int
	in            [protocol.MaxFrame]byte
	inLen         int    // number of bytes buffered in in
	out           []byte // unsent responses and notifications
	events        uint32 // registered epoll events
	eventsDropped bool   // notifications were dropped, so the supervisor must request a list
	helloReceived bool   // the supervisor has sent hello
	wantsPipes    bool   // the supervisor has requested the read ends of log pipes
	rights        []byte // SCM_RIGHTS message for two pipes, reused to avoid an allocation per run
}

const (
	// If the supervisor stops reading, notifications are dropped once maxQueuedEventBytes are
	// queued, and requests are no longer read once maxQueuedBytes are queued.
	maxQueuedEventBytes = 32 << 10
	maxQueuedBytes      = 128 << 10
)

// listen creates shim.sock. It binds a name relative to the working directory, which is the
// task directory, because the full path may be too long for a socket address.
func (s *shim) listen() error {
	if err := syscall.Unlink(protocol.SockName); err != nil && err != syscall.ENOENT {
		return sys.NewPathError("remove stale", protocol.SockName, err)
	}
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK, 0)
	if err != nil {
		return sys.NewPathError("create socket", protocol.SockName, err)
	}
	s.listener = fd
	old := syscall.Umask(0o177)
	err = syscall.Bind(fd, &syscall.SockaddrUnix{Name: protocol.SockName})
	syscall.Umask(old)
	if err == nil {
		err = syscall.Listen(fd, 16)
	}
	if err == nil {
		err = s.watchFd(fd, watchListener, nil, unix.EPOLLIN)
	}
	if err != nil {
		return sys.NewPathError("listen on", protocol.SockName, err)
	}
	return nil
}

// accept accepts a new connection. It closes the previous one and drops its pending requests.
func (s *shim) accept() {
	fd, _, err := syscall.Accept4(s.listener, syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK)
	if err != nil {
		if err != syscall.EAGAIN && err != syscall.EINTR && err != syscall.ECONNABORTED {
			s.pauseAccepting(err)
		}
		return
	}
	s.acceptFailing = false
	cred, err := syscall.GetsockoptUcred(fd, syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	if err != nil || int(cred.Uid) != s.uid {
		logs.PrintError("rejected a connection from another user")
		sys.Close(fd)
		return
	}
	s.closeConn()
	if err := s.watchFd(fd, watchConn, nil, unix.EPOLLIN); err != nil {
		logs.PrintError("watch a connection: " + err.Error())
		sys.Close(fd)
		return
	}
	s.conn.fd, s.conn.events = fd, unix.EPOLLIN
	s.sendGreeting()
	if s.shutdown.requested { // the event may have reached only a previous supervisor
		s.notifySupervisor(protocol.EventShutdown, nil)
	}
}

// pauseAccepting stops watching the listener for a moment after an error such as EMFILE. The
// connection stays in the backlog, so the loop would otherwise spin.
func (s *shim) pauseAccepting(err error) {
	const retryDelay = second / 10
	if !s.acceptFailing {
		logs.PrintError("accept a connection: " + err.Error())
	}
	s.acceptFailing = true
	s.resumeAcceptAt = proc.BootTime() + retryDelay
	s.modifyWatch(s.listener, 0)
}

// resumeAccepting ends a pause that has expired.
func (s *shim) resumeAccepting(now int64) {
	if now >= s.resumeAcceptAt {
		s.resumeAcceptAt = never
		s.modifyWatch(s.listener, unix.EPOLLIN)
	}
}

// closeConn closes the connection.
func (s *shim) closeConn() {
	c := &s.conn
	if c.fd < 0 {
		return
	}
	if c.helloReceived {
		s.shutdown.lastActive = proc.BootTime()
	}
	// A newly forked child may still hold a copy of the descriptor, so close alone would not
	// terminate the connection.
	_ = syscall.Shutdown(c.fd, syscall.SHUT_RDWR)
	s.closeWatched(&c.fd)
	out := c.out[:0]
	if cap(out) > maxQueuedBytes {
		out = nil
	}
	*c = conn{fd: -1, out: out}
	if s.supervisor.onExit == exitShim && s.supervisor.pid == 0 {
		s.done = true
	}
}

// handleEvents sends queued frames and reads requests.
func (c *conn) handleEvents(s *shim, events uint32) {
	if events&unix.EPOLLOUT != 0 {
		c.flush(s)
	}
	if c.fd < 0 || events&^unix.EPOLLOUT == 0 || len(c.out) > maxQueuedBytes {
		return
	}
	n, err := sys.Read(c.fd, c.in[c.inLen:])
	if err == syscall.EAGAIN {
		return
	}
	if err != nil || n == 0 {
		s.closeConn()
		return
	}
	c.inLen += n
	c.processRequests(s)
}

// processRequests handles the complete requests in the buffer for as long as the supervisor
// keeps reading the responses.
func (c *conn) processRequests(s *shim) {
	off := 0
	for c.fd >= 0 && len(c.out) <= maxQueuedBytes {
		body, size, err := protocol.CutFrame(c.in[off:c.inLen])
		if err != nil {
			c.inLen = 0
			c.queueFrame(protocol.FrameRejected, "invalid request: "+err.Error())
			c.flush(s)
			s.closeConn()
			return
		}
		if size == 0 {
			break
		}
		off += size
		s.shutdown.responded = true
		s.handleRequest(body)
	}
	if c.fd >= 0 {
		c.inLen = copy(c.in[:], c.in[off:c.inLen])
	}
}

// queueFrame appends one frame to the send queue.
func (c *conn) queueFrame(fields ...string) { c.out = protocol.AppendFrame(c.out, fields...) }

// notifySupervisor sends a notification if a supervisor is connected. Notifications that do not
// concern a run are rare and are never dropped.
func (s *shim) notifySupervisor(kind string, r *run) {
	c := &s.conn
	if c.fd < 0 {
		return
	}
	if len(c.out) > maxQueuedEventBytes {
		_ = c.sendQueued() // flush detects connection errors
	}
	switch {
	case r == nil:
		c.queueFrame(protocol.FrameEvent, kind)
	case len(c.out) > maxQueuedEventBytes:
		c.eventsDropped = true
	default:
		c.queueFrame(protocol.FrameEvent, kind, r.dir)
	}
}

// sendQueued sends as much of the queue as possible without blocking.
func (c *conn) sendQueued() error {
	if len(c.out) == 0 {
		return nil
	}
	n, err := sys.SendNonblocking(c.fd, c.out, nil)
	if err == syscall.EAGAIN {
		return nil
	}
	if err == nil {
		c.out = c.out[:copy(c.out, c.out[n:])]
	}
	return err
}

// flush sends as much of the queue as possible, and closes the connection if it is broken.
func (c *conn) flush(s *shim) {
	if c.fd < 0 {
		return
	}
	if c.sendQueued() != nil {
		s.closeConn()
		return
	}
	if c.inLen > 0 { // deferred requests
		c.processRequests(s)
	}
	s.flushPipes()
	if c.eventsDropped && len(c.out) == 0 {
		c.eventsDropped = false
		c.queueFrame(protocol.FrameEvent, protocol.EventList)
		c.flush(s)
		return
	}
	c.updateInterest(s)
}

// updateInterest registers the epoll events to wait for: EPOLLOUT while anything is queued, and
// EPOLLIN unless the queue is full.
func (c *conn) updateInterest(s *shim) {
	want := uint32(unix.EPOLLIN)
	if len(c.out) > maxQueuedBytes {
		want = 0
	}
	if len(c.out) > 0 {
		want |= unix.EPOLLOUT
	}
	if want != c.events {
		c.events = want
		s.modifyWatch(c.fd, want)
	}
}

// sendGreeting queues a greeting: the shim's identity and every run that it tracks.
func (s *shim) sendGreeting() {
	c := &s.conn
	c.queueFrame(protocol.FrameHello, strconv.Itoa(protocol.Version), strconv.Itoa(s.pid), strconv.Itoa(int(s.start)), strconv.Itoa(s.supervisor.pid))
	for _, r := range s.runs {
		pid := r.status.Pid
		if r.status.State == protocol.Ended {
			pid = 0
		}
		c.queueFrame(protocol.FrameRun, r.dir, string(r.status.State), strconv.Itoa(pid))
	}
	s.adoptOrphans()
	unowned := 0
	for pid, o := range s.orphans {
		if o.run != nil && s.runs[o.run.dir] == o.run {
			continue
		}
		if st, err := proc.ReadStat(pid); err == nil && s.mains[st.Sid] == nil {
			unowned++
		}
	}
	c.queueFrame(protocol.FrameOrphans, strconv.Itoa(unowned))
	c.queueFrame(protocol.FrameListEnd)
}

var errMissingField = errors.New("missing field in request")
