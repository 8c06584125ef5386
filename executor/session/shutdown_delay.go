package session

import (
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
)

// A job's shutdown_delay keeps a task running after a KILL, so that its clients can notice that
// it has left service discovery, which it does at once. The grace period starts after the delay.
// Every other reason to stop the task ends the delay.

// killDelay returns how long the task keeps running after a KILL without a kill policy that
// arrives now. A task that has never been RUNNING has no clients.
func (s *Session) killDelay() time.Duration {
	if k := s.state.Kill; k != nil { // the scheduler repeats its KILL
		return time.Duration(max(0, k.StopAt-s.now.Boot))
	}
	if state, err := stateOf(s.state.Last); err != nil || state != mesos.TASK_RUNNING {
		return 0
	}
	return s.shutdownDelay
}

// endDelayIfDue forwards a delayed kill request.
func (s *Session) endDelayIfDue() {
	if s.delaying && s.now.Boot >= s.state.Kill.StopAt {
		s.forwardKill()
	}
}
