package session

import (
	"fmt"
	"time"
	"unicode/utf8"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/task/health"
)

// maxTaskInfoSize is the maximum size of a TaskInfo in bytes. Parsing and recording one briefly
// uses about ten times as much memory.
const maxTaskInfoSize = 4 << 20

func (e Received) apply(s *Session) {
	switch {
	case e.Type == executor.Event_SUBSCRIBED && e.Subscribed != nil:
		s.handleSubscribed(e.Subscribed)
	case e.Type == executor.Event_LAUNCH && e.Launch != nil:
		s.launch(e.Launch.Task)
	case e.Type == executor.Event_LAUNCH_GROUP && e.LaunchGroup != nil:
		s.launchGroup(e.LaunchGroup.TaskGroup.Tasks)
	case e.Type == executor.Event_KILL && e.Kill != nil:
		s.handleKill(e.Kill)
	case e.Type == executor.Event_SHUTDOWN:
		s.handleShutdown()
	case e.Type == executor.Event_ACKNOWLEDGED && e.Acknowledged != nil:
		s.handleAcknowledged(e.Acknowledged.UUID)
	case e.Type == executor.Event_MESSAGE && e.Message != nil:
		s.handleMessage(e.Message.Data)
	case e.Type == executor.Event_ERROR && e.Error != nil:
		s.logf("the agent reported an error: %s", e.Error.Message)
	case e.Type == executor.Event_HEARTBEAT:
	default:
		s.logf("ignoring a malformed event from the agent: %s", e.Type)
	}
}

// launch accepts the first task. A repeated launch of the same task is ignored.
func (s *Session) launch(info mesos.TaskInfo) {
	id := info.TaskID.Value
	switch {
	case s.state.findTask(id) != nil:
		s.logf("ignoring a duplicate launch of task %q", id)
	case s.state.Kill != nil && s.state.Task == nil:
		s.reject(info, mesos.TASK_KILLED, mesos.REASON_TASK_KILLED_DURING_LAUNCH, "The executor was already shutting down when this task arrived.")
	case s.state.Task != nil:
		s.reject(info, mesos.TASK_FAILED, mesos.REASON_TASK_INVALID,
			fmt.Sprintf("This executor is already running task %q, and a Dewar executor runs only one task; use a separate executor ID for each task.", s.state.Task.ID))
	case !utf8.ValidString(id): // Mesos allows any bytes; the records and task.json are text
		s.reject(info, mesos.TASK_FAILED, mesos.REASON_TASK_INVALID, fmt.Sprintf("Task ID %+q is not valid UTF-8.", id))
	case info.Size() > maxTaskInfoSize:
		s.reject(info, mesos.TASK_FAILED, mesos.REASON_TASK_INVALID,
			fmt.Sprintf("The TaskInfo is too large (%d bytes; the limit is %d).", info.Size(), maxTaskInfoSize))
	default:
		s.accept(info)
	}
}

// launchGroup treats a group of one task like that task. A larger group is rejected as a whole,
// because a group must run completely or not at all.
func (s *Session) launchGroup(infos []mesos.TaskInfo) {
	if len(infos) == 1 {
		s.launch(infos[0])
		return
	}
	for _, info := range infos {
		if s.state.findTask(info.TaskID.Value) == nil {
			s.reject(info, mesos.TASK_FAILED, mesos.REASON_TASK_GROUP_INVALID,
				fmt.Sprintf("The task group has %d tasks, but a Dewar executor runs only one; define them as processes of a single task.", len(infos)))
		}
	}
}

func (s *Session) accept(info mesos.TaskInfo) {
	data, err := info.Marshal()
	if err != nil {
		s.logf("ignoring task %q, which cannot be recorded: %v", info.TaskID.Value, err)
		return
	}
	s.record(Launched{Task: info.TaskID.Value, Info: data})
	labels := firstLabels(&info, health.Starting())
	s.addUpdate(info.TaskID.Value, mesos.TaskStatus{State: mesos.TASK_STARTING.Enum(), CheckStatus: emptyCheckStatus(info.Check), Labels: labels})
	s.startPending = true
}

// emptyCheckStatus returns the status of a check that has no result yet, or nil if c is nil.
// Every update of a task with a check must carry a check status.
func emptyCheckStatus(c *mesos.CheckInfo) *mesos.CheckStatusInfo {
	if c == nil {
		return nil
	}
	s := &mesos.CheckStatusInfo{Type: c.Type.Enum()}
	switch c.Type {
	case mesos.CheckInfo_COMMAND:
		s.Command = &mesos.CheckStatusInfo_Command{}
	case mesos.CheckInfo_HTTP:
		s.HTTP = &mesos.CheckStatusInfo_Http{}
	case mesos.CheckInfo_TCP:
		s.TCP = &mesos.CheckStatusInfo_Tcp{}
	}
	return s
}

// reject reports why a task will not run.
func (s *Session) reject(info mesos.TaskInfo, state mesos.TaskState, reason mesos.TaskStatus_Reason, message string) {
	id := info.TaskID.Value
	s.logf("rejecting task %q: %s", id, message)
	var data []byte
	if info.Size() <= maxTaskInfoSize {
		data, _ = info.Marshal() // without it, the agent may report the task as dropped before it gets the reason
	}
	s.record(Launched{Task: id, Info: data, Rejected: true})
	labels := firstLabels(&info, health.Summary{}.Ended(false))
	s.addUpdate(id, mesos.TaskStatus{State: &state, Reason: &reason, Message: &message, CheckStatus: emptyCheckStatus(info.Check), Labels: labels})
}

func (s *Session) handleKill(e *executor.Event_Kill) {
	if s.state.Task == nil || s.state.Task.ID != e.TaskID.Value {
		s.logf("ignoring KILL for unknown task %q", e.TaskID.Value)
		return
	}
	delay, grace := s.killDelay(), s.grace
	if g := e.KillPolicy.GetGracePeriod(); g != nil {
		delay = 0 // the sender has set a deadline
		grace = min(time.Duration(max(0, g.Nanoseconds)), maxDuration)
	}
	s.logf("received KILL with a grace period of %s", grace)
	if delay > 0 {
		s.logf("stopping the task in %s, after its shutdown_delay", delay)
	}
	s.requestKill(KillRequested{Cause: ByKill, Grace: int64(grace), Delay: int64(delay)})
}

// handleMessage handles a framework message.
func (s *Session) handleMessage(data []byte) {
	if reply, ok := health.DecodeRestartReply(data); ok {
		s.handleRestartReply(reply)
	} else if request, ok := health.DecodeStopRequest(data); ok {
		s.handleStopRequest(request)
	} else if string(data) == health.ReportRequest {
		s.repeatStatus()
	} else {
		s.logf("ignoring a framework message of %d bytes", len(data))
	}
}

func (s *Session) handleStopRequest(r health.StopRequest) {
	if s.state.Task == nil || s.state.Task.ID != r.Task {
		s.logf("ignoring a stop request for unknown task %q", r.Task)
		return
	}
	delay := s.killDelay()
	if r.SkipDelay {
		delay = 0
	}
	grace := s.grace
	switch r.Grace {
	case health.GraceStopTimeout:
		grace = s.stopTimeout
	case health.GraceNone:
		grace = 0
	}
	s.logf("received a stop request with a grace period of %s: %q", grace, r.Reason)
	s.requestKill(KillRequested{Cause: ByKill, Reason: r.Reason, Grace: int64(grace), Delay: int64(delay)})
}

// handleShutdown kills the task, reserving part of the agent's grace period for the last
// updates.
func (s *Session) handleShutdown() {
	grace := s.Shutdown - min(s.Shutdown/4, 5*time.Second)
	if s.parsed {
		grace = min(grace, s.grace)
	}
	s.logf("received SHUTDOWN with a grace period of %s", s.Shutdown)
	s.kill(ByShutdown, grace, s.after(s.Shutdown-s.Shutdown/20))
}

func (s *Session) handleAcknowledged(uuid []byte) {
	for _, u := range s.state.Updates {
		if string(u.UUID) == string(uuid) {
			s.record(Acknowledged{uuid})
			return
		}
	}
}
