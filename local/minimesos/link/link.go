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
		IP         string // of the agent's API; default 127.0.0.1
		Port       int    // of the agent's API
		Frameworks []mesos.FrameworkInfo
		Executors  []mesos.ExecutorInfo // without the agent's own executors for tasks with only a command
		Tasks      []Task               // all tasks on the agent
		Reserved   []mesos.Resource     // dynamic reservations and persistent volumes
		Operations []Operation          // those that have not been acknowledged
	}
	// Update is a status update for the scheduler, which must acknowledge it if the
	// status has a UUID.
	Update struct {
		Framework mesos.FrameworkID
		Status    mesos.TaskStatus
		Latest    mesos.TaskState // the latest state of the task, which may be newer than Status
	}
	// ExecutorExited reports that an executor's container has exited.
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
	// OperationFinished reports that an operation was applied. It is repeated until the
	// scheduler acknowledges it.
	OperationFinished struct{ Operation Operation }
	// Recovering reports that an agent with a known ID was restarted. The agent registers after
	// it has recovered its executors, and responds to Pings in the meantime.
	Recovering struct{ Agent mesos.AgentID }
	// Pong is the response to a Ping.
	Pong struct{}
	// Unregister reports that the agent is shutting down permanently.
	Unregister struct{}
)

// Messages from the master to an agent.
type (
	// Registered is the response to Register. Missing lists tasks that the master expected on
	// the agent. The agent reports those that it still does not have; others may have arrived
	// in the meantime.
	//
	// If the agent receives no message for the duration Silence, the master has removed it and
	// it must register again. Zero means Mesos' default of 75s.
	Registered struct {
		Agent   mesos.AgentID
		Missing []Missing
		Silence time.Duration
	}
	// UpdateFramework reports that a framework has changed or that its scheduler has
	// reconnected. The agent then resends all unacknowledged updates.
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
	// Acknowledge confirms that the scheduler received the update.
	Acknowledge struct {
		Framework mesos.FrameworkID
		Task      mesos.TaskID
		UUID      []byte
	}
	// Checkpoint replaces the agent's reservations and persistent volumes.
	Checkpoint struct {
		Reserved  []mesos.Resource
		Destroyed []mesos.Resource // volumes whose data must be deleted
		Operation *Operation       // the cause of the change; nil if that has no ID
	}
	// AcknowledgeOperation confirms that the scheduler received an OperationFinished.
	AcknowledgeOperation struct{ UUID []byte }
	// ToExecutor is a message from the scheduler.
	ToExecutor struct {
		Framework mesos.FrameworkID
		Executor  mesos.ExecutorID
		Data      []byte
	}
	// ShutdownExecutor stops one executor, and ShutdownFramework stops all executors of a
	// framework.
	ShutdownExecutor struct {
		Framework mesos.FrameworkID
		Executor  mesos.ExecutorID
	}
	ShutdownFramework struct {
		Framework mesos.FrameworkID
	}
	// Shutdown stops all executors and then the agent.
	Shutdown struct{ Reason string }
	// Drain kills all tasks. Their grace period is at most MaxGrace, if that is set.
	Drain struct{ MaxGrace *mesos.DurationInfo }
	// Ping requests a Pong.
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

// Operation is an operation on resources to which a scheduler has given an ID. The agent assigns
// the UUID when it applies the operation.
type Operation struct {
	Framework mesos.FrameworkID
	ID        mesos.OperationID
	UUID      []byte
}

// Missing is a task that the agent did not list in Register. State is what the agent must
// report if it does not have the task: TASK_DROPPED, or TASK_LOST for a framework that does not
// support TASK_DROPPED.
type Missing struct {
	Framework mesos.FrameworkID
	Task      mesos.TaskID
	State     mesos.TaskState
}

func (Register) message()             {}
func (Update) message()               {}
func (ExecutorExited) message()       {}
func (FromExecutor) message()         {}
func (Recovering) message()           {}
func (Pong) message()                 {}
func (Unregister) message()           {}
func (Registered) message()           {}
func (UpdateFramework) message()      {}
func (Run) message()                  {}
func (Kill) message()                 {}
func (Acknowledge) message()          {}
func (ToExecutor) message()           {}
func (ShutdownExecutor) message()     {}
func (ShutdownFramework) message()    {}
func (Shutdown) message()             {}
func (Drain) message()                {}
func (Ping) message()                 {}
func (OperationFinished) message()    {}
func (Checkpoint) message()           {}
func (AcknowledgeOperation) message() {}
