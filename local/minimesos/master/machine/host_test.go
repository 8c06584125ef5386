package machine

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	plans "github.com/mesos/mesos-go/api/v1/lib/maintenance"
	"github.com/mesos/mesos-go/api/v1/lib/master"

	"github.com/dewarhq/dewar/local/minimesos/link"
)

// agent executes an agent command, or an operator command for the agent.
func (c *cluster) agent(verb, who string, rest []string) {
	h := c.hosts[who]
	switch verb {
	case "register": // a new agent with the resources in rest
		h = &host{info: mesos.AgentInfo{Hostname: who, Resources: resources(rest[0])}, tasks: map[string]*link.Task{}, frameworks: map[string]mesos.FrameworkInfo{}}
		c.hosts[who] = h
		c.register(h)
	case "reregister": // it registers again, without the tasks in rest
		for _, lost := range rest {
			delete(h.tasks, lost)
		}
		h.frozen = false
		c.register(h)
	case "disconnect": // its connection is lost
		line := h.conn
		h.conn = 0
		c.step(AgentDisconnected{Conn: line})
	case "freeze":
		h.frozen = true
	case "unregister":
		c.step(AgentMessage{Conn: h.conn, Message: link.Unregister{}})
	case "update": // reports the state of a task
		c.reportState(h, rest[0], mesos.TaskState(mesos.TaskState_value["TASK_"+rest[1]]))
	case "executor-exited": // an executor exits
		h.executors = slices.DeleteFunc(h.executors, func(x mesos.ExecutorInfo) bool { return x.ExecutorID.Value == rest[1] })
		c.step(AgentMessage{Conn: h.conn, Message: link.ExecutorExited{Framework: *c.frameworks[rest[0]].info.ID, Executor: mesos.ExecutorID{Value: rest[1]}}})
	default:
		c.operate(verb, h)
	}
}

func (c *cluster) register(h *host) {
	c.last++
	h.conn = c.last
	r := link.Register{Agent: h.info, Port: 5051, Executors: h.executors, Frameworks: slices.Collect(maps.Values(h.frameworks))}
	for _, id := range slices.Sorted(maps.Keys(h.tasks)) {
		r.Tasks = append(r.Tasks, *h.tasks[id])
	}
	c.step(AgentConnected{Conn: h.conn})
	c.step(AgentMessage{Conn: h.conn, Message: r})
}

func (c *cluster) reportState(h *host, id string, state mesos.TaskState) {
	task := h.tasks[id]
	c.updates++
	s := mesos.TaskStatus{TaskID: mesos.TaskID{Value: id}, AgentID: h.info.ID, State: &state, UUID: fmt.Appendf(nil, "%016d", c.updates)}
	task.Latest, task.Forwarded = s, s
	c.step(AgentMessage{Conn: h.conn, Message: link.Update{Framework: task.Framework, Status: s, Latest: state}})
}

func (c *cluster) send(line ConnID, message link.Message) {
	for name, h := range c.hosts {
		if h.conn != line {
			continue
		}
		text := strings.TrimPrefix(fmt.Sprintf("%T", message), "link.")
		switch m := message.(type) {
		case link.Ping:
			if !h.frozen {
				c.step(AgentMessage{Conn: line, Message: link.Pong{}})
			}
			return
		case link.Registered:
			h.info.ID = &m.Agent
			text += " " + m.Agent.Value
			for _, t := range m.Missing {
				text += ", without " + t.Task.Value
			}
		case link.Run:
			text += " " + h.run(m)
		case link.Kill:
			text += " " + m.Task.Value
			if m.Policy != nil {
				text += fmt.Sprintf(" within %s", time.Duration(m.Policy.GracePeriod.Nanoseconds))
			}
		case link.Acknowledge:
			text += " " + m.Task.Value
			if t := h.tasks[m.Task.Value]; t != nil && terminal(t.Latest.GetState()) {
				delete(h.tasks, m.Task.Value)
			}
		case link.Shutdown:
			text += " " + m.Reason
		}
		c.log(name, text)
	}
}

func (h *host) run(m link.Run) string {
	var ids []string
	for _, t := range m.Tasks {
		staging := mesos.TASK_STAGING
		h.tasks[t.TaskID.Value] = &link.Task{Framework: *m.Framework.ID, Info: t, Latest: mesos.TaskStatus{TaskID: t.TaskID, State: &staging}}
		ids = append(ids, t.TaskID.Value)
	}
	h.frameworks[m.Framework.ID.Value] = m.Framework
	if x := m.Executor; x.ExecutorID.Value != "" {
		if !slices.ContainsFunc(h.executors, func(o mesos.ExecutorInfo) bool { return o.ExecutorID == x.ExecutorID }) {
			h.executors = append(h.executors, x)
		}
		ids = append(ids, "in", x.ExecutorID.Value)
	}
	return strings.Join(ids, " ")
}

func (c *cluster) operate(verb string, h *host) {
	call := &master.Call{}
	id, machine := *h.info.ID, []mesos.MachineID{{Hostname: &h.info.Hostname}}
	switch verb {
	case "drain":
		call.Type, call.DrainAgent = master.Call_DRAIN_AGENT, &master.Call_DrainAgent{AgentID: id}
	case "drain-and-mark-gone":
		gone := true
		call.Type, call.DrainAgent = master.Call_DRAIN_AGENT, &master.Call_DrainAgent{AgentID: id, MarkGone: &gone}
	case "mark-gone":
		call.Type, call.MarkAgentGone = master.Call_MARK_AGENT_GONE, &master.Call_MarkAgentGone{AgentID: id}
	case "deactivate":
		call.Type, call.DeactivateAgent = master.Call_DEACTIVATE_AGENT, &master.Call_DeactivateAgent{AgentID: id}
	case "reactivate":
		call.Type, call.ReactivateAgent = master.Call_REACTIVATE_AGENT, &master.Call_ReactivateAgent{AgentID: id}
	case "schedule-maintenance":
		call.Type, call.UpdateMaintenanceSchedule = master.Call_UPDATE_MAINTENANCE_SCHEDULE, &master.Call_UpdateMaintenanceSchedule{
			Schedule: plans.Schedule{Windows: []plans.Window{{MachineIDs: machine, Unavailability: mesos.Unavailability{Start: mesos.TimeInfo{Nanoseconds: 1}}}}},
		}
	case "start-maintenance":
		call.Type, call.StartMaintenance = master.Call_START_MAINTENANCE, &master.Call_StartMaintenance{Machines: machine}
	case "stop-maintenance":
		call.Type, call.StopMaintenance = master.Call_STOP_MAINTENANCE, &master.Call_StopMaintenance{Machines: machine}
	default:
		panic("unknown agent command: " + verb)
	}
	c.step(OperatorCall{Call: call})
}

// checkInvariants checks the consistency of the master's accounting, and returns the first error or
// "". On each agent, free, used and offered resources must add up to the total. The same
// sums must result for each framework.
func (c *cluster) checkInvariants() string {
	used := map[*framework]resourceSet{}
	for _, a := range c.m.agentsByAge() {
		if !a.registered {
			continue
		}
		sum := a.free
		add := func(f *framework, what resourceSet) {
			sum, used[f] = sum.plus(what), used[f].plus(what)
		}
		for _, t := range a.tasks {
			if !t.isTerminal() {
				add(t.f, t.resources)
			}
			if t.f.tasks[t.id()] != t {
				return t.id() + " is the agent's, and not the framework's"
			}
		}
		for _, x := range a.executors {
			add(x.f, x.resources)
		}
		for _, o := range c.m.offers {
			if o.a == a {
				add(o.f, o.resources)
			}
		}
		if all := a.total; !equalResources(sum, all) || !equalResources(all.unreserved(), newResourceSet(a.info.Resources)) {
			return fmt.Sprintf("of %s on %s %s is accounted for", all.format("*"), a.id, sum.format("*"))
		}
	}
	for _, f := range c.m.frameworks {
		if !equalResources(used[f], f.used) {
			return fmt.Sprintf("%s uses %s, not %s", f.id, used[f].format("*"), f.used.format("*"))
		}
		for _, t := range f.tasks {
			if t.a.tasks[t.key()] != t {
				return t.id() + " is the framework's, and not the agent's"
			}
		}
	}
	return ""
}

func equalResources(a, b resourceSet) bool { return a.contains(b) && b.contains(a) }
