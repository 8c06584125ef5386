package machine

import (
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/master"

	"github.com/dewarhq/dewar/local/minimesos/link"
)

// handleOperatorCall handles a call of the operator API.
func (m *Machine) handleOperatorCall(stream string, c *master.Call) {
	if response := m.view(c.Type); response != nil {
		m.emit(Reply{Status: statusOK, Response: response})
		return
	}
	switch {
	case c.Type == master.Call_SUBSCRIBE:
		m.watch(stream)
	case c.Type == master.Call_TEARDOWN && c.Teardown != nil:
		m.tearDown(c.Teardown.FrameworkID.Value)
	case c.Type == master.Call_MARK_AGENT_GONE && c.MarkAgentGone != nil:
		m.reply(m.markGone(c.MarkAgentGone.AgentID.Value))
	case c.Type == master.Call_DRAIN_AGENT && c.DrainAgent != nil:
		m.reply(m.drain(c.DrainAgent))
	case c.Type == master.Call_DEACTIVATE_AGENT && c.DeactivateAgent != nil:
		m.reply(m.deactivate(c.DeactivateAgent.AgentID.Value))
	case c.Type == master.Call_REACTIVATE_AGENT && c.ReactivateAgent != nil:
		m.reply(m.reactivate(c.ReactivateAgent.AgentID.Value))
	case c.Type == master.Call_UPDATE_QUOTA && c.UpdateQuota != nil:
		m.reply(m.updateQuota(c.UpdateQuota))
	case c.Type == master.Call_UPDATE_MAINTENANCE_SCHEDULE && c.UpdateMaintenanceSchedule != nil:
		m.reschedule(c.UpdateMaintenanceSchedule.Schedule)
	case c.Type == master.Call_START_MAINTENANCE && c.StartMaintenance != nil:
		m.startMaintenance(c.StartMaintenance.Machines)
	case c.Type == master.Call_STOP_MAINTENANCE && c.StopMaintenance != nil:
		m.stopMaintenance(c.StopMaintenance.Machines)
	case c.Type == master.Call_DESTROY_VOLUMES && c.DestroyVolumes != nil:
		m.reply(m.applyOperatorOperation(c.DestroyVolumes.AgentID, &mesos.Offer_Operation{
			Type: mesos.Offer_Operation_DESTROY, Destroy: &mesos.Offer_Operation_Destroy{Volumes: c.DestroyVolumes.Volumes},
		}))
	case c.Type == master.Call_UNRESERVE_RESOURCES && c.UnreserveResources != nil:
		m.reply(m.applyOperatorOperation(c.UnreserveResources.AgentID, &mesos.Offer_Operation{
			Type: mesos.Offer_Operation_UNRESERVE, Unreserve: &mesos.Offer_Operation_Unreserve{Resources: c.UnreserveResources.Resources},
		}))
	case c.Type == master.Call_UNKNOWN:
		m.emit(Reply{Status: statusBadRequest, Text: "Failed to validate master::Call: Expecting 'type' to be present"})
	default:
		m.emit(Reply{Status: statusNotImplemented, Text: c.Type.String() + " is not for this master, or says too little"})
	}
}

func (m *Machine) tearDown(id string) {
	f := m.framework(id)
	if f == nil {
		m.emit(Reply{Status: statusBadRequest, Text: "No framework found with ID " + id})
		return
	}
	m.emit(Reply{Status: statusOK})
	m.removeFramework(f)
}

// reply replies to a call that may have changed the registry. A status of 400 or more
// rejects the call.
func (m *Machine) reply(status int, message string) {
	m.registryChanged = true
	m.emit(Reply{Status: status, Text: message})
}

// markGone permanently removes an agent, whether or not it is connected. Its tasks are reported
// as gone immediately, although they exit only when the agent receives the message. If the
// agent has not registered with this master yet, its tasks are unknown.
func (m *Machine) markGone(id string) (int, string) {
	a, removed := m.agents[id], m.absent[id]
	switch {
	case a != nil && a.registered:
		m.send(a, link.Shutdown{Reason: markedGone.message})
		m.removeAgent(a, markedGone)
	case a != nil:
		delete(m.agents, id)
		m.absent[id] = &removedAgent{info: a.info, since: m.now, gone: true, awaited: true}
	case removed == nil:
		return statusNotFound, "Agent '" + id + "' not found"
	default:
		removed.gone = true
		for _, t := range removed.tasks {
			delete(t.f.unreachable, t.id())
			m.sendEvent(t.f, updateEvent(m.endTask(t, markedGone)))
			t.f.addCompleted(t.record)
		}
		removed.tasks = nil
	}
	return statusOK, ""
}

// settingsFor returns the operator settings of an agent that is registered or may reregister,
// and nil for any other agent.
func (m *Machine) settingsFor(id string) *operatorSettings {
	if a := m.agents[id]; a != nil {
		return &a.operatorSettings
	}
	if removed := m.absent[id]; removed != nil && !removed.gone {
		return &removed.operatorSettings
	}
	return nil
}

func (m *Machine) deactivate(id string) (int, string) {
	o := m.settingsFor(id)
	if o == nil {
		return statusBadRequest, "Unknown agent"
	}
	o.deactivated = true
	m.rescind(func(o *offer) bool { return o.a.id == id })
	return statusOK, ""
}

// reactivate also ends a drain.
func (m *Machine) reactivate(id string) (int, string) {
	settings := m.settingsFor(id)
	switch {
	case settings == nil || !settings.deactivated:
		return statusBadRequest, "Agent is not deactivated"
	case settings.drain != nil && settings.drain.State == mesos.DrainState_DRAINING:
		return statusBadRequest, "Agent is still in the DRAINING state"
	}
	*settings = operatorSettings{}
	m.allocateSoon()
	if m.agents[id] == nil {
		return statusConflict, "Agent removed while processing the call"
	}
	return statusOK, ""
}

func (m *Machine) drain(call *master.Call_DrainAgent) (int, string) {
	id := call.AgentID.Value
	a := m.agents[id]
	if a != nil && m.schedule.forHost(a.info.Hostname) != nil {
		return statusBadRequest, "Agent " + id + " is part of a maintenance schedule"
	}
	if status, message := m.deactivate(id); status != statusOK {
		return status, message
	}
	config := mesos.DrainConfig{MarkGone: call.MarkGone}
	if grace := call.MaxGracePeriod; grace != nil {
		maxGrace := time.Duration(grace.Seconds)*time.Second + time.Duration(grace.Nanos)
		config.MaxGracePeriod = &mesos.DurationInfo{Nanoseconds: int64(maxGrace)}
	}
	settings := m.settingsFor(id)
	settings.drain, settings.drainSince = &mesos.DrainInfo{State: mesos.DrainState_DRAINING, Config: config}, m.now
	if a != nil {
		m.send(a, link.Drain{MaxGrace: config.MaxGracePeriod})
		m.checkDrained(a)
	}
	return statusOK, ""
}

// checkDrained completes a drain when the agent has no tasks left. An agent that has not
// registered with this master yet may still have tasks.
func (m *Machine) checkDrained(a *agent) {
	if a.drain == nil || !a.registered || len(a.tasks) > 0 || a.drain.State == mesos.DrainState_DRAINED {
		return
	}
	done := *a.drain
	done.State = mesos.DrainState_DRAINED
	a.drain, m.registryChanged = &done, true
	if done.Config.GetMarkGone() && m.agents[a.id] == a {
		m.markGone(a.id)
	}
}
