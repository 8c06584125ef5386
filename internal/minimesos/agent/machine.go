package agent

import (
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/internal/minimesos/agent/container"
	"github.com/dewarhq/dewar/internal/minimesos/link"
	"github.com/dewarhq/dewar/internal/minimesos/wire"
)

// machine is the state of an agent and its rules. It has no clock and no side effects: it
// collects what has to be done in acts, and what has to be stored in stale. The caller
// sets now.
//
// The rules follow src/slave/slave.cpp, and are tested against recorded conversations.
type machine struct {
	timing Config
	now    time.Time
	random func() []byte // returns a new UUID

	phase phase
	info  mesos.AgentInfo // including the id, once the master has assigned one
	drain *link.Drain     // nil if no drain was requested

	until      time.Time // deadline for running executors to subscribe again
	registered bool
	ask        backoff       // when to send the next Register
	pinged     time.Time     // time of the master's last message
	silence    time.Duration // after such a silence the master has removed this agent

	frameworks []*framework
	orphans    []*orphanUpdates

	acts  []act
	stale map[string]*run // by container id; nil means that the record has to be deleted
}

// phase is the phase of an agent's life.
type phase int

const (
	recovering phase = iota // waiting for running executors; not registered yet
	serving
	leaving // ending all executors, and then the agent
)

// The acts. They are carried out after the changes were stored.
type (
	act interface{ act() }
	// tell sends a message to the master.
	tell struct{ message link.Message }
	// say sends an event on a stream.
	say struct {
		stream *wire.Stream
		event  *executor.Event
	}
	// hangUp closes a stream after everything that was sent on it.
	hangUp struct{ stream *wire.Stream }
	// launch starts a container. The results are passed to started and ended.
	launch struct{ run *run }
	// destroy kills a container.
	destroy struct{ container string }
	// leave ends the agent.
	leave struct{}
)

func (tell) act()    {}
func (say) act()     {}
func (hangUp) act()  {}
func (launch) act()  {}
func (destroy) act() {}
func (leave) act()   {}

type framework struct {
	info   mesos.FrameworkInfo
	ending bool // it accepts no more updates
	runs   []*run
}

// run is an executor, from its launch on.
type run struct {
	Framework mesos.FrameworkInfo
	Executor  mesos.ExecutorInfo
	Container string // container id
	Command   bool   // whether it is the agent's own executor for a task with only a command
	Process   container.Process
	Tasks     []*task
	Spoken    bool // whether it has sent an update, and so has had a task

	state    state
	stream   *wire.Stream // of the latest subscription, which may be closed; nil if there was none
	beat     time.Time    // when the next heartbeat is due
	deadline time.Time    // for the step that state waits for; zero means none
	verdict  *taskEnd
}

// state is the state of a run.
type state int

const (
	registering state = iota
	running
	terminating
	terminated
)

// taskEnd is the status for the tasks of an executor that did not end by itself.
type taskEnd struct {
	state   mesos.TaskState
	reason  mesos.TaskStatus_Reason
	message string
}

// task is a task until the scheduler has acknowledged its last update.
type task struct {
	Info    mesos.TaskInfo
	Group   int  // number of the LAUNCH_GROUP that it came with; 0 if it came alone
	Sent    bool // whether it was sent to the executor
	Latest  mesos.TaskStatus
	Updates updateQueue
}

// over reports whether the task has a terminal state.
func (t *task) over() bool { return terminal(*t.Latest.State) }

func terminal(s mesos.TaskState) bool {
	switch s {
	case mesos.TASK_FINISHED, mesos.TASK_FAILED, mesos.TASK_KILLED, mesos.TASK_ERROR, mesos.TASK_LOST,
		mesos.TASK_DROPPED, mesos.TASK_GONE, mesos.TASK_GONE_BY_OPERATOR:
		return true
	}
	return false
}

func (m *machine) do(a act) { m.acts = append(m.acts, a) }

// take returns and clears what has to be stored, and what has to be done after that.
func (m *machine) take() (stale map[string]*run, acts []act) {
	stale, acts = m.stale, m.acts
	m.stale, m.acts = nil, nil
	return stale, acts
}

// changed marks a run to be stored again.
func (m *machine) changed(r *run) {
	if m.stale == nil {
		m.stale = map[string]*run{}
	}
	m.stale[r.Container] = r
}

func (m *machine) framework(id mesos.FrameworkID) *framework {
	at := slices.IndexFunc(m.frameworks, func(f *framework) bool { return f.info.ID.Value == id.Value })
	if at < 0 {
		return nil
	}
	return m.frameworks[at]
}

func (f *framework) executor(id mesos.ExecutorID) *run {
	at := slices.IndexFunc(f.runs, func(r *run) bool { return r.Executor.ExecutorID.Value == id.Value })
	if at < 0 {
		return nil
	}
	return f.runs[at]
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

// aware reports whether the framework knows states such as TASK_DROPPED and TASK_GONE.
// Other frameworks get TASK_LOST instead.
func (f *framework) aware() bool {
	return slices.ContainsFunc(f.info.Capabilities, func(c mesos.FrameworkInfo_Capability) bool {
		return c.Type == mesos.FrameworkInfo_Capability_PARTITION_AWARE
	})
}

func (f *framework) orLost(s mesos.TaskState) mesos.TaskState {
	if f.aware() {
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

// tidy deletes a run that has ended and whose updates are acknowledged, and then its
// framework if that has no other run.
func (m *machine) tidy(f *framework, r *run) {
	if r != nil && r.state == terminated && (len(r.Tasks) == 0 || f.ending || m.phase == leaving) {
		f.runs = slices.DeleteFunc(f.runs, func(other *run) bool { return other == r })
		m.changed(r)
		m.stale[r.Container] = nil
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
	if m.phase == leaving {
		m.do(leave{})
	}
}
