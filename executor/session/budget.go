package session

import "github.com/dewarhq/dewar/task/health"

// DeliverReply passes the scheduler's reply to a restart request to the task's supervisor.
type DeliverReply struct{ Reply health.RestartReply }

func (DeliverReply) act() {}

// handleRestartReply handles a reply from the scheduler. Replies are not recorded or queued,
// because the scheduler repeats them. A task that is being killed has reported that it no longer
// waits, so it must not use a grant.
func (s *Session) handleRestartReply(reply health.RestartReply) {
	switch {
	case s.state.Task == nil || s.state.Task.ID != reply.Task:
		s.logf("ignoring a restart reply for unknown task %q", reply.Task)
	case s.parsed && !s.unsupervised && s.state.Kill == nil && s.state.TerminalAt.Wall == 0:
		s.act(DeliverReply{reply})
	}
}
