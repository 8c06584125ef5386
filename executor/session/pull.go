package session

import (
	"fmt"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
)

// apply does not record the pull: the next executor process starts another, which reuses what
// was downloaded.
func (e PullStarted) apply(s *Session) {
	s.pulling, s.maxRuntime = true, min(e.MaxRuntime, maxDuration)
	s.hasArtifacts = e.Artifacts
	s.awaitsOrphan = e.Orphan != ""
	status, err := s.latestStatus()
	if !s.awaitsOrphan || err != nil {
		return
	}
	status.Message = &e.Orphan
	if summary, ok := summaryOf(&status); ok {
		summary.Reason = e.Orphan
		status.Labels = withSummary(status.Labels, summary)
	}
	s.setStatus(status)
}

// apply reports TASK_FAILED rather than TASK_LOST, so that a job with a nonexistent image
// eventually terminates.
func (e PullFailed) apply(s *Session) {
	s.pulling, s.unsupervised = false, true
	s.reportEnd(mesos.TASK_FAILED, mesos.REASON_CONTAINER_LAUNCH_FAILED, e.Message, e.HostFault)
}

// abortPullIfDue terminates a task that is killed or times out during its image pull, when
// there is no supervisor to do so.
func (s *Session) abortPullIfDue() {
	activity, subject := "image was being pulled", "Pulling the task's image"
	if s.hasArtifacts {
		activity, subject = "artifacts were being downloaded", "Downloading the task's artifacts"
	}
	if s.awaitsOrphan {
		activity, subject = "start was delayed by an orphaned task", "Waiting for an orphaned task"
	}
	switch {
	case !s.pulling || s.exiting:
		return
	case s.unsupervised: // the terminal state was already reported
	case s.state.Kill != nil:
		s.reportEnd(mesos.TASK_KILLED, mesos.REASON_TASK_KILLED_DURING_LAUNCH, "The task was killed while its "+activity+".", s.state.Kill.Cause == ByShutdown)
	case s.recoveryExpired():
		s.finish(mesos.TASK_LOST, 0, "The agent disconnected while the task's "+activity+".")
	case s.maxRuntime > 0 && s.now.Boot >= s.state.Task.LaunchedAt.Boot+int64(s.maxRuntime):
		s.finish(mesos.TASK_FAILED, mesos.REASON_MAX_COMPLETION_TIME_REACHED, fmt.Sprintf("%s exceeded max_completion_time (%s).", subject, s.maxRuntime))
	default:
		return
	}
	s.pulling, s.unsupervised = false, true
	s.act(AbortLaunch{})
}
