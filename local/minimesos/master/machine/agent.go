package machine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/local/minimesos/link"
)

// registrationTimeout is how long a new master waits for the agents of its predecessor to register.
const registrationTimeout = 10 * time.Minute

// key identifies a task or an executor on an agent.
type key struct{ framework, id string }

// agent is a registered agent, or one that a new master expects to reregister.
type agent struct {
	seq            int
	id             string
	info           mesos.AgentInfo
	ip             string
	port           int
	conn           ConnID // 0 if it is disconnected
	recoveringConn ConnID // the connection of a restarted agent that has not registered yet
	registered     bool   // with this master
	responded      bool   // whether it responded to the last Ping
	missedPings    int    // number of consecutive Pings without a response

	total      resourceSet // info.Resources, with reservations and volumes
	used       resourceSet // by tasks, executors and offers
	free       resourceSet
	operations []link.Operation // those with an ID that have not been acknowledged
	tasks      map[key]*task
	executors  map[key]*executor

	operatorSettings
	registeredAt, reregisteredAt time.Time
}

// operatorSettings are an operator's settings for an agent. They stay valid while it is
// disconnected.
type operatorSettings struct {
	deactivated bool
	drain       *mesos.DrainInfo
	drainSince  time.Time
}

// executor is a running executor that belongs to a framework.
type executor struct {
	seq       int
	f         *framework
	info      mesos.ExecutorInfo
	resources resourceSet
}

// removedAgent is the record of an agent that was removed.
type removedAgent struct {
	info    mesos.AgentInfo
	since   time.Time
	gone    bool // whether it was marked gone, and must not register again
	awaited bool // it was marked gone before it had registered with this master, which never stops waiting for it
	tasks   []*task
	operatorSettings
}

func (e *executor) order() int { return e.seq }

// active reports whether the agent's resources may be offered.
func (a *agent) active() bool { return a.conn != 0 && !a.deactivated }

func (a *agent) runsFramework(f *framework) bool {
	for k := range a.tasks {
		if k.framework == f.id {
			return true
		}
	}
	for k := range a.executors {
		if k.framework == f.id {
			return true
		}
	}
	return false
}

func (m *Machine) agentsByAge() []*agent {
	return slices.SortedFunc(maps.Values(m.agents), func(a, b *agent) int { return cmp.Compare(a.seq, b.seq) })
}

func (m *Machine) handleAgentMessage(conn ConnID, message link.Message) {
	a, open := m.conns[conn]
	if r, ok := message.(link.Register); ok && open {
		m.register(conn, r)
		return
	}
	if recovering, ok := message.(link.Recovering); ok && open {
		m.handleRecovering(m.agents[recovering.Agent.Value], conn)
		return
	}
	if a == nil {
		return
	}
	a.responded = true
	switch message := message.(type) {
	case link.Update:
		m.handleUpdate(a, message)
	case link.ExecutorExited:
		m.handleExecutorExited(a, message)
	case link.OperationFinished:
		m.handleOperationFinished(a, message.Operation)
	case link.FromExecutor:
		m.sendEvent(m.framework(message.Framework.Value), &scheduler.Event{Type: scheduler.Event_MESSAGE, Message: &scheduler.Event_Message{
			AgentID: mesos.AgentID{Value: a.id}, ExecutorID: message.Executor, Data: message.Data,
		}})
	case link.Unregister:
		m.removeAgent(a, removedBecause(a, "the agent unregistered"))
	}
}

// handleRecovering records the new connection of a restarted agent, so that the agent is pinged
// on it.
func (m *Machine) handleRecovering(a *agent, conn ConnID) {
	if a != nil && a.registered && a.conn != conn {
		a.recoveringConn, a.responded, m.conns[conn] = conn, true, a
	}
}

func (m *Machine) handleExecutorExited(a *agent, e link.ExecutorExited) {
	x := a.executors[key{e.Framework.Value, e.Executor.Value}]
	if x == nil {
		return // it is the agent's own executor for a task with only a command
	}
	m.dropExecutor(a, x)
	m.sendEvent(x.f, &scheduler.Event{Type: scheduler.Event_FAILURE, Failure: &scheduler.Event_Failure{
		AgentID: &mesos.AgentID{Value: a.id}, ExecutorID: &e.Executor, Status: &e.Status,
	}})
}

func (m *Machine) addExecutor(f *framework, a *agent, info mesos.ExecutorInfo) {
	x := &executor{seq: m.counters.tasks, f: f, info: info, resources: newResourceSet(info.Resources)}
	m.counters.tasks++
	a.executors[key{f.id, info.ExecutorID.Value}] = x
	m.useResources(f, a, x.resources)
}

func (m *Machine) dropExecutor(a *agent, x *executor) {
	delete(a.executors, key{x.f.id, x.info.ExecutorID.Value})
	m.freeResources(x.f, a, x.resources)
}

// handleDisconnect handles the loss of a connection. The agent is then "disconnected" in Mesos'
// terms: its resources are not offered, and its tasks keep their states. It is removed only
// when it misses too many pings.
func (m *Machine) handleDisconnect(conn ConnID) {
	a := m.conns[conn]
	delete(m.conns, conn)
	if a != nil && a.recoveringConn == conn {
		a.recoveringConn = 0
	}
	if a == nil || a.conn != conn {
		return
	}
	a.conn = 0
	m.rescind(func(o *offer) bool { return o.a == a })
	for _, f := range slices.Clone(m.frameworks) {
		if !f.info.GetCheckpoint() {
			m.dropUncheckpointed(a, f)
		}
	}
}

// dropUncheckpointed removes the tasks and executors of a framework without checkpointing from a
// disconnected agent, because they do not survive the agent's process.
func (m *Machine) dropUncheckpointed(a *agent, f *framework) {
	for _, t := range sortedBySeq(a.tasks) {
		if t.f != f {
			continue
		}
		s := m.masterStatus(t.record.TaskID, &t.record.AgentID, mesos.TASK_LOST, mesos.REASON_AGENT_DISCONNECTED, "Agent "+a.info.Hostname+" disconnected")
		s.ExecutorID = t.record.ExecutorID
		m.setTaskState(t, *s.State)
		m.completeTask(t)
		m.sendEvent(f, updateEvent(s))
	}
	for k, x := range a.executors {
		if k.framework == f.id {
			m.dropExecutor(a, x)
		}
	}
}

// ping sends a Ping to all agents, and removes those that have missed too many.
func (m *Machine) ping() {
	for _, a := range m.agentsByAge() {
		switch {
		case !a.registered:
			if m.now.Sub(m.started) >= registrationTimeout {
				m.removeAgent(a, unreachable)
			}
			continue
		case a.responded:
			a.missedPings = 0
		default:
			a.missedPings++
		}
		if a.missedPings >= m.config.MaxPingTimeouts {
			m.removeAgent(a, unreachable)
			continue
		}
		a.responded = false
		if conn := cmp.Or(a.conn, a.recoveringConn); conn != 0 {
			m.emit(Send{Conn: conn, Message: link.Ping{}})
		}
	}
}

// removalCause is the status that tasks get when their agent is removed.
type removalCause struct {
	state   mesos.TaskState
	reason  mesos.TaskStatus_Reason
	message string
}

var (
	unreachable = removalCause{mesos.TASK_UNREACHABLE, mesos.REASON_AGENT_REMOVED, "health check timed out"}
	markedGone  = removalCause{mesos.TASK_GONE_BY_OPERATOR, mesos.REASON_AGENT_REMOVED_BY_OPERATOR, "Agent has been marked gone"}
)

// removedBecause returns the removalCause for all other reasons. Even partition-aware
// frameworks get TASK_LOST then.
func removedBecause(a *agent, reason string) removalCause {
	return removalCause{mesos.TASK_LOST, mesos.REASON_AGENT_REMOVED, "Agent " + a.info.Hostname + " removed: " + reason}
}

// stateFor returns the state and the reason for a task of this framework.
func (c removalCause) stateFor(f *framework) (mesos.TaskState, mesos.TaskStatus_Reason) {
	if state := f.orLost(c.state); state == c.state {
		return state, c.reason
	}
	return mesos.TASK_LOST, mesos.REASON_AGENT_REMOVED
}

// removeAgent removes an agent and stops pinging it. If the agent is still running, it times
// out and reregisters.
func (m *Machine) removeAgent(a *agent, cause removalCause) {
	removed := &removedAgent{info: a.info, since: m.now, gone: cause == markedGone, operatorSettings: a.operatorSettings}
	if cause == unreachable || cause == markedGone {
		m.absent[a.id] = removed
	}
	for _, t := range sortedBySeq(a.tasks) {
		m.removeAgentTask(t, cause, removed)
	}
	for _, x := range sortedBySeq(a.executors) {
		m.dropExecutor(a, x)
	}
	m.rescind(func(o *offer) bool { return o.a == a })
	delete(m.agents, a.id)
	m.registryChanged = true
	for _, conn := range []ConnID{a.conn, a.recoveringConn} {
		if conn != 0 {
			m.conns[conn] = nil
		}
	}
	a.conn, a.recoveringConn = 0, 0
	m.publishAgentRemoved(a)
	if a.registered {
		m.total = m.total.minus(newResourceSet(a.info.Resources))
	}
	for _, f := range m.frameworks {
		f.filters = slices.DeleteFunc(f.filters, func(r offerFilter) bool { return r.agent == a.id })
		m.sendEvent(f, &scheduler.Event{Type: scheduler.Event_FAILURE, Failure: &scheduler.Event_Failure{AgentID: &mesos.AgentID{Value: a.id}}})
	}
}

func (m *Machine) removeAgentTask(t *task, cause removalCause, removed *removedAgent) {
	if !t.isTerminal() {
		m.freeResources(t.f, t.a, t.resources)
	}
	delete(t.a.tasks, t.key())
	delete(t.f.tasks, t.id())
	s := m.endTask(t, cause)
	if cause == unreachable {
		s.UnreachableTime = &mesos.TimeInfo{Nanoseconds: removed.since.UnixNano()}
		t.f.unreachable[t.id()] = t
		removed.tasks = append(removed.tasks, t)
	} else {
		t.f.addCompleted(t.record)
	}
	m.sendEvent(t.f, updateEvent(s))
}

// endTask updates the record of a task whose agent was removed, and returns the status for
// the scheduler.
func (m *Machine) endTask(t *task, cause removalCause) mesos.TaskStatus {
	state, reason := cause.stateFor(t.f)
	s := m.masterStatus(t.record.TaskID, &t.record.AgentID, state, reason, cause.message)
	s.ExecutorID = t.record.ExecutorID
	t.record.State = s.State
	t.record.StatusUpdateState = nil
	t.record.StatusUpdateUUID = nil
	t.recordStatus(s)
	m.publishTaskUpdated(t, s)
	return s
}

func (m *Machine) newAgentID() string {
	id := fmt.Sprintf("%s-S%d", m.config.ID, m.counters.agentIDs)
	m.counters.agentIDs++
	return id
}
