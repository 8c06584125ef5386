package machine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	plans "github.com/mesos/mesos-go/api/v1/lib/maintenance"
	"github.com/mesos/mesos-go/api/v1/lib/master"
)

// view returns the response to a read-only call of the operator API, and nil for other calls.
func (m *Machine) view(callType master.Call_Type) *master.Response {
	r := &master.Response{}
	switch callType {
	case master.Call_GET_HEALTH:
		r.Type, r.GetHealth = master.Response_GET_HEALTH, &master.Response_GetHealth{Healthy: true}
	case master.Call_GET_VERSION:
		r.Type, r.GetVersion = master.Response_GET_VERSION, &master.Response_GetVersion{VersionInfo: mesos.VersionInfo{Version: Version}}
	case master.Call_GET_MASTER:
		since := unixSeconds(m.started)
		r.Type, r.GetMaster = master.Response_GET_MASTER, &master.Response_GetMaster{MasterInfo: m.info(), StartTime: &since, ElectedTime: &since}
	case master.Call_GET_STATE:
		r.Type, r.GetState = master.Response_GET_STATE, &master.Response_GetState{
			GetTasks: m.viewTasks(), GetExecutors: m.viewExecutors(), GetFrameworks: m.viewFrameworks(), GetAgents: m.viewAgents(),
		}
	case master.Call_GET_TASKS:
		r.Type, r.GetTasks = master.Response_GET_TASKS, m.viewTasks()
	case master.Call_GET_EXECUTORS:
		r.Type, r.GetExecutors = master.Response_GET_EXECUTORS, m.viewExecutors()
	case master.Call_GET_FRAMEWORKS:
		r.Type, r.GetFrameworks = master.Response_GET_FRAMEWORKS, m.viewFrameworks()
	case master.Call_GET_AGENTS:
		r.Type, r.GetAgents = master.Response_GET_AGENTS, m.viewAgents()
	case master.Call_GET_ROLES:
		r.Type, r.GetRoles = master.Response_GET_ROLES, m.viewRoles()
	case master.Call_GET_MAINTENANCE_SCHEDULE:
		r.Type, r.GetMaintenanceSchedule = master.Response_GET_MAINTENANCE_SCHEDULE, &master.Response_GetMaintenanceSchedule{Schedule: m.schedule.plan}
	case master.Call_GET_MAINTENANCE_STATUS:
		r.Type, r.GetMaintenanceStatus = master.Response_GET_MAINTENANCE_STATUS, &master.Response_GetMaintenanceStatus{Status: m.viewMaintenance()}
	default:
		return nil
	}
	return r
}

func (m *Machine) viewTasks() *master.Response_GetTasks {
	r := &master.Response_GetTasks{}
	for _, f := range m.frameworks {
		for _, t := range sortedBySeq(f.tasks) {
			r.Tasks = append(r.Tasks, t.record)
		}
		for _, t := range sortedBySeq(f.unreachable) {
			r.UnreachableTasks = append(r.UnreachableTasks, t.record)
		}
		r.CompletedTasks = append(r.CompletedTasks, f.completed...)
	}
	for _, f := range m.removed {
		r.CompletedTasks = append(r.CompletedTasks, f.completed...)
	}
	return r
}

func (m *Machine) viewExecutors() *master.Response_GetExecutors {
	r := &master.Response_GetExecutors{}
	for _, a := range m.agentsByAge() {
		for _, x := range sortedBySeq(a.executors) {
			r.Executors = append(r.Executors, master.Response_GetExecutors_Executor{ExecutorInfo: x.info, AgentID: mesos.AgentID{Value: a.id}})
		}
	}
	return r
}

func (m *Machine) viewFrameworks() *master.Response_GetFrameworks {
	r := &master.Response_GetFrameworks{}
	for _, f := range m.frameworks {
		r.Frameworks = append(r.Frameworks, m.viewFramework(f))
	}
	for _, f := range m.removed {
		r.CompletedFrameworks = append(r.CompletedFrameworks, m.viewFramework(f))
	}
	return r
}

func (m *Machine) viewFramework(f *framework) master.Response_GetFrameworks_Framework {
	v := master.Response_GetFrameworks_Framework{
		FrameworkInfo: f.info, Active: f.stream != "", Connected: f.stream != "", Recovered: f.recovered,
		RegisteredTime: timeInfo(f.registered), ReregisteredTime: timeInfo(f.reregistered), UnregisteredTime: timeInfo(f.unregistered),
	}
	var offered resourceSet
	for _, o := range sortedBySeq(m.offers) {
		if o.f == f && !o.inverse {
			v.Offers = append(v.Offers, o.sent)
			offered = offered.plus(o.resources)
		}
	}
	role := ""
	if roles := f.roles(); len(roles) > 0 {
		role = roles[0]
	}
	v.OfferedResources, v.AllocatedResources = offered.resources(role), f.used.minus(offered).resources(role)
	return v
}

func (m *Machine) viewAgents() *master.Response_GetAgents {
	offered := map[*agent]resourceSet{}
	for _, o := range m.offers {
		offered[o.a] = offered[o.a].plus(o.resources)
	}
	r := &master.Response_GetAgents{}
	for _, a := range m.agentsByAge() {
		if !a.registered {
			r.RecoveredAgents = append(r.RecoveredAgents, a.info)
			continue
		}
		r.Agents = append(r.Agents, m.viewAgent(a, offered[a]))
	}
	return r
}

func (m *Machine) viewAgent(a *agent, offered resourceSet) master.Response_GetAgents_Agent {
	pid, total, deactivated := fmt.Sprintf("slave(1)@%s:%d", a.ip, a.port), a.total, a.deactivated
	v := master.Response_GetAgents_Agent{
		AgentInfo: a.info, Active: a.active(), Deactivated: &deactivated, Version: Version, PID: &pid,
		RegisteredTime: timeInfo(a.registeredAt), ReregisteredTime: timeInfo(a.reregisteredAt), TotalResources: total.resources(""),
		AllocatedResources: total.minus(a.free).minus(offered).resources(""), OfferedResources: offered.resources(""),
		DrainInfo: a.drain,
	}
	if a.drain != nil {
		v.EstimatedDrainStartTime = timeInfo(a.drainSince)
	}
	return v
}

func (m *Machine) viewRoles() *master.Response_GetRoles {
	roles := map[string]*mesos.Role{mesos.DefaultRole: {Name: mesos.DefaultRole, Weight: 1}}
	for _, f := range m.frameworks {
		for _, name := range f.roles() {
			if roles[name] == nil {
				roles[name] = &mesos.Role{Name: name, Weight: 1}
			}
			roles[name].Frameworks = append(roles[name].Frameworks, mesos.FrameworkID{Value: f.id})
		}
	}
	r := &master.Response_GetRoles{}
	for _, name := range sortedKeys(roles) {
		r.Roles = append(r.Roles, *roles[name])
	}
	return r
}

func (m *Machine) viewMaintenance() plans.ClusterStatus {
	var s plans.ClusterStatus
	for _, host := range sortedKeys(m.schedule.unavailability) {
		id := mesos.MachineID{Hostname: &host}
		if m.schedule.down[host] {
			s.DownMachines = append(s.DownMachines, id)
		} else {
			s.DrainingMachines = append(s.DrainingMachines, plans.ClusterStatus_DrainingMachine{ID: id})
		}
	}
	return s
}

func timeInfo(t time.Time) *mesos.TimeInfo {
	if t.IsZero() {
		return nil
	}
	return &mesos.TimeInfo{Nanoseconds: t.UnixNano()}
}

func unixSeconds(t time.Time) float64 { return float64(t.UnixNano()) / float64(time.Second) }

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
