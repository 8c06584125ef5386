package session

import (
	"encoding/json"
	"fmt"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task/health"
)

// volatileState is the task state that is not persisted in records.
type volatileState struct {
	startPending      bool  // the task must be started or resumed
	pulling           bool  // the task's images are being pulled
	hasArtifacts      bool  // the pull includes artifacts
	awaitsOrphan      bool  // the pull follows a wait for another task
	parsed            bool  // the launch request was parsed successfully
	parsedAt          int64 // boot time at which it was parsed
	grace, maxRuntime time.Duration
	stopTimeout       time.Duration // replaces grace if the scheduler cannot wait

	shutdownDelay time.Duration
	delaying      bool // a kill request is held back until Kill.StopAt

	pendingStatus    []byte        // the next status to report, or nil
	delay            time.Duration // minimum interval between the last update and pendingStatus
	detailUpdates    int           // see maxDetailDoublings
	promptReadiness  bool          // the launch has requested burstReadinessChanges
	readinessChanges int           // reported by this process; see burstReadinessChanges

	unsupervised   bool   // the task has no supervisor and will not get one
	hostStopping   bool   // the task is rejected because the host is shutting down
	awaitingSettle bool   // the supervisor is waiting for Settle
	corruption     string // why the task's state is unusable
	exiting        bool   // this process is exiting
}

// startTask starts the task if that is due. It runs last in a step, so that the first update is
// sent before.
func (s *Session) startTask() {
	if s.startPending {
		s.startPending = false
		s.act(RunTask{*s.state.Task})
	}
}

func (e TaskRead) apply(s *Session) {
	s.pulling = false
	s.parsed = true
	s.parsedAt = s.now.Boot
	s.grace = min(e.Grace, maxDuration)
	s.stopTimeout = min(e.StopTimeout, maxDuration)
	s.maxRuntime = min(e.MaxRuntime, maxDuration)
	s.shutdownDelay = min(e.ShutdownDelay, maxDuration)
	s.promptReadiness = e.PromptReadiness
	s.forwardKill()
}

func (e TaskInvalid) apply(s *Session) {
	s.pulling, s.unsupervised = false, true
	s.logf("rejecting the task: %s", e.Message)
	if e.HostFault {
		var labels []mesos.Label
		if len(e.Vanished) > 0 {
			value, _ := json.Marshal(e.Vanished) // strings always encode
			labels = append(labels, mesos.Label{Key: health.VanishedLabel, Value: new(string(value))})
		}
		s.reportEnd(mesos.TASK_LOST, mesos.REASON_CONTAINER_LAUNCH_FAILED, e.Message, e.HostFault, labels...)
		return
	}
	if e.UnsupportedFormat {
		label := mesos.Label{Key: health.UnsupportedFormatLabel, Value: new("true")}
		s.reportEnd(mesos.TASK_FAILED, mesos.REASON_TASK_INVALID, e.Message, false, label)
		return
	}
	s.finish(mesos.TASK_FAILED, mesos.REASON_TASK_INVALID, e.Message)
}

func (HostStopping) apply(s *Session) {
	s.hostStopping = true
	TaskInvalid{Message: "The task was not started because the host is shutting down.", HostFault: true}.apply(s)
}

func (ShutdownRequested) apply(s *Session) {
	s.logf("received a local shutdown request")
	s.kill(ByShutdown, s.grace, s.after(s.grace+s.Shutdown))
}

func (e StatusChanged) apply(s *Session) {
	if !s.state.TaskStarted {
		s.record(TaskStarted{})
	}
	s.awaitingSettle = s.awaitingSettle || e.Done
	switch {
	case e.Corruption != "":
		if s.corruption == "" {
			s.logf("killing the quarantined task: %s", e.Corruption)
		}
		s.corruption = e.Corruption
		s.kill(ByCorruption, s.grace, 0)
	case e.Status.State != nil:
		s.setStatus(e.Status)
	}
	if e.Done && (s.pendingStatus == nil || !s.terminalPending()) {
		message := "The task terminated, but its result was not recorded."
		if s.corruption != "" {
			message = "The task's state is corrupt, so the task was killed: " + s.corruption
		}
		s.finish(mesos.TASK_LOST, 0, message)
	}
}

func (s *Session) terminalPending() bool {
	state, err := stateOf(s.pendingStatus)
	return err == nil && isTerminal(state)
}

func (e SupervisorExited) apply(s *Session) {
	switch {
	case s.unsupervised:
	case s.state.Task == nil:
		s.exit(e.Message, "")
	case e.Gone:
		s.unsupervised, s.awaitingSettle, s.exiting = true, false, false
		s.finish(mesos.TASK_LOST, mesos.REASON_EXECUTOR_TERMINATED, e.Message)
	case !s.state.TaskStarted && s.now.Boot >= s.state.Task.LaunchedAt.Boot+int64(startTimeout):
		s.unsupervised = true
		s.finish(mesos.TASK_LOST, mesos.REASON_CONTAINER_LAUNCH_FAILED, e.Message)
	default:
		s.exit("", e.Message)
	}
}

// finish reports a terminal state, unless one was already reported. A lost task is attributed
// to the host.
func (s *Session) finish(state mesos.TaskState, reason mesos.TaskStatus_Reason, message string) {
	s.reportEnd(state, reason, message, state == mesos.TASK_LOST)
}

// reportEnd is like finish, for callers that know whether the host is at fault.
func (s *Session) reportEnd(state mesos.TaskState, reason mesos.TaskStatus_Reason, message string, hostFault bool, labels ...mesos.Label) {
	if s.state.Task == nil || s.state.TerminalAt.Wall != 0 {
		return
	}
	latest, _ := s.latestStatus() // without a status there is no summary either
	s.pendingStatus = nil
	last, _ := unmarshalStatus(s.state.Last) // parsed successfully before
	status := mesos.TaskStatus{State: &state, Message: &message, CheckStatus: last.CheckStatus}
	if reason != 0 {
		status.Reason = &reason
	}
	if summary, ok := summaryOf(&latest); ok {
		status.Labels = withSummary(nil, summary.Ended(hostFault))
	}
	if s.hostStopping {
		labels = append(labels, mesos.Label{Key: health.ShutdownLabel, Value: new("true")})
	}
	if len(labels) > 0 {
		status.Labels = &mesos.Labels{Labels: append(status.Labels.GetLabels(), labels...)}
	}
	s.addUpdate(s.state.Task.ID, status)
}

// kill requests that the task terminate within grace. If there are several requests, the
// earliest deadline applies.
func (s *Session) kill(cause KillCause, grace time.Duration, exitAt int64) {
	s.requestKill(KillRequested{Cause: cause, Grace: int64(grace), ExitAt: exitAt})
}

// requestKill records and carries out a request, unless it advances no deadline.
func (s *Session) requestKill(r KillRequested) {
	if s.state.TerminalAt.Wall != 0 && r.ExitAt == 0 {
		return
	}
	if k := s.state.Kill; k != nil {
		stopAt := s.now.Boot + r.Delay
		exitsSooner := r.ExitAt != 0 && (k.ExitAt == 0 || r.ExitAt < k.ExitAt)
		if stopAt >= k.StopAt && stopAt+r.Grace >= k.Deadline && !exitsSooner {
			return
		}
	}
	s.record(r)
	if status, err := s.latestStatus(); err == nil && s.state.Killing {
		s.setStatus(status)
	}
	s.forwardKill()
}

// forwardKill forwards the kill request to the supervisor, once there is one.
func (s *Session) forwardKill() {
	k := s.state.Kill
	s.delaying = false
	switch {
	case k == nil || !s.parsed || s.unsupervised || s.state.TerminalAt.Wall != 0:
	case s.now.Boot < k.StopAt:
		s.delaying = true
		s.act(Unlist{})
	default:
		s.act(KillTask{Cause: k.Cause, Reason: k.Reason, Grace: time.Duration(max(0, k.Deadline-s.now.Boot))})
	}
}

// agentDeadline returns the boot time until which to wait for an unreachable agent, or 0 if the
// agent is connected.
func (s *Session) agentDeadline() int64 {
	switch {
	case s.connected:
		return 0
	case s.state.Agent == "":
		return s.state.Since.Boot + int64(max(s.Recovery, minAgentTimeout))
	case s.state.DisconnectedAt.Wall == 0:
		return 0
	case !s.Checkpoint:
		return s.state.DisconnectedAt.Boot
	}
	return s.state.DisconnectedAt.Boot + int64(s.Recovery)
}

// recoveryExpired reports whether the agent has failed to reconnect in time. Each executor
// process makes at least one attempt first.
func (s *Session) recoveryExpired() bool {
	at := s.agentDeadline()
	return at != 0 && s.now.Boot >= at && s.lastFailed
}

// enforceDeadlines terminates the task if one of its deadlines has passed.
func (s *Session) enforceDeadlines() {
	s.abortPullIfDue()
	t := s.state.Task
	if t == nil || s.state.TerminalAt.Wall != 0 || !s.parsed || s.exiting {
		return
	}
	if !s.state.TaskStarted && s.now.Boot >= s.parsedAt+int64(startTimeout) {
		s.unsupervised = true
		s.finish(mesos.TASK_LOST, mesos.REASON_CONTAINER_LAUNCH_FAILED, fmt.Sprintf("The task did not start within %s.", startTimeout))
		s.act(AbortLaunch{})
		return
	}
	s.endDelayIfDue()
	if s.recoveryExpired() {
		s.kill(ByAgentLoss, s.grace, 0)
	}
	if s.maxRuntime > 0 && s.now.Boot >= t.LaunchedAt.Boot+int64(s.maxRuntime) {
		s.kill(ByCompletion, s.grace, 0)
	}
}

// settle releases the supervisor once the agent knows that the task has terminated, and exits
// when there is nothing left to do.
func (s *Session) settle() {
	if s.exiting || !s.idle() {
		return
	}
	reason, giveUp := s.shouldGiveUp()
	if len(s.state.Updates) > 0 && !giveUp {
		return
	}
	if !s.state.Settled {
		s.record(Settled{Reason: reason})
	}
	if s.awaitingSettle {
		s.exiting = true
		s.act(Settle{})
		return
	}
	s.exit(reason, "")
}

func (s *Session) exit(reason, fault string) {
	s.exiting = true
	s.act(Exit{Reason: reason, Failure: fault})
}

// idle reports whether the only remaining work is to send updates.
func (s *Session) idle() bool {
	if s.state.Task != nil {
		return s.state.TerminalAt.Wall != 0 && (s.awaitingSettle || s.unsupervised)
	}
	return s.state.Kill != nil || s.state.RejectedCount > 0 || s.recoveryExpired() || s.connected && s.now.Boot >= s.state.Since.Boot+int64(launchTimeout)
}

// shouldGiveUp reports whether to stop waiting for the agent after the task has terminated, and
// why.
func (s *Session) shouldGiveUp() (reason string, giveUp bool) {
	k := s.state.Kill
	switch {
	case k != nil && k.ExitAt != 0 && s.now.Boot >= k.ExitAt:
		return "the shutdown grace period has expired", true
	case s.recoveryExpired():
		return "the agent did not reconnect in time", true
	case s.state.Task == nil && len(s.state.Updates) == 0:
		return "no task was launched", true
	case s.unknownToAgent:
		return "the agent no longer knows this executor", true
	case s.neverAcknowledged() || s.now.Boot >= s.ackDeadline():
		return "the agent did not acknowledge the final status update", true
	}
	return "", false
}

// ackDeadline returns the boot time until which the terminal update is resent. If there is no
// task, the deadline is based on the last rejected task.
func (s *Session) ackDeadline() int64 {
	terminalAt := s.state.TerminalAt
	if n := len(s.state.Updates); s.state.Task == nil && n > 0 {
		terminalAt = s.state.Updates[n-1].At
	}
	return terminalAt.Boot + int64(max(s.Recovery, minAgentTimeout))
}

func (s *Session) taskDeadlines() []int64 {
	times := []int64{s.agentDeadline()}
	if s.pendingStatus != nil {
		times = append(times, s.nextUpdateAt())
	}
	if k := s.state.Kill; k != nil {
		times = append(times, k.StopAt, k.ExitAt)
	}
	switch {
	case s.state.Task == nil && len(s.state.Updates) > 0:
		times = append(times, s.ackDeadline())
	case s.state.Task == nil:
		times = append(times, s.state.Since.Boot+int64(launchTimeout))
	case s.state.TerminalAt.Wall != 0:
		times = append(times, s.ackDeadline())
	case !s.state.TaskStarted && !s.pulling:
		times = append(times, s.parsedAt+int64(startTimeout))
	case s.maxRuntime > 0:
		times = append(times, s.state.Task.LaunchedAt.Boot+int64(s.maxRuntime))
	}
	return times
}
