package agent

import (
	"net/http"
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/local/minimesos/agent/container"
	"github.com/dewarhq/dewar/local/minimesos/link"
	"github.com/dewarhq/dewar/local/minimesos/wire"
)

// handleCall handles a call from an executor. stream is set for SUBSCRIBE. containerID is the
// container whose token came with the call, or "" if no token is required. The error is a
// *wire.StatusError.
func (m *machine) handleCall(c *executor.Call, stream *wire.Stream, containerID string) error {
	if err := validate(c); err != nil {
		return err
	}
	switch {
	case c.Type == executor.Call_HEARTBEAT:
		return nil
	case m.phase == recovering && c.Type != executor.Call_SUBSCRIBE:
		return wire.Errorf(http.StatusServiceUnavailable, "Agent has not finished recovery")
	}
	f := m.framework(c.FrameworkID)
	if f == nil {
		return wire.Errorf(http.StatusBadRequest, "Framework cannot be found")
	}
	r := f.executor(c.ExecutorID)
	if r == nil {
		return wire.Errorf(http.StatusBadRequest, "Executor cannot be found")
	}
	if containerID != "" && containerID != r.Container {
		return wire.Errorf(http.StatusForbidden, "Authenticated principal does not contain a 'cid' claim with the correct active ContainerID")
	}
	if r.state == registering && c.Type != executor.Call_SUBSCRIBE {
		return wire.Errorf(http.StatusForbidden, "Executor is not subscribed")
	}
	switch c.Type {
	case executor.Call_SUBSCRIBE:
		m.subscribe(f, r, c.Subscribe, stream)
	case executor.Call_UPDATE:
		s := m.executorStatus(c.Update.Status)
		m.sendAcknowledged(m.update(f, s), s)
	case executor.Call_MESSAGE:
		if m.registered && !f.shuttingDown {
			m.emit(sendToMaster{link.FromExecutor{Framework: c.FrameworkID, Executor: c.ExecutorID, Data: c.Message.Data}})
		}
	}
	return nil
}

// executorStatus returns the status from an executor as the agent forwards it.
func (m *machine) executorStatus(s mesos.TaskStatus) mesos.TaskStatus {
	s.AgentID, s.Source = m.info.ID, mesos.SOURCE_EXECUTOR.Enum()
	if s.Timestamp == nil {
		s.Timestamp = m.timestamp()
	}
	return s
}

// subscribe handles the subscription or resubscription of an executor. The call lists the
// unacknowledged tasks and updates. A task that was sent to the executor, but is not listed and
// has had no update, never arrived and is reported as dropped.
func (m *machine) subscribe(f *framework, r *run, call *executor.Call_Subscribe, stream *wire.Stream) {
	if m.phase == shuttingDown || f.shuttingDown || r.state >= terminating {
		m.emit(sendToExecutor{stream, &executor.Event{Type: executor.Event_SHUTDOWN}})
		m.emit(closeStream{stream})
		return
	}
	if r.stream != nil {
		m.emit(closeStream{r.stream})
	}
	r.state, r.stream, r.deadline, r.nextHeartbeat = startRunning, stream, time.Time{}, m.now.Add(m.config.Heartbeat)
	owners := make([]*run, len(call.UnacknowledgedUpdates))
	for i, u := range call.UnacknowledgedUpdates {
		owners[i] = m.update(f, m.executorStatus(u.Status))
	}
	for _, t := range slices.Clone(r.Tasks) {
		known := slices.ContainsFunc(call.UnacknowledgedTasks, func(info mesos.TaskInfo) bool { return info.TaskID.Value == t.Info.TaskID.Value })
		if t.Sent && !known && *t.Latest.State == mesos.TASK_STAGING {
			m.update(f, m.agentStatus(t.Info.TaskID, r, taskEnd{
				f.orLost(mesos.TASK_DROPPED), mesos.REASON_AGENT_RESTARTED, "Task launched during agent restart",
			}))
		}
	}
	if r.unused() {
		m.shutdown(r)
		return
	}
	m.sendEvent(r, &executor.Event{Type: executor.Event_SUBSCRIBED, Subscribed: &executor.Event_Subscribed{
		ExecutorInfo: r.Executor, FrameworkInfo: f.info, AgentInfo: m.info,
		ContainerID: &mesos.ContainerID{Value: r.Container},
	}})
	for i, u := range call.UnacknowledgedUpdates {
		m.sendAcknowledged(owners[i], u.Status)
	}
	m.deliverTasks(r)
}

// unused reports whether the executor has never had a task and has none pending.
func (r *run) unused() bool {
	return !r.SentUpdate && !slices.ContainsFunc(r.Tasks, func(t *task) bool { return !t.isTerminal() })
}

// deliverTasks sends the executor its pending tasks: first single tasks, then groups.
func (m *machine) deliverTasks(r *run) {
	var groups []int
	for _, t := range r.Tasks {
		if t.Sent || t.isTerminal() {
			continue
		}
		t.Sent = true
		m.markDirty(r)
		if t.Group == 0 {
			m.sendEvent(r, &executor.Event{Type: executor.Event_LAUNCH, Launch: &executor.Event_Launch{Task: t.Info}})
		} else if !slices.Contains(groups, t.Group) {
			groups = append(groups, t.Group)
		}
	}
	for _, group := range groups {
		var taskGroup mesos.TaskGroupInfo
		for _, t := range r.Tasks {
			if t.Group == group {
				taskGroup.Tasks = append(taskGroup.Tasks, t.Info)
			}
		}
		m.sendEvent(r, &executor.Event{Type: executor.Event_LAUNCH_GROUP, LaunchGroup: &executor.Event_LaunchGroup{TaskGroup: taskGroup}})
	}
}

// sendEvent sends an event to an executor. It is lost if there is no stream.
func (m *machine) sendEvent(r *run, event *executor.Event) {
	if r.stream != nil {
		m.emit(sendToExecutor{r.stream, event})
	}
}

// shutdown asks an executor to exit and starts its grace period.
func (m *machine) shutdown(r *run) {
	if r.state >= terminating {
		return
	}
	m.sendEvent(r, &executor.Event{Type: executor.Event_SHUTDOWN})
	r.state, r.deadline = terminating, m.now.Add(shutdownGrace(m.config, r.Executor))
}

func shutdownGrace(config Config, e mesos.ExecutorInfo) time.Duration {
	if e.ShutdownGracePeriod != nil {
		return time.Duration(e.ShutdownGracePeriod.Nanoseconds)
	}
	return config.ShutdownGrace
}

// handleStarted handles the result of a launch.
func (m *machine) handleStarted(id string, p container.Process, err error) {
	_, r := m.container(id)
	if r == nil {
		return
	}
	r.Process = p
	m.markDirty(r)
	if err != nil {
		r.endStatus = &taskEnd{mesos.TASK_FAILED, mesos.REASON_CONTAINER_LAUNCH_FAILED, "Failed to launch container: " + err.Error()}
	}
}

// handleNoSandbox drops the tasks of an executor whose run directory could not be created. Mesos does so
// in Slave::__run, when addExecutor fails.
func (m *machine) handleNoSandbox(id string, err error) {
	f, r := m.container(id)
	if r == nil {
		return
	}
	r.endStatus = &taskEnd{f.orLost(mesos.TASK_DROPPED), mesos.REASON_EXECUTOR_TERMINATED, "Failed to create executor directory: " + err.Error()}
	m.handleExit(id, container.UnknownStatus)
}

// handleOOM destroys a container that has run out of memory.
func (m *machine) handleOOM(id string) {
	_, r := m.container(id)
	if r == nil || r.state == terminated {
		return
	}
	r.endStatus = &taskEnd{mesos.TASK_FAILED, mesos.REASON_CONTAINER_LIMITATION_MEMORY, "Memory limit exceeded"}
	m.emit(destroy{id})
}

// handleExit handles the exit of a container. status is as in wait(2). Its running and pending
// tasks fail.
func (m *machine) handleExit(id string, status int) {
	f, r := m.container(id)
	if r == nil || r.state == terminated {
		return
	}
	r.state, r.deadline = terminated, time.Time{}
	if r.stream != nil {
		m.emit(closeStream{r.stream})
		r.stream = nil
	}
	m.markDirty(r)
	if m.registered && !r.Command {
		m.emit(sendToMaster{link.ExecutorExited{Framework: *f.info.ID, Executor: r.Executor.ExecutorID, Status: int32(status)}})
	}
	end := taskEnd{mesos.TASK_FAILED, mesos.REASON_EXECUTOR_TERMINATED, "Executor terminated"}
	if r.endStatus != nil {
		end = *r.endStatus
	}
	for _, t := range slices.Clone(r.Tasks) {
		if !t.isTerminal() {
			m.update(f, m.agentStatus(t.Info.TaskID, r, end))
		}
	}
	m.removeIfDone(f, r)
}
