package machine

import (
	"fmt"
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/local/minimesos/link"
)

// The number of removed frameworks and completed tasks to keep, as in Mesos.
const (
	maxRemovedFrameworks = 50
	maxCompletedTasks    = 1000
)

// framework is a framework that has subscribed, or that has tasks on a registered agent.
type framework struct {
	id          string
	info        mesos.FrameworkInfo
	stream      string    // "" if it is disconnected
	deadline    time.Time // when to send the next heartbeat; if it is disconnected, when to remove it
	suppressed  map[string]bool
	filters     []offerFilter
	used        resourceSet    // by its tasks, executors and outstanding offers
	offerCounts map[string]int // number of offers made, by role

	tasks       map[string]*task
	unreachable map[string]*task
	completed   []mesos.Task

	recovered                              bool // known only from agents; it has not subscribed to this master yet
	registered, reregistered, unregistered time.Time
}

func (m *Machine) framework(id string) *framework {
	for _, f := range m.frameworks {
		if f.id == id {
			return f
		}
	}
	return nil
}

func (m *Machine) frameworkByStream(stream string) *framework {
	for _, f := range m.frameworks {
		if f.stream == stream && stream != "" {
			return f
		}
	}
	return nil
}

func (m *Machine) wasRemoved(id string) bool {
	return slices.ContainsFunc(m.removed, func(f *framework) bool { return f.id == id })
}

func (m *Machine) subscribe(stream string, s *scheduler.Call_Subscribe) {
	info := *s.FrameworkInfo
	id := info.GetID().GetValue()
	m.emit(Reply{Status: statusOK})
	f := m.framework(id)
	problem := m.validateFramework(&info, s.SuppressedRoles)
	if f != nil && problem == "" {
		info.User, info.Checkpoint = f.info.User, f.info.Checkpoint // changes of these fields are ignored silently
		problem = f.validateChange(&info)
	}
	if problem != "" {
		m.emit(SchedulerEvent{Stream: stream, Event: errorEvent(problem)})
		m.emit(CloseStream{Stream: stream})
		return
	}
	known := f != nil && !f.recovered
	if f == nil {
		f = m.addFramework(id, info)
	}
	oldStream := f.stream
	if oldStream != "" {
		m.emit(SchedulerEvent{Stream: oldStream, Event: errorEvent("Framework failed over")})
		m.emit(CloseStream{Stream: oldStream})
	}
	info.ID = &mesos.FrameworkID{Value: f.id}
	f.info, f.stream, f.recovered = info, stream, false
	f.suppressOnly(s.SuppressedRoles)
	if known {
		f.reregistered = m.now
	} else {
		f.registered = m.now
	}
	f.deadline = m.now
	m.sendEvent(f, m.subscribedEvent(f))
	m.publishFramework(f, known)
	if id != "" {
		m.broadcastFramework(f)
	}
	if oldStream != "" { // after a failover, its filters stay in force
		m.removeOffers(f)
		m.allocateSoon()
	} else {
		m.allocateNow()
	}
}

// updateFramework changes the FrameworkInfo of a framework. Unlike for other calls, the reply
// reports the outcome.
func (m *Machine) updateFramework(f *framework, call *scheduler.Call_UpdateFramework) {
	info := call.FrameworkInfo
	problem := ""
	if reason := m.validateFramework(&info, call.SuppressedRoles); reason != "" {
		problem = "Supplied FrameworkInfo is not valid: " + reason
	} else if reason := f.validateChange(&info); reason != "" {
		problem = "FrameworkInfo update is not valid: " + reason
	}
	if problem != "" {
		m.emit(Reply{Status: statusBadRequest, Text: problem})
		return
	}
	m.emit(Reply{Status: statusOK})
	if !f.info.Equal(info) {
		f.info = info
		m.broadcastFramework(f)
	}
	f.suppressOnly(call.SuppressedRoles)
	m.rescind(func(o *offer) bool { return o.f == f && !o.inverse && !slices.Contains(f.roles(), o.role) })
	m.publishFramework(f, true)
	m.allocateNow()
}

// addFramework adds a framework, and assigns an id if it has none.
func (m *Machine) addFramework(id string, info mesos.FrameworkInfo) *framework {
	if id == "" {
		id = fmt.Sprintf("%s-%04d", m.config.ID, m.counters.frameworks)
		m.counters.frameworks++
	}
	f := &framework{id: id, info: info, tasks: map[string]*task{}, unreachable: map[string]*task{}, offerCounts: map[string]int{}}
	m.frameworks = append(m.frameworks, f)
	return f
}

// broadcastFramework sends the FrameworkInfo to all agents, even those that do not run the
// framework's tasks.
func (m *Machine) broadcastFramework(f *framework) {
	for _, a := range m.agentsByAge() {
		m.send(a, link.UpdateFramework{Framework: f.info})
	}
}

func (m *Machine) subscribedEvent(f *framework) *scheduler.Event {
	heartbeat := m.config.Heartbeat.Seconds()
	return &scheduler.Event{Type: scheduler.Event_SUBSCRIBED, Subscribed: &scheduler.Event_Subscribed{
		FrameworkID:              &mesos.FrameworkID{Value: f.id},
		HeartbeatIntervalSeconds: &heartbeat,
		MasterInfo:               m.info(),
	}}
}

// disconnect starts the failover timeout, in which the framework may subscribe again.
func (m *Machine) disconnect(f *framework) {
	f.stream = ""
	f.filters = nil
	m.removeOffers(f)
	f.deadline = m.now.Add(secondsToDuration(f.info.GetFailoverTimeout()))
}

// removeFramework removes a framework and kills all of its tasks.
func (m *Machine) removeFramework(f *framework) {
	m.removeOffers(f)
	for _, a := range m.agentsByAge() {
		if a.conn != 0 && a.runsFramework(f) {
			m.send(a, link.ShutdownFramework{Framework: mesos.FrameworkID{Value: f.id}})
		}
	}
	for _, t := range sortedBySeq(f.tasks) {
		if !terminal(t.record.GetState()) {
			m.setTaskState(t, mesos.TASK_KILLED)
		}
		m.completeTask(t)
	}
	for _, removed := range m.absent {
		removed.tasks = slices.DeleteFunc(removed.tasks, func(t *task) bool { return t.f == f })
	}
	for _, t := range sortedBySeq(f.unreachable) {
		t.record.State = mesos.TASK_KILLED.Enum()
		f.addCompleted(t.record)
	}
	clear(f.unreachable)
	for _, a := range m.agentsByAge() {
		for key, x := range a.executors {
			if key.framework == f.id {
				m.dropExecutor(a, x)
			}
		}
	}
	if f.stream != "" {
		m.emit(CloseStream{Stream: f.stream})
	}
	f.stream, f.deadline, f.unregistered = "", time.Time{}, m.now
	m.frameworks = slices.DeleteFunc(m.frameworks, func(o *framework) bool { return o == f })
	m.publishFrameworkRemoved(f)
	m.removed = append(m.removed, f)
	m.removed = m.removed[max(0, len(m.removed)-maxRemovedFrameworks):]
}

// roles returns the roles for which the framework gets offers.
func (f *framework) roles() []string { return rolesOf(&f.info) }

// rolesOf returns the roles in a FrameworkInfo. With the capability MULTI_ROLE there may
// be none.
func rolesOf(info *mesos.FrameworkInfo) []string {
	if hasCapability(info, mesos.FrameworkInfo_Capability_MULTI_ROLE) {
		return info.Roles
	}
	return []string{info.GetRole()}
}

// hasRoles reports whether the framework has all of these roles.
func (f *framework) hasRoles(roles []string) bool {
	return !slices.ContainsFunc(roles, func(role string) bool { return !slices.Contains(f.roles(), role) })
}

func newSet(names []string) map[string]bool {
	s := map[string]bool{}
	for _, name := range names {
		s[name] = true
	}
	return s
}

func hasCapability(info *mesos.FrameworkInfo, capability mesos.FrameworkInfo_Capability_Type) bool {
	return slices.ContainsFunc(info.Capabilities, func(c mesos.FrameworkInfo_Capability) bool { return c.Type == capability })
}

func errorEvent(message string) *scheduler.Event {
	return &scheduler.Event{Type: scheduler.Event_ERROR, Error: &scheduler.Event_Error{Message: message}}
}

func (m *Machine) info() *mesos.MasterInfo {
	port, pid := uint32(m.config.Port), fmt.Sprintf("master@127.0.0.1:%d", m.config.Port)
	host, version := "localhost", Version
	return &mesos.MasterInfo{
		ID: m.config.ID, IP: 0x0100007f, Port: &port, PID: &pid, Hostname: &host, Version: &version,
		Address: address(host, localhost, m.config.Port),
		Capabilities: []mesos.MasterInfo_Capability{
			{Type: mesos.MasterInfo_Capability_AGENT_UPDATE},
			{Type: mesos.MasterInfo_Capability_AGENT_DRAINING},
			{}, // QUOTA_V2, which is missing in the v1 API
		},
	}
}

const localhost = "127.0.0.1"

func address(host, ip string, port int) *mesos.Address {
	return &mesos.Address{Hostname: &host, IP: &ip, Port: int32(port)}
}
