package master

import (
	"time"

	"github.com/dewarhq/dewar/local/minimesos/link"
	"github.com/dewarhq/dewar/local/minimesos/master/machine"
	"github.com/dewarhq/dewar/local/minimesos/wire"
)

// request is a call from an HTTP handler, which waits for the reply. stream is set for
// SUBSCRIBE.
type request struct {
	input  machine.Input
	stream *wire.Stream
	reply  chan machine.Reply // buffered, with capacity 1
}

// connEvent is an event on an agent's connection.
type connEvent struct {
	conn     *link.Conn
	opened   bool
	messages []link.Message
	closed   bool
}

// loop owns the state machine and executes its outputs.
type loop struct {
	master     *Master
	machine    *machine.Machine
	streams    map[string]*wire.Stream
	conns      map[machine.ConnID]*link.Conn
	connIDs    map[*link.Conn]machine.ConnID
	lastConnID machine.ConnID
	err        error
}

func newLoop(m *Master, state *machine.Machine) *loop {
	return &loop{
		master: m, machine: state, streams: map[string]*wire.Stream{},
		conns: map[machine.ConnID]*link.Conn{}, connIDs: map[*link.Conn]machine.ConnID{},
	}
}

// run returns when the master is stopped or has failed.
func (l *loop) run() error {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for l.err == nil {
		select {
		case <-l.master.done:
			return nil
		case req := <-l.master.requests:
			if req.stream != nil {
				l.streams[req.stream.ID] = req.stream
			}
			l.step(req.input, req.reply)
		case event := <-l.master.connEvents:
			l.handleConnEvent(event)
		case <-timer.C:
			l.step(machine.Tick{}, nil)
		}
		if next := l.machine.NextDeadline(); next.IsZero() {
			timer.Stop()
		} else {
			timer.Reset(time.Until(next))
		}
	}
	return l.err
}

func (l *loop) handleConnEvent(event connEvent) {
	if event.opened {
		l.lastConnID++
		l.conns[l.lastConnID], l.connIDs[event.conn] = event.conn, l.lastConnID
		l.step(machine.AgentConnected{Conn: l.lastConnID}, nil)
	}
	id := l.connIDs[event.conn]
	for _, message := range event.messages {
		if !isStaleRegistration(event.conn, message) {
			l.step(machine.AgentMessage{Conn: id, Message: message}, nil)
		}
	}
	if event.closed {
		delete(l.conns, id)
		delete(l.connIDs, event.conn)
		l.step(machine.AgentDisconnected{Conn: id}, nil)
	}
}

// isStaleRegistration reports whether a message is a registration on a closed connection. Accepting
// it would displace the connection that the agent has opened since.
func isStaleRegistration(conn *link.Conn, message link.Message) bool {
	select {
	case <-conn.Done():
		_, registers := message.(link.Register)
		return registers
	default:
		return false
	}
}

// step passes an input to the state machine, stores the registry if it changed, and then
// executes the outputs.
func (l *loop) step(in machine.Input, reply chan machine.Reply) {
	out := l.machine.Step(time.Now(), in)
	if registry, changed := l.machine.Registry(); changed {
		if l.err = writeRegistry(l.master.config.Registry, registry); l.err != nil {
			return
		}
	}
	for _, o := range out {
		l.log(o)
		switch o := o.(type) {
		case machine.Reply:
			reply <- o
		case machine.SchedulerEvent:
			if s := l.streams[o.Stream]; s != nil {
				s.Send(o.Event)
			}
		case machine.OperatorEvent:
			if s := l.streams[o.Stream]; s != nil {
				s.Send(o.Event)
			}
		case machine.CloseStream:
			if s := l.streams[o.Stream]; s != nil {
				s.Close()
				delete(l.streams, o.Stream)
			}
		case machine.Send:
			if conn := l.conns[o.Conn]; conn != nil {
				conn.Send(o.Message)
			}
		}
	}
	if closed, ok := in.(machine.StreamClosed); ok {
		delete(l.streams, closed.Stream)
	}
}

// log logs one message.
func (l *loop) log(o machine.Output) {
	log := l.master.config.Log
	if log == nil {
		return
	}
	switch o := o.(type) {
	case machine.Reply:
		if o.Text != "" {
			log("master rejected a call: %d %s", o.Status, o.Text)
		}
	case machine.SchedulerEvent:
		if u := o.Event.Update; u != nil {
			log("master to scheduler %.8s: %s is %s %s", o.Stream, u.Status.TaskID.Value, u.Status.State, u.Status.GetMessage())
		} else {
			log("master to scheduler %.8s: %s", o.Stream, o.Event.Type)
		}
	case machine.Send:
		if _, ping := o.Message.(link.Ping); !ping {
			log("master to agent on connection %d: %T", o.Conn, o.Message)
		}
	}
}
