package leader

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/text"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/timing"
	"github.com/dewarhq/dewar/scheduler/wording"
)

// explainJob adds to causes, by task ID, what the tasks of a job are waiting for, and which of them
// could not get their volumes again.
func (r *volumeReconciler) explainJob(now time.Time, job *fsm.Job, causes map[string]v1.Cause) {
	s := r.l.state
	for t := range s.ActiveTasks(job.Key) {
		isHeldBack := t.Status == fsm.TaskPending && endangersHost(s, t) // see explainEarmarks
		if !s.Config(t).HasStorage() || isHeldBack {
			continue
		}
		set := fsm.StorageOf(s, t.Slot()).VolumeSet(s.Config(t))
		cause := r.explainOwner(set)
		if t.Status == fsm.TaskPending {
			cause = r.explain(now, t)
		} else if cause.Code == "" && t.IsLive() {
			cause = explainVanished(set)
		}
		if cause.Code != "" {
			causes[t.ID] = cause
		}
	}
	for _, t := range r.awaitingIncrease(job) {
		causes[t.ID] = Causef(v1.CauseReserving, "waiting to be updated: reserving additional resources on %s", r.describeLack(now, t))
	}
}

// explain returns why a pending task waits for its volumes. The result is zero if it has no
// storage, or may get volumes on any host.
func (r *volumeReconciler) explain(now time.Time, t *fsm.Task) v1.Cause {
	s := r.l.state
	c := r.l.state.Config(t)
	storage := fsm.StorageOf(s, t.Slot())
	set := storage.VolumeSet(c)
	home := set.Home
	const choose = `choose one with "dewar volume use ID"`
	outdated := r.explainOutdated(now, t, set)
	elsewhere := slices.IndexFunc(set.Volumes, func(v *fsm.Volume) bool { return v != nil && v.State == fsm.VolumeReady && v.Host != home.Host })
	switch {
	case set.Ambiguous != nil:
		a, b := set.Ambiguous[0], set.Ambiguous[1]
		return Causef(v1.CauseVolumeAmbiguous, "storage %s has several volumes, such as %s on %s and %s on %s; "+choose, a.Name, a.ID, a.Host, b.ID, b.Host)
	case NeedsConfirmation(storage, &c.Job):
		return Causef(v1.CauseVolumeUnconfirmed, "the instance lacks a volume, but a backup was restored, so the volume may be on an unreachable host; to start with an empty volume, run %q", Advise("volume create", t.Slot()))
	case outdated.Code != "":
		return outdated
	case home == nil:
		return v1.Cause{}
	case s.Drains[home.Host] != nil && s.Drains[home.Host].Announced:
		return Causef(v1.CauseVolumeHostDrained, "volume %s is on %s, which the Mesos master drains; the instance stays down until the maintenance or drain ends at the master", home.Name, home.Host)
	case s.Drains[home.Host] != nil:
		return Causef(v1.CauseVolumeHostDrained, "volume %s is on %s, which is drained; the instance stays down until you run %q", home.Name, home.Host, Advise("cluster activate", home.Host))
	case r.l.awaitsHost(t) && !r.l.agents.isLost(home.Agent):
		return Causef(v1.CauseVolumeHostLost, "waiting for %s, which has volume %s and is shutting down or rebooting", home.Host, home.Name)
	case elsewhere >= 0:
		v := set.Volumes[elsewhere]
		return Causef(v1.CauseVolumeAmbiguous, `volume %s is on %s, but volume %s is on %s; remove one of them with "dewar volume rm", or `+choose, home.Name, home.Host, v.Name, v.Host)
	}
	if cause := r.explainOwner(set); cause.Code != "" {
		return cause
	}
	if cause := r.explainLoss(now, t, set); cause.Code != "" {
		return cause
	}
	if set.Vanished() != nil && len(r.lacks[t.Slot()]) == 0 {
		return explainVanished(set)
	}
	switch attempt, lacks := r.attempts[t.Slot()], r.lacks[t.Slot()]; {
	case len(lacks) > 0:
		return Causef(v1.CauseVolumeHostFull, "volume %s is on %s, which lacks capacity: %s", home.Name, home.Host, strings.Join(lacks, "; "))
	case attempt.hasFailed(now):
		return Causef(v1.CauseMesosOperation, "volume %s on %s: %s", home.Name, home.Host, attempt.describeFailure())
	case home.State == fsm.VolumeCreating:
		return Causef(v1.CauseVolumeCreating, "waiting for Mesos to create volume %s on %s; if this persists, see the log of the Mesos master", home.Name, home.Host)
	}
	return Causef(v1.CauseVolumeNotOffered, "waiting for %s to offer volume %s; if this persists, check at the Mesos master whether it exists, and whether another task or framework holds it", home.Host, home.Name)
}

// explainLoss returns a cause if the host of a pending task's volumes is lost, or one of them is. Only
// then is abandoning advised, because it starts the instance without its data.
func (r *volumeReconciler) explainLoss(now time.Time, t *fsm.Task, set fsm.VolumeSet) v1.Cause {
	l, home := r.l, set.Home
	if home.State != fsm.VolumeReady || l.pool == nil || l.hasUnrecordedTask(home.Host) { // that task may hold the volumes
		return v1.Cause{}
	}
	const hint = "%q lets the instance start with an empty volume"
	abandon := Advise("volume rm --abandon", t.Slot())
	since := timing.Later(t.Since(), l.subscribedAt)
	offersAreDue := now.Sub(since) >= previousHostWait
	switch away := l.agents.isLost(home.Agent) || (offersAreDue && !l.hasHeardFrom(home.Agent)); {
	case away && l.agents.hasSuccessor(home.Agent, home.Host):
		return Causef(v1.CauseVolumeLost, "%s has returned under a new agent ID without volume %s; if only the agent's meta directory was removed, the data is still in %s in its work directory; "+hint,
			home.Host, home.Name, VolumePath(home.Role, home.ID), abandon)
	case away && l.sparesLastKnown(t.Job):
		return Causef(v1.CauseVolumeHostLost, "waiting for %s, which has volume %s and is unreachable; if the host is dead, %q lets the rollout continue without it, and keeps the volume",
			home.Host, home.Name, Advise("cluster drain --timeout 0", home.Host))
	case away:
		return Causef(v1.CauseVolumeHostLost, "waiting for %s, which has volume %s and is unreachable; if the host will not return, "+hint, home.Host, home.Name, abandon)
	}
	// A task that had the volumes would also have the resources of its instance.
	o := offeredTo(t.Slot(), &place.RoleOffers{Reservations: l.pool.RecentReservations(home.Agent)})
	unused := r.launchShare(l.state.Config(t)).minus(o.reserved[taskOwner(t.Slot())]).isZero()
	hasRecentOffer := offersAreDue && !l.agents[home.Agent].Offered.Before(since)
	if !unused || !hasRecentOffer {
		return v1.Cause{}
	}
	for _, v := range set.Volumes {
		if v != nil && o.misses(v) {
			if len(set.Volumes) > 1 {
				abandon = Advise("volume rm --abandon", v.ID)
			}
			return Causef(v1.CauseVolumeLost, "%s offers the instance's reservation without volume %s, which was destroyed outside Dewar; "+hint, v.Host, v.Name, abandon)
		}
	}
	return v1.Cause{}
}

// sparesLastKnown reports whether the rollout of a job is waiting because only one instance is known to serve.
func (l *Leader) sparesLastKnown(job fsm.Key) bool {
	r := l.rollouts[job]
	return r != nil && slices.ContainsFunc(slices.Collect(maps.Values(r.waits)), wording.CodeLastKnown.Matches)
}

// explainOwner returns a cause if this scheduler's settings keep it from using one of the volumes.
func (r *volumeReconciler) explainOwner(set fsm.VolumeSet) v1.Cause {
	for _, v := range set.Volumes {
		if setting, value := r.requiredSetting(v); setting != "" {
			return Causef(v1.CauseVolumeOwner, "volume %s on %s was created with --%s %s, so no new task can use it until the scheduler has that setting again", v.Name, v.Host, setting, value)
		}
	}
	return v1.Cause{}
}

// requiredSetting returns the setting that the scheduler lacks for using a volume, if any. v may be nil.
func (r *volumeReconciler) requiredSetting(v *fsm.Volume) (setting, value string) {
	id := r.l.identity
	if v == nil || v.State == fsm.VolumeDiscarded || id.Name == "" {
		return "", ""
	}
	if !slices.ContainsFunc(id.Roles, func(role string) bool { return canUse(role, v.Role) }) {
		return "role", v.Role
	}
	if name := cmp.Or(r.foreign[v.ID], v.Framework, id.Name); name != id.Name {
		return "framework", name
	}
	return "", ""
}

// Warnings returns the problems with volumes and reservations that an operator must solve.
func (l *Leader) Warnings(now time.Time) (warnings []v1.Cause) {
	r := &l.volumes
	counts := map[string]int{}
	for _, v := range l.state.Volumes {
		if setting, value := r.requiredSetting(v); setting != "" {
			counts["--"+setting+" "+value]++
		}
	}
	for _, flag := range slices.Sorted(maps.Keys(counts)) {
		warnings = append(warnings, Causef(v1.CauseVolumeOwner, "no new task can use %s created with %s until the scheduler has that setting again", text.Count(counts[flag], "volume"), flag))
	}
	const maxWarnings = 10
	for _, slot := range slices.SortedFunc(maps.Keys(r.attempts), fsm.Slot.Compare) {
		if a := r.attempts[slot]; a.repeats > 0 && a.hasFailed(now) && len(warnings) < maxWarnings {
			warnings = append(warnings, Causef(v1.CauseMesosOperation, "instance %s on %s: %s", slot, a.host, a.describeFailure()))
		}
	}
	return warnings
}

// hasFailed reports whether Mesos seems not to carry out the operations. After they have been
// repeated, that holds until the next offer has had time to arrive.
func (a operationAttempt) hasFailed(now time.Time) bool {
	if a.stillNeeded {
		return now.Sub(a.at) <= createTimeout
	}
	return a.repeats > 0 && now.Sub(a.at) < initialOperationDelay
}

func (a operationAttempt) describeFailure() string {
	var kinds []string
	for _, op := range a.operations {
		kinds = append(kinds, string(op.Kind))
	}
	return fmt.Sprintf("Mesos has not carried out %s; the usual reasons are an ACL or a quota, and the log of the Mesos master has the actual one", strings.Join(slices.Compact(kinds), " and "))
}

// VolumePath returns the directory of a volume, relative to the work directory of its agent.
func VolumePath(role, id string) string {
	return "volumes/roles/" + strings.ReplaceAll(role, "/", " ") + "/" + id
}
