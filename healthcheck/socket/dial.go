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
	"slices"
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
	process ProcessContext
	name    string       // the host as written in the check, for messages and for TLS
	socket  string       // path of a Unix socket, as the process sees it
	port    int          // 0 for a Unix socket
	addrs   []netip.Addr // for a literal host, most recently reachable first; if empty, name is resolved on each attempt

	ctx     context.Context // canceled by Close
	cancel  context.CancelFunc
	mu      sync.Mutex     // held during an attempt
	closing sync.WaitGroup // connections that are being closed after their attempts
}

func newTarget(host string, port task.Port, socket string, p ProcessContext) (*target, error) {
	t := &target{process: p, name: host}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	if socket != "" {
		t.socket, t.name = socket, "localhost"
		return t, nil
	}
	if t.port = port.Number(p.Ports); t.port == 0 {
		return nil, fmt.Errorf("port %s is not allocated", task.Quote(string(port)))
	}
	if host == "" || host == "localhost" {
		t.name = "localhost"
		t.addrs = []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()}
		if p.Address.IsValid() && !p.OwnNetwork && !slices.Contains(t.addrs, p.Address) {
			t.addrs = slices.Insert(t.addrs, 0, p.Address)
		}
	} else if addr, err := netip.ParseAddr(host); err == nil {
		t.addrs = []netip.Addr{addr}
	} else if p.OwnNetwork {
		return nil, fmt.Errorf("%s cannot be resolved in a private network; use localhost or an IP address", task.Quote(host))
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

// Close interrupts a running attempt, even during dialing or name resolution, and waits until
// all connections are closed.
func (t *target) Close() error {
	t.cancel()
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closing.Wait()
	return nil
}

// exchangeFunc performs a probe's exchange on a connection, which is closed afterwards.
type exchangeFunc func(*probeConn) healthcheck.Result

// probe connects, performs a TLS handshake if config is not nil, and runs one exchange.
func (t *target) probe(deadline time.Time, config *tls.Config, exchange exchangeFunc) (result healthcheck.Result) {
	t.mu.Lock()
	defer t.mu.Unlock()
	start := time.Now()
	conn, phase, err := t.dial(deadline)
	if err != nil {
		result = errorResult(phase, err)
	} else {
		l := &probeConn{Conn: conn, plain: conn}
		if result, err = t.handshake(l, config, deadline); err == nil {
			result = exchange(l)
		}
		t.closing.Go(l.lingeringClose)
	}
	if result.Outcome != judge.OK && t.ctx.Err() != nil {
		result.Outcome, result.Reason = judge.Inconclusive, "the probe was canceled"
	}
	result.Latency = time.Since(start)
	return result
}

// dial connects to the target; phase is the last step that was reached.
func (t *target) dial(deadline time.Time) (conn halfCloser, phase healthcheck.Phase, err error) {
	if t.socket != "" {
		conn, err = t.dialUnix(deadline)
		return conn, healthcheck.Connect, err
	}
	addrs := t.addrs
	if len(addrs) == 0 {
		if addrs, err = t.resolve(deadline); err != nil {
			return nil, healthcheck.Resolve, err
		}
	}
	conn, err = t.dialAny(addrs, deadline)
	return conn, healthcheck.Connect, err
}

// dialAny connects to the first address that accepts a connection. Each address gets an equal
// share of the time. If one refuses, all are tried once more: the kernel may refuse once
// because of an old connection from the same port, and an address that was too slow may accept
// in the remaining time.
func (t *target) dialAny(addrs []netip.Addr, deadline time.Time) (conn halfCloser, err error) {
	for refused, tries := true, 2; refused && tries > 0; tries-- {
		refused = false
		for i, addr := range addrs {
			share := time.Until(deadline) / time.Duration(len(addrs)-i)
			conn, dialErr := t.dialAddr(addr, time.Now().Add(share))
			if dialErr == nil {
				addrs[0], addrs[i] = addrs[i], addrs[0]
				return conn, nil
			}
			isRefused := errors.Is(dialErr, syscall.ECONNREFUSED)
			refused = refused || isRefused
			if err == nil || !isRefused { // any other error is more informative than "connection refused"
				err = dialErr
			}
		}
	}
	return nil, err
}

// dialAddr connects to one address. EADDRNOTAVAIL may mean that there are no free ports. But
// without IPv6, ::1 or its whole address family does not exist, which is reported as
// "connection refused".
func (t *target) dialAddr(addr netip.Addr, deadline time.Time) (conn halfCloser, err error) {
	err = t.process.runInside(func(restore func()) error {
		d := net.Dialer{KeepAlive: -1, Control: func(network, address string, c syscall.RawConn) error {
			restore() // a connection belongs to the user who created its socket
			return t.process.relocate(network, address, c)
		}}
		c, err := d.DialContext(deadlineContext{t.ctx, deadline}, "tcp", netip.AddrPortFrom(addr, uint16(t.port)).String())
		if errors.Is(err, syscall.EAFNOSUPPORT) || (errors.Is(err, syscall.EADDRNOTAVAIL) && t.isAbsent(addr)) {
			return fmt.Errorf("address %s is not configured: %w", addr, syscall.ECONNREFUSED)
		}
		if err == nil {
			conn = c.(*net.TCPConn)
		}
		return err
	})
	return conn, err
}

func (t *target) isAbsent(addr netip.Addr) bool {
	config := net.ListenConfig{Control: t.process.relocate}
	c, err := config.Listen(t.ctx, "tcp", netip.AddrPortFrom(addr, 0).String())
	if err == nil {
		c.Close()
	}
	return addr.IsLoopback() && errors.Is(err, syscall.EADDRNOTAVAIL)
}

// deadlineContext is the context for dialing. It is canceled by Close, and has a deadline that
// the dialer enforces itself. context.WithDeadline would require another timer.
type deadlineContext struct {
	context.Context
	deadline time.Time
}

func (c deadlineContext) Deadline() (time.Time, bool) { return c.deadline, true }

// resolve queries the host's resolver, even for isolated targets. It may use only half of the
// time, because a slow or missing resolver says nothing about the target.
func (t *target) resolve(deadline time.Time) ([]netip.Addr, error) {
	ctx, cancel := context.WithDeadline(t.ctx, time.Now().Add(time.Until(deadline)/2))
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

// dialUnix connects through a descriptor of the socket, opened at the path that the process
// sees. The path itself may be too long for an address, or contain links that escape the root
// of an isolated process. If the listen queue is full, dialUnix retries; the kernel waits only
// for TCP.
func (t *target) dialUnix(deadline time.Time) (conn halfCloser, err error) {
	const retryInterval = 10 * time.Millisecond
	for {
		conn, err = t.connectUnix(deadline)
		if opErr, ok := errors.AsType[*net.OpError](err); ok {
			opErr.Addr = &net.UnixAddr{Net: "unix", Name: t.process.absPath(t.socket)} // instead of the descriptor
		}
		if !errors.Is(err, syscall.EAGAIN) || time.Until(deadline) < retryInterval {
			return conn, err
		}
		time.Sleep(retryInterval)
	}
}

// connectUnix makes one attempt of dialUnix.
func (t *target) connectUnix(deadline time.Time) (halfCloser, error) {
	var conn net.Conn
	var cred unix.Ucred
	var err error
	readCredentials := func() {
		cred = unix.Ucred{Pid: int32(os.Getpid()), Uid: uint32(os.Geteuid()), Gid: uint32(os.Getegid())}
	}
	if t.process.connectsByHelper() {
		err = t.process.runAs(func(func()) error {
			readCredentials()
			return nil
		})
		if err == nil {
			conn, err = t.process.connectByHelper(t.ctx, t.process.absPath(t.socket), deadline)
		}
	} else {
		err = t.process.withPath(t.socket, func(file *os.File) (err error) {
			readCredentials()
			var d net.Dialer
			conn, err = d.DialContext(deadlineContext{t.ctx, deadline}, "unix", filepath.Join("/proc/self/fd", strconv.Itoa(int(file.Fd()))))
			return err
		})
	}
	if err != nil {
		return nil, err
	}
	return credentialsConn{conn.(*net.UnixConn), unix.UnixCredentials(&cred)}, nil
}

// credentialsConn is a connection that sends the IDs of the checked process with each message,
// for servers that use SO_PASSCRED. Otherwise the kernel would report the supervisor's IDs,
// which the thread has restored by the time it sends.
type credentialsConn struct {
	*net.UnixConn
	credentials []byte
}

func (c credentialsConn) Write(b []byte) (n int, err error) {
	for n < len(b) && err == nil {
		var written int
		written, _, err = c.WriteMsgUnix(b[n:], c.credentials, nil)
		n += written
	}
	return n, err
}
