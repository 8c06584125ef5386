package agent

import (
	"bytes"
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/executor"

	"github.com/dewarhq/dewar/internal/minimesos/link"
)

// updateQueue sends the status updates of one task to the scheduler: one at a time, repeated
// until it is acknowledged.
type updateQueue struct {
	Pending []mesos.TaskStatus
	Seen    [][]byte // UUIDs of all updates so far

	again backoff
}

// orphanUpdates holds the updates of a task that is not on this agent.
type orphanUpdates struct {
	framework mesos.FrameworkID
	task      mesos.TaskID
	updates   updateQueue
}

// backoff says when to repeat something, with growing intervals.
type backoff struct {
	at    time.Time // zero means never
	after time.Duration
}

func (p *backoff) start(now time.Time, after time.Duration) { *p = backoff{now.Add(after), after} }

func (p *backoff) slower(now time.Time, most time.Duration) { p.start(now, min(2*p.after, most)) }

func (p *backoff) due(now time.Time) bool { return !p.at.IsZero() && !now.Before(p.at) }

// take adds an update. It returns false if the queue had it before.
func (c *updateQueue) take(s mesos.TaskStatus) bool {
	if slices.ContainsFunc(c.Seen, func(uuid []byte) bool { return bytes.Equal(uuid, s.UUID) }) {
		return false
	}
	c.Seen, c.Pending = append(c.Seen, s.UUID), append(c.Pending, s)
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

// acknowledged removes and returns the current update, if it has this UUID.
func (c *updateQueue) acknowledged(uuid []byte) (s mesos.TaskStatus, ok bool) {
	if len(c.Pending) == 0 || !bytes.Equal(c.Pending[0].UUID, uuid) {
		return s, false
	}
	s = c.Pending[0]
	c.Pending, c.again = slices.Delete(c.Pending, 0, 1), backoff{}
	return s, true
}

// forward sends the next update for the first time.
func (m *machine) forward(id mesos.FrameworkID, t *task, c *updateQueue) {
	if !m.registered || len(c.Pending) == 0 {
		return
	}
	m.send(id, t, c)
	c.again.start(m.now, m.timing.RetryMin)
}

func (m *machine) send(id mesos.FrameworkID, t *task, c *updateQueue) {
	latest := *c.Pending[len(c.Pending)-1].State
	if t != nil {
		latest = *t.Latest.State
	}
	m.do(tell{link.Update{Framework: id, Status: c.Pending[0], Latest: latest}})
}

// eachQueue calls each for every queue of updates. t is nil for a stray.
func (m *machine) eachQueue(each func(mesos.FrameworkID, *task, *updateQueue)) {
	for _, f := range m.frameworks {
		for _, r := range f.runs {
			for _, t := range r.Tasks {
				each(*f.info.ID, t, &t.Updates)
			}
		}
	}
	for _, s := range m.orphans {
		each(s.framework, nil, &s.updates)
	}
}

// own returns an update from the agent itself. by may be nil.
func (m *machine) own(id mesos.TaskID, by *run, v taskEnd) mesos.TaskStatus {
	s := mesos.TaskStatus{
		TaskID: id, State: &v.state, Message: &v.message, Reason: &v.reason,
		Source: mesos.SOURCE_AGENT.Enum(), AgentID: m.info.ID, UUID: m.random(),
		Timestamp: m.seconds(),
	}
	if by != nil {
		executor := by.Executor.ExecutorID
		s.ExecutorID = &executor
	}
	return s
}

func (m *machine) seconds() *float64 {
	s := float64(m.now.UnixMicro()) / 1e6
	return &s
}

// update queues an update from the agent or an executor. It returns the run to which the
// agent has to acknowledge the update, or nil.
func (m *machine) update(f *framework, s mesos.TaskStatus) (owner *run) {
	if f.ending || s.State == nil || len(s.UUID) == 0 {
		return nil // the scheduler of an ending framework acknowledges nothing any more
	}
	if state := *s.State; m.drain != nil && (state == mesos.TASK_KILLING || state == mesos.TASK_KILLED) {
		s.Reason = mesos.REASON_AGENT_DRAINING.Enum()
	}
	r, t := f.task(s.TaskID)
	if t == nil {
		m.forwardOrphan(*f.info.ID, s)
		return nil
	}
	theirs := *s.Source == mesos.SOURCE_EXECUTOR
	if theirs && r.state != terminated {
		s.ContainerStatus = m.containerStatus(r, s.ContainerStatus)
	}
	if !t.over() && (t.Sent || terminal(*s.State)) && t.Updates.take(s) {
		t.Latest = s
		r.Spoken = r.Spoken || theirs
		if len(t.Updates.Pending) == 1 {
			m.forward(*f.info.ID, t, &t.Updates)
		}
		m.changed(r)
	}
	return r
}

// acknowledged tells an executor that the agent has its update.
func (m *machine) acknowledged(r *run, s mesos.TaskStatus) {
	if r != nil {
		m.say(r, &executor.Event{
			Type:         executor.Event_ACKNOWLEDGED,
			Acknowledged: &executor.Event_Acknowledged{TaskID: s.TaskID, UUID: s.UUID},
		})
	}
}

// forwardOrphan forwards an update of a task that is not on this agent. The sender gets no
// acknowledgement, because the agent does not know which executor it was.
func (m *machine) forwardOrphan(id mesos.FrameworkID, s mesos.TaskStatus) {
	at := slices.IndexFunc(m.orphans, func(other *orphanUpdates) bool {
		return other.framework.Value == id.Value && other.task.Value == s.TaskID.Value
	})
	if at < 0 {
		at, m.orphans = len(m.orphans), append(m.orphans, &orphanUpdates{framework: id, task: s.TaskID})
	}
	c := &m.orphans[at].updates
	if c.take(s) && len(c.Pending) == 1 {
		m.forward(id, nil, c)
	}
}

// containerStatus adds what the agent knows of the container to what the executor has
// reported.
func (m *machine) containerStatus(r *run, said *mesos.ContainerStatus) *mesos.ContainerStatus {
	s := mesos.ContainerStatus{}
	if said != nil {
		s = *said
	}
	pid := uint32(r.Process.Pid)
	s.ContainerID, s.ExecutorPID = &mesos.ContainerID{Value: r.Container}, &pid
	if len(s.NetworkInfos) == 0 {
		address := "127.0.0.1"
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

// acknowledge handles an acknowledgement from the scheduler. After a terminal update the
// task is deleted, with all updates that were still pending.
func (m *machine) acknowledge(a link.Acknowledge) {
	f := m.framework(a.Framework)
	if f != nil {
		if r, t := f.task(a.Task); t != nil {
			s, ok := t.Updates.acknowledged(a.UUID)
			if !ok {
				return
			}
			if terminal(*s.State) {
				r.Tasks = slices.DeleteFunc(r.Tasks, func(other *task) bool { return other == t })
			} else {
				m.forward(a.Framework, t, &t.Updates)
			}
			m.changed(r)
			m.tidy(f, r)
			return
		}
	}
	for i, s := range m.orphans {
		if s.framework.Value != a.Framework.Value || s.task.Value != a.Task.Value {
			continue
		}
		if status, ok := s.updates.acknowledged(a.UUID); ok && terminal(*status.State) {
			m.orphans = slices.Delete(m.orphans, i, i+1)
		} else if ok {
			m.forward(a.Framework, nil, &s.updates)
		}
		return
	}
}
