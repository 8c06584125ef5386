package machine

import (
	"slices"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/local/minimesos/link"
)

// acceptedOffers holds the resources of an ACCEPT while its operations are applied.
type acceptedOffers struct {
	unsent    bool // the agent's total has changed; see flushOperations
	f         *framework
	a         *agent
	role      string
	remaining resourceSet
	converted resourceSet // the part of remaining that operations have produced; no filter applies to it
}

func (m *Machine) accept(f *framework, call *scheduler.Call_Accept) {
	ao, problem := m.combineOffers(f, call.OfferIDs)
	for _, id := range call.OfferIDs {
		if o := m.offers[id.Value]; o != nil && o.f == f && !o.inverse {
			m.removeOffer(o)
		}
	}
	for _, op := range call.Operations {
		tasks := launchedTasks(&op)
		switch {
		case problem != "" && len(tasks) == 0:
			m.rejectOperation(f, &op, "Operation attempted with invalid offers: "+problem)
		case problem != "":
			m.rejectTasks(f, tasks, f.droppedState(), mesos.REASON_INVALID_OFFERS, "Task launched with invalid offers: "+problem)
		case op.ID != nil && len(tasks) > 0:
			reason := mesos.REASON_TASK_INVALID
			if op.Type == mesos.Offer_Operation_LAUNCH_GROUP {
				reason = mesos.REASON_TASK_GROUP_INVALID
			}
			m.rejectTasks(f, tasks, mesos.TASK_ERROR, reason, "The `id` field cannot be set on "+op.Type.String()+" operations")
		case op.Type == mesos.Offer_Operation_LAUNCH:
			m.flushOperations(&ao)
			for i := range tasks {
				m.launch(&ao, tasks[i])
			}
		case op.Type == mesos.Offer_Operation_LAUNCH_GROUP && op.LaunchGroup != nil:
			m.flushOperations(&ao)
			m.launchGroup(&ao, op.LaunchGroup.Executor, tasks)
		default:
			m.applyOperation(&ao, &op)
		}
	}
	m.flushOperations(&ao)
	if problem == "" {
		m.addFilter(f, offerFilter{agent: ao.a.id, role: ao.role, resources: ao.remaining.minus(ao.converted)}, call.Filters)
	}
}

func launchedTasks(op *mesos.Offer_Operation) []mesos.TaskInfo {
	if op.Launch != nil {
		return op.Launch.TaskInfos
	}
	if op.LaunchGroup != nil {
		return op.LaunchGroup.TaskGroup.Tasks
	}
	return nil
}

// combineOffers sums the offers of an ACCEPT, which must belong to one agent and one role.
func (m *Machine) combineOffers(f *framework, ids []mesos.OfferID) (ao acceptedOffers, problem string) {
	if len(ids) == 0 {
		return ao, "No offers specified"
	}
	for i, id := range ids {
		o := m.offers[id.Value]
		switch {
		case o == nil || o.f != f || o.inverse:
			return ao, "Offer " + id.Value + " is no longer valid"
		case slices.Contains(ids[:i], id):
			return ao, "Duplicate offer " + id.Value + " in offer list"
		case i > 0 && o.a != ao.a:
			return ao, "Aggregated offers must belong to one single agent. Offer " + id.Value + " uses agent " + o.a.id + " and agent " + ao.a.id
		case i > 0 && o.role != ao.role:
			return ao, "Aggregated offers must be allocated to the same role. Offer " + id.Value + " uses role '" + o.role + " but another is using role '" + ao.role
		}
		ao = acceptedOffers{f: f, a: o.a, role: o.role, remaining: ao.remaining.plus(o.resources)}
	}
	return ao, ""
}

func (m *Machine) launch(ao *acceptedOffers, info mesos.TaskInfo) {
	info = withTaskRole(info, ao.role)
	info.HealthCheck = withInferredType(info.HealthCheck)
	if x := info.Executor; x != nil {
		if x.Type == mesos.ExecutorInfo_UNKNOWN {
			x.Type = mesos.ExecutorInfo_CUSTOM
		}
		if x.FrameworkID == nil {
			x.FrameworkID = &mesos.FrameworkID{Value: ao.f.id}
		}
	}
	if problem := ao.validateLaunch(&info); problem != "" {
		m.rejectTasks(ao.f, []mesos.TaskInfo{info}, mesos.TASK_ERROR, mesos.REASON_TASK_INVALID, problem)
		return
	}
	run := link.Run{Framework: ao.f.info, Tasks: []mesos.TaskInfo{info}}
	if info.Executor != nil {
		run.Executor = *info.Executor
	}
	m.runTasks(ao, run)
}

func (m *Machine) launchGroup(ao *acceptedOffers, x mesos.ExecutorInfo, tasks []mesos.TaskInfo) {
	x.Resources = withRole(x.Resources, ao.role)
	group := slices.Clone(tasks)
	for i := range group {
		group[i] = withTaskRole(group[i], ao.role)
		if group[i].Executor == nil {
			group[i].Executor = &x
		}
	}
	if problem := ao.validateGroup(&x, group); problem != "" {
		m.rejectTasks(ao.f, tasks, mesos.TASK_ERROR, mesos.REASON_TASK_GROUP_INVALID, problem)
		return
	}
	m.runTasks(ao, link.Run{Framework: ao.f.info, Executor: x, Tasks: group, Group: true})
}

func (m *Machine) runTasks(ao *acceptedOffers, run link.Run) {
	ao.remaining = ao.remaining.minus(ao.required(&run.Executor, run.Tasks))
	if x := run.Executor; x.ExecutorID.Value != "" {
		run.Reuse = ao.a.executors[key{ao.f.id, x.ExecutorID.Value}] != nil
		if !run.Reuse {
			m.addExecutor(ao.f, ao.a, x)
		}
	}
	for i := range run.Tasks {
		m.addTask(ao.f, ao.a, recordOf(ao.f, &run.Tasks[i], mesos.TASK_STAGING))
	}
	if slices.ContainsFunc(ao.a.total, quantity.isReserved) {
		m.send(ao.a, ao.a.checkpoint()) // in case an injected fault has dropped an earlier one
	}
	m.send(ao.a, run)
}

// required returns the resources that the tasks require, plus their executor's if it is not
// running yet.
func (ao *acceptedOffers) required(x *mesos.ExecutorInfo, tasks []mesos.TaskInfo) resourceSet {
	var total resourceSet
	for i := range tasks {
		total = total.plus(newResourceSet(tasks[i].Resources))
	}
	if x.ExecutorID.Value != "" && ao.a.executors[key{ao.f.id, x.ExecutorID.Value}] == nil {
		total = total.plus(newResourceSet(x.Resources))
	}
	return total
}

// rejectTasks sends the scheduler an update for each task that is not launched.
func (m *Machine) rejectTasks(f *framework, tasks []mesos.TaskInfo, state mesos.TaskState, reason mesos.TaskStatus_Reason, message string) {
	for i := range tasks {
		m.sendEvent(f, updateEvent(m.masterStatus(tasks[i].TaskID, &tasks[i].AgentID, state, reason, message)))
	}
}

func (f *framework) droppedState() mesos.TaskState { return f.orLost(mesos.TASK_DROPPED) }

// withTaskRole returns the task with its resources allocated to the role of the offers.
// Schedulers may omit the role.
func withTaskRole(info mesos.TaskInfo, role string) mesos.TaskInfo {
	info.Resources = withRole(info.Resources, role)
	if info.Executor != nil {
		x := *info.Executor
		x.Resources = withRole(x.Resources, role)
		info.Executor = &x
	}
	return info
}

// withRole also converts reservations to the format that agents and executors receive.
func withRole(resources []mesos.Resource, role string) []mesos.Resource {
	out := slices.Clone(resources)
	for i := range out {
		if out[i].AllocationInfo == nil {
			out[i].AllocationInfo = &mesos.Resource_AllocationInfo{Role: &role}
		}
		if r := reservationOf(&out[i]); r != nil {
			out[i].Reservations = []mesos.Resource_ReservationInfo{r.info()}
		}
		out[i].Role, out[i].Reservation = nil, nil
	}
	return out
}
