package session

import (
	"fmt"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"
)

// Event is an input of a session. TakenUp is one, too.
type Event interface{ apply(*Session) }

type (
	// Heard: the agent has sent an event.
	Heard struct{ *executor.Event }

	// Answered: a call with an update has returned.
	Answered struct {
		UUID   []byte
		Status int    // HTTP status; 0: there was no response
		Fault  string // why it was not accepted; empty: it was
	}

	// Disconnected: the subscription has ended, or was refused.
	Disconnected struct {
		Status     int
		RetryAfter time.Duration
		Why        string
	}

	// Adopted: a task exists here of which the records are lost.
	Adopted struct{ Task string }

	// TaskRead: the order was read successfully.
	TaskRead struct {
		Grace  time.Duration // for a KILL without a kill policy
		Within time.Duration // max_completion_time; 0: no limit
	}

	// TaskInvalid: the task cannot be run.
	TaskInvalid struct {
		Why  string // a sentence for the framework
		Ours bool   // the cause is not the task, which may run on another machine
	}

	// PullStarted: the task's images are being pulled. TaskRead, TaskInvalid or PullFailed follows.
	PullStarted struct{ Within time.Duration }

	// PullFailed: an image of the task cannot be had.
	PullFailed struct{ Why string }

	// EndRequested: a request on this machine to end everything.
	EndRequested struct{}

	// StatusChanged: the task's status has changed.
	StatusChanged struct {
		Status mesos.TaskStatus // as returned by status.Status
		Damage string           // why nothing can be decided about it; then there is no Status
		Over   bool             // no process of it lives, and its supervisor waits for Settle
	}

	// SupervisorExited: the task's supervisor has ended before the task.
	SupervisorExited struct {
		Why  string
		Gone bool // no process of the task lives, and none will be started again
	}

	// Tick: the time that Deadline has returned has come.
	Tick struct{}
)

// Act is an output of a session, to be performed by the loop.
type Act interface{ act() }

type (
	// Subscribe asks the agent for a subscription.
	Subscribe struct {
		Tasks   []mesos.TaskInfo
		Updates []executor.Call_Update
	}

	// Send sends an update. The result is reported as an Answered.
	Send struct{ Status mesos.TaskStatus }

	// Run starts the task, or continues it. The result is a PullStarted, TaskRead or TaskInvalid, and
	// then the supervisor's reports.
	Run struct{ Task Task }

	// End tells the task's supervisor to end the task.
	End struct {
		Why   Why
		Grace time.Duration
	}

	// AbortLaunch cancels the pull of the task's images, or a supervisor that has not begun the task
	// in time.
	AbortLaunch struct{}

	// Settle allows the task's supervisor to release the shim.
	Settle struct{}

	// Leave ends this executor process. With a Fault another one is to try.
	Leave struct{ Why, Fault string }
)

func (Subscribe) act()   {}
func (Send) act()        {}
func (Run) act()         {}
func (End) act()         {}
func (AbortLaunch) act() {}
func (Settle) act()      {}
func (Leave) act()       {}

func (Tick) apply(*Session) {}

func (e Adopted) apply(s *Session) {
	if s.state.Task == nil && s.state.task(e.Task) == nil {
		s.say("task %q is here, but its launch is not recorded: it goes on", e.Task)
		s.record(Launched{Task: e.Task})
		s.run = true
	}
}

// apply runs the task again. The exceptions are a task whose end was reported before it had begun,
// and one for which all executor processes so far have died: that task has failed.
func (e TakenUp) apply(s *Session) {
	s.record(e)
	t := s.state.Task
	switch {
	case t == nil:
	case s.state.Over.Wall != 0 && !s.state.Begun:
		s.unsupervised = true
	case !s.state.Begun && s.state.Tries > mostTries && s.now.Boot >= t.At.Boot+int64(triesTimeout):
		s.unsupervised = true
		s.finish(mesos.TASK_FAILED, mesos.REASON_CONTAINER_LAUNCH_FAILED,
			fmt.Sprintf("The executor has died %d times before the task had begun; its file brain.log may say why.", s.state.Tries))
	default:
		s.run = true
	}
}
