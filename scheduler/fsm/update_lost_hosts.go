package fsm

import (
	"slices"
	"strings"
	"time"
)

// A revision can cut off or reboot the hosts that run it. Lost hosts do not count as failures of an
// instance, so the update would continue, and the replacements would take down one host after another.
// This file counts such losses instead. One may be chance, but the second stops all placement of
// the revision (endangersHost), and the leader then fails the update, which rolls back or pauses
// (failUpdate).
//
// For example, a revision has a firewall rule that cuts off its host:
//
//	0:00  instance 0 starts the revision on host a, which falls silent
//	1:30  the master reports a as unreachable: the first loss (recordHostLoss)
//	1:30  the replacement starts the revision on host b, which falls silent too
//	3:00  b is unreachable: the second loss; the next replacement stays PENDING
//	3:20  LossSpread has passed, so the update fails (failForLostHosts)
//
// Had a host with only the old revision been lost at 3:10, that would have excused both losses.
//
// A lost host is suspect if a task of the new revision there had run for less than
// MinSuccessfulRun, or had a deadline, as it does on watch. The loss of any other host of the job
// is a sign of a wider outage (Update.Outage), which is not the revision's fault. It excuses the
// losses before it, unless the second of them is LossSpread old or preceded the placement of the
// lost task. It also excuses those within LossSpread after it of tasks that had been placed by
// then. A new session sets Outage too (restartTimeouts), but excuses no earlier loss.

// HostLoss is a host that was lost or rebooted soon after it started the revision of an update.
type HostLoss struct {
	At   time.Time `json:"at"`
	Host string    `json:"host"`
}

// LosesHosts reports whether the revision of an update is blamed for two losses, so that it must
// start on no further host. They can be of one host that got a new task in between. u may be nil.
func (u *Update) LosesHosts() bool { return u != nil && len(u.LostHosts) >= 2 }

// shiftLosses shifts LostHosts and Outage in a copy of an update, so that they keep their age when the
// clock is set back. Both start a period of LossSpread, which would otherwise grow by the step.
func (u *Update) shiftLosses(offset time.Duration) {
	u.Outage = shiftTime(u.Outage, offset)
	u.LostHosts = slices.Clone(u.LostHosts)
	for i, loss := range u.LostHosts {
		u.LostHosts[i].At = loss.At.Add(offset)
	}
}

// recordHostLoss handles a report that may show the loss of a host during a forward update. t is
// the task before the report. The loss is ignored if it is counted already or belongs to the last
// outage. Otherwise it is added to LostHosts, or is itself taken as an outage. In any case, a lost
// canary that had passed goes back in flight if the update is paused after its canaries.
//
// A partition that ends when only two updated hosts have been reported lost shows no sign of an outage.
// It looks exactly like a revision that cuts off its hosts for a while, so the update fails, which errs
// toward the old revision.
func (ap *applier) recordHostLoss(t *Task, r *Reported) {
	if ap.Format < UnknownFormat || !r.showsHostLoss() || !t.hasStarted() {
		return
	}
	job := ap.Jobs[t.Job]
	if job == nil || job.Update == nil || job.Update.IsRollingBack() {
		return
	}
	if inst := ap.Instances[t.Slot()]; job.IsPausedAfterCanaries() && ap.runsNewVersion(t) && !inst.IsInFlight() {
		if canary := *inst; ap.reopen(t, &canary) { // it must pass its watch again
			ap.Instances[t.Slot()] = &canary
		}
	}
	u := *ap.Jobs[t.Job].Update
	// A task that was placed after a loss, and has started, shows that its host was still reachable then.
	isTogether := func(loss HostLoss) bool {
		placedLater := ap.Format >= WatchReportFormat && !t.AssignedAt().Before(loss.At)
		return ap.now.Sub(loss.At) < LossSpread && !placedLater
	}
	isSame := func(loss HostLoss) bool { return loss.Host == t.Host && !loss.At.Before(t.AssignedAt()) }
	if isTogether(HostLoss{At: u.Outage}) || slices.ContainsFunc(u.LostHosts, isSame) {
		return
	}
	suspect, hasOld := ap.examineLostHost(t, u.Revision)
	// If no other host runs an old revision, an outage could not show itself there. Suspect hosts
	// that are lost together then count as an outage, but only if the update has had neither an
	// outage nor a new session yet.
	mayBeHiddenOutage := !hasOld && u.Outage.IsZero() && slices.ContainsFunc(u.LostHosts, isTogether)
	if !suspect || mayBeHiddenOutage {
		u.Outage = ap.now
		// An outage long after the second loss excuses nothing: the leader has acted on the losses
		// by then.
		if !u.LosesHosts() || isTogether(u.LostHosts[1]) {
			u.LostHosts = nil
		}
	} else {
		u.LostHosts = append(slices.Clip(u.LostHosts), HostLoss{At: ap.now, Host: t.Host})
	}
	u.Paced = true
	ap.setUpdate(t.Job, &u)
	ap.advanceUpdate(t.Job)
}

// showsHostLoss reports whether the host of the task is unreachable, removed or shutting down.
func (r *Reported) showsHostLoss() bool {
	agentIsGone := r.Status == TaskLost && strings.HasPrefix(r.Reason, "REASON_AGENT_")
	return r.Status == TaskPartitioned || r.HostShutdown || agentIsGone
}

// examineLostHost reports whether the host of a lost task is suspect, and whether another host runs
// an old revision of the job.
func (ap *applier) examineLostHost(lost *Task, newRevision int) (suspect, hasOld bool) {
	for _, t := range append(slices.Collect(ap.ActiveTasks(lost.Job)), lost) {
		isNew := t.Revision == newRevision
		isProven := ap.ranLong(t) && t.Until.IsZero()
		switch {
		case !t.hasStarted():
		case isNew && t.Host == lost.Host && !isProven:
			suspect = true
		case !isNew && t.Host != lost.Host:
			hasOld = true
		}
	}
	return suspect, hasOld
}

// LossSpread is the longest time between the reports of hosts that fall silent together. The master
// pings each agent every 15 seconds.
const LossSpread = 20 * time.Second
