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

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/task"
)

// Greeting is what the shim reports about itself and about every run that it knows. It
// sends that after each connect and in answer to List. It knows a run from its spawn until
// it is Seen.
type Greeting struct {
	Version       int
	ShimPid       int
	ShimStart     uint64 // clock ticks since boot; with the boot id it makes ShimPid unique
	SupervisorPid int    // of the supervisor that the shim keeps running; 0 while there is none
	Runs          []Run
	Orphans       int // live descendants in sessions of their own that belong to no known run
}

// Run is one run of a Greeting.
type Run struct {
	task.RunID
	State shim.State
	Pid   int // 0 once it has ended
}

// Event is a notification that the shim sends without a request. It only says that something
// has changed; the run's status file says what. The same notification may come twice.
type Event struct {
	Kind string // shim.EventStarted …
	task.RunID
}

// Refused is the error of a request that the shim refused. The request changed nothing.
type Refused struct {
	Request  string
	Sentence string
}

func (e *Refused) Error() string { return e.Request + ": " + e.Sentence }

// Conn is a connection to a shim. Its methods may be called concurrently: each waits for
// its own answer, and the shim answers requests in the order in which they were sent. When
// the shim has ended, or another supervisor has connected, Events is closed and every method
// returns the reason.
type Conn struct {
	nc     *net.UnixConn
	events chan Event
	done   chan struct{} // closed when both goroutines have returned
	quit   chan struct{} // closed by Close
	once   sync.Once     // guards quit

	send sync.Mutex // keeps the order of waiting the same as on the connection

	mu      sync.Mutex
	waiting []chan answer
	queue   []Event
	wake    chan struct{} // capacity 1: queue is not empty, or dead is set
	dead    error         // why the connection has ended
	pipes   *Pipes        // receives the read ends of log pipes; nil: these were not requested
}

type answer struct {
	no   *string
	list Greeting
	err  error
}

// greetingTime limits the wait for a shim that accepts the connection but sends nothing.
const greetingTime = 10 * time.Second

// Dial connects to the shim of a task. The shim then closes its connection with any other
// supervisor. If no shim listens, the error is syscall.ENOENT or ECONNREFUSED (errors.Is).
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
	from := &rights{UnixConn: nc}
	in := frames{from: from}
	_ = nc.SetReadDeadline(time.Now().Add(greetingTime)) // fails only if nc is closed, which the read reports
	g, err := in.greeting()
	if err != nil {
		nc.Close()
		return nil, Greeting{}, fmt.Errorf("read the greeting of the shim of %s: %w", dir, err)
	}
	_ = nc.SetReadDeadline(time.Time{})
	go c.run(&in, from)
	return c, g, nil
}

// dial connects by a path through a descriptor of the directory, because the address of a
// socket is limited to 107 bytes.
func dial(dir task.Dir) (*net.UnixConn, error) {
	d, err := os.OpenFile(string(dir), os.O_RDONLY|syscall.O_DIRECTORY, 0)
	if err != nil {
		return nil, err
	}
	defer d.Close()
	name := "/proc/self/fd/" + strconv.Itoa(int(d.Fd())) + "/" + shim.SockName
	return net.DialUnix("unix", nil, &net.UnixAddr{Name: name, Net: "unix"})
}

// Events delivers the shim's notifications, and is closed when the connection has ended. A
// slow receiver does not delay answers: notifications wait in a queue, which holds equal
// ones only once.
func (c *Conn) Events() <-chan Event { return c.events }

// Err returns the reason why Events was closed.
func (c *Conn) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.dead
}

// Close ends the connection; the shim and the runs continue. It returns when the goroutines
// of the Conn have ended.
func (c *Conn) Close() error {
	c.once.Do(func() { close(c.quit) })
	err := c.nc.Close()
	<-c.done
	if err != nil && !errors.Is(err, net.ErrClosed) { // the shim had ended before
		return fmt.Errorf("close the connection to the shim: %w", err)
	}
	return nil
}

// Hello tells the shim that this supervisor works, with its version. Until then the shim
// assumes that the supervisor may be failing.
func (c *Conn) Hello(version string) error { return c.ask(shim.AskHello, version) }

// Spawn starts a run whose spec has been written. It returns when the run's process exists.
// A Started follows, or an Ended with an Error in the status. If the run was spawned
// before, Spawn does nothing and returns nil.
func (c *Conn) Spawn(r task.RunID) error { return c.ask(shim.AskSpawn, r.Dir()) }

// Signal sends a signal to all live processes of a run, or only to its main process. The
// shim records it in the status file before it delivers it. If no process of the run lives,
// nothing is sent, which is no error.
func (c *Conn) Signal(r task.RunID, signo int, to task.StopTo) error {
	return c.ask(shim.AskSignal, r.Dir(), strconv.Itoa(signo), string(to))
}

// Stop is a Signal that asks a run to stop; see the function Stop.
func (c *Conn) Stop(r task.RunID, signo int, to task.StopTo, until int64) error {
	return c.ask(Stop(r, signo, to, until).fields()...)
}

// Kill sends KILL to all processes of a run, including descendants in sessions of their
// own, until none lives. An Ended or Emptied follows.
func (c *Conn) Kill(r task.RunID) error { return c.ask(shim.AskKill, r.Dir()) }

// Clear kills all processes of the task. The notification Cleared follows when the shim has
// no child left but the supervisor.
func (c *Conn) Clear() error { return c.ask(shim.AskClear) }

// Seen tells the shim that the end of a run has been recorded. The shim then forgets the
// run, as soon as nothing of it lives. It refuses the request for a run that has not ended.
func (c *Conn) Seen(r task.RunID) error { return c.ask(shim.AskSeen, r.Dir()) }

// End asks the shim to end after the supervisor has.
func (c *Conn) End() error { return c.ask(shim.AskEnd) }

// Next tells the shim that this supervisor is about to end in favour of a successor, which
// the shim then starts at once. Older shims refuse the request.
func (c *Conn) Next() error { return c.ask(shim.AskNext) }

// List asks for the same information as in the greeting.
func (c *Conn) List() (Greeting, error) {
	a := c.call(shim.AskList)
	return a.list, a.err
}

func (c *Conn) ask(fields ...string) error {
	a := c.call(fields...)
	if a.err == nil && a.no != nil {
		return &Refused{strings.Join(fields, " "), *a.no}
	}
	return a.err
}

func (c *Conn) call(fields ...string) answer {
	frame := shim.AppendFrame(nil, fields...)
	if len(frame) > shim.MaxFrame {
		return answer{err: fmt.Errorf("ask the shim to %s: a request of %d bytes is longer than the %d allowed", fields[0], len(frame), shim.MaxFrame)}
	}
	reply := make(chan answer, 1)
	c.send.Lock()
	c.mu.Lock()
	err := c.dead
	if err == nil {
		c.waiting = append(c.waiting, reply)
	}
	c.mu.Unlock()
	if err == nil {
		// After a failed write the reading side ends as well, and sends an error to reply.
		if _, werr := c.nc.Write(frame); werr != nil {
			c.nc.Close()
		}
	}
	c.send.Unlock()
	if err != nil {
		return answer{err: fmt.Errorf("ask the shim to %s: %w", fields[0], err)}
	}
	a := <-reply
	if a.err != nil {
		a.err = fmt.Errorf("ask the shim to %s: %w", fields[0], a.err)
	}
	return a
}

// ErrGone ends a connection if the shim has died or ended, or if another supervisor has
// connected to it.
var ErrGone = errors.New("the shim has exited, or is connected to another supervisor")
