package shim

import (
	"errors"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// conn is the connection with the supervisor. There is only one at a time.
type conn struct {
	fd     int
	in     [MaxFrame]byte
	have   int    // number of bytes in in
	out    []byte // answers and notifications that have not been sent yet
	events uint32 // the epoll events that are waited for
	lost   bool   // notifications were dropped, so the supervisor has to ask for a list
	works  bool   // the supervisor has sent hello
	pipes  bool   // the supervisor has asked for the read ends of log pipes
	rights []byte // the control message with two of them, reused because it would be garbage of each run
}

const (
	// If a supervisor does not read, notifications are dropped once enoughEvents bytes wait
	// for it, and its requests are not read once enough bytes do.
	enoughEvents = 32 << 10
	enough       = 128 << 10
)

// listen makes shim.sock. It uses the relative name in the task's directory, which is our
// working directory, because the full path may be too long for a socket.
func (s *shim) listen() error {
	if err := syscall.Unlink(SockName); err != nil && err != syscall.ENOENT {
		return &PathError{"remove the old", SockName, err}
	}
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK, 0)
	if err != nil {
		return &PathError{"make a socket for", SockName, err}
	}
	s.listener = fd
	old := syscall.Umask(0o177)
	err = syscall.Bind(fd, &syscall.SockaddrUnix{Name: SockName})
	syscall.Umask(old)
	if err == nil {
		err = syscall.Listen(fd, 16)
	}
	if err == nil {
		err = s.watchFd(fd, watchListener, nil, unix.EPOLLIN)
	}
	if err != nil {
		return &PathError{"listen on", SockName, err}
	}
	return nil
}

// accept accepts a new connection. It closes the connection with the previous supervisor
// and drops that one's unanswered requests.
func (s *shim) accept() {
	fd, _, err := syscall.Accept4(s.listener, syscall.SOCK_CLOEXEC|syscall.SOCK_NONBLOCK)
	if err != nil {
		if err != syscall.EAGAIN && err != syscall.EINTR && err != syscall.ECONNABORTED {
			complain("accept a connection: " + err.Error())
		}
		return
	}
	cred, err := syscall.GetsockoptUcred(fd, syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	if err != nil || int(cred.Uid) != s.uid {
		complain("refused a connection from another user")
		closeFd(fd)
		return
	}
	s.hangUp()
	if err := s.watchFd(fd, watchConn, nil, unix.EPOLLIN); err != nil {
		complain("watch a connection: " + err.Error())
		closeFd(fd)
		return
	}
	s.conn.fd, s.conn.events = fd, unix.EPOLLIN
	s.list()
	if s.down.asked { // this may have been sent only to a previous supervisor
		s.notifySupervisor(EventShutdown, nil)
	}
}

// hangUp closes the connection.
func (s *shim) hangUp() {
	c := &s.conn
	if c.fd < 0 {
		return
	}
	if c.works {
		s.down.workedUntil = BootTime()
	}
	// A child that has just been forked may still have a copy of the descriptor, so closing
	// alone would not end the connection.
	_ = syscall.Shutdown(c.fd, syscall.SHUT_RDWR)
	s.drop(&c.fd)
	out := c.out[:0]
	if cap(out) > enough {
		out = nil
	}
	*c = conn{fd: -1, out: out}
	if s.supervisor.ending && s.supervisor.pid == 0 {
		s.done = true
	}
}

// ready reads requests and sends what is queued.
func (c *conn) ready(s *shim, events uint32) {
	if events&unix.EPOLLOUT != 0 {
		c.flush(s)
	}
	if c.fd < 0 || events&^unix.EPOLLOUT == 0 || len(c.out) > enough {
		return
	}
	n, err := readFd(c.fd, c.in[c.have:])
	if err == syscall.EAGAIN {
		return
	}
	if err != nil || n == 0 {
		s.hangUp()
		return
	}
	c.have += n
	c.requests(s)
}

// requests answers the complete requests in the buffer, as long as the supervisor reads the
// answers.
func (c *conn) requests(s *shim) {
	at := 0
	for c.fd >= 0 && len(c.out) <= enough {
		body, size, err := CutFrame(c.in[at:c.have])
		if err != nil {
			c.have = 0
			c.say(SayNo, "this is not a request: "+err.Error())
			c.flush(s)
			s.hangUp()
			return
		}
		if size == 0 {
			break
		}
		at += size
		s.down.answered = true
		s.answer(body)
	}
	if c.fd >= 0 {
		c.have = copy(c.in[:], c.in[at:c.have])
	}
}

// say queues one frame.
func (c *conn) say(fields ...string) { c.out = AppendFrame(c.out, fields...) }

// notifySupervisor sends the supervisor a notification if it is connected. Notifications that are not
// about a run are few, and are never dropped.
func (s *shim) notifySupervisor(kind string, r *run) {
	c := &s.conn
	if c.fd < 0 {
		return
	}
	if len(c.out) > enoughEvents {
		_ = c.push() // flush finds any error of the connection
	}
	switch {
	case r == nil:
		c.say(SayEvent, kind)
	case len(c.out) > enoughEvents:
		c.lost = true
	default:
		c.say(SayEvent, kind, r.dir)
	}
}

// push sends as much as the connection accepts.
func (c *conn) push() error {
	if len(c.out) == 0 {
		return nil
	}
	n, err := sendNow(c.fd, c.out, nil)
	if err == syscall.EAGAIN {
		return nil
	}
	if err == nil {
		c.out = c.out[:copy(c.out, c.out[n:])]
	}
	return err
}

// flush sends what is queued, as far as the connection accepts it, and closes a broken
// connection.
func (c *conn) flush(s *shim) {
	if c.fd < 0 {
		return
	}
	if c.push() != nil {
		s.hangUp()
		return
	}
	if c.have > 0 { // requests that had to wait
		c.requests(s)
	}
	s.shareAll()
	if c.lost && len(c.out) == 0 {
		c.lost = false
		c.say(SayEvent, EventList)
		c.flush(s)
		return
	}
	c.arm(s)
}

// arm sets the events to wait for: writability while something is queued, and requests
// unless too much is queued.
func (c *conn) arm(s *shim) {
	want := uint32(unix.EPOLLIN)
	if len(c.out) > enough {
		want = 0
	}
	if len(c.out) > 0 {
		want |= unix.EPOLLOUT
	}
	if want != c.events {
		c.events = want
		s.rewatch(c.fd, want)
	}
}

// list sends a greeting: our own identity and every run that we know.
func (s *shim) list() {
	c := &s.conn
	c.say(SayHello, strconv.Itoa(Version), strconv.Itoa(s.pid), strconv.Itoa(int(s.start)), strconv.Itoa(s.supervisor.pid))
	for _, r := range s.runs {
		pid := r.st.Pid
		if r.st.State == Ended {
			pid = 0
		}
		c.say(SayRun, r.dir, string(r.st.State), strconv.Itoa(pid))
	}
	s.adopt()
	strays := 0
	for pid, o := range s.orphans {
		if o.run != nil && s.runs[o.run.dir] == o.run {
			continue
		}
		if st, err := ReadStat(pid); err == nil && s.mains[st.Sid] == nil {
			strays++
		}
	}
	c.say(SayOrphans, strconv.Itoa(strays))
	c.say(SayListed)
}

var errFields = errors.New("the request lacks a field")
