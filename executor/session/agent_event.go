package session

import (
	"fmt"
	"time"
	"unicode/utf8"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"
)

// mostInfo is the size of the largest TaskInfo that is accepted, in bytes. Reading and recording it
// takes some ten times as much memory, for a moment.
const mostInfo = 4 << 20

func (e Heard) apply(s *Session) {
	switch {
	case e.Type == executor.Event_SUBSCRIBED && e.Subscribed != nil:
		s.subscribed(e.Subscribed)
	case e.Type == executor.Event_LAUNCH && e.Launch != nil:
		s.launch(e.Launch.Task)
	case e.Type == executor.Event_LAUNCH_GROUP && e.LaunchGroup != nil:
		s.launchGroup(e.LaunchGroup.TaskGroup.Tasks)
	case e.Type == executor.Event_KILL && e.Kill != nil:
		s.heardKill(e.Kill)
	case e.Type == executor.Event_SHUTDOWN:
		s.heardShutdown()
	case e.Type == executor.Event_ACKNOWLEDGED && e.Acknowledged != nil:
		s.heardAcknowledged(e.Acknowledged.UUID)
	case e.Type == executor.Event_MESSAGE && e.Message != nil:
		s.say("the framework has sent a message of %d bytes, which is ignored", len(e.Message.Data))
	case e.Type == executor.Event_ERROR && e.Error != nil:
		s.say("the agent says that something is wrong: %s", e.Error.Message)
	case e.Type == executor.Event_HEARTBEAT:
	default:
		s.say("the agent has sent an event that cannot be read: %s", e.Type)
	}
}

// launch accepts the first task. The same task again is ignored.
func (s *Session) launch(info mesos.TaskInfo) {
	id := info.TaskID.Value
	switch {
	case s.state.task(id) != nil:
		s.say("task %q is launched again, which changes nothing", id)
	case s.state.Kill != nil && s.state.Task == nil:
		s.refuse(info, mesos.TASK_KILLED, mesos.REASON_TASK_KILLED_DURING_LAUNCH, "The executor was already shutting down when this task arrived.")
	case s.state.Task != nil:
		s.refuse(info, mesos.TASK_FAILED, mesos.REASON_TASK_INVALID,
			fmt.Sprintf("An executor of Dewar runs one task, and this one has %q already: give each task an executor id of its own.", s.state.Task.ID))
	case !utf8.ValidString(id): // Mesos allows any bytes; the records and task.json are text
		s.refuse(info, mesos.TASK_FAILED, mesos.REASON_TASK_INVALID, fmt.Sprintf("The task's id, %+q, is no UTF-8.", id))
	case info.Size() > mostInfo:
		s.refuse(info, mesos.TASK_FAILED, mesos.REASON_TASK_INVALID,
			fmt.Sprintf("The task's description is %d bytes long, and %d are allowed.", info.Size(), mostInfo))
	default:
		s.accept(info)
	}
}

// launchGroup treats a group of one task like that task. A larger group is refused as a whole,
// because a group must run completely or not at all.
func (s *Session) launchGroup(infos []mesos.TaskInfo) {
	if len(infos) == 1 {
		s.launch(infos[0])
		return
	}
	for _, info := range infos {
		if s.state.task(info.TaskID.Value) == nil {
			s.refuse(info, mesos.TASK_FAILED, mesos.REASON_TASK_GROUP_INVALID,
				fmt.Sprintf("An executor of Dewar runs one task, and this group has %d: make them processes of one task.", len(infos)))
		}
	}
}

func (s *Session) accept(info mesos.TaskInfo) {
	data, err := info.Marshal()
	if err != nil {
		s.say("task %q cannot be recorded, and is ignored: %v", info.TaskID.Value, err)
		return
	}
	s.record(Launched{Task: info.TaskID.Value, Info: data})
	s.tell(info.TaskID.Value, mesos.TaskStatus{State: mesos.TASK_STARTING.Enum(), CheckStatus: unanswered(info.Check)})
	s.run = true
}

// unanswered returns the status of a check without an answer, which every update of its task must
// have; nil if there is no check.
func unanswered(c *mesos.CheckInfo) *mesos.CheckStatusInfo {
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

// refuse reports why a task is not run.
func (s *Session) refuse(info mesos.TaskInfo, state mesos.TaskState, reason mesos.TaskStatus_Reason, why string) {
	id := info.TaskID.Value
	s.say("task %q is refused: %s", id, why)
	var data []byte
	if info.Size() <= mostInfo {
		data, _ = info.Marshal() // without it, the agent may report the task as dropped before it gets the reason
	}
	s.record(Launched{Task: id, Info: data, Refused: true})
	s.tell(id, mesos.TaskStatus{State: &state, Reason: &reason, Message: &why, CheckStatus: unanswered(info.Check)})
}

func (s *Session) heardKill(e *executor.Event_Kill) {
	if s.state.Task == nil || s.state.Task.ID != e.TaskID.Value {
		s.say("the agent wants to kill task %q, which is not here", e.TaskID.Value)
		return
	}
	grace := s.grace
	if g := e.KillPolicy.GetGracePeriod(); g != nil {
		grace = min(time.Duration(max(0, g.Nanoseconds)), longest)
	}
	s.say("the agent wants the task killed within %s", grace)
	s.kill(ByKill, grace, 0)
}

// heardShutdown keeps a part of the time for the last updates.
func (s *Session) heardShutdown() {
	grace := s.Shutdown - min(s.Shutdown/4, 5*time.Second)
	if s.ordered {
		grace = min(grace, s.grace)
	}
	s.say("the agent wants everything to end within %s", s.Shutdown)
	s.kill(ByShutdown, grace, s.after(s.Shutdown-s.Shutdown/20))
}

func (s *Session) heardAcknowledged(uuid []byte) {
	for _, u := range s.state.Updates {
		if string(u.UUID) == string(uuid) {
			s.record(Acknowledged{uuid})
			return
		}
	}
}
