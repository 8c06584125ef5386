package machine

import (
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/internal/minimesos/link"
)

// register registers an agent: a new one, one that was disconnected, one that the
// previous master knew, or one that was removed.
func (m *Machine) register(line Line, r link.Register) {
	id := r.Agent.GetID().GetValue()
	if id == "" && m.lines[line] != nil {
		id = m.lines[line].id // it registers again because it has not got the answer yet
	}
	if why := m.refusal(id, r.Agent.Hostname); why != "" {
		m.do(Send{Line: line, Message: link.Shutdown{Reason: why}})
		return
	}
	if id == "" {
		m.replace(r)
	}
	a := m.agents[id]
	if a != nil && a.registered {
		m.welcomeBack(a, line, r)
	} else {
		a = m.admit(id, line, r)
	}
	m.adopt(a, r)
	if a.drain != nil {
		m.send(a, link.Drain{MaxGrace: a.drain.Config.MaxGracePeriod})
		m.checkDrained(a)
	}
}

// replace removes the previous agent at the address of a new one.
func (m *Machine) replace(by link.Register) {
	for _, a := range m.agents {
		if a.registered && a.port == by.Port && a.info.Hostname == by.Agent.Hostname {
			m.removeAgent(a, removed(a, "a new agent registered at the same address"))
			return
		}
	}
}

func (m *Machine) refusal(id, host string) string {
	if away := m.absent[id]; away != nil && away.gone {
		return markedGone.message
	}
	if m.schedule.down[host] {
		return "Machine is `DOWN`"
	}
	return ""
}

// welcomeBack registers an agent again that was not removed.
func (m *Machine) welcomeBack(a *agent, line Line, r link.Register) {
	same := a.line == line
	if !same {
		delete(m.lines, a.line)
		m.lines[line] = a
	}
	a.line, a.recoveringLine, a.port, a.answered, a.missed, a.back = line, 0, r.Port, true, 0, m.now
	listed := map[key]bool{}
	for _, t := range r.Tasks {
		listed[key{t.Framework.Value, t.Info.TaskID.Value}] = true
	}
	answer := m.registered(a)
	for _, t := range sorted(a.tasks) {
		if !listed[t.key()] {
			answer.Missing = append(answer.Missing, link.Missing{Framework: t.record.FrameworkID, Task: t.record.TaskID, State: t.f.dropped()})
		}
	}
	m.send(a, answer)
	if !same {
		m.dropExecutorsBut(a, r.Executors)
	}
	for _, t := range sorted(a.tasks) {
		if t.killed && !t.ended() && listed[t.key()] {
			m.send(a, link.Kill{Framework: t.record.FrameworkID, Task: t.record.TaskID})
		}
	}
	m.allocateSoon()
}

func (m *Machine) registered(a *agent) link.Registered {
	return link.Registered{Agent: mesos.AgentID{Value: a.id}, Silence: time.Duration(m.config.MaxPingTimeouts) * m.config.PingTimeout}
}

func (m *Machine) dropExecutorsBut(a *agent, has []mesos.ExecutorInfo) {
	for k, x := range a.executors {
		if !slices.ContainsFunc(has, func(e mesos.ExecutorInfo) bool { return k == key{e.GetFrameworkID().GetValue(), e.ExecutorID.Value} }) {
			m.dropExecutor(a, x)
		}
	}
}

// admit adds an agent with everything that runs there. Schedulers that were told that its
// tasks were lost get their current states.
func (m *Machine) admit(id string, line Line, r link.Register) *agent {
	if len(m.agents) == 0 {
		m.pinged = m.now
	}
	a := m.agents[id]
	expected := a != nil
	if !expected {
		a = &agent{seq: m.made.agents, id: id}
		if away := m.absent[id]; away != nil {
			a.operatorSettings = away.operatorSettings
		}
		if id == "" {
			a.id = m.newAgentID()
		} else {
			m.made.agents++
		}
	}
	a.info = r.Agent
	a.info.ID = &mesos.AgentID{Value: a.id}
	a.line, a.port, a.registered, a.answered, a.since = line, r.Port, true, true, m.now
	a.free = amountOf(a.info.Resources)
	a.tasks, a.executors = map[key]*task{}, map[key]*executor{}
	m.total = m.total.plus(a.free)
	m.agents[a.id], m.lines[line] = a, a
	m.changed = true
	m.showAgentAdded(a)
	if !expected && id != "" {
		m.found(a, r)
	}
	m.send(a, m.registered(a))
	m.allocateNow()
	return a
}

// found reports the tasks of an agent that was removed before, or that this master has
// never known.
func (m *Machine) found(a *agent, r link.Register) {
	message := "Unknown agent reregistered"
	if away := m.absent[a.id]; away != nil {
		message = "Unreachable agent re-reregistered" // the typo is in Mesos, too
		for _, t := range away.tasks {
			delete(t.f.unreachable, t.id())
		}
		delete(m.absent, a.id)
	}
	for _, t := range r.Tasks {
		if f := m.framework(t.Framework.Value); f != nil {
			back := &task{record: listedRecord(f, t)}
			back.record.StatusUpdateState = nil // report the latest state, even if the scheduler has not got that update yet
			m.tell(f, updating(m.latest(back, mesos.REASON_AGENT_REREGISTERED, message)))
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
			m.makeRoom(a, amountOf(x.Resources))
			m.addExecutor(f, a, x)
		}
	}
	for _, t := range r.Tasks {
		f := m.framework(t.Framework.Value)
		if f != nil && f.tasks[t.Info.TaskID.Value] == nil && (!terminal(t.Latest.GetState()) || a.back.IsZero()) {
			m.makeRoom(a, amountOf(t.Info.Resources))
			m.addTask(f, a, listedRecord(f, t))
		}
	}
}

func (m *Machine) makeRoom(a *agent, what amount) {
	if !a.free.holds(what) {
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
