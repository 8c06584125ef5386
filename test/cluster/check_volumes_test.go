package cluster

import (
	"cmp"
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// choice is a user's decision to abandon the volume of an instance, or to use one.
type choice struct {
	at         time.Time
	volume     string
	abandon    bool
	wasCurrent bool // the instance's latest task had the volume
}

// recordChoice records a user's request about a volume.
func (h *history) recordChoice(e v1.Event, id string, abandon bool) {
	if e.Kind == v1.EventVolumeRemoved && !abandon {
		h.removedVolumes[id] = true
	}
	i := slices.IndexFunc(h.tasks, func(t *Task) bool { return slices.Contains(t.Volumes, id) })
	if i < 0 { // it is empty, so it is as good as a new one
		if e.Kind != v1.EventVolumesConfirmed {
			clear(h.choices)
		}
		return
	}
	key := instanceKey(h.tasks[i].Job, h.tasks[i].Instance)
	switch earlier := h.choices[key]; {
	case e.Kind == v1.EventVolumeSelected:
		h.choices[key] = &choice{at: e.At, volume: id}
	case abandon && !h.restored && (earlier == nil || earlier.abandon || earlier.volume == id):
		tasks := h.launched(h.tasks[i].Job, h.tasks[i].Instance)
		h.choices[key] = &choice{at: e.At, volume: id, abandon: true, wasCurrent: slices.Contains(tasks[len(tasks)-1].Volumes, id)}
	default: // deleting a volume makes the abandoned ones eligible again
		if e.Kind == v1.EventVolumeRemoved && !abandon && earlier == nil {
			h.checkRemoval(h.tasks[i], id)
		}
		delete(h.choices, key)
	}
}

// checkRemoval checks that a deleted volume, which a task has used, was not the current one of an instance
// that must run.
func (h *history) checkRemoval(t *Task, id string) {
	in, tasks := h.intents[t.Job], h.launched(t.Job, t.Instance)
	if in == nil || in.update != nil || h.restored || !in.config.Service || len(in.config.Task.Storage) == 0 {
		return
	}
	if inst := in.instances[t.Instance]; inst.mustRun && len(inst.versions) == 1 && slices.Contains(tasks[len(tasks)-1].Volumes, id) {
		h.failf("volume %s was deleted, although its instance should run", id)
	}
}

// checkData checks that no volume has two writers, and that an instance keeps its data unless a user
// has decided otherwise.
func (h *history) checkData() {
	writer := map[string]*Task{}   // by volume, the latest
	previous := map[string]*Task{} // by instance, its latest task with a volume
	for _, t := range h.tasks {
		if len(t.Volumes) == 0 {
			continue
		}
		id, key := t.Volumes[0], instanceKey(t.Job, t.Instance)
		if other := writer[id]; other != nil && (other.isAlive() || other.ended.After(t.Launched)) {
			h.failf("%s and %s use volume %s at the same time", other, t, id)
		}
		if other := writer[id]; other != nil && other.orphan && !t.started.IsZero() && cmp.Or(other.released, time.Now()).After(t.started) {
			h.failf("%s has started before the orphan %s exited", t, other)
		}
		switch c := h.chosen[t.ID]; {
		case c == nil:
		case c.abandon && (id == c.volume || (c.wasCurrent && writer[id] != nil && writer[id].Launched.Before(c.at))):
			h.failf("%s has the old volume %s after %s was abandoned", t, id, c.volume)
		case !c.abandon && id != c.volume:
			h.failf("%s has volume %s, although a user selected %s", t, id, c.volume)
		}
		if before := previous[key]; before != nil && before.Volumes[0] != id {
			decided := slices.MaxFunc([]time.Time{h.volumesChanged[t.Job], h.volumesChanged[""]}, time.Time.Compare)
			if decided.IsZero() || (decided.Before(writer[before.Volumes[0]].Launched) && !h.restored && !h.removedVolumes[before.Volumes[0]] && before.Launched.Sub(decided) > time.Minute) {
				h.failf("%s has volume %s instead of %s", t, id, before.Volumes[0])
			}
		}
		if t.startedEmpty && !h.restored && slices.ContainsFunc(h.tasks, func(other *Task) bool { return other.reportedVolume(id, t.Launched) }) {
			h.failf("%s has started with an empty directory in the place of volume %s", t, id)
		}
		writer[id], previous[key] = t, t
	}
	for _, host := range h.Hosts {
		for _, id := range host.destroyed {
			if writer[id] != nil && !h.removedVolumes[id] {
				h.failf("volume %s was destroyed, although no user removed it", id)
			}
		}
	}
}

// checkChoices checks that an instance leaves its volume when a user abandons it or selects another one.
func (h *history) checkChoices() {
	for _, t := range h.tasks {
		c := h.choices[instanceKey(t.Job, t.Instance)]
		if c != nil && len(t.Volumes) > 0 && (t.Volumes[0] == c.volume) == c.abandon && t.isAlive() && !t.health().Stopping && h.isSteady(t.Host, 0) {
			h.suspect(deliveryTime, "%s keeps volume %s against a user's decision", t, t.Volumes[0])
		}
	}
}

// checkReservations checks that the scheduler lists the volumes that exist, and that nothing else stays
// reserved.
func (h *history) checkReservations() {
	const limit = 7 * time.Minute // an idle scheduler requests offers every five
	for _, host := range h.Hosts {
		if !h.isSteady(host, 0) {
			continue
		}
		ids := volumeIDs(host.reserved)
		for _, id := range ids {
			inUse := slices.ContainsFunc(host.tasks, func(t *Task) bool { return slices.Contains(t.Volumes, id) })
			if !inUse && !slices.ContainsFunc(h.volumes, func(v v1.Volume) bool { return v.ID == id && v.State != v1.VolumeDeleting }) {
				h.suspect(limit, "volume %s on %s is neither listed nor destroyed", id, host.Name)
			}
		}
		allowed := map[string]float64{} // CPUs by instance
		for _, v := range h.volumes {
			// The master confirms a new volume before its agent does. checkPending expects it to be created again.
			hadFault := !h.hostChanged[host].IsZero()
			neverUsed := (v.State == v1.VolumeUnused || hadFault) && !slices.ContainsFunc(h.tasks, func(t *Task) bool { return slices.Contains(t.Volumes, v.ID) })
			relisted := h.restored && slices.Contains(host.destroyed, v.ID) // "A volume that was deleted after the backup is listed again" (volumes.md)
			if v.Host == host.Name && !slices.Contains(ids, v.ID) && !relisted && !neverUsed {
				h.suspect(limit, "volume %s is listed as %s, but is not on %s", v.ID, v.State, host.Name)
			}
			if j := h.jobs[v.Job]; j != nil && v.Host == host.Name {
				for _, r := range j.revisions {
					key := instanceKey(v.Job, v.Instance)
					allowed[key] = max(allowed[key], h.config(j, r.Revision).Task.Limits().CPU+executorCPUs)
				}
			}
		}
		used := map[string]float64{} // a task with an abandoned volume may still be stopping next to the new one
		for _, t := range host.tasks {
			key := instanceKey(t.Job, t.Instance)
			used[key] += t.Spec.Limits().CPU + executorCPUs
			allowed[key] = max(allowed[key], used[key])
		}
		for _, r := range host.reserved {
			if r.Name == "cpus" && r.Scalar.Value > allowed[owner(&r)]+1e-6 {
				h.suspect(limit, "%v CPUs stay reserved for %s on %s", r.Scalar.Value, owner(&r), host.Name)
			}
		}
	}
}

// reportedVolume reports whether the scheduler knew before some time that the task had run with the real
// directory of a volume.
func (t *Task) reportedVolume(id string, before time.Time) bool {
	return slices.Contains(t.Volumes, id) && !t.startedEmpty && slices.ContainsFunc(t.reports, func(r *report) bool {
		return r.status.GetState() == mesos.TASK_RUNNING && !r.acknowledged.IsZero() && r.acknowledged.Before(before)
	})
}

// hasVanished reports whether the disk of an instance's volume is away.
func (h *history) hasVanished(key string, instance int) bool {
	return slices.ContainsFunc(h.volumes, func(v v1.Volume) bool {
		_, isAway := h.Host(v.Host).unmounted[v.ID]
		return isAway && v.Job == key && v.Instance == instance && v.State == v1.VolumeAttached
	})
}

// checkReturn checks that a pending task whose volume is reported lost starts when the disk is back.
func (h *history) checkReturn(j *job, t v1.Task) {
	home, _ := h.home(j.Key, t.Instance, h.config(j, t.Revision))
	if home == nil || home.mounted.IsZero() || home.unmounted != nil || !h.hasRoom(home, j, t.Instance, h.config(j, t.Revision), (*Task).isAlive) {
		return
	}
	if tasks := h.launched(j.Key, t.Instance); len(tasks) > 0 && tasks[len(tasks)-1].rejected {
		h.suspect(100*time.Second, "%s is PENDING although its volume is back on %s", t.ID, home.Name)
	}
}
