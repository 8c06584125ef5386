package master

import (
	"context"
	"strconv"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/internal/mesosapi"
	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// deliver translates an event of the master to News, if it concerns the loop.
func (s *session) deliver(ctx context.Context, endpoint *mesosapi.Peer, e *scheduler.Event) {
	switch {
	case e.Subscribed != nil:
		s.orders.open(s.framework)
		// A master that has not noticed the end of an earlier session keeps its filters.
		s.orders.give(order{call: &scheduler.Call{Type: scheduler.Call_REVIVE}})
		s.tell(ctx, News{Subscribed: &Subscribed{FrameworkID: s.framework, Master: endpoint.Endpoint}})
	case e.Offers != nil && len(e.Offers.Offers) > 0:
		s.orders.give(order{offered: e.Offers.Offers})
		offers := make([]place.Offer, len(e.Offers.Offers))
		for i := range e.Offers.Offers {
			offers[i] = offered(&e.Offers.Offers[i])
		}
		s.tell(ctx, News{Offers: offers})
	case e.InverseOffers != nil:
		s.tell(ctx, News{Announced: announced(e.InverseOffers.InverseOffers)})
	case e.RescindInverseOffer != nil:
		s.tell(ctx, News{Withdrawn: e.RescindInverseOffer.InverseOfferID.Value})
	case e.Rescind != nil:
		s.orders.give(order{forget: e.Rescind.OfferID.Value})
		s.tell(ctx, News{Rescinded: e.Rescind.OfferID.Value})
	case e.Update != nil:
		s.tell(ctx, News{Reported: reported(&e.Update.Status)})
	case e.Failure != nil && e.Failure.AgentID != nil && e.Failure.ExecutorID == nil:
		s.tell(ctx, News{AgentLost: e.Failure.AgentID.Value})
	}
}

// offered converts an offer for package place.
func offered(o *mesos.Offer) place.Offer {
	p := resourcePool(o.Resources)
	out := place.Offer{
		ID: o.ID.Value, Role: o.AllocationInfo.GetRole(),
		Agent: place.Agent{ID: o.AgentID.Value, Host: o.Hostname, Attributes: attributes(o.Attributes)},
		Room:  place.Room{CPU: p.sum("cpus"), RAM: megabytes(p.sum("mem")), Disk: megabytes(p.sum("disk")), GPU: int(p.sum("gpus"))},
	}
	for _, r := range p.ports() {
		out.Ports = append(out.Ports, place.Range{First: int(r.Begin), Last: int(r.End)})
	}
	if u := o.Unavailability; u != nil {
		begin := time.Unix(0, u.Start.Nanoseconds)
		if length := maintenanceLength(u); length == 0 || time.Now().Before(begin.Add(length)) {
			out.Unavailable = begin
		}
	}
	return out
}

func megabytes(n float64) task.Size { return task.Size(n * (1 << 20)) }

// attributes returns the values of each attribute as text, by name.
func attributes(all []mesos.Attribute) map[string][]string {
	out := map[string][]string{}
	for _, a := range all {
		var values []string
		switch {
		case a.Text != nil:
			values = []string{a.Text.Value}
		case a.Scalar != nil:
			values = []string{strconv.FormatFloat(a.Scalar.Value, 'f', -1, 64)}
		case a.Set != nil:
			values = a.Set.Item
		case a.Ranges != nil:
			for _, r := range a.Ranges.Range {
				values = append(values, strconv.FormatUint(r.Begin, 10)+"-"+strconv.FormatUint(r.End, 10))
			}
		}
		out[a.Name] = append(out[a.Name], values...)
	}
	return out
}

// statuses maps Mesos' states to ours, as listed at core.Reported.
var statuses = map[mesos.TaskState]core.Reported{
	mesos.TASK_STAGING:          {Status: core.TaskAssigned},
	mesos.TASK_STARTING:         {Status: core.TaskStarting},
	mesos.TASK_RUNNING:          {Status: core.TaskRunning},
	mesos.TASK_KILLING:          {Status: core.TaskStarting}, // the task is still alive
	mesos.TASK_FINISHED:         {Status: core.TaskFinished},
	mesos.TASK_FAILED:           {Status: core.TaskFailed},
	mesos.TASK_KILLED:           {Status: core.TaskKilled},
	mesos.TASK_ERROR:            {Status: core.TaskLost},
	mesos.TASK_LOST:             {Status: core.TaskLost, Machine: true},
	mesos.TASK_DROPPED:          {Status: core.TaskLost, Machine: true},
	mesos.TASK_GONE:             {Status: core.TaskLost, Machine: true},
	mesos.TASK_GONE_BY_OPERATOR: {Status: core.TaskLost, Machine: true},
	mesos.TASK_UNREACHABLE:      {Status: core.TaskPartitioned},
	mesos.TASK_UNKNOWN:          {Status: core.TaskPartitioned}, // perhaps UNREACHABLE for weeks
}

// machineFaults are the reasons for a failed task that are not the task's own fault: its executor
// was killed, did not register, or could not be started. They do not apply to updates
// from the executor itself.
var machineFaults = map[mesos.TaskStatus_Reason]bool{
	mesos.REASON_EXECUTOR_TERMINATED:             true,
	mesos.REASON_EXECUTOR_UNREGISTERED:           true,
	mesos.REASON_EXECUTOR_REGISTRATION_TIMEOUT:   true,
	mesos.REASON_EXECUTOR_REREGISTRATION_TIMEOUT: true,
	mesos.REASON_CONTAINER_LAUNCH_FAILED:         true,
	mesos.REASON_CONTAINER_UPDATE_FAILED:         true,
	mesos.REASON_CONTAINER_PREEMPTED:             true,
	mesos.REASON_AGENT_RESTARTED:                 true,
	mesos.REASON_AGENT_REMOVED:                   true,
}

// These labels are those of executor/status, which a scheduler does not import.
const (
	stderrLabel = "dewar.stderr"
	readyLabel  = "dewar.ready"
)

// ready returns whether the checks of a task pass; nil if the status does not say. Only the
// executor's own updates have labels.
func ready(s *mesos.TaskStatus) *bool {
	if s.GetState() != mesos.TASK_RUNNING || s.GetSource() != mesos.SOURCE_EXECUTOR {
		return nil
	}
	for _, l := range s.GetLabels().GetLabels() {
		if l.Key == readyLabel {
			return new(l.GetValue() == "true" && (s.Healthy == nil || *s.Healthy))
		}
	}
	return s.Healthy
}

func reported(s *mesos.TaskStatus) *Report {
	r := &Report{Reported: statuses[s.GetState()], uuid: s.UUID}
	r.Ready = ready(s)
	r.Task, r.Agent, r.Message = s.TaskID.Value, s.GetAgentID().GetValue(), s.GetMessage()
	if s.Reason != nil {
		r.Reason = s.Reason.String()
		r.Machine = r.Machine || r.Status == core.TaskFailed && machineFaults[*s.Reason] && s.GetSource() != mesos.SOURCE_EXECUTOR
	}
	for _, l := range s.GetLabels().GetLabels() {
		if l.Key == stderrLabel {
			r.Stderr = l.GetValue()
		}
	}
	return r
}
