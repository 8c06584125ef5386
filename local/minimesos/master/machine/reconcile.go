package machine

import (
	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"
)

const latestStateMessage = "Reconciliation: Latest task state"

// reconcile sends the latest state of the given tasks; no tasks means all.
func (m *Machine) reconcile(f *framework, tasks []scheduler.Call_Reconcile_Task) {
	if len(tasks) == 0 {
		for _, t := range sortedBySeq(f.tasks) {
			m.sendEvent(f, updateEvent(m.latestStatus(t, mesos.REASON_RECONCILIATION, latestStateMessage)))
		}
		return
	}
	for _, requested := range tasks {
		if t := f.tasks[requested.TaskID.Value]; t != nil {
			m.sendEvent(f, updateEvent(m.latestStatus(t, mesos.REASON_RECONCILIATION, latestStateMessage)))
		} else if !m.awaitingAgent(requested.AgentID) {
			m.sendEvent(f, updateEvent(m.unknownTaskStatus(f, requested)))
		}
	}
}

// awaitingAgent reports whether a task may be on an agent that has not reregistered since the
// master restarted. Such tasks get no response yet.
func (m *Machine) awaitingAgent(id *mesos.AgentID) bool {
	if id != nil {
		a, removed := m.agents[id.Value], m.absent[id.Value]
		return (a != nil && !a.registered) || (removed != nil && removed.awaited)
	}
	for _, a := range m.agents {
		if !a.registered {
			return true
		}
	}
	return false
}

func (m *Machine) unknownTaskStatus(f *framework, requested scheduler.Call_Reconcile_Task) mesos.TaskStatus {
	state, message := mesos.TASK_UNKNOWN, "Reconciliation: Task is unknown"
	removed := m.absent[requested.AgentID.GetValue()]
	switch {
	case m.agents[requested.AgentID.GetValue()] != nil:
		state, message = mesos.TASK_GONE, "Reconciliation: Task is unknown to the agent"
	case removed != nil && removed.gone:
		state, message = mesos.TASK_GONE_BY_OPERATOR, "Reconciliation: Task is gone"
	case removed != nil:
		state, message = mesos.TASK_UNREACHABLE, "Reconciliation: Task is unreachable"
	}
	s := m.masterStatus(requested.TaskID, requested.AgentID, f.orLost(state), mesos.REASON_RECONCILIATION, message)
	if removed != nil && !removed.gone {
		s.UnreachableTime = &mesos.TimeInfo{Nanoseconds: removed.since.UnixNano()}
	}
	return s
}

// orLost returns state if the framework is PARTITION_AWARE, and otherwise TASK_LOST, which then
// stands for all states of missing tasks.
func (f *framework) orLost(state mesos.TaskState) mesos.TaskState {
	if hasCapability(&f.info, mesos.FrameworkInfo_Capability_PARTITION_AWARE) {
		return state
	}
	return mesos.TASK_LOST
}
