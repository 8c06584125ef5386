package core

import (
	"strings"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// explainJob adds to held, by task ID, what the tasks of a job are waiting for.
func (r *volumeReconciler) explainJob(job *Job, held map[string]v1.Cause) {
	s := r.l.state
	for _, q := range r.l.queues[job.Key] {
		for _, id := range q.tasks {
			if t := s.Tasks[id]; r.l.isPending(id) && s.Config(t).hasStorage() {
				if cause := r.explain(t); cause.Code != "" {
					held[id] = cause
				}
			}
		}
	}
	for _, t := range r.awaitingIncrease(job) {
		held[t.ID] = Causef(v1.CauseReserving, "waiting to be updated: reserving additional resources on %s", r.describeLack(t))
	}
}

// explain returns why a pending task waits for its volumes. The result is zero if it has no
// storage, or may get volumes on any host.
func (r *volumeReconciler) explain(t *Task) v1.Cause {
	s, c := r.l.state, r.l.state.Config(t)
	storage := StorageOf(s, t.Slot())
	set := storage.volumeSet(c)
	switch home := set.home; {
	case set.ambiguous != nil:
		a, b := set.ambiguous[0], set.ambiguous[1]
		return Causef(v1.CauseVolumeAmbiguous, `storage %s has several volumes, such as %s on %s and %s on %s; delete all but one with "dewar volume rm ID"`, a.Name, a.ID, a.Host, b.ID, b.Host)
	case storage.NeedsConfirmation(&c.Job):
		return Causef(v1.CauseVolumeUnconfirmed, "the instance lacks a volume, but a backup was restored, so the volume may be on an unreachable host; to start with an empty volume, run %q", Advise("volume create", t.Slot()))
	case home == nil:
		return v1.Cause{}
	case s.Drains[home.Host] != nil && s.Drains[home.Host].Announced:
		return Causef(v1.CauseVolumeHostDrained, "volume %s is on %s, which the Mesos master drains; the instance stays down until the maintenance or drain ends at the master", home.Name, home.Host)
	case s.Drains[home.Host] != nil:
		return Causef(v1.CauseVolumeHostDrained, "volume %s is on %s, which is drained; the instance stays down until you run %q", home.Name, home.Host, Advise("cluster activate", home.Host))
	}
	return r.explainAtHome(t.Slot(), set)
}

func (r *volumeReconciler) explainAtHome(slot Slot, set volumeSet) v1.Cause {
	home := set.home
	for _, v := range set.volumes {
		if v != nil && v.State == VolumeReady && v.Host != home.Host {
			return Causef(v1.CauseVolumeAmbiguous, `volume %s is on %s, but volume %s is on %s; remove one of them with "dewar volume rm"`, home.Name, home.Host, v.Name, v.Host)
		}
	}
	const hint = "if the host will not return, %q lets the instance start with an empty volume"
	abandon := Advise("volume rm --abandon", slot)
	switch lacks := r.lacks[slot]; {
	case home.State == VolumeCreating:
		return Causef(v1.CauseVolumeCreating, "waiting for Mesos to create volume %s on %s; if this persists, see the log of the Mesos master", home.Name, home.Host)
	case r.l.agents.isLost(home.Agent):
		return Causef(v1.CauseVolumeHostLost, "waiting for %s, which has volume %s and is unreachable; "+hint, home.Host, home.Name, abandon)
	case len(lacks) > 0:
		return Causef(v1.CauseVolumeHostFull, "volume %s is on %s, which lacks capacity: %s", home.Name, home.Host, strings.Join(lacks, "; "))
	}
	return Causef(v1.CauseVolumeNotOffered, "waiting for %s to offer volume %s; "+hint, home.Host, home.Name, abandon)
}
