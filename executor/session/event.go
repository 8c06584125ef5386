package session

import (
	"fmt"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"
)

// Event is an input to a session. The Started record is also an Event.
type Event interface{ apply(*Session) }

type (
	// Received carries an event from the agent.
	Received struct{ *executor.Event }

	// SendResult is the result of a Send.
	SendResult struct {
		UUID   []byte
		Status int    // HTTP status; 0: there was no response
		Error  string // why the update was not accepted; empty on success
	}

	// Disconnected means that the subscription ended or was rejected.
	Disconnected struct {
		Status     int
		RetryAfter time.Duration
		Reason     string
	}

	// Adopted means that a task exists here whose records are lost.
	Adopted struct{ Task string }

	// TaskRead means that the launch request was parsed successfully.
	TaskRead struct {
		Grace       time.Duration // for a KILL without a kill policy
		StopTimeout time.Duration // for health.GraceStopTimeout
		MaxRuntime  time.Duration // max_completion_time; 0: no limit

		ShutdownDelay   time.Duration // before Grace starts
		PromptReadiness bool          // see task.Assignment
	}

	// TaskInvalid means that the task cannot be run.
	TaskInvalid struct {
		Message   string            // a sentence for the framework
		HostFault bool              // the task is not the cause, and may run on another host
		Vanished  map[string]string // see health.VanishedLabel; only with HostFault

		UnsupportedFormat bool // see health.UnsupportedFormatLabel; only without HostFault
	}

	// PullStarted means that the task's images and artifacts are being fetched. TaskRead,
	// TaskInvalid or PullFailed follows.
	PullStarted struct {
		MaxRuntime time.Duration
		Artifacts  bool   // the task has artifacts
		Orphan     string // why the task waits for another one first; may be empty
	}

	// PullFailed means that one of the task's images or artifacts could not be fetched.
	PullFailed struct {
		Message   string
		HostFault bool // the pull was killed or failed transiently, so the image may be fine
	}

	// HostStopping takes the place of TaskRead if the host is shutting down.
	HostStopping struct{}

	// ShutdownRequested is a local request to stop the task and the executor.
	ShutdownRequested struct{}

	// StatusChanged carries the task's new status.
	StatusChanged struct {
		Status     mesos.TaskStatus // as returned by status.Status
		Corruption string           // why the task's state is unusable; if set, Status is not
		Done       bool             // all processes have exited, and the supervisor is waiting for Settle
	}

	// SupervisorExited means that the supervisor returned before the task terminated.
	SupervisorExited struct {
		Message string
		Gone    bool // all processes have exited, and none will be restarted
	}

	// Tick means that the time returned by Deadline has been reached.
	Tick struct{}
)

// Action is an action that the session requests from the loop.
type Action interface{ act() }

type (
	// Subscribe subscribes to the agent.
	Subscribe struct {
		Tasks   []mesos.TaskInfo
		Updates []executor.Call_Update
	}

	// Send sends an update. The result is reported as a SendResult.
	Send struct{ Status mesos.TaskStatus }

	// RunTask starts or resumes the task. The result is a PullStarted, TaskRead or TaskInvalid,
	// followed by the supervisor's reports.
	RunTask struct{ Task Task }

	// Unlist permanently removes the task from service discovery.
	Unlist struct{}

	// KillTask tells the supervisor to kill the task.
	KillTask struct {
		Cause  KillCause
		Reason string // from the scheduler; may be empty
		Grace  time.Duration
	}

	// AbortLaunch cancels the image pull, or a supervisor that has not started the task in
	// time.
	AbortLaunch struct{}

	// Settle allows the task's supervisor to release the shim.
	Settle struct{}

	// Exit makes this executor process exit. If Fault is set, another process should take
	// over.
	Exit struct{ Reason, Failure string }
)

func (Subscribe) act()   {}
func (Send) act()        {}
func (RunTask) act()     {}
func (Unlist) act()      {}
func (KillTask) act()    {}
func (AbortLaunch) act() {}
func (Settle) act()      {}
func (Exit) act()        {}

func (Tick) apply(*Session) {}

func (e Adopted) apply(s *Session) {
	if s.state.Task == nil && s.state.findTask(e.Task) == nil {
		s.logf("adopting task %q, whose launch was not recorded", e.Task)
		s.record(Launched{Task: e.Task})
		s.startPending = true
	}
}

// apply resumes the task, unless its terminal state was reported before it started. If too many
// executor processes have died before starting it, the task fails instead.
func (e Started) apply(s *Session) {
	s.record(e)
	t := s.state.Task
	switch {
	case t == nil:
	case s.state.TerminalAt.Wall != 0 && !s.state.TaskStarted:
		s.unsupervised = true
	case !s.state.TaskStarted && s.state.StartAttempts > maxStartAttempts && s.now.Boot >= t.LaunchedAt.Boot+int64(startAttemptsTimeout):
		s.unsupervised = true
		s.reportEnd(mesos.TASK_FAILED, mesos.REASON_CONTAINER_LAUNCH_FAILED,
			fmt.Sprintf("The executor died %d times before the task started; see brain.log in the executor's directory.", s.state.StartAttempts), true)
	default:
		s.startPending = true
	}
}
