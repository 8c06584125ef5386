package agent

import (
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"
)

// News is what a connection reports to the loop that owns it. Exactly one field is set.
type News struct {
	Event *executor.Event // from the agent: of a known type, and with the field that belongs to it
	Sent  *Sent           // the result of a call
	Ended *Ended          // the subscription has ended, or was refused
}

// Sent is the result of one call of Send. The results arrive in the order of the calls.
type Sent struct {
	Call   *executor.Call
	Status int   // HTTP status; 0: there was no response
	Err    error // nil: the agent has accepted it
}

// Ended says why there is no subscription.
type Ended struct {
	Status     int           // HTTP status, if the agent refused it; else 0
	RetryAfter time.Duration // wait that the agent asks for; 0: none
	Err        error         // a sentence, never nil
}

// Conn is a connection with an agent. It belongs to one loop, which receives its News and calls its
// methods.
type Conn struct {
	transport *transport
	subscribe chan *executor.Call
	send      chan *executor.Call
	news      chan News
	leave     chan struct{}
	left      chan struct{}
}

// Open makes a Conn, and sends nothing to the agent yet. An error means that the configuration is
// wrong.
func Open(c Config) (*Conn, error) {
	d, err := newEndpoint(c)
	if err != nil {
		return nil, err
	}
	conn := &Conn{
		transport: d, subscribe: make(chan *executor.Call), send: make(chan *executor.Call),
		news: make(chan News), leave: make(chan struct{}), left: make(chan struct{}),
	}
	go conn.run()
	return conn, nil
}

// Subscribe ends the current subscription, of which nothing more is reported, and asks for a new
// one. It does not wait for the agent.
func (c *Conn) Subscribe(s *executor.Call_Subscribe) {
	c.subscribe <- c.signed(&executor.Call{Type: executor.Call_SUBSCRIBE, Subscribe: s})
}

// Send makes a call, after those that were given to Send before. It does not wait for the agent.
// The caller must not use call afterwards; Send fills in its ids.
//
// So that no update overtakes another, a failed call also cancels all calls that were given before
// its failure was reported: they are not made, and their Sent says so. The exception is a response
// of 400, which is about that one call.
func (c *Conn) Send(call *executor.Call) { c.send <- c.signed(call) }

func (c *Conn) signed(call *executor.Call) *executor.Call {
	call.FrameworkID = mesos.FrameworkID{Value: c.transport.FrameworkID}
	call.ExecutorID = mesos.ExecutorID{Value: c.transport.ExecutorID}
	return call
}

// News returns the channel of reports. It is never closed.
func (c *Conn) News() <-chan News { return c.news }

// Close ends everything, and returns when all goroutines have ended. No method may be called
// afterwards.
func (c *Conn) Close() error {
	close(c.leave)
	<-c.left
	return nil
}
