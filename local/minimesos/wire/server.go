package wire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"net/netip"
	"os"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/local/minimesos/faults"
)

// Server is a loopback HTTP server that supports replacing its handler and injecting faults.
// Without a handler, connections are refused.
type Server struct {
	IP     netip.Addr // an IPv4 loopback address
	Port   int
	Socket string // path of a Unix socket that serves the same handler; "" means none
	Calls  faults.Rules
	Events faults.Rules // for all streams

	reservedFD int // a bound socket that reserves the port and does not listen

	newListener func() (net.Listener, error) // replaces the sockets if it is set

	mu          sync.Mutex // guards the fields below
	handler     http.Handler
	refuseCount int       // number of active Refuse calls
	current     *instance // nil if the server is not listening
}

// The range of randomly chosen ports. It overlaps neither the kernel's ephemeral ports nor the
// ports that agents offer by default.
const (
	firstPort = 20000
	numPorts  = 10000
)

// Listen reserves a port; 0 means any free one. The socket's path may have at most 107
// bytes.
func Listen(port int, socket string) (*Server, error) { return ListenOn(Localhost, port, socket) }

// Localhost is the default address of a Server.
var Localhost = netip.AddrFrom4([4]byte{127, 0, 0, 1})

// ListenOn is like Listen for any IPv4 loopback address.
func ListenOn(ip netip.Addr, port int, socket string) (*Server, error) {
	if len(socket) > 107 {
		return nil, fmt.Errorf("serve at %s: the socket path is too long (%d bytes; the limit is 107)", socket, len(socket))
	}
	for {
		fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			return nil, fmt.Errorf("create a socket: %w", err)
		}
		candidate := cmp.Or(port, firstPort+rand.IntN(numPorts))
		if err = reservePort(fd, ip, candidate, port == 0); err == nil {
			return &Server{IP: ip, Port: candidate, Socket: socket, reservedFD: fd}, nil
		}
		unix.Close(fd)
		if port != 0 || !errors.Is(err, unix.EADDRINUSE) {
			return nil, fmt.Errorf("bind loopback port %d: %w", candidate, err)
		}
	}
}

// NewServer returns a server without sockets. It calls listen whenever it starts serving.
func NewServer(port int, listen func() (net.Listener, error)) *Server {
	return &Server{Port: port, reservedFD: -1, newListener: listen}
}

// reservePort binds a socket so that a second one can listen on the same port. If exclusive is
// true, the port must be unused; otherwise connections from an earlier use of the port may
// still exist.
func reservePort(fd int, ip netip.Addr, port int, exclusive bool) error {
	addr := &unix.SockaddrInet4{Port: port, Addr: ip.As4()}
	if exclusive {
		if err := unix.Bind(fd, addr); err != nil {
			return err
		}
		return unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	}
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
		return err
	}
	return unix.Bind(fd, addr)
}

// Address returns host:port.
func (s *Server) Address() string { return fmt.Sprintf("%s:%d", s.IP, s.Port) }

// Serve starts serving h, replacing the previous handler.
func (s *Server) Serve(h http.Handler) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.handler = h
	return s.restart()
}

// CloseConnections closes all current connections.
func (s *Server) CloseConnections() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.current != nil {
		s.current.closeConns()
	}
}

// Refuse closes all connections, and refuses new ones until heal is called, even if a
// handler is set.
func (s *Server) Refuse() (heal func()) {
	refuse := func(delta int) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.refuseCount += delta
		if err := s.restart(); err != nil {
			panic(err) // the port is reserved, so this is a bug
		}
	}
	refuse(1)
	return sync.OnceFunc(func() { refuse(-1) })
}

// Stop closes all connections and refuses new ones until the next Serve. It returns when all
// handlers have returned.
func (s *Server) Stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.handler = nil
	s.stop()
}

// Close stops the server and releases the port. It may be called twice.
func (s *Server) Close() {
	s.Stop()
	if s.reservedFD >= 0 {
		unix.Close(s.reservedFD)
		s.reservedFD = -1
	}
}

func (s *Server) stop() {
	if s.current != nil {
		s.current.close()
		s.current = nil
	}
}

// restart closes all connections, and listens again if there is a handler and no Refuse
// is active.
func (s *Server) restart() error {
	s.stop()
	if s.handler == nil || s.refuseCount > 0 {
		return nil
	}
	listeners, err := s.listen()
	if err != nil {
		return fmt.Errorf("serve: %w", err)
	}
	s.current = newInstance(s, listeners)
	return nil
}

func (s *Server) listen() ([]net.Listener, error) {
	if s.newListener != nil {
		l, err := s.newListener()
		return []net.Listener{l}, err
	}
	tcp, err := net.Listen("tcp4", s.Address())
	if err != nil || s.Socket == "" {
		return []net.Listener{tcp}, err
	}
	_ = os.Remove(s.Socket) // may be left over from a killed process
	local, err := net.Listen("unix", s.Socket)
	if err != nil {
		tcp.Close()
	}
	return []net.Listener{tcp, local}, err
}

// instance is the HTTP server for one handler, from listening until it is closed.
type instance struct {
	http          http.Server
	handler       http.Handler
	calls         *faults.Rules
	cancel        context.CancelFunc // cancels the contexts of all requests
	openListeners []net.Listener
	serveWG       sync.WaitGroup // one goroutine per listener
	handlers      sync.RWMutex   // read-locked by each running handler; locked permanently by close

	mu    sync.Mutex
	conns map[net.Conn]bool
}

func newInstance(s *Server, listeners []net.Listener) *instance {
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), eventRulesKey{}, &s.Events))
	inst := &instance{handler: s.handler, calls: &s.Calls, cancel: cancel, openListeners: listeners, conns: map[net.Conn]bool{}}
	inst.http = http.Server{
		Handler: inst, ErrorLog: log.New(io.Discard, "", 0),
		BaseContext: func(net.Listener) context.Context { return ctx },
		ConnState:   inst.trackConn,
	}
	for _, l := range listeners {
		inst.serveWG.Go(func() { _ = inst.http.Serve(l) }) // until the listener is closed
	}
	return inst
}

func (inst *instance) close() {
	for _, l := range inst.openListeners {
		shutdownListener(l)
	}
	_ = inst.http.Close() // there is nothing to flush
	inst.cancel()
	inst.serveWG.Wait()
	inst.handlers.Lock()
}

// shutdownListener shuts down a listening socket. Closing is not enough: a child process that
// is being forked holds a copy of the socket until its execve.
func shutdownListener(l net.Listener) {
	socket, ok := l.(syscall.Conn)
	if !ok {
		return
	}
	if raw, err := socket.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.Shutdown(int(fd), unix.SHUT_RDWR) })
	}
}

func (inst *instance) trackConn(c net.Conn, state http.ConnState) {
	inst.mu.Lock()
	defer inst.mu.Unlock()
	if state == http.StateClosed {
		delete(inst.conns, c)
	} else {
		inst.conns[c] = true
	}
}

func (inst *instance) closeConns() {
	inst.mu.Lock()
	defer inst.mu.Unlock()
	for c := range inst.conns {
		c.Close()
	}
}

func (inst *instance) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !inst.handlers.TryRLock() {
		panic(http.ErrAbortHandler)
	}
	defer inst.handlers.RUnlock()
	if inst.calls.Any() {
		injectFault(inst.calls, inst.handler, w, r)
		return
	}
	inst.handler.ServeHTTP(w, r)
}
