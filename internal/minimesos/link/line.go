package link

import (
	"context"
	"reflect"
	"sync"

	"github.com/dewarhq/dewar/internal/minimesos/faults"
)

// Conn is one end of a connection between a master and an agent. Messages arrive in order,
// and sending never blocks.
type Conn struct {
	mu     sync.Mutex
	queue  []arriving
	wakeup chan struct{}
	closed bool
	other  *Conn
	rules  *faults.Rules
	done   chan struct{} // shared by both ends
	once   *sync.Once
}

// arriving is a message in transit. It has arrived when until is done, or if until is
// nil.
type arriving struct {
	Message
	until context.Context
}

// Pipe returns the two ends of a new connection.
func Pipe() (master, agent *Conn) {
	done, once := make(chan struct{}), &sync.Once{}
	a := &Conn{wakeup: make(chan struct{}, 1), done: done, once: once}
	b := &Conn{wakeup: make(chan struct{}, 1), done: done, once: once}
	a.other, b.other = b, a
	return a, b
}

// Inject applies rules for faults to the messages that arrive at this end. Rules name them
// by their types, such as "Ping".
func (e *Conn) Inject(rules *faults.Rules) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.rules = rules
}

// Send sends a message to the other end. It is lost if the connection is closed.
func (e *Conn) Send(m Message) {
	o := e.other
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.closed {
		return
	}
	var blow faults.Injection
	if o.rules != nil {
		blow = o.rules.Match(reflect.TypeOf(m).Name())
	}
	switch blow.Do {
	case faults.Drop, faults.Cut, faults.Answer, faults.NoAnswer:
		return
	case faults.Twice:
		o.queue = append(o.queue, arriving{Message: m})
	case faults.Delay, faults.Hold:
		context.AfterFunc(blow.Until, o.ring)
	}
	o.queue = append(o.queue, arriving{m, blow.Until})
	o.ring()
}

// Ready receives a value when Take has something to return, or when the connection is
// closed.
func (e *Conn) Ready() <-chan struct{} { return e.wakeup }

// Take returns all messages that have arrived. ok is false if the connection is closed
// and no more messages will come; until then Ready receives another value.
func (e *Conn) Take() (messages []Message, ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for len(e.queue) > 0 && (e.queue[0].until == nil || e.queue[0].until.Err() != nil) {
		messages = append(messages, e.queue[0].Message)
		e.queue = e.queue[1:]
	}
	if e.closed && len(messages) > 0 {
		e.ring()
	}
	return messages, !e.closed || len(messages)+len(e.queue) > 0
}

// Done is closed when the connection is closed.
func (e *Conn) Done() <-chan struct{} { return e.done }

// Close closes the connection for both ends.
func (e *Conn) Close() {
	e.once.Do(func() { close(e.done) })
	for _, end := range []*Conn{e, e.other} {
		end.mu.Lock()
		end.closed = true
		end.ring()
		end.mu.Unlock()
	}
}

func (e *Conn) ring() {
	select {
	case e.wakeup <- struct{}{}:
	default:
	}
}
