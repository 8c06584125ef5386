package machine

import (
	"cmp"
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos/link"
)

// register registers an agent: a new one, one that was disconnected, one that the
// previous master knew, or one that was removed.
func (m *Machine) register(conn ConnID, r link.Register) {
	id := r.Agent.GetID().GetValue()
	if id == "" && m.conns[conn] != nil {
		id = m.conns[conn].id // the agent is retrying because it has not received the response yet
	}
	if reason := m.rejectionReason(id, r.Agent.Hostname); reason != "" {
		m.emit(Send{Conn: conn, Message: link.Shutdown{Reason: reason}})
		return
	}
	if id == "" {
		m.removeReplacedAgent(r)
	}
	a := m.agents[id]
	if a != nil && a.registered {
		m.reregister(a, conn, r)
	} else {
		a = m.admit(id, conn, r)
	}
	m.adopt(a, r)
	if a.drain != nil {
		m.send(a, link.Drain{MaxGrace: a.drain.Config.MaxGracePeriod})
		m.checkDrained(a)
	}
}

// removeReplacedAgent removes the previous agent at the address of a new one.
func (m *Machine) removeReplacedAgent(r link.Register) {
	for _, a := range m.agents {
		if a.registered && a.port == r.Port && a.info.Hostname == r.Agent.Hostname {
			m.removeAgent(a, removedBecause(a, "a new agent registered at the same address"))
			return
		}
	}
}

func (m *Machine) rejectionReason(id, host string) string {
	if removed := m.absent[id]; removed != nil && removed.gone {
		return markedGone.message
	}
	if m.schedule.down[host] {
		return "Machine is `DOWN`"
	}
	return ""
}

// reregister handles the registration of an agent that is already registered.
func (m *Machine) reregister(a *agent, conn ConnID, r link.Register) {
	sameConn := a.conn == conn
	if !sameConn {
		delete(m.conns, a.conn)
		m.conns[conn] = a
	}
	a.conn = conn
	a.recoveringConn = 0
	a.ip = cmp.Or(r.IP, localhost)
	a.port = r.Port
	a.responded = true
	a.missedPings = 0
	a.reregisteredAt = m.now
	listed := map[key]bool{}
	for _, t := range r.Tasks {
		listed[key{t.Framework.Value, t.Info.TaskID.Value}] = true
	}
	response := m.registeredMessage(a)
	for _, t := range sortedBySeq(a.tasks) {
		if !listed[t.key()] {
			response.Missing = append(response.Missing, link.Missing{Framework: t.record.FrameworkID, Task: t.record.TaskID, State: t.f.droppedState()})
		}
	}
	m.send(a, response)
	if !sameConn {
		m.dropExecutorsExcept(a, r.Executors)
		m.recoverReservations(a, r) // on the same connection, r may be older than the latest Checkpoint
	}
	for _, t := range sortedBySeq(a.tasks) {
		if t.killed && !t.isTerminal() && listed[t.key()] {
			m.send(a, link.Kill{Framework: t.record.FrameworkID, Task: t.record.TaskID})
		}
	}
	m.allocateSoon()
}

func (m *Machine) registeredMessage(a *agent) link.Registered {
	return link.Registered{Agent: mesos.AgentID{Value: a.id}, Silence: time.Duration(m.config.MaxPingTimeouts) * m.config.PingTimeout}
}

func (m *Machine) dropExecutorsExcept(a *agent, running []mesos.ExecutorInfo) {
	for k, x := range a.executors {
		if !slices.ContainsFunc(running, func(e mesos.ExecutorInfo) bool { return k == key{e.GetFrameworkID().GetValue(), e.ExecutorID.Value} }) {
			m.dropExecutor(a, x)
		}
	}
}

// admit adds an agent with everything that runs on it. Schedulers that received updates that
// its tasks were lost get the current states.
func (m *Machine) admit(id string, conn ConnID, r link.Register) *agent {
	if len(m.agents) == 0 {
		m.lastPing = m.now
	}
	a := m.agents[id]
	expected := a != nil
	if !expected {
		a = &agent{seq: m.counters.agents, id: id}
		if removed := m.absent[id]; removed != nil {
			a.operatorSettings = removed.operatorSettings
		}
		if id == "" {
			a.id = m.newAgentID()
		}
		m.counters.agents++
	}
	a.info = r.Agent
	a.info.ID = &mesos.AgentID{Value: a.id}
	a.conn = conn
	a.ip = cmp.Or(r.IP, localhost)
	a.port = r.Port
	a.registered = true
	a.responded = true
	a.registeredAt = m.now
	m.recoverReservations(a, r)
	a.tasks, a.executors = map[key]*task{}, map[key]*executor{}
	m.total = m.total.plus(newResourceSet(a.info.Resources))
	m.agents[a.id], m.conns[conn] = a, a
	m.registryChanged = true
	m.publishAgentAdded(a)
	if !expected && id != "" {
		m.reportRecoveredTasks(a, r)
	}
	m.send(a, m.registeredMessage(a))
	m.allocateNow()
	return a
}

// reportRecoveredTasks reports the tasks of an agent that was removed earlier or is unknown to
// this master.
func (m *Machine) reportRecoveredTasks(a *agent, r link.Register) {
	message := "Unknown agent reregistered"
	if removed := m.absent[a.id]; removed != nil {
		message = "Unreachable agent re-reregistered" // the typo is in Mesos, too
		for _, t := range removed.tasks {
			delete(t.f.unreachable, t.id())
		}
		delete(m.absent, a.id)
	}
	for _, t := range r.Tasks {
		if f := m.framework(t.Framework.Value); f != nil {
			recovered := &task{record: listedRecord(f, t)}
			recovered.record.StatusUpdateState = nil // report the latest state, even if the scheduler has not received that update yet
			m.sendEvent(f, updateEvent(m.latestStatus(recovered, mesos.REASON_AGENT_REREGISTERED, message)))
		}
	}
}

// adopt adds the frameworks, executors and tasks of an agent that the master does not
// know. If their resources are being offered, the offers are rescinded.
func (m *Machine) adopt(a *agent, r link.Register) {
	for _, info := range r.Frameworks {
		id := info.GetID().GetValue()
		if m.wasRemoved(id) {
			m.send(a, link.ShutdownFramework{Framework: mesos.FrameworkID{Value: id}})
		} else if f := m.framework(id); f == nil {
			m.addFramework(id, info).recovered = true
		} else if !f.info.Equal(info) {
			m.send(a, link.UpdateFramework{Framework: f.info})
		}
	}
	for _, x := range r.Executors {
		f := m.framework(x.GetFrameworkID().GetValue())
		if f != nil && a.executors[key{f.id, x.ExecutorID.Value}] == nil {
			m.rescindIfInsufficient(a, newResourceSet(x.Resources))
			m.addExecutor(f, a, x)
		}
	}
	for _, t := range r.Tasks {
		f := m.framework(t.Framework.Value)
		if f != nil && f.tasks[t.Info.TaskID.Value] == nil && (!terminal(t.Latest.GetState()) || a.reregisteredAt.IsZero()) {
			m.rescindIfInsufficient(a, newResourceSet(t.Info.Resources))
			m.addTask(f, a, listedRecord(f, t))
		}
	}
}

func (m *Machine) rescindIfInsufficient(a *agent, required resourceSet) {
	if !a.free.contains(required) {
		m.rescind(func(o *offer) bool { return o.a == a })
	}
}

func listedRecord(f *framework, t link.Task) mesos.Task {
	record := recordOf(f, &t.Info, t.Latest.GetState())
	if t.Latest.State != nil {
		record.Statuses = []mesos.TaskStatus{t.Latest}
	}
	record.StatusUpdateState, record.StatusUpdateUUID = t.Forwarded.State, t.Forwarded.UUID
	return record
}
