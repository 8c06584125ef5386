// Package link defines the messages between a master and an agent, and the connection
// between them, into which faults can be injected.
package link

import (
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
)

// Message is one of the types below.
type Message interface{ message() }

// Messages from an agent to the master.
type (
	// Register registers an agent. Agent.ID is nil the first time.
	Register struct {
		Agent      mesos.AgentInfo
		Port       int // of the agent's API
		Frameworks []mesos.FrameworkInfo
		Executors  []mesos.ExecutorInfo // without the agent's own executors for tasks with only a command
		Tasks      []Task               // all tasks on the agent
	}
	// Update is a status update for the scheduler, which must acknowledge it if the
	// status has a UUID.
	Update struct {
		Framework mesos.FrameworkID
		Status    mesos.TaskStatus
		Latest    mesos.TaskState // the latest state of the task, which may be newer than Status
	}
	// ExecutorExited says that the container of an executor has ended.
	ExecutorExited struct {
		Framework mesos.FrameworkID
		Executor  mesos.ExecutorID
		Status    int32 // as in wait(2)
	}
	// FromExecutor is a message for the scheduler.
	FromExecutor struct {
		Framework mesos.FrameworkID
		Executor  mesos.ExecutorID
		Data      []byte
	}
	// Recovering says that an agent with a known id was restarted. It registers when it
	// has found out what still runs there. Until then it answers Pings.
	Recovering struct{ Agent mesos.AgentID }
	// Pong answers a Ping.
	Pong struct{}
	// Unregister says that the agent is shutting down for good.
	Unregister struct{}
)

// Messages from the master to an agent.
type (
	// Registered answers a Register. Missing lists tasks that the master expected on the
	// agent. The agent reports those that it really does not have; others may have
	// arrived in the meantime.
	//
	// After a silence of this length the master has removed the agent, which then has to
	// register again; 0 means Mesos' 75 s.
	Registered struct {
		Agent   mesos.AgentID
		Missing []Missing
		Silence time.Duration
	}
	// UpdateFramework says that a framework has changed, or that its scheduler has
	// reconnected. The agent then repeats all updates that are not acknowledged.
	UpdateFramework struct{ Framework mesos.FrameworkInfo }
	// Run starts one task, or the tasks of a group.
	Run struct {
		Framework mesos.FrameworkInfo
		Executor  mesos.ExecutorInfo // zero for a task with only a command, for which the agent has its own executor
		Tasks     []mesos.TaskInfo
		Group     bool // whether the tasks came with LAUNCH_GROUP
		Reuse     bool // whether the executor is running already; if not, start it
	}
	// Kill asks an executor to kill a task.
	Kill struct {
		Framework mesos.FrameworkID
		Task      mesos.TaskID
		Policy    *mesos.KillPolicy
	}
	// Acknowledge says that the scheduler has the update.
	Acknowledge struct {
		Framework mesos.FrameworkID
		Task      mesos.TaskID
		UUID      []byte
	}
	// ToExecutor is a message from the scheduler.
	ToExecutor struct {
		Framework mesos.FrameworkID
		Executor  mesos.ExecutorID
		Data      []byte
	}
	// ShutdownExecutor ends one executor, and ShutdownFramework ends all executors of a
	// framework.
	ShutdownExecutor struct {
		Framework mesos.FrameworkID
		Executor  mesos.ExecutorID
	}
	ShutdownFramework struct {
		Framework mesos.FrameworkID
	}
	// Shutdown ends all executors, and then the agent.
	Shutdown struct{ Reason string }
	// Drain kills all tasks. Their grace period is at most MaxGrace, if that is set.
	Drain struct{ MaxGrace *mesos.DurationInfo }
	// Ping asks for a Pong.
	Ping struct{}
)

// Task is a task on an agent. Latest is its latest status, and Forwarded the last one that was
// sent to the scheduler, or zero.
type Task struct {
	Framework mesos.FrameworkID
	Info      mesos.TaskInfo
	Latest    mesos.TaskStatus
	Forwarded mesos.TaskStatus
}

// Missing is a task that the agent did not list in Register. State is what the agent has
// to report if it does not have the task: TASK_DROPPED, or TASK_LOST for a framework that
// does not know TASK_DROPPED.
type Missing struct {
	Framework mesos.FrameworkID
	Task      mesos.TaskID
	State     mesos.TaskState
}

func (Register) message()          {}
func (Update) message()            {}
func (ExecutorExited) message()    {}
func (FromExecutor) message()      {}
func (Recovering) message()        {}
func (Pong) message()              {}
func (Unregister) message()        {}
func (Registered) message()        {}
func (UpdateFramework) message()   {}
func (Run) message()               {}
func (Kill) message()              {}
func (Acknowledge) message()       {}
func (ToExecutor) message()        {}
func (ShutdownExecutor) message()  {}
func (ShutdownFramework) message() {}
func (Shutdown) message()          {}
func (Drain) message()             {}
func (Ping) message()              {}
