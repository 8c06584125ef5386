package session

import (
	"fmt"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
)

// A pull is not recorded: the next executor process begins another, which goes on with what is there.
func (e PullStarted) apply(s *Session) { s.pulling, s.within = true, min(e.Within, longest) }

// The task is FAILED, not LOST, so that a job with an image that does not exist comes to an end.
func (e PullFailed) apply(s *Session) {
	s.pulling, s.unsupervised = false, true
	s.finish(mesos.TASK_FAILED, mesos.REASON_CONTAINER_LAUNCH_FAILED, e.Why)
}

// endPull ends a task that is no longer wanted while its images are pulled. No supervisor exists yet
// that could.
func (s *Session) endPull() {
	switch {
	case !s.pulling || s.leaving:
		return
	case s.unsupervised: // its end has been reported
	case s.state.Kill != nil:
		s.finish(mesos.TASK_KILLED, mesos.REASON_TASK_KILLED_DURING_LAUNCH, "It was killed while its image was pulled.")
	case s.lapsed():
		s.finish(mesos.TASK_LOST, 0, "The agent went away while the task's image was pulled.")
	case s.within > 0 && s.now.Boot >= s.state.Task.At.Boot+int64(s.within):
		s.finish(mesos.TASK_FAILED, mesos.REASON_MAX_COMPLETION_TIME_REACHED, fmt.Sprintf("Its image was not pulled within max_completion_time, %s.", s.within))
	default:
		return
	}
	s.pulling, s.unsupervised = false, true
	s.act(AbortLaunch{})
}
