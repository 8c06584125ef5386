package client

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
)

// Greeting describes the shim and every run that it tracks. The shim sends it on each
// connection and in response to List. A run is tracked from Spawn until Seen.
type Greeting struct {
	Version       int
	ShimPid       int
	ShimStart     uint64 // clock ticks since boot; with the boot id it makes ShimPid unique
	SupervisorPid int    // 0 while no supervisor is running
	Runs          []Run
	Orphans       int // live descendants in other sessions that belong to no known run
}

// Run is one run of a Greeting.
type Run struct {
	task.RunID
	State protocol.State
	Pid   int // 0 once it has ended
}

// Event is an unsolicited notification from the shim. It only signals that something has
// changed; the details are in the run's status file. An event may be delivered twice.
type Event struct {
	Kind string // one of the protocol.Event constants
	task.RunID
}

// RejectedError reports that the shim rejected a request. The request had no effect.
type RejectedError struct {
	Request string
	Message string
}

func (e *RejectedError) Error() string { return e.Request + ": " + e.Message }

// Conn is a connection to a shim. It is safe for concurrent use: each method waits for its own
// response, and the shim responds in request order. After the shim exits or another supervisor
// connects, Events is closed and every method returns the cause.
type Conn struct {
	nc        *net.UnixConn
	events    chan Event
	done      chan struct{} // closed when both goroutines have returned
	quit      chan struct{} // closed by Close
	closeOnce sync.Once     // guards quit

	sendMu sync.Mutex // keeps pending in the order of the writes

	mu       sync.Mutex
	pending  []chan response
	queue    []Event
	wake     chan struct{} // capacity 1; signaled when queue or closeErr changes
	closeErr error         // why the connection was closed
	pipes    *Pipes        // receives the read ends of log pipes; nil unless requested
}

type response struct {
	rejection *string
	greeting  Greeting
	err       error
}

// greetingTimeout limits the wait for a shim that accepts the connection but sends nothing.
const greetingTimeout = 10 * time.Second

// Dial connects to the shim of a task, which then closes its connection to any other
// supervisor. If no shim is listening, the error wraps syscall.ENOENT or syscall.ECONNREFUSED.
func Dial(dir task.Dir) (*Conn, Greeting, error) {
	nc, err := dial(dir)
	if err != nil {
		return nil, Greeting{}, fmt.Errorf("connect to the shim of %s: %w", dir, err)
	}
	c := &Conn{
		nc:     nc,
		events: make(chan Event),
		done:   make(chan struct{}),
		quit:   make(chan struct{}),
		wake:   make(chan struct{}, 1),
	}
	rights := &rightsReader{UnixConn: nc}
	reader := frameReader{src: rights}
	_ = nc.SetReadDeadline(time.Now().Add(greetingTimeout)) // fails only if nc is closed, which the read reports
	g, err := reader.readGreeting()
	if err != nil {
		nc.Close()
		return nil, Greeting{}, fmt.Errorf("read the greeting of the shim of %s: %w", dir, err)
	}
	_ = nc.SetReadDeadline(time.Time{})
	go c.run(&reader, rights)
	return c, g, nil
}

// dial connects through a descriptor of the directory, because a socket address is limited to
// 107 bytes.
func dial(dir task.Dir) (*net.UnixConn, error) {
	d, err := os.OpenFile(string(dir), os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	name := "/proc/self/fd/" + strconv.Itoa(int(d.Fd())) + "/" + protocol.SockName
	return net.DialUnix("unix", nil, &net.UnixAddr{Name: name, Net: "unix"})
}

// Events returns the channel of the shim's notifications, which is closed with the connection.
// A slow receiver does not delay responses: events are queued, and duplicates are coalesced.
func (c *Conn) Events() <-chan Event { return c.events }

// Err returns the reason Events was closed.
func (c *Conn) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.closeErr
}

// Close closes the connection and waits for its goroutines to return. The shim and the runs
// keep running.
func (c *Conn) Close() error {
	c.closeOnce.Do(func() { close(c.quit) })
	err := c.nc.Close()
	<-c.done
	if err != nil && !errors.Is(err, net.ErrClosed) { // ErrClosed: the shim had already exited
		return fmt.Errorf("close the connection to the shim: %w", err)
	}
	return nil
}

// Hello tells the shim that this supervisor is operational, and reports its version. Until then
// the shim assumes that the supervisor may be failing.
func (c *Conn) Hello(version string) error { return c.request(protocol.RequestHello, version) }

// End asks the shim to exit after the supervisor exits.
func (c *Conn) End() error { return c.request(protocol.RequestEnd) }

// Next tells the shim that this supervisor is about to exit for a successor, which the shim
// then starts immediately.
func (c *Conn) Next() error { return c.request(protocol.RequestNext) }

// Rotate asks the shim to rotate the stdout or stderr of a run at the end of its current line, or at
// once if that is urgent. The shim rejects the request if it is not writing that log, or is too old.
func (c *Conn) Rotate(r task.RunID, stream string, urgent bool) error {
	return c.request(protocol.RequestRotate, r.Dir(), stream, strconv.FormatBool(urgent))
}

// CanRotate reports whether the shim knows the request of Rotate.
func (c *Conn) CanRotate() bool {
	rejection := c.roundTrip(protocol.RequestRotate).rejection
	return rejection != nil && *rejection != protocol.UnknownRequest
}

// List requests a new Greeting.
func (c *Conn) List() (Greeting, error) {
	resp := c.roundTrip(protocol.RequestList)
	return resp.greeting, resp.err
}

func (c *Conn) request(fields ...string) error {
	resp := c.roundTrip(fields...)
	if resp.err == nil && resp.rejection != nil {
		return &RejectedError{strings.Join(fields, " "), *resp.rejection}
	}
	return resp.err
}

func (c *Conn) roundTrip(fields ...string) response {
	frame := protocol.AppendFrame(nil, fields...)
	if len(frame) > protocol.MaxFrame {
		return response{err: fmt.Errorf("shim request %s: too large (%d bytes, limit %d)", fields[0], len(frame), protocol.MaxFrame)}
	}
	reply := make(chan response, 1)
	c.sendMu.Lock()
	c.mu.Lock()
	err := c.closeErr
	if err == nil {
		c.pending = append(c.pending, reply)
	}
	c.mu.Unlock()
	if err == nil {
		// Closing the connection stops the reader, which sends an error to reply.
		if _, werr := c.nc.Write(frame); werr != nil {
			c.nc.Close()
		}
	}
	c.sendMu.Unlock()
	if err != nil {
		return response{err: fmt.Errorf("shim request %s: %w", fields[0], err)}
	}
	resp := <-reply
	if resp.err != nil {
		resp.err = fmt.Errorf("shim request %s: %w", fields[0], resp.err)
	}
	return resp
}

// ErrGone is the connection's error after the shim has exited or another supervisor has
// connected to it.
var ErrGone = errors.New("the shim has exited, or is connected to another supervisor")
