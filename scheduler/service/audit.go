package service

import (
	"context"
	"fmt"
	"log/slog"
	"strings"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// Request describes a requested change for the audit log. Its texts are not redacted.
type Request struct {
	// By is the name of the token. It is empty if the scheduler or the Mesos master has made the
	// request, or a client without a name.
	By string

	Operation string // such as "scale to 3 instances"
	Reason    string // may be empty

	// At most one of these is set. A request without them is for the whole cluster.
	Job   fsm.Key
	Hosts []string
	Role  string
}

// DescribeRequest describes an event that a user can cause. It reports false for other events, and
// for those that only accompany a change: pulses, and the end of a deployment.
func DescribeRequest(e *fsm.Event) (_ Request, ok bool) {
	r := Request{By: e.By, Job: JobOf(e)}
	switch {
	case e.Created != nil && e.Created.OneOff != "":
		r.Operation = "run " + e.Created.OneOff
	case e.Created != nil:
		r.Operation = "create"
	case e.Scaled != nil:
		r.Operation = "scale to " + text.Count(e.Scaled.Instances, "instance")
	case e.Restarted != nil:
		r.Operation = "restart " + DescribeInstances(e.Restarted.Instances)
		r.Reason = e.Restarted.Reason
	case e.RestartCanceled != nil:
		r.Operation = "cancel restart"
		r.Reason = e.RestartCanceled.Reason
	case e.Killed != nil && e.Killed.OnlySchedule:
		r.Operation = "remove the schedule"
		r.Reason = e.Killed.Reason
	case e.Killed != nil:
		r.Operation = "kill " + DescribeInstances(e.Killed.Instances)
		r.Reason = e.Killed.Reason
	case e.Removed != nil:
		r.Operation = "remove"
		r.Reason = e.Removed.Reason
	case e.Updated != nil && e.Updated.RevertsTo != 0:
		r.Operation = fmt.Sprint("revert to revision ", e.Updated.RevertsTo)
		r.Reason = e.Updated.Reason
	case e.Updated != nil:
		r.Operation = "update " + DescribeInstances(e.Updated.Instances)
		r.Reason = e.Updated.Reason
	case e.UpdateControlled != nil && e.UpdateControlled.Action != fsm.Pulse && e.UpdateControlled.Action != fsm.AwaitPulse:
		r.Operation = string(e.UpdateControlled.Action) + " update"
		if e.UpdateControlled.Force {
			r.Operation = "force-" + r.Operation
		}
		r.Reason = e.UpdateControlled.Reason
	case e.CronControlled != nil:
		r.Operation = string(e.CronControlled.Action) + " schedule"
		r.Reason = e.CronControlled.Reason
	case e.Drained != nil:
		r.Operation = "drain"
		r.Reason = e.Drained.Reason
		r.Hosts = e.Drained.Hosts
	case e.Activated != nil:
		r.Operation = "activate"
		r.Hosts = e.Activated.Hosts
	case e.QuotaSet != nil:
		r.Operation = "set quota"
		r.Role = e.QuotaSet.Role
	case e.VolumeRemoved != nil && e.VolumeRemoved.Abandon:
		r.Operation = "abandon volume " + e.VolumeRemoved.Volume
	case e.VolumeRemoved != nil:
		r.Operation = "delete volume " + e.VolumeRemoved.Volume
	case e.VolumeSelected != nil:
		r.Operation = "use volume " + e.VolumeSelected.Volume
	case e.VolumesConfirmed != nil:
		r.Operation = "allow new volumes for " + DescribeInstances(e.VolumesConfirmed.Instances)
	default:
		return Request{}, false
	}
	return r, true
}

// Log logs an accepted request. One for several hosts has a record for each.
func (r Request) Log(log *slog.Logger) {
	switch {
	case r.Job != NoJob:
		r.logFor(log, string(r.Job), slog.String("job", string(r.Job)))
	case r.Role != "":
		r.logFor(log, "role "+r.Role, slog.String("role", r.Role))
	case len(r.Hosts) > 0:
		for _, host := range r.Hosts {
			r.logFor(log, "host "+host, slog.String("host", host))
		}
	default:
		r.logFor(log, "the cluster")
	}
}

// logFor logs "request by NAME for SUBJECT: OPERATION: REASON".
func (r Request) logFor(log *slog.Logger, subject string, subjectAttrs ...slog.Attr) {
	var message strings.Builder
	attrs := append([]slog.Attr{slog.String("event", "request")}, subjectAttrs...)
	message.WriteString("request")
	if r.By != "" {
		message.WriteString(" by " + r.By)
		attrs = append(attrs, slog.String("by", r.By))
	}
	message.WriteString(" for " + subject + ": " + r.Operation)
	attrs = append(attrs, slog.String("operation", r.Operation))
	if r.Reason != "" {
		message.WriteString(": " + r.Reason)
		attrs = append(attrs, slog.String("reason", r.Reason))
	}
	log.LogAttrs(context.Background(), slog.LevelInfo, message.String(), attrs...)
}
