package master

import (
	"context"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/mesos/mesosapi"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/health"
)

// deliver converts a Mesos event to an Event and emits it, if it concerns the loop.
func (s *session) deliver(ctx context.Context, endpoint *mesosapi.Peer, e *scheduler.Event) {
	switch {
	case e.Subscribed != nil:
		s.calls.open(s.framework)
		// A master that has not noticed the end of an earlier session keeps its filters.
		s.calls.push(command{call: &scheduler.Call{Type: scheduler.Call_REVIVE}})
		s.Log.Info("connected to the Mesos master at " + endpoint.Endpoint)
		s.emit(ctx, Event{Subscribed: &Subscribed{FrameworkID: s.framework, Master: endpoint.Endpoint}})
	case e.Offers != nil && len(e.Offers.Offers) > 0:
		s.calls.push(command{offered: e.Offers.Offers})
		offers := make([]place.Offer, len(e.Offers.Offers))
		for i := range e.Offers.Offers {
			offers[i] = convertOffer(&e.Offers.Offers[i], s.Name)
		}
		s.emit(ctx, Event{Offers: offers})
	case e.InverseOffers != nil:
		s.emit(ctx, Event{Announced: convertInverseOffers(e.InverseOffers.InverseOffers)})
	case e.RescindInverseOffer != nil:
		s.emit(ctx, Event{Withdrawn: e.RescindInverseOffer.InverseOfferID.Value})
	case e.Rescind != nil:
		s.calls.push(command{removeOffer: e.Rescind.OfferID.Value})
		s.emit(ctx, Event{Rescinded: e.Rescind.OfferID.Value})
	case e.Update != nil && !isRepeatedFailure(&e.Update.Status):
		s.emit(ctx, Event{Reported: convertStatus(&e.Update.Status)})
	case e.Failure != nil && e.Failure.AgentID != nil && e.Failure.ExecutorID == nil:
		s.emit(ctx, Event{AgentLost: e.Failure.AgentID.Value})
	}
}

// isRepeatedFailure reports whether the master repeats that a task has failed. It omits the cause, so a
// failure of the host would count as the task's own. The master has such a task only until the original
// update is acknowledged, and the agent resends that one.
func isRepeatedFailure(s *mesos.TaskStatus) bool {
	repeats := s.GetReason() == mesos.REASON_RECONCILIATION || s.GetReason() == mesos.REASON_AGENT_REREGISTERED
	return repeats && s.GetState() == mesos.TASK_FAILED && s.GetSource() == mesos.SOURCE_MASTER
}

// convertOffer converts an offer for package place.
func convertOffer(o *mesos.Offer, framework string) place.Offer {
	offered := splitResources(o.Resources, framework)
	p := offered.shared
	static, _ := p.partition()
	out := place.Offer{
		ID: o.ID.Value, Role: o.AllocationInfo.GetRole(),
		Agent:     place.Agent{ID: o.AgentID.Value, Host: o.Hostname, IP: agentIP(o), Attributes: convertAttributes(o.Attributes)},
		Resources: p.total(), Static: static.total(), Reservations: offered.reservations(),
		OtherDisks: p.otherDisks(), ForeignVolumes: offered.foreign,
	}
	out.Ports = p.portRanges()
	if u := o.Unavailability; u != nil {
		begin := time.Unix(0, u.Start.Nanoseconds)
		if length := maintenanceLength(u); length == 0 || time.Now().Before(begin.Add(length)) {
			out.Unavailable = begin
		}
	}
	return out
}

// agentIP returns the address of the agent that an offer is from, or "" if it has no usable one.
func agentIP(o *mesos.Offer) string {
	if o.URL == nil {
		return ""
	}
	addr, err := netip.ParseAddr(o.URL.Address.GetIP())
	if err != nil || addr.IsUnspecified() {
		return ""
	}
	return addr.Unmap().String()
}

func megabytes(n float64) task.Size { return task.Size(n * (1 << 20)) }

// convertAttributes returns the values of each attribute as text, by name.
func convertAttributes(attrs []mesos.Attribute) map[string][]string {
	out := map[string][]string{}
	for _, a := range attrs {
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

// statuses maps Mesos states to task statuses, as listed at fsm.Reported.
var statuses = map[mesos.TaskState]fsm.Reported{
	mesos.TASK_STAGING:          {Status: fsm.TaskAssigned},
	mesos.TASK_STARTING:         {Status: fsm.TaskStarting},
	mesos.TASK_RUNNING:          {Status: fsm.TaskRunning},
	mesos.TASK_KILLING:          {Status: fsm.TaskStarting, Killing: true}, // the task is still alive
	mesos.TASK_FINISHED:         {Status: fsm.TaskFinished},
	mesos.TASK_FAILED:           {Status: fsm.TaskFailed},
	mesos.TASK_KILLED:           {Status: fsm.TaskKilled},
	mesos.TASK_ERROR:            {Status: fsm.TaskLost},
	mesos.TASK_LOST:             {Status: fsm.TaskLost, HostFault: true},
	mesos.TASK_DROPPED:          {Status: fsm.TaskLost, HostFault: true},
	mesos.TASK_GONE:             {Status: fsm.TaskLost, HostFault: true},
	mesos.TASK_GONE_BY_OPERATOR: {Status: fsm.TaskLost, HostFault: true},
	mesos.TASK_UNREACHABLE:      {Status: fsm.TaskPartitioned},
	mesos.TASK_UNKNOWN:          {Status: fsm.TaskPartitioned}, // perhaps UNREACHABLE for weeks
}

// hostFaultReasons are the failure reasons that are not the task's fault: its executor was
// killed, did not register, or could not be started. They do not apply to updates from the
// executor itself.
var hostFaultReasons = map[mesos.TaskStatus_Reason]bool{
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

// These labels mirror executor/status, which the scheduler does not import.
const (
	stderrLabel = "dewar.stderr"
	readyLabel  = "dewar.ready"
)

// maxNotAppliedBytes bounds what the log stores of health.NotAppliedLabel.
const maxNotAppliedBytes = 1 << 10

// readiness returns whether a task's checks pass, or nil if the status does not report it. Only
// the executor's own updates have labels.
func readiness(s *mesos.TaskStatus) *bool {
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

// healthSummary returns the summary in a status update, or nil if it has none that is valid. An
// invalid one must not hold up the rest of the update.
func healthSummary(s *mesos.TaskStatus) *health.Summary {
	for _, l := range s.GetLabels().GetLabels() {
		if l.Key != health.Label {
			continue
		}
		if summary, err := health.Decode(l.GetValue()); err == nil {
			return &summary
		}
	}
	return nil
}

func convertStatus(s *mesos.TaskStatus) *Report {
	r := &Report{Reported: statuses[s.GetState()], uuid: s.UUID, Sent: time.UnixMicro(int64(s.GetTimestamp() * 1e6))}
	r.Ready = readiness(s)
	if s.GetSource() == mesos.SOURCE_EXECUTOR {
		r.Health = healthSummary(s)
		r.NoHealth = r.Health == nil && s.GetState() == mesos.TASK_RUNNING
	}
	r.Task, r.Agent, r.Message = s.TaskID.Value, s.GetAgentID().GetValue(), s.GetMessage()
	if s.Reason != nil {
		r.Reason = s.Reason.String()
		r.HostFault = r.HostFault || r.Status == fsm.TaskFailed && hostFaultReasons[*s.Reason] && s.GetSource() != mesos.SOURCE_EXECUTOR
	}
	for _, limited := range s.GetLimitation().GetResources() { // the disk/du isolator names only the sizes
		if name, ok := strings.CutPrefix(limited.GetDisk().GetVolume().GetContainerPath(), task.Storage{}.ContainerPath()); ok {
			r.Message = fmt.Sprintf("storage %s exceeded its size, which this agent enforces: %s", name, r.Message)
		}
	}
	for _, l := range s.GetLabels().GetLabels() {
		switch {
		case l.Key == stderrLabel:
			r.Stderr = l.GetValue()
		case l.Key == health.NotAppliedLabel && r.Health != nil:
			r.NotApplied = strings.ToValidUTF8(text.Truncate(l.GetValue(), maxNotAppliedBytes), "")
		}
		if l.Key == health.VolumesLabel && s.GetSource() == mesos.SOURCE_EXECUTOR {
			r.Identities = health.DecodeVolumes(l.GetValue())
		}
		if l.Key == health.VanishedLabel && s.GetSource() == mesos.SOURCE_EXECUTOR {
			for id, problem := range health.DecodeVolumes(l.GetValue()) {
				r.Vanished = &fsm.VolumeVanished{Volume: id, Problem: problem}
			}
		}
		if l.Key == health.ForcedStopsLabel && s.GetSource() == mesos.SOURCE_EXECUTOR {
			r.ForcedStops = health.DecodeForcedStops(l.GetValue())
		}
		if l.Key == health.UnsupportedFormatLabel && s.GetSource() == mesos.SOURCE_EXECUTOR {
			r.UnsupportedFormat = true
		}
		if l.Key == health.ShutdownLabel && s.GetSource() == mesos.SOURCE_EXECUTOR {
			r.HostShutdown = true
		}
	}
	return r
}
