package core

import (
	"slices"
	"strings"
	"time"
)

// A revision can cut off or reboot the hosts that run it. One lost host may be chance, but a second one stops
// the update. A sign of a wider outage excuses the losses before it, and those within lossSpread after it
// of tasks that had been placed by then.

// HostLoss is a host that was lost or rebooted soon after it started the revision of an update.
type HostLoss struct {
	At   time.Time `json:"at"`
	Host string    `json:"host"`
}

// losesHosts reports whether the revision of an update, which may be nil, must start on no further host.
func (u *Update) losesHosts() bool { return u != nil && len(u.LostHosts) >= 2 }

// endangersHost reports whether a pending task must not be placed, because its revision losesHosts.
func (s *State) endangersHost(t *Task) bool {
	u := s.Jobs[t.Job].Update
	return u.losesHosts() && t.Revision == u.Revision
}

// recordHostLoss counts the host of a started task against the job's update, if a report shows that it is lost.
func (ap *applier) recordHostLoss(t *Task, r *Reported) {
	lost := r.Status == TaskPartitioned || r.HostShutdown || (r.Status == TaskLost && strings.HasPrefix(r.Reason, "REASON_AGENT_"))
	job := ap.Jobs[t.Job]
	if ap.Format < unknownFormat || !lost || !t.hasStarted() || job == nil || job.Update == nil || job.Update.IsRollingBack() {
		return
	}
	if inst := ap.Instances[t.Slot()]; job.IsPausedAfterCanaries() && ap.runsNewVersion(t) && inst.Updating.IsZero() {
		if canary := *inst; ap.reopen(t, &canary) { // it must pass its watch again
			ap.Instances[t.Slot()] = &canary
		}
	}
	u := *ap.Jobs[t.Job].Update
	// A task that was placed after a loss, and has started, shows that its host was still reachable then.
	isTogether := func(loss HostLoss) bool {
		placedLater := ap.Format >= watchReportFormat && !t.assignedAt().Before(loss.At)
		return ap.now.Sub(loss.At) < lossSpread && !placedLater
	}
	isSame := func(loss HostLoss) bool { return loss.Host == t.Host && !loss.At.Before(t.assignedAt()) }
	if isTogether(HostLoss{At: u.Outage}) || slices.ContainsFunc(u.LostHosts, isSame) {
		return
	}
	suspect, hasOld := false, false
	for _, other := range append(slices.Collect(ap.ActiveTasks(t.Job)), t) {
		isNew := other.Revision == u.Revision
		suspect = suspect || (isNew && other.Host == t.Host && other.hasStarted() && (!ap.ranLong(other) || !other.Until.IsZero()))
		hasOld = hasOld || (!isNew && other.Host != t.Host && other.hasStarted())
	}
	// Without old hosts to compare with, hosts that are lost together get the benefit of the doubt once.
	if !suspect || (!hasOld && u.Outage.IsZero() && slices.ContainsFunc(u.LostHosts, isTogether)) {
		u.Outage = ap.now
		if !u.losesHosts() || isTogether(u.LostHosts[1]) { // otherwise the update has been stopped already
			u.LostHosts = nil
		}
	} else {
		u.LostHosts = append(slices.Clip(u.LostHosts), HostLoss{At: ap.now, Host: t.Host})
	}
	u.Paced = true
	ap.setUpdate(t.Job, &u)
	ap.advanceUpdate(t.Job)
}

// hasStarted reports whether a task was last known to be on its host.
func (t *Task) hasStarted() bool {
	return t.Status == TaskStarting || t.Status == TaskRunning || t.Status == TaskKilling
}
