package socket

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/task"
)

// target is the address to connect to.
type target struct {
	place  Place
	name   string       // the host as written in the check, for messages and for TLS
	socket string       // path of a Unix socket, as the process sees it
	port   int          //
	addrs  []netip.Addr // if the host is a literal: its addresses, the one that last accepted a connection first; empty: resolve name each time

	closed  context.Context // ends when Close is called
	close   context.CancelFunc
	asking  sync.Mutex     // held during an attempt
	leaving sync.WaitGroup // connections that are being closed after their attempts
}

func newTarget(host string, port task.Port, socket string, p Place) (*target, error) {
	t := &target{place: p, name: host}
	t.closed, t.close = context.WithCancel(context.Background())
	if socket != "" {
		t.socket, t.name = socket, "localhost"
		return t, nil
	}
	if t.port = port.Number(p.Ports); t.port == 0 {
		return nil, fmt.Errorf("port %s has no number here", task.Quote(string(port)))
	}
	if host == "" || host == "localhost" {
		t.name = "localhost"
		t.addrs = []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()}
	} else if addr, err := netip.ParseAddr(host); err == nil {
		t.addrs = []netip.Addr{addr}
	} else if p.OwnNetwork {
		return nil, fmt.Errorf("%s cannot be resolved in a network of its own: only localhost and addresses work there", task.Quote(host))
	}
	return t, nil
}

// hostPort returns the value of the Host header.
func (t *target) hostPort() string {
	if t.socket != "" {
		return t.name
	}
	return net.JoinHostPort(t.name, strconv.Itoa(t.port))
}

// Close ends a running attempt, also while it connects or resolves a name, and waits until no
// connection is open.
func (t *target) Close() error {
	t.close()
	t.asking.Lock()
	defer t.asking.Unlock()
	t.leaving.Wait()
	return nil
}

// talk exchanges data on a connection, which is closed afterwards.
type talk func(*line) healthcheck.Answer

// ask connects once, does a TLS handshake if config is not nil, and talks once.
func (t *target) ask(deadline time.Time, config *tls.Config, say talk) (answer healthcheck.Answer) {
	t.asking.Lock()
	defer t.asking.Unlock()
	begun := time.Now()
	conn, phase, err := t.reach(deadline)
	if err != nil {
		answer = failed(phase, err)
	} else {
		l := &line{Conn: conn, plain: conn}
		if answer, err = t.secure(l, config, deadline); err == nil {
			answer = say(l)
		}
		t.leaving.Go(l.lingeringClose)
	}
	if answer.Outcome != judge.OK && t.closed.Err() != nil {
		answer.Outcome, answer.Reason = judge.Inconclusive, "asking was ended"
	}
	answer.Latency = time.Since(begun)
	return answer
}

// reach connects to the target; phase is the last step that was begun.
func (t *target) reach(deadline time.Time) (conn halfCloser, phase healthcheck.Phase, err error) {
	if t.socket != "" {
		conn, err = t.reachSocket(deadline)
		return conn, healthcheck.Connect, err
	}
	addrs := t.addrs
	if len(addrs) == 0 {
		if addrs, err = t.resolve(deadline); err != nil {
			return nil, healthcheck.Resolve, err
		}
	}
	conn, err = t.reachAny(addrs, deadline)
	return conn, healthcheck.Connect, err
}

// reachAny connects to the first address that accepts a connection. Each address gets an equal
// share of the time. If one has refused, all are tried once more: a kernel may refuse a single time
// because of an old connection from the same port, and an address that was too slow may accept in
// the remaining time.
func (t *target) reachAny(addrs []netip.Addr, deadline time.Time) (conn halfCloser, err error) {
	for refused, tries := true, 2; refused && tries > 0; tries-- {
		refused = false
		for i, addr := range addrs {
			share := time.Until(deadline) / time.Duration(len(addrs)-i)
			conn, one := t.connect(addr, time.Now().Add(share))
			if one == nil {
				addrs[0], addrs[i] = addrs[i], addrs[0]
				return conn, nil
			}
			nobody := errors.Is(one, syscall.ECONNREFUSED)
			refused = refused || nobody
			if err == nil || !nobody { // any other error says more than "connection refused"
				err = one
			}
		}
	}
	return nil, err
}

// connect connects to an address. An error "address not available" may mean that there are no free
// ports. But without IPv6, ::1 does not exist, which is reported as "connection refused".
func (t *target) connect(addr netip.Addr, deadline time.Time) (conn halfCloser, err error) {
	err = t.place.within(func(back func()) error {
		d := net.Dialer{KeepAlive: -1, Control: func(network, address string, c syscall.RawConn) error {
			back() // a connection belongs to the user who made its socket
			return t.place.relocate(network, address, c)
		}}
		c, err := d.DialContext(until{t.closed, deadline}, "tcp", netip.AddrPortFrom(addr, uint16(t.port)).String())
		if errors.Is(err, syscall.EADDRNOTAVAIL) && t.isAbsent(addr) {
			return fmt.Errorf("there is no %s here: %w", addr, syscall.ECONNREFUSED)
		}
		if err == nil {
			conn = c.(*net.TCPConn)
		}
		return err
	})
	return conn, err
}

func (t *target) isAbsent(addr netip.Addr) bool {
	there := net.ListenConfig{Control: t.place.relocate}
	c, err := there.Listen(t.closed, "tcp", netip.AddrPortFrom(addr, 0).String())
	if err == nil {
		c.Close()
	}
	return addr.IsLoopback() && errors.Is(err, syscall.EADDRNOTAVAIL)
}

// until is the context for connecting. It ends with Close, and has a deadline that the dialer
// applies itself. A context of the standard library would need one more timer.
type until struct {
	context.Context
	deadline time.Time
}

func (u until) Deadline() (time.Time, bool) { return u.deadline, true }

// resolve asks the machine's resolver, also for isolated targets. It may take half the time,
// because a slow or missing resolver says nothing about the target.
func (t *target) resolve(deadline time.Time) ([]netip.Addr, error) {
	ctx, cancel := context.WithDeadline(t.closed, time.Now().Add(time.Until(deadline)/2))
	defer cancel()
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", t.name)
	if err != nil {
		return nil, fmt.Errorf("resolve %s: %w", t.name, err)
	}
	for i := range found {
		found[i] = found[i].Unmap()
	}
	return found, nil
}

// reachSocket connects through a descriptor of the socket, at the path as the process sees it. The
// path itself may be too long for an address, or contain links that leave the root of an isolated
// process. If the queue of the listening socket is full, reachSocket retries; the kernel waits by
// itself for TCP only.
func (t *target) reachSocket(deadline time.Time) (conn halfCloser, err error) {
	const again = 10 * time.Millisecond
	for {
		err = t.place.visit(t.socket, func(there *os.File) error {
			var d net.Dialer
			c, err := d.DialContext(until{t.closed, deadline}, "unix", filepath.Join("/proc/self/fd", strconv.Itoa(int(there.Fd()))))
			if err == nil {
				who := unix.Ucred{Pid: int32(os.Getpid()), Uid: uint32(os.Geteuid()), Gid: uint32(os.Getegid())}
				conn = credentialsConn{c.(*net.UnixConn), unix.UnixCredentials(&who)}
			}
			return err
		})
		if !errors.Is(err, syscall.EAGAIN) || time.Until(deadline) < again {
			return conn, err
		}
		time.Sleep(again)
	}
}

// credentialsConn is a connection that sends the ids of the checked process with each message. A server may
// ask for the sender's ids (SO_PASSCRED). Without this the kernel would report ours, because the
// thread has its own ids again when it sends.
type credentialsConn struct {
	*net.UnixConn
	whose []byte
}

func (c credentialsConn) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var some int
		some, _, err = c.WriteMsgUnix(b[n:], c.whose, nil)
		n += some
	}
	return n, err
}
