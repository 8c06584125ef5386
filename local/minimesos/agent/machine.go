package agent

import (
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/local/minimesos/agent/container"
	"github.com/dewarhq/dewar/local/minimesos/link"
	"github.com/dewarhq/dewar/local/minimesos/wire"
)

// machine is the state machine of an agent. It has no clock and no side effects: it collects
// the actions to execute in actions, and the runs to store in dirty. The caller sets now.
//
// The rules follow src/slave/slave.cpp and are tested against recorded conversations.
type machine struct {
	config Config
	now    time.Time
	random func() []byte // returns a new UUID

	phase phase
	info  mesos.AgentInfo // including the id, once the master has assigned one
	drain *link.Drain     // nil if no drain was requested

	recoveryDeadline time.Time // deadline for running executors to resubscribe
	registered       bool
	registerBackoff  backoff       // when to send the next Register
	lastMessage      time.Time     // time of the master's last message
	pingTimeout      time.Duration // the master has removed this agent if it sends nothing for this long

	reservations   reservations
	operationRetry backoff // when to resend the unacknowledged operations

	frameworks []*framework
	orphans    []*orphanUpdates

	actions []action
	dirty   map[string]*run // by container ID; nil means that the record must be deleted
}

// phase is the lifecycle phase of an agent.
type phase int

const (
	recovering phase = iota // waiting for running executors; not registered yet
	serving
	shuttingDown // stopping all executors, and then the agent
)

// Actions are executed after the changes have been checkpointed.
type (
	action interface{ action() }
	// sendToMaster sends a message to the master.
	sendToMaster struct{ message link.Message }
	// sendToExecutor sends an event on a stream.
	sendToExecutor struct {
		stream *wire.Stream
		event  *executor.Event
	}
	// closeStream closes a stream after the events that were sent on it.
	closeStream struct{ stream *wire.Stream }
	// launch starts a container. The results are passed to handleNoSandbox, or to handleStarted and handleExit.
	launch struct{ run *run }
	// destroy kills a container.
	destroy struct{ container string }
	// exitAgent stops the agent.
	exitAgent struct{}
)

func (sendToMaster) action()   {}
func (sendToExecutor) action() {}
func (closeStream) action()    {}
func (launch) action()         {}
func (destroy) action()        {}
func (exitAgent) action()      {}

type framework struct {
	info         mesos.FrameworkInfo
	shuttingDown bool // the framework is shutting down and accepts no more updates
	runs         []*run
}

// run is an executor, from its launch on.
type run struct {
	Framework  mesos.FrameworkInfo
	Executor   mesos.ExecutorInfo
	Container  string // container id
	Command    bool   // whether it is the agent's own executor for a task with only a command
	Process    container.Process
	Tasks      []*task
	SentUpdate bool `json:"Spoken"` // whether it has sent an update, and so has had a task

	state         state
	stream        *wire.Stream // of the latest subscription, which may be closed; nil if there was none
	nextHeartbeat time.Time    // when the next heartbeat is due
	deadline      time.Time    // for leaving the current state; zero means none
	endStatus     *taskEnd
}

// state is the state of a run.
type state int

const (
	registering state = iota
	startRunning
	terminating
	terminated
)

// taskEnd is the status for the tasks of an executor that did not exit by itself.
type taskEnd struct {
	state   mesos.TaskState
	reason  mesos.TaskStatus_Reason
	message string
}

// task is a task on the agent. It is kept until the scheduler acknowledges its last update.
type task struct {
	Info    mesos.TaskInfo
	Group   int  // number of the LAUNCH_GROUP that it came with; 0 if it came alone
	Sent    bool // whether it was sent to the executor
	Latest  mesos.TaskStatus
	Updates updateQueue
}

// isTerminal reports whether the task has a terminal state.
func (t *task) isTerminal() bool { return terminal(*t.Latest.State) }

func terminal(s mesos.TaskState) bool {
	switch s {
	case mesos.TASK_FINISHED, mesos.TASK_FAILED, mesos.TASK_KILLED, mesos.TASK_ERROR, mesos.TASK_LOST,
		mesos.TASK_DROPPED, mesos.TASK_GONE, mesos.TASK_GONE_BY_OPERATOR:
		return true
	}
	return false
}

func (m *machine) emit(a action) { m.actions = append(m.actions, a) }

// drainPending returns and clears the runs to store and the actions to execute afterward.
func (m *machine) drainPending() (dirty map[string]*run, actions []action) {
	dirty, actions = m.dirty, m.actions
	m.dirty, m.actions = nil, nil
	return dirty, actions
}

// markDirty marks a run to be stored again.
func (m *machine) markDirty(r *run) {
	if m.dirty == nil {
		m.dirty = map[string]*run{}
	}
	m.dirty[r.Container] = r
}

func (m *machine) framework(id mesos.FrameworkID) *framework {
	i := slices.IndexFunc(m.frameworks, func(f *framework) bool { return f.info.ID.Value == id.Value })
	if i < 0 {
		return nil
	}
	return m.frameworks[i]
}

func (f *framework) executor(id mesos.ExecutorID) *run {
	i := slices.IndexFunc(f.runs, func(r *run) bool { return r.Executor.ExecutorID.Value == id.Value })
	if i < 0 {
		return nil
	}
	return f.runs[i]
}

// task returns the task with this id, and its run.
func (f *framework) task(id mesos.TaskID) (*run, *task) {
	for _, r := range f.runs {
		for _, t := range r.Tasks {
			if t.Info.TaskID.Value == id.Value {
				return r, t
			}
		}
	}
	return nil, nil
}

// partitionAware reports whether the framework supports states such as TASK_DROPPED and
// TASK_GONE. Other frameworks get TASK_LOST instead.
func (f *framework) partitionAware() bool {
	return slices.ContainsFunc(f.info.Capabilities, func(c mesos.FrameworkInfo_Capability) bool {
		return c.Type == mesos.FrameworkInfo_Capability_PARTITION_AWARE
	})
}

func (f *framework) orLost(s mesos.TaskState) mesos.TaskState {
	if f.partitionAware() {
		return s
	}
	return mesos.TASK_LOST
}

// container returns the run with this container id, and its framework.
func (m *machine) container(id string) (*framework, *run) {
	for _, f := range m.frameworks {
		for _, r := range f.runs {
			if r.Container == id {
				return f, r
			}
		}
	}
	return nil, nil
}

// removeIfDone deletes a run that has terminated and whose updates are acknowledged, and then
// its framework if that has no other run.
func (m *machine) removeIfDone(f *framework, r *run) {
	if r != nil && r.state == terminated && (len(r.Tasks) == 0 || f.shuttingDown || m.phase == shuttingDown) {
		f.runs = slices.DeleteFunc(f.runs, func(other *run) bool { return other == r })
		m.markDirty(r)
		m.dirty[r.Container] = nil
	}
	if len(f.runs) > 0 {
		return
	}
	m.frameworks = slices.DeleteFunc(m.frameworks, func(other *framework) bool { return other == f })
	m.orphans = slices.DeleteFunc(m.orphans, func(s *orphanUpdates) bool { return s.framework.Value == f.info.ID.Value })
	if len(m.frameworks) > 0 {
		return
	}
	m.drain = nil
	if m.phase == shuttingDown {
		m.emit(exitAgent{})
	}
}
