package cluster

import (
	"bytes"
	"crypto/rand"
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/local/minimesos/link"
	"github.com/dewarhq/dewar/task/health"
)

// This file is the part of a Mesos agent that a scheduler can observe. The caller holds Cluster.mu.

// retryInterval is how often an agent repeats its registration and unacknowledged updates.
const retryInterval = 10 * time.Second

func (h *Host) send(m link.Message) {
	if h.conn != nil && h.isReachable() {
		h.conn.Send(m)
	}
}

func (h *Host) register() {
	r := link.Register{Agent: h.info, Port: int(*h.info.Port), Reserved: h.reserved}
	for _, f := range h.frameworks {
		r.Frameworks = append(r.Frameworks, f)
	}
	for _, t := range h.tasks {
		listed := link.Task{Framework: t.framework, Info: t.info, Latest: t.latest, Forwarded: t.latest}
		if len(t.unacknowledged) > 0 {
			listed.Forwarded = t.unacknowledged[0].status
		}
		r.Tasks = append(r.Tasks, listed)
		if t.executor != nil {
			r.Executors = append(r.Executors, *t.info.Executor)
		}
	}
	h.send(r)
}

func (h *Host) retry() {
	if time.Since(h.lastPing) > h.pingTimeout { // the master has probably given up on this agent
		h.registered = false
	}
	if !h.registered {
		h.register()
	}
	for _, t := range h.tasks {
		t.forward()
	}
}

func (h *Host) handle(message link.Message) {
	switch m := message.(type) {
	case link.Ping:
		h.lastPing = time.Now()
		h.send(link.Pong{})
	case link.Registered:
		h.info.ID = &m.Agent
		h.registered = true
		h.lastPing = time.Now()
		h.pingTimeout = m.Silence
		h.retry()
		for _, missing := range m.Missing {
			h.reportUnknown(missing.Framework, missing.Task, mesos.REASON_RECONCILIATION)
		}
	case link.UpdateFramework:
		h.frameworks[m.Framework.ID.Value] = m.Framework
		h.retry()
	case link.Run:
		if h.info.ID == nil { // the response to its first registration was lost
			h.cluster.logLocked("%s: drops a launch, because it has no agent ID", h.Name)
			return
		}
		h.frameworks[m.Framework.ID.Value] = m.Framework
		for _, info := range m.Tasks {
			h.launch(m.Framework, info)
		}
	case link.Kill:
		h.reportUnknown(m.Framework, m.Task, mesos.REASON_EXECUTOR_TERMINATED)
		h.deliver(m.Task.Value, killEvent(m.Task, m.Policy))
	case link.ToExecutor:
		h.deliver(m.Executor.Value, &executor.Event{Type: executor.Event_MESSAGE, Message: &executor.Event_Message{Data: m.Data}})
	case link.Acknowledge:
		h.acknowledge(m)
	case link.Checkpoint:
		h.reserved = m.Reserved
		h.destroyed = append(h.destroyed, volumeIDs(m.Destroyed)...)
		h.cluster.changes++
	case link.Drain:
		h.draining = true
		for _, t := range h.tasks {
			h.deliver(t.ID, killEvent(t.info.TaskID, &mesos.KillPolicy{GracePeriod: m.MaxGrace}))
		}
	case link.Shutdown, link.ShutdownFramework:
		for _, t := range h.tasks {
			h.deliver(t.ID, &executor.Event{Type: executor.Event_SHUTDOWN})
		}
	}
}

func killEvent(id mesos.TaskID, policy *mesos.KillPolicy) *executor.Event {
	return &executor.Event{Type: executor.Event_KILL, Kill: &executor.Event_Kill{TaskID: id, KillPolicy: policy}}
}

// find returns the task with a task or executor ID, or nil.
func (h *Host) find(id string) *Task {
	for _, t := range h.tasks {
		if t.ID == id || t.info.GetExecutor().GetExecutorID().Value == id {
			return t
		}
	}
	return nil
}

func (h *Host) deliver(id string, event *executor.Event) {
	if t := h.find(id); t != nil && t.executor != nil {
		_, stops := health.DecodeStopRequest(event.GetMessage().GetData())
		t.killRequested = t.killRequested || stops || event.Type != executor.Event_MESSAGE
		t.executor.receive(event)
	}
}

func (h *Host) launch(framework mesos.FrameworkInfo, info mesos.TaskInfo) {
	if h.find(info.TaskID.Value) != nil {
		return
	}
	t := newTask(h, *framework.ID, info)
	h.tasks = append(h.tasks, t)
	h.draining = false
	if slices.ContainsFunc(t.Volumes, func(id string) bool { return !slices.Contains(volumeIDs(h.reserved), id) }) {
		t.destroy(mesos.TASK_DROPPED, mesos.REASON_RESOURCES_UNKNOWN)
		return
	}
	h.cluster.tasks = append(h.cluster.tasks, t)
	switch {
	case t.defect == NoSandbox:
		time.AfterFunc(dropDelay, t.drop)
	case t.defect == MissingExecutor:
		t.destroy(mesos.TASK_FAILED, mesos.REASON_EXECUTOR_TERMINATED)
	case !h.rejectMissingVolume(t):
		startExecutor(t, framework)
	}
}

// reportUnknown reports a task as dropped, unless it is on this agent.
func (h *Host) reportUnknown(framework mesos.FrameworkID, id mesos.TaskID, reason mesos.TaskStatus_Reason) {
	if h.find(id.Value) == nil {
		status := h.agentStatus(id, mesos.TASK_DROPPED, reason)
		h.send(link.Update{Framework: framework, Status: status, Latest: mesos.TASK_DROPPED})
	}
}

func (h *Host) agentStatus(id mesos.TaskID, state mesos.TaskState, reason mesos.TaskStatus_Reason) mesos.TaskStatus {
	uuid := newUUID()
	return mesos.TaskStatus{TaskID: id, State: &state, Reason: &reason, Source: mesos.SOURCE_AGENT.Enum(), AgentID: h.info.ID, UUID: uuid[:]}
}

func newUUID() (uuid [16]byte) {
	rand.Read(uuid[:])
	return uuid
}

func (h *Host) acknowledge(m link.Acknowledge) {
	t := h.find(m.Task.Value)
	if t == nil || len(t.unacknowledged) == 0 || !bytes.Equal(t.unacknowledged[0].status.UUID, m.UUID) {
		return
	}
	t.unacknowledged[0].acknowledged = time.Now()
	t.unacknowledged = t.unacknowledged[1:]
	h.cluster.changes++
	if len(t.unacknowledged) == 0 && isTerminal(t.latest.GetState()) {
		h.tasks = slices.DeleteFunc(slices.Clone(h.tasks), func(other *Task) bool { return other == t })
	}
	t.forward()
}

func isTerminal(state mesos.TaskState) bool {
	return !slices.Contains([]mesos.TaskState{mesos.TASK_STAGING, mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLING}, state)
}
