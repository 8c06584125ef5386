package session

import (
	"bytes"
	"fmt"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
)

const (
	freely = 3           // updates of a task that are not delayed
	pace   = time.Second // the least time between later ones
	unread = 8           // updates without acknowledgement, from which on a change that may wait is delayed
)

func terminal(s mesos.TaskState) bool {
	switch s {
	case mesos.TASK_STAGING, mesos.TASK_STARTING, mesos.TASK_RUNNING, mesos.TASK_KILLING, mesos.TASK_UNREACHABLE, mesos.TASK_UNKNOWN:
		return false
	}
	return true
}

func stateOf(status []byte) (mesos.TaskState, error) {
	t, err := read(status)
	return t.GetState(), err
}

func read(status []byte) (mesos.TaskStatus, error) {
	var t mesos.TaskStatus
	if err := t.Unmarshal(status); err != nil {
		return t, fmt.Errorf("read a status: %w", err)
	}
	return t, nil
}

// tell records a new update, which is then sent.
func (s *Session) tell(task string, status mesos.TaskStatus) {
	status.TaskID.Value = task
	data, err := status.Marshal()
	if err != nil {
		panic(fmt.Sprintf("a status of a task cannot be written: %v", err)) // all required fields are set
	}
	uuid := s.Random()
	s.record(Reported{Task: task, UUID: uuid[:], Status: data})
}

// status returns an update as it is sent to the agent.
func (s *Session) status(u *Update) mesos.TaskStatus {
	t, err := read(u.Status)
	if err != nil {
		panic(fmt.Sprintf("a status that was read before: %v", err))
	}
	if u.plain {
		t = mesos.TaskStatus{TaskID: t.TaskID, State: t.State, Reason: t.Reason}
	}
	at := float64(u.At.Wall) / 1e9
	t.UUID, t.Timestamp, t.Source = u.UUID, &at, mesos.SOURCE_EXECUTOR.Enum()
	t.ExecutorID = &mesos.ExecutorID{Value: s.Executor}
	return t
}

// setStatus stores the task's new status, to be reported when it is due.
func (s *Session) setStatus(status mesos.TaskStatus) {
	if s.state.Task == nil || s.state.Over.Wall != 0 {
		return
	}
	status.TaskID.Value = s.state.Task.ID
	last, err := read(s.state.Last)
	switch {
	case err != nil || terminal(status.GetState()):
	case s.state.Kill != nil && s.state.Killing:
		status.State = mesos.TASK_KILLING.Enum()
	case status.GetState() == mesos.TASK_KILLING && !s.state.Killing:
		status.State = mesos.TASK_RUNNING.Enum()
	case last.GetState() == mesos.TASK_RUNNING && status.GetState() == mesos.TASK_STARTING:
		status.State = last.State // frameworks do not expect a task to go back
	}
	data, err := status.Marshal()
	if err != nil {
		s.say("the task's state cannot be reported: %v", err)
		return
	}
	if bytes.Equal(data, s.state.Last) {
		data = nil
	}
	s.wanted, s.mayWait = data, s.isPaced(last, status)
}

// isPaced says that a status is reported only some time after the last one: it does not end the
// task, and it either changes nothing important, or there were some changes before.
func (s *Session) isPaced(last, next mesos.TaskStatus) bool {
	switch {
	case terminal(next.GetState()):
		return false
	case last.GetState() == next.GetState() && last.GetHealthy() == next.GetHealthy() && last.CheckStatus.Equal(next.CheckStatus):
		return true
	}
	return s.state.Reported >= freely
}

// tellWanted reports a changed status if it is due. A change that may wait is delayed while the
// agent does not receive updates. Otherwise a check whose result keeps changing would fill the
// memory, the disk and the next SUBSCRIBE, and the task's end would have to wait for outdated
// updates.
func (s *Session) tellWanted() {
	if s.wanted == nil || s.mayWait && (!s.on || len(s.state.Updates) >= unread || s.now.Boot < s.paceEnds()) {
		return
	}
	wanted := s.wanted
	s.wanted = nil
	if status, err := read(wanted); err == nil {
		s.tell(s.state.Task.ID, status)
	}
}

func (s *Session) paceEnds() int64 { return s.state.LastAt.Boot + int64(pace) }
