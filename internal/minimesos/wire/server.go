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
	"os"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/minimesos/faults"
)

// Server is a port of the loopback interface on which a handler can be replaced, and
// faults can be injected. Without a handler, connections are refused.
type Server struct {
	Port   int
	Socket string // path of a Unix socket that serves the same; "" means none
	Calls  faults.Rules
	Events faults.Rules // for all streams

	held int // a bound socket that reserves the port and does not listen

	mu      sync.Mutex // guards the fields below
	handler http.Handler
	refuses int      // number of active Refuse calls
	now     *serving // nil if the server does not listen
}

// The range for ports that are chosen at random. It is separate from the ports that the
// kernel gives to clients, and from those that agents offer.
const (
	firstPort = 20000
	ports     = 10000
)

// Listen reserves a port; 0 means any free one. The socket's path may have at most 107
// bytes.
func Listen(port int, socket string) (*Server, error) {
	if len(socket) > 107 {
		return nil, fmt.Errorf("serve at %s: a socket's name has at most 107 bytes, not %d", socket, len(socket))
	}
	for {
		held, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
		if err != nil {
			return nil, fmt.Errorf("make a socket: %w", err)
		}
		at := cmp.Or(port, firstPort+rand.IntN(ports))
		if err = hold(held, at, port == 0); err == nil {
			return &Server{Port: at, Socket: socket, held: held}, nil
		}
		unix.Close(held)
		if port != 0 || !errors.Is(err, unix.EADDRINUSE) {
			return nil, fmt.Errorf("take port %d of loopback: %w", at, err)
		}
	}
}

// hold binds a socket so that a second one can listen on the same port. If alone is true,
// the port must be unused; connections to a port that was used before may still exist.
func hold(socket, port int, alone bool) error {
	at := &unix.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}
	if alone {
		if err := unix.Bind(socket, at); err != nil {
			return err
		}
		return unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1)
	}
	if err := unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
		return err
	}
	return unix.Bind(socket, at)
}

// Address returns host:port.
func (s *Server) Address() string { return fmt.Sprintf("127.0.0.1:%d", s.Port) }

// Serve starts to serve h, instead of the previous handler.
func (s *Server) Serve(h http.Handler) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.handler = h
	return s.restart()
}

// Cut closes all current connections.
func (s *Server) Cut() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.now != nil {
		s.now.cut()
	}
}

// Refuse closes all connections, and refuses new ones until heal is called, even if a
// handler is set.
func (s *Server) Refuse() (heal func()) {
	refuse := func(more int) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.refuses += more
		if err := s.restart(); err != nil {
			panic(err) // the port is reserved, so this is a bug
		}
	}
	refuse(1)
	return sync.OnceFunc(func() { refuse(-1) })
}

// Stop closes all connections, and refuses new ones until the next Serve. It returns when
// no handler runs any more.
func (s *Server) Stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.handler = nil
	s.stop()
}

// Close stops the server and releases the port. It may be called twice.
func (s *Server) Close() {
	s.Stop()
	if s.held >= 0 {
		unix.Close(s.held)
		s.held = -1
	}
}

func (s *Server) stop() {
	if s.now != nil {
		s.now.end()
		s.now = nil
	}
}

// restart closes all connections, and listens again if there is a handler and no Refuse
// is active.
func (s *Server) restart() error {
	s.stop()
	if s.handler == nil || s.refuses > 0 {
		return nil
	}
	listeners, err := s.listen()
	if err != nil {
		return fmt.Errorf("serve: %w", err)
	}
	s.now = newServing(s, listeners)
	return nil
}

func (s *Server) listen() ([]net.Listener, error) {
	tcp, err := net.Listen("tcp4", s.Address())
	if err != nil || s.Socket == "" {
		return []net.Listener{tcp}, err
	}
	_ = os.Remove(s.Socket) // a killed process has left it
	local, err := net.Listen("unix", s.Socket)
	if err != nil {
		tcp.Close()
	}
	return []net.Listener{tcp, local}, err
}

// serving is the period in which the server listens for one handler.
type serving struct {
	http      http.Server
	handler   http.Handler
	calls     *faults.Rules
	cancel    context.CancelFunc // cancels the contexts of all requests
	open      []net.Listener
	listeners sync.WaitGroup // one goroutine for each
	handlers  sync.RWMutex   // locked for reading by each running handler; locked for good at the end

	mu    sync.Mutex
	conns map[net.Conn]bool
}

func newServing(s *Server, listeners []net.Listener) *serving {
	ctx, cancel := context.WithCancel(context.WithValue(context.Background(), eventRules{}, &s.Events))
	now := &serving{handler: s.handler, calls: &s.Calls, cancel: cancel, open: listeners, conns: map[net.Conn]bool{}}
	now.http = http.Server{
		Handler: now, ErrorLog: log.New(io.Discard, "", 0),
		BaseContext: func(net.Listener) context.Context { return ctx },
		ConnState:   now.count,
	}
	for _, l := range listeners {
		now.listeners.Go(func() { _ = now.http.Serve(l) }) // until the listener is closed
	}
	return now
}

func (s *serving) end() {
	for _, l := range s.open {
		silence(l)
	}
	_ = s.http.Close() // there is nothing to flush
	s.cancel()
	s.listeners.Wait()
	s.handlers.Lock()
}

// silence shuts a listening socket down. Closing is not enough: a child process that is
// being forked holds a copy of the socket until its execve.
func silence(l net.Listener) {
	if raw, err := l.(syscall.Conn).SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.Shutdown(int(fd), unix.SHUT_RDWR) })
	}
}

func (s *serving) count(c net.Conn, state http.ConnState) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if state == http.StateClosed {
		delete(s.conns, c)
	} else {
		s.conns[c] = true
	}
}

func (s *serving) cut() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		c.Close()
	}
}

func (s *serving) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !s.handlers.TryRLock() {
		panic(http.ErrAbortHandler)
	}
	defer s.handlers.RUnlock()
	if s.calls.Any() {
		injectFault(s.calls, s.handler, w, r)
		return
	}
	s.handler.ServeHTTP(w, r)
}
