package agent

import (
	"bytes"
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/local/minimesos/link"
)

// updateQueue holds the status updates of one task. They are sent to the scheduler one at a
// time, and each is resent until it is acknowledged.
type updateQueue struct {
	Pending []mesos.TaskStatus
	Seen    [][]byte // UUIDs of all updates so far

	retry backoff
}

// orphanUpdates holds the updates of a task that is not on this agent.
type orphanUpdates struct {
	framework mesos.FrameworkID
	task      mesos.TaskID
	updates   updateQueue
}

// backoff schedules retries at growing intervals.
type backoff struct {
	at       time.Time // zero means never
	interval time.Duration
}

func (b *backoff) start(now time.Time, interval time.Duration) {
	*b = backoff{now.Add(interval), interval}
}

func (b *backoff) increase(now time.Time, limit time.Duration) {
	b.start(now, min(2*b.interval, limit))
}

func (b *backoff) due(now time.Time) bool { return !b.at.IsZero() && !now.Before(b.at) }

// add queues an update. It returns false if the update is a duplicate.
func (q *updateQueue) add(s mesos.TaskStatus) bool {
	if slices.ContainsFunc(q.Seen, func(uuid []byte) bool { return bytes.Equal(uuid, s.UUID) }) {
		return false
	}
	q.Seen = append(q.Seen, s.UUID)
	q.Pending = append(q.Pending, s)
	return true
}

// lastSent returns the last status that was sent to the scheduler; zero if there was none.
func (t *task) lastSent() mesos.TaskStatus {
	switch {
	case len(t.Updates.Pending) > 0:
		return t.Updates.Pending[0]
	case len(t.Updates.Seen) > 0:
		return t.Latest
	}
	return mesos.TaskStatus{}
}

// remove removes and returns the current update, if it has this UUID.
func (q *updateQueue) remove(uuid []byte) (s mesos.TaskStatus, ok bool) {
	if len(q.Pending) == 0 || !bytes.Equal(q.Pending[0].UUID, uuid) {
		return s, false
	}
	s = q.Pending[0]
	q.Pending, q.retry = slices.Delete(q.Pending, 0, 1), backoff{}
	return s, true
}

// forward sends the next update for the first time.
func (m *machine) forward(id mesos.FrameworkID, t *task, q *updateQueue) {
	if !m.registered || len(q.Pending) == 0 {
		return
	}
	m.send(id, t, q)
	q.retry.start(m.now, m.config.RetryMin)
}

func (m *machine) send(id mesos.FrameworkID, t *task, q *updateQueue) {
	latest := *q.Pending[len(q.Pending)-1].State
	if t != nil {
		latest = *t.Latest.State
	}
	m.emit(sendToMaster{link.Update{Framework: id, Status: q.Pending[0], Latest: latest}})
}

// eachQueue calls fn for every update queue. The task is nil for orphan updates.
func (m *machine) eachQueue(fn func(mesos.FrameworkID, *task, *updateQueue)) {
	for _, f := range m.frameworks {
		for _, r := range f.runs {
			for _, t := range r.Tasks {
				fn(*f.info.ID, t, &t.Updates)
			}
		}
	}
	for _, s := range m.orphans {
		fn(s.framework, nil, &s.updates)
	}
}

// agentStatus returns an update that originates from the agent. r may be nil.
func (m *machine) agentStatus(id mesos.TaskID, r *run, end taskEnd) mesos.TaskStatus {
	s := mesos.TaskStatus{
		TaskID: id, State: &end.state, Message: &end.message, Reason: &end.reason,
		Source: mesos.SOURCE_AGENT.Enum(), AgentID: m.info.ID, UUID: m.random(),
		Timestamp: m.timestamp(),
	}
	if r != nil {
		executor := r.Executor.ExecutorID
		s.ExecutorID = &executor
	}
	return s
}

func (m *machine) timestamp() *float64 {
	s := float64(m.now.UnixMicro()) / 1e6
	return &s
}

// update queues an update from the agent or an executor. It returns the run to which the
// agent has to acknowledge the update, or nil.
func (m *machine) update(f *framework, s mesos.TaskStatus) (owner *run) {
	if f.shuttingDown || s.State == nil || len(s.UUID) == 0 {
		return nil // the scheduler of a framework that is shutting down sends no more acknowledgments
	}
	if state := *s.State; m.drain != nil && (state == mesos.TASK_KILLING || state == mesos.TASK_KILLED) {
		s.Reason = mesos.REASON_AGENT_DRAINING.Enum()
	}
	r, t := f.task(s.TaskID)
	if t == nil {
		m.forwardOrphan(*f.info.ID, s)
		return nil
	}
	fromExecutor := *s.Source == mesos.SOURCE_EXECUTOR
	if fromExecutor && r.state != terminated {
		s.ContainerStatus = m.containerStatus(r, s.ContainerStatus)
	}
	if !t.isTerminal() && (t.Sent || terminal(*s.State)) && t.Updates.add(s) {
		t.Latest = s
		r.SentUpdate = r.SentUpdate || fromExecutor
		if len(t.Updates.Pending) == 1 {
			m.forward(*f.info.ID, t, &t.Updates)
		}
		m.markDirty(r)
	}
	return r
}

// sendAcknowledged confirms to an executor that the agent received its update.
func (m *machine) sendAcknowledged(r *run, s mesos.TaskStatus) {
	if r != nil {
		m.sendEvent(r, &executor.Event{
			Type:         executor.Event_ACKNOWLEDGED,
			Acknowledged: &executor.Event_Acknowledged{TaskID: s.TaskID, UUID: s.UUID},
		})
	}
}

// forwardOrphan forwards an update of a task that is not on this agent. The sender gets no
// acknowledgment, because the agent does not know which executor sent it.
func (m *machine) forwardOrphan(id mesos.FrameworkID, s mesos.TaskStatus) {
	i := slices.IndexFunc(m.orphans, func(other *orphanUpdates) bool {
		return other.framework.Value == id.Value && other.task.Value == s.TaskID.Value
	})
	if i < 0 {
		i = len(m.orphans)
		m.orphans = append(m.orphans, &orphanUpdates{framework: id, task: s.TaskID})
	}
	q := &m.orphans[i].updates
	if q.add(s) && len(q.Pending) == 1 {
		m.forward(id, nil, q)
	}
}

// containerStatus adds what the agent knows of the container to what the executor has
// reported.
func (m *machine) containerStatus(r *run, reported *mesos.ContainerStatus) *mesos.ContainerStatus {
	s := mesos.ContainerStatus{}
	if reported != nil {
		s = *reported
	}
	pid := uint32(r.Process.Pid)
	s.ContainerID, s.ExecutorPID = &mesos.ContainerID{Value: r.Container}, &pid
	if len(s.NetworkInfos) == 0 {
		address := m.config.ip()
		s.NetworkInfos = []mesos.NetworkInfo{{IPAddresses: []mesos.NetworkInfo_IPAddress{{IPAddress: &address}}}}
	}
	for _, info := range s.NetworkInfos {
		for i := range info.IPAddresses {
			if ip := &info.IPAddresses[i]; ip.Protocol == nil {
				ip.Protocol = mesos.IPv4.Enum()
			}
		}
	}
	return &s
}

// acknowledge handles an acknowledgment from the scheduler. After a terminal update the task is
// deleted, with all updates that were still pending.
func (m *machine) acknowledge(a link.Acknowledge) {
	f := m.framework(a.Framework)
	if f != nil {
		if r, t := f.task(a.Task); t != nil {
			s, ok := t.Updates.remove(a.UUID)
			if !ok {
				return
			}
			if terminal(*s.State) {
				r.Tasks = slices.DeleteFunc(r.Tasks, func(other *task) bool { return other == t })
			} else {
				m.forward(a.Framework, t, &t.Updates)
			}
			m.markDirty(r)
			m.removeIfDone(f, r)
			return
		}
	}
	for i, s := range m.orphans {
		if s.framework.Value != a.Framework.Value || s.task.Value != a.Task.Value {
			continue
		}
		if status, ok := s.updates.remove(a.UUID); ok && terminal(*status.State) {
			m.orphans = slices.Delete(m.orphans, i, i+1)
		} else if ok {
			m.forward(a.Framework, nil, &s.updates)
		}
		return
	}
}
