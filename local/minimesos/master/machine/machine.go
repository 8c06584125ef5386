package machine

import (
	"slices"
	"time"

	"github.com/mesos/mesos-go/api/v1/lib/master"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/local/minimesos/link"
)

// Config corresponds to the flags of a Mesos master. All fields are required.
type Config struct {
	ID                 string // the master's ID, which is the prefix of all IDs that it assigns
	Port               int    // port of its API
	PingTimeout        time.Duration
	MaxPingTimeouts    int
	AllocationInterval time.Duration
	Heartbeat          time.Duration
}

// ConnID identifies the connection of an agent; 0 means none.
type ConnID uint64

// Input is one of the types below.
type Input interface{ input() }

type (
	// SchedulerCall is a call of the scheduler API on a stream. It has passed Validate. For
	// SUBSCRIBE, the stream is new.
	SchedulerCall struct {
		Stream string
		Call   *scheduler.Call
	}
	// StreamClosed reports that a client closed its stream.
	StreamClosed struct{ Stream string }
	// AgentConnected reports that an agent connected. The agent registers next.
	AgentConnected struct{ Conn ConnID }
	// AgentMessage is a message from an agent.
	AgentMessage struct {
		Conn    ConnID
		Message link.Message
	}
	// AgentDisconnected reports that an agent's connection was closed.
	AgentDisconnected struct{ Conn ConnID }
	// OperatorCall is a call of the operator API. Stream is set for SUBSCRIBE.
	OperatorCall struct {
		Stream string
		Call   *master.Call
	}
	// EndpointRequest is a request for SlavesEndpoint or RolesEndpoint.
	EndpointRequest struct{ Path string }
	// Tick reports that the time returned by NextDeadline has come.
	Tick struct{}
)

// Output is one of the types below.
type Output interface{ output() }

type (
	// Reply is the response to a SchedulerCall, OperatorCall or EndpointRequest: an HTTP status
	// with an error message or a response body.
	Reply struct {
		Status   int
		Text     string
		Response *master.Response
		JSON     any // the body for an EndpointRequest, to be encoded
	}
	// SchedulerEvent sends an event to a scheduler. The event must not be changed.
	SchedulerEvent struct {
		Stream string
		Event  *scheduler.Event
	}
	// OperatorEvent sends an event to an operator's stream. The event must not be changed.
	OperatorEvent struct {
		Stream string
		Event  *master.Event
	}
	// CloseStream closes a scheduler's stream after the events that were sent.
	CloseStream struct{ Stream string }
	// Send sends a message to an agent.
	Send struct {
		Conn    ConnID
		Message link.Message
	}
)

func (SchedulerCall) input()     {}
func (StreamClosed) input()      {}
func (AgentConnected) input()    {}
func (AgentMessage) input()      {}
func (AgentDisconnected) input() {}
func (OperatorCall) input()      {}
func (EndpointRequest) input()   {}
func (Tick) input()              {}

func (Reply) output()          {}
func (SchedulerEvent) output() {}
func (OperatorEvent) output()  {}
func (CloseStream) output()    {}
func (Send) output()           {}

// Machine is the state of a master. It is not safe for concurrent use.
type Machine struct {
	config  Config
	started time.Time
	now     time.Time
	out     []Output

	frameworks []*framework // active frameworks; there are few, so a slice is enough
	removed    []*framework // the last maxRemovedFrameworks that were removed

	agents map[string]*agent // registered, or still expected after the master's start
	conns  map[ConnID]*agent // nil if no agent has registered on it yet
	absent map[string]*removedAgent
	offers map[string]*offer
	total  resourceSet        // of all registered agents
	limits map[string]Scalars // quota limits, by role

	schedule       maintenance
	watchers       watchers
	lastPing       time.Time // time of the last pings
	nextAllocation time.Time // when to make offers next; zero means never

	counters        struct{ frameworks, agents, agentIDs, offers, tasks int }
	registryChanged bool // whether the content of Registry has changed
}

// New returns a master that was just elected. registry comes from its predecessor.
func New(now time.Time, config Config, registry Registry) *Machine {
	m := &Machine{
		config: config, started: now, now: now, lastPing: now,
		agents: map[string]*agent{}, conns: map[ConnID]*agent{}, absent: map[string]*removedAgent{},
		offers: map[string]*offer{}, limits: map[string]Scalars{},
	}
	m.recoverRegistry(registry)
	return m
}

// Step handles an event, and returns the actions to take, in order.
func (m *Machine) Step(now time.Time, in Input) []Output {
	m.now, m.out = now, nil
	switch in := in.(type) {
	case SchedulerCall:
		m.handleSchedulerCall(in.Stream, in.Call)
	case StreamClosed:
		if f := m.frameworkByStream(in.Stream); f != nil {
			m.disconnect(f)
		}
		m.unwatch(in.Stream)
	case AgentConnected:
		m.conns[in.Conn] = nil
	case AgentMessage:
		m.handleAgentMessage(in.Conn, in.Message)
	case AgentDisconnected:
		m.handleDisconnect(in.Conn)
	case OperatorCall:
		m.handleOperatorCall(in.Stream, in.Call)
	case EndpointRequest:
		m.handleEndpointRequest(in.Path)
	}
	m.runTimers()
	return m.out
}

// NextDeadline returns when to send the next Tick. Zero means that none is required until
// another input arrives.
func (m *Machine) NextDeadline() time.Time {
	next := earlier(m.nextAllocation, m.watchers.nextHeartbeat)
	if len(m.agents) > 0 {
		next = earlier(next, m.lastPing.Add(m.config.PingTimeout))
	}
	for _, f := range m.frameworks {
		next = earlier(next, f.deadline)
	}
	return next
}

// runTimers performs all work that is due.
func (m *Machine) runTimers() {
	if !m.now.Before(m.lastPing.Add(m.config.PingTimeout)) {
		m.lastPing = m.now
		m.ping()
	}
	for _, f := range slices.Clone(m.frameworks) {
		if f.deadline.IsZero() || m.now.Before(f.deadline) {
			continue
		}
		if f.stream == "" {
			m.removeFramework(f)
			continue
		}
		f.deadline = m.now.Add(m.config.Heartbeat)
		m.sendEvent(f, &scheduler.Event{Type: scheduler.Event_HEARTBEAT})
	}
	if due := m.watchers.nextHeartbeat; !due.IsZero() && !m.now.Before(due) {
		m.watchers.nextHeartbeat = m.now.Add(m.config.Heartbeat)
		m.publish(func() *master.Event { return &master.Event{Type: master.Event_HEARTBEAT} })
	}
	if !m.nextAllocation.IsZero() && !m.now.Before(m.nextAllocation) {
		m.makeOffers()
	}
}

func (m *Machine) emit(o Output) { m.out = append(m.out, o) }

// sendEvent sends an event to a framework. Like Mesos, it drops the event if the framework is
// disconnected.
func (m *Machine) sendEvent(f *framework, e *scheduler.Event) {
	if f != nil && f.stream != "" {
		m.emit(SchedulerEvent{Stream: f.stream, Event: e})
	}
}

func (m *Machine) send(a *agent, message link.Message) {
	if a.conn != 0 {
		m.emit(Send{Conn: a.conn, Message: message})
	}
}

func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
