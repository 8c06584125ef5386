package agent

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/internal/minimesos/link"
)

// How long to wait for the answer to a Register before it is sent again. These are Mesos'
// registration_backoff_factor and REGISTER_RETRY_INTERVAL_MAX.
const (
	askMin = time.Second
	askMax = time.Minute
)

// connected handles a new connection to a master, or the loss of the connection.
func (m *machine) connected(is bool) {
	m.registered, m.ask = false, backoff{}
	if is && m.phase != recovering {
		m.register()
	} else if is {
		m.ask.at = m.until
		if m.info.ID != nil {
			m.do(tell{link.Recovering{Agent: *m.info.ID}})
		}
	}
}

// register sends the master a list of everything on this agent.
func (m *machine) register() {
	r := link.Register{Agent: m.info, Port: int(*m.info.Port)}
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
	m.do(tell{r})
	m.ask.start(m.now, max(askMin, min(2*m.ask.after, askMax)))
}

// hear handles a message from the master.
func (m *machine) hear(message link.Message) {
	m.pinged = m.now
	switch h := message.(type) {
	case link.Ping:
		m.do(tell{link.Pong{}})
	case link.Registered:
		m.welcome(h)
	case link.Acknowledge:
		m.acknowledge(h)
	case link.UpdateFramework:
		m.renew(h.Framework)
	case link.Run:
		m.run(h)
	case link.Kill:
		m.kill(h)
	case link.ToExecutor:
		if f := m.framework(h.Framework); f != nil && !f.ending {
			if r := f.executor(h.Executor); r != nil && r.state == running {
				m.say(r, &executor.Event{Type: executor.Event_MESSAGE, Message: &executor.Event_Message{Data: h.Data}})
			}
		}
	case link.ShutdownExecutor:
		if f := m.framework(h.Framework); f != nil && !f.ending {
			if r := f.executor(h.Executor); r != nil {
				m.shutdown(r)
			}
		}
	case link.ShutdownFramework:
		if f := m.framework(h.Framework); f != nil {
			m.end(f)
		}
	case link.Shutdown:
		m.phase = leaving
		if len(m.frameworks) == 0 {
			m.do(leave{})
		}
		for _, f := range slices.Clone(m.frameworks) {
			m.end(f)
		}
	case link.Drain:
		m.drained(h)
	}
}

// welcome handles the answer to Register, and sends all pending updates again.
func (m *machine) welcome(h link.Registered) {
	if m.phase != serving {
		return
	}
	if m.info.ID == nil || *m.info.ID != h.Agent {
		m.info.ID = &h.Agent
	}
	m.registered, m.ask, m.silence = true, backoff{}, cmp.Or(h.Silence, 75*time.Second)
	m.eachQueue(m.forward)
	for _, missing := range h.Missing {
		f := m.framework(missing.Framework)
		if f != nil {
			if _, t := f.task(missing.Task); t != nil {
				continue
			}
		}
		m.forwardOrphan(missing.Framework, m.own(missing.Task, nil, taskEnd{missing.State, mesos.REASON_RECONCILIATION, "Reconciliation: task unknown to the agent"}))
	}
}

// renew handles a change of a framework, or its return. Like Mesos, it sends all pending
// updates again.
func (m *machine) renew(info mesos.FrameworkInfo) {
	if f := m.framework(*info.ID); f != nil {
		f.info = info
		for _, r := range f.runs {
			r.Framework = info
			m.changed(r)
		}
		m.eachQueue(m.forward)
	}
}

// run launches tasks, and their executor if it is not running yet.
func (m *machine) run(h link.Run) {
	if m.phase != serving || len(h.Tasks) == 0 {
		return
	}
	f := m.framework(*h.Framework.ID)
	known := f != nil
	if !known {
		f = &framework{}
	}
	if f.ending {
		return
	}
	f.info = h.Framework
	if m.executorMismatch(f, h) {
		return
	}
	if !known {
		m.frameworks = append(m.frameworks, f)
	}
	r := m.executorFor(f, h)
	if r.state >= terminating {
		m.late(f, r, h.Tasks)
		return
	}
	group := 0
	if h.Group {
		for _, t := range r.Tasks {
			group = max(group, t.Group)
		}
		group++
	}
	for _, info := range h.Tasks {
		t := &task{Info: info, Group: group}
		t.Latest = mesos.TaskStatus{TaskID: info.TaskID, State: mesos.TASK_STAGING.Enum()}
		r.Tasks = append(r.Tasks, t)
	}
	m.changed(r)
	if r.state == running {
		m.deliver(r)
	}
}

// executorFor returns the executor for tasks, and starts it if necessary.
func (m *machine) executorFor(f *framework, h link.Run) *run {
	command := h.Executor.ExecutorID.Value == ""
	if command {
		h.Executor = commandExecutor(h.Framework, h.Tasks[0], m.timing.CommandExecutor)
	}
	r := f.executor(h.Executor.ExecutorID)
	if r == nil {
		r = &run{
			Framework: h.Framework, Executor: h.Executor, Command: command, Container: name(m.random()),
			deadline: m.now.Add(m.timing.RegistrationTimeout),
		}
		f.runs = append(f.runs, r)
		m.do(launch{r})
	}
	return r
}

// executorMismatch reports whether the master is wrong about whether the executor runs. This
// happens when an executor has ended and the master does not know yet, or when the master
// knows and the scheduler does not. The tasks are then dropped.
func (m *machine) executorMismatch(f *framework, h link.Run) bool {
	r := f.executor(h.Executor.ExecutorID)
	switch {
	case h.Executor.ExecutorID.Value == "" || (r != nil) == h.Reuse:
		return false
	case r == nil:
		m.drop(f, nil, h.Tasks, "No executor is expected to launch and there is none running")
		return true
	case r.state == terminated:
		m.do(tell{link.ExecutorExited{Framework: *f.info.ID, Executor: r.Executor.ExecutorID, Status: -1}})
	default:
		m.shutdown(r)
	}
	m.drop(f, nil, h.Tasks, "Master wants to launch executor, but one already exists")
	return true
}

// late drops tasks whose executor is ending or has ended.
func (m *machine) late(f *framework, r *run, tasks []mesos.TaskInfo) {
	what := "Executor terminating"
	if r.state == terminated {
		what = "Executor terminated"
	}
	m.drop(f, r, tasks, what)
}

func (m *machine) drop(f *framework, r *run, tasks []mesos.TaskInfo, why string) {
	for _, t := range tasks {
		m.update(f, m.own(t.TaskID, r, taskEnd{f.orLost(mesos.TASK_DROPPED), mesos.REASON_EXECUTOR_TERMINATED, why}))
	}
}

// name returns the text form of a UUID.
func name(uuid []byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", uuid[:4], uuid[4:6], uuid[6:8], uuid[8:10], uuid[10:])
}

// kill asks an executor to kill a task. A task that was not sent to its executor yet is
// ended here.
func (m *machine) kill(h link.Kill) {
	f := m.framework(h.Framework)
	if f == nil || f.ending || m.phase == leaving {
		return
	}
	r, t := f.task(h.Task)
	switch {
	case t == nil:
		m.update(f, m.own(h.Task, nil, taskEnd{f.orLost(mesos.TASK_DROPPED), mesos.REASON_EXECUTOR_TERMINATED, "Cannot find executor"}))
	case r.state >= terminating:
	case !t.Sent && !t.over():
		m.withdraw(f, r, t)
	case r.state == running:
		m.say(r, &executor.Event{Type: executor.Event_KILL, Kill: &executor.Event_Kill{TaskID: h.Task, KillPolicy: h.Policy}})
	}
}

// withdraw ends a task that was not sent to its executor yet, together with its group.
func (m *machine) withdraw(f *framework, r *run, t *task) {
	message := "Killed before delivery to the executor"
	if t.Group > 0 {
		message = "A task within the task group was killed before delivery to the executor"
	}
	for _, other := range slices.Clone(r.Tasks) {
		if other == t || t.Group > 0 && other.Group == t.Group && !other.over() {
			m.update(f, m.own(other.Info.TaskID, r, taskEnd{mesos.TASK_KILLED, mesos.REASON_TASK_KILLED_DURING_LAUNCH, message}))
		}
	}
}

// end ends a framework: it shuts the executors down, and stops their updates.
func (m *machine) end(f *framework) {
	if f.ending {
		return
	}
	f.ending = true
	for _, r := range slices.Clone(f.runs) {
		m.shutdown(r)
		m.tidy(f, r)
	}
}

// drained kills all tasks. Their grace period is the operator's maximum, unless their own
// is shorter.
func (m *machine) drained(h link.Drain) {
	if len(m.frameworks) == 0 {
		return
	}
	m.drain = &h
	for _, f := range slices.Clone(m.frameworks) {
		for _, r := range slices.Clone(f.runs) {
			for _, t := range slices.Clone(r.Tasks) {
				k := link.Kill{Framework: *f.info.ID, Task: t.Info.TaskID}
				if p := t.Info.KillPolicy; h.MaxGrace != nil && (p == nil || p.GracePeriod == nil || p.GracePeriod.Nanoseconds > h.MaxGrace.Nanoseconds) {
					k.Policy = &mesos.KillPolicy{GracePeriod: h.MaxGrace}
				}
				if !t.over() {
					m.kill(k)
				}
			}
		}
	}
}
