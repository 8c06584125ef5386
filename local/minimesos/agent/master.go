package agent

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/local/minimesos/link"
)

// Bounds of the delay before an unanswered Register is resent. These are Mesos'
// registration_backoff_factor and REGISTER_RETRY_INTERVAL_MAX.
const (
	minRegisterBackoff = time.Second
	maxRegisterBackoff = time.Minute
)

// setConnected handles a new connection to a master, or the loss of the connection.
func (m *machine) setConnected(connected bool) {
	m.registered, m.registerBackoff = false, backoff{}
	if connected && m.phase != recovering {
		m.register()
	} else if connected {
		m.registerBackoff.at = m.recoveryDeadline
		if m.info.ID != nil {
			m.emit(sendToMaster{link.Recovering{Agent: *m.info.ID}})
		}
	}
}

// register sends the master a list of everything on this agent.
func (m *machine) register() {
	r := link.Register{Agent: m.info, IP: m.config.ip(), Port: int(*m.info.Port), Reserved: m.reservations.Reserved, Operations: m.reservations.Operations}
	for _, f := range m.frameworks {
		r.Frameworks = append(r.Frameworks, f.info)
		for _, x := range f.runs {
			if x.state != terminated && !x.Command {
				r.Executors = append(r.Executors, x.Executor)
			}
			for _, t := range x.Tasks {
				r.Tasks = append(r.Tasks, link.Task{Framework: *f.info.ID, Info: t.Info, Latest: t.Latest, Forwarded: t.lastSent()})
			}
		}
	}
	m.emit(sendToMaster{r})
	m.registerBackoff.start(m.now, max(minRegisterBackoff, min(2*m.registerBackoff.interval, maxRegisterBackoff)))
}

// handleMessage handles a message from the master.
func (m *machine) handleMessage(message link.Message) {
	m.lastMessage = m.now
	switch msg := message.(type) {
	case link.Ping:
		m.emit(sendToMaster{link.Pong{}})
	case link.Registered:
		m.handleRegistered(msg)
	case link.Acknowledge:
		m.acknowledge(msg)
	case link.UpdateFramework:
		m.updateFramework(msg.Framework)
	case link.Run:
		m.runTasks(msg)
	case link.Checkpoint:
		m.handleCheckpoint(msg)
	case link.AcknowledgeOperation:
		m.acknowledgeOperation(msg)
	case link.Kill:
		m.kill(msg)
	case link.ToExecutor:
		if f := m.framework(msg.Framework); f != nil && !f.shuttingDown {
			if r := f.executor(msg.Executor); r != nil && r.state == startRunning {
				m.sendEvent(r, &executor.Event{Type: executor.Event_MESSAGE, Message: &executor.Event_Message{Data: msg.Data}})
			}
		}
	case link.ShutdownExecutor:
		if f := m.framework(msg.Framework); f != nil && !f.shuttingDown {
			if r := f.executor(msg.Executor); r != nil {
				m.shutdown(r)
			}
		}
	case link.ShutdownFramework:
		if f := m.framework(msg.Framework); f != nil {
			m.shutdownFramework(f)
		}
	case link.Shutdown:
		m.phase = shuttingDown
		if len(m.frameworks) == 0 {
			m.emit(exitAgent{})
		}
		for _, f := range slices.Clone(m.frameworks) {
			m.shutdownFramework(f)
		}
	case link.Drain:
		m.handleDrain(msg)
	}
}

// handleRegistered handles the response to Register and resends all pending updates.
func (m *machine) handleRegistered(msg link.Registered) {
	if m.phase != serving {
		return
	}
	if m.info.ID == nil || *m.info.ID != msg.Agent {
		m.info.ID = &msg.Agent
	}
	m.registered = true
	m.registerBackoff = backoff{}
	m.pingTimeout = cmp.Or(msg.Silence, 75*time.Second)
	m.eachQueue(m.forward)
	m.resendOperations()
	for _, missing := range msg.Missing {
		f := m.framework(missing.Framework)
		if f != nil {
			if _, t := f.task(missing.Task); t != nil {
				continue
			}
		}
		m.forwardOrphan(missing.Framework, m.agentStatus(missing.Task, nil, taskEnd{missing.State, mesos.REASON_RECONCILIATION, "Reconciliation: task unknown to the agent"}))
	}
}

// updateFramework handles a framework that changed or reconnected. Like Mesos, it resends all
// pending updates.
func (m *machine) updateFramework(info mesos.FrameworkInfo) {
	if f := m.framework(*info.ID); f != nil {
		f.info = info
		for _, r := range f.runs {
			r.Framework = info
			m.markDirty(r)
		}
		m.eachQueue(m.forward)
	}
}

// runTasks launches tasks, and their executor if it is not running yet.
func (m *machine) runTasks(msg link.Run) {
	if m.phase != serving || len(msg.Tasks) == 0 {
		return
	}
	f := m.framework(*msg.Framework.ID)
	known := f != nil
	if !known {
		f = &framework{}
	}
	if f.shuttingDown {
		return
	}
	f.info = msg.Framework
	if m.executorMismatch(f, msg) {
		return
	}
	if !known {
		m.frameworks = append(m.frameworks, f)
	}
	r := m.executorFor(f, msg)
	if r.state >= terminating {
		m.dropLateTasks(f, r, msg.Tasks)
		return
	}
	group := 0
	if msg.Group {
		for _, t := range r.Tasks {
			group = max(group, t.Group)
		}
		group++
	}
	for _, info := range msg.Tasks {
		t := &task{Info: info, Group: group}
		t.Latest = mesos.TaskStatus{TaskID: info.TaskID, State: mesos.TASK_STAGING.Enum()}
		r.Tasks = append(r.Tasks, t)
	}
	m.markDirty(r)
	if r.state == startRunning {
		m.deliverTasks(r)
	}
}

// executorFor returns the executor for tasks, and starts it if necessary.
func (m *machine) executorFor(f *framework, msg link.Run) *run {
	command := msg.Executor.ExecutorID.Value == ""
	if command {
		msg.Executor = commandExecutor(msg.Framework, msg.Tasks[0], m.config.CommandExecutor)
	}
	r := f.executor(msg.Executor.ExecutorID)
	if r == nil {
		r = &run{
			Framework: msg.Framework, Executor: msg.Executor, Command: command, Container: formatUUID(m.random()),
			deadline: m.now.Add(m.config.RegistrationTimeout),
		}
		f.runs = append(f.runs, r)
		m.emit(launch{r})
	}
	return r
}

// executorMismatch reports whether the master is wrong about whether the executor is running.
// This happens when an executor has exited and the master does not know yet, or when the master
// knows and the scheduler does not. The tasks are then dropped.
func (m *machine) executorMismatch(f *framework, msg link.Run) bool {
	r := f.executor(msg.Executor.ExecutorID)
	switch {
	case msg.Executor.ExecutorID.Value == "" || (r != nil) == msg.Reuse:
		return false
	case r == nil:
		m.dropTasks(f, nil, msg.Tasks, "No executor is expected to launch and there is none running")
		return true
	case r.state == terminated:
		m.emit(sendToMaster{link.ExecutorExited{Framework: *f.info.ID, Executor: r.Executor.ExecutorID, Status: -1}})
	default:
		m.shutdown(r)
	}
	m.dropTasks(f, nil, msg.Tasks, "Master wants to launch executor, but one already exists")
	return true
}

// dropLateTasks drops tasks whose executor is terminating or has terminated.
func (m *machine) dropLateTasks(f *framework, r *run, tasks []mesos.TaskInfo) {
	message := "Executor terminating"
	if r.state == terminated {
		message = "Executor terminated"
	}
	m.dropTasks(f, r, tasks, message)
}

func (m *machine) dropTasks(f *framework, r *run, tasks []mesos.TaskInfo, message string) {
	for _, t := range tasks {
		m.update(f, m.agentStatus(t.TaskID, r, taskEnd{f.orLost(mesos.TASK_DROPPED), mesos.REASON_EXECUTOR_TERMINATED, message}))
	}
}

// formatUUID returns the text form of a UUID.
func formatUUID(uuid []byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", uuid[:4], uuid[4:6], uuid[6:8], uuid[8:10], uuid[10:])
}

// kill asks an executor to kill a task. If the task has not been sent to its executor yet, the
// agent kills it itself.
func (m *machine) kill(msg link.Kill) {
	f := m.framework(msg.Framework)
	if f == nil || f.shuttingDown || m.phase == shuttingDown {
		return
	}
	r, t := f.task(msg.Task)
	switch {
	case t == nil:
		m.update(f, m.agentStatus(msg.Task, nil, taskEnd{f.orLost(mesos.TASK_DROPPED), mesos.REASON_EXECUTOR_TERMINATED, "Cannot find executor"}))
	case r.state >= terminating:
	case !t.Sent && !t.isTerminal():
		m.killUndelivered(f, r, t)
	case r.state == startRunning:
		m.sendEvent(r, &executor.Event{Type: executor.Event_KILL, Kill: &executor.Event_Kill{TaskID: msg.Task, KillPolicy: msg.Policy}})
	}
}

// killUndelivered kills a task that has not been sent to its executor yet, together with its
// group.
func (m *machine) killUndelivered(f *framework, r *run, t *task) {
	message := "Killed before delivery to the executor"
	if t.Group > 0 {
		message = "A task within the task group was killed before delivery to the executor"
	}
	for _, other := range slices.Clone(r.Tasks) {
		if other == t || t.Group > 0 && other.Group == t.Group && !other.isTerminal() {
			m.update(f, m.agentStatus(other.Info.TaskID, r, taskEnd{mesos.TASK_KILLED, mesos.REASON_TASK_KILLED_DURING_LAUNCH, message}))
		}
	}
}

// shutdownFramework shuts down a framework's executors and stops forwarding their updates.
func (m *machine) shutdownFramework(f *framework) {
	if f.shuttingDown {
		return
	}
	f.shuttingDown = true
	for _, r := range slices.Clone(f.runs) {
		m.shutdown(r)
		m.removeIfDone(f, r)
	}
}

// handleDrain kills all tasks. Their grace period is the operator's maximum, unless their own
// is shorter.
func (m *machine) handleDrain(msg link.Drain) {
	if len(m.frameworks) == 0 {
		return
	}
	m.drain = &msg
	for _, f := range slices.Clone(m.frameworks) {
		for _, r := range slices.Clone(f.runs) {
			for _, t := range slices.Clone(r.Tasks) {
				k := link.Kill{Framework: *f.info.ID, Task: t.Info.TaskID}
				if p := t.Info.KillPolicy; msg.MaxGrace != nil && (p == nil || p.GracePeriod == nil || p.GracePeriod.Nanoseconds > msg.MaxGrace.Nanoseconds) {
					k.Policy = &mesos.KillPolicy{GracePeriod: msg.MaxGrace}
				}
				if !t.isTerminal() {
					m.kill(k)
				}
			}
		}
	}
}
