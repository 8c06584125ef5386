package fsm

import (
	"maps"
	"slices"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/task"
)

// If the host of a volume is gone, a user can abandon the volume, and the instance starts with an
// empty one elsewhere. Abandoning deletes no data. If the host returns, its volume is adopted
// again, and the instance has two for one storage entry. It must not switch to the outdated one by
// accident.
//
// State.Abandoned therefore lists the volumes that must not be used, whether or not they are also
// in State.Volumes. Only a user makes one usable again: by selecting it, or by deleting the volume
// that replaced it.

// VolumeSelected is a user's request that an instance uses a volume, and keeps its current one unused.
type VolumeSelected struct {
	Job    Key    `json:"job"`
	Volume string `json:"volume"`
}

// Volume returns the volume that the instance uses for a storage entry, or nil.
func (is InstanceStorage) Volume(name string) *Volume {
	if found := is.Candidates(name); len(found) == 1 {
		return found[0]
	}
	return nil
}

// Rival returns another ready volume for the same storage entry if v is FromBackup, or else nil. Either
// may have the current data. The rival may be abandoned, because a user may have selected it after the backup.
func (is InstanceStorage) Rival(v *Volume) *Volume {
	if !v.FromBackup {
		return nil
	}
	for _, other := range is.existing() {
		if other != v && other.Name == v.Name && other.State == VolumeReady {
			return other
		}
	}
	return nil
}

// existing returns the instance's volumes that are not going to be destroyed.
func (is InstanceStorage) existing() (volumes []*Volume) {
	for _, id := range is.state.slotVolumes[is.slot] {
		if v := is.state.Volumes[id]; !v.IsUnwanted() {
			volumes = append(volumes, v)
		}
	}
	return volumes
}

// abandon moves a volume from State.Volumes to State.Abandoned. If its instance was using it, all
// others for that storage entry are abandoned too, so that the instance gets an empty volume.
func (vr volumeRules) abandon(v *Volume) {
	if vr.Format >= VolumeDetailFormat {
		if StorageOf(vr.State, v.Slot()).Volume(v.Name) == v {
			vr.abandonOthers(v)
		}
		makemap.IfNil(&vr.Abandoned)
		vr.Abandoned[v.ID] = v
	}
	vr.putVolume(v.ID, nil)
}

// abandonOthers keeps the instance of v from using any other volume for that storage entry.
func (vr volumeRules) abandonOthers(v *Volume) {
	for _, other := range StorageOf(vr.State, v.Slot()).existing() {
		switch {
		case other.ID == v.ID || other.Name != v.Name:
		case other.State == VolumeCreating:
			vr.setState(*other, VolumeDiscarded)
		default:
			unused := *other
			unused.Used = false
			vr.putVolume(other.ID, &unused)
			makemap.IfNil(&vr.Abandoned)
			vr.Abandoned[other.ID] = &unused
		}
	}
}

// destroy marks a volume for deletion. If its instance was using it, the abandoned volumes of that
// storage entry may be used again.
func (vr volumeRules) destroy(v *Volume, state VolumeState) {
	if StorageOf(vr.State, v.Slot()).Volume(v.Name) == v {
		maps.DeleteFunc(vr.Abandoned, func(_ string, old *Volume) bool { return old.Slot() == v.Slot() && old.Name == v.Name })
	}
	vr.setState(*v, state)
}

func (vr volumeRules) selectVolume(e *VolumeSelected) *RejectedError {
	v := vr.Volumes[e.Volume]
	switch old := vr.Abandoned[e.Volume]; {
	case v == nil && old != nil && old.Job == e.Job:
		return reject(Conflict, `%s has not offered volume %s since it was abandoned; wait until "dewar volume list" shows it`, old.Host, old.ID)
	case v == nil || v.Job != e.Job || v.State == VolumeDiscarded:
		return reject(Missing, `volume %s not found; run "dewar volume list"`, task.Quote(e.Volume))
	case v.State != VolumeReady:
		return reject(Conflict, "cannot use volume %s, because its state is %s", v.ID, v.State)
	}
	storage := StorageOf(vr.State, v.Slot())
	replace := false
	for _, chosen := range storage.withCompanions(v) {
		wasAttached := storage.IsAttached(chosen)
		vr.abandonOthers(chosen)
		delete(vr.Abandoned, chosen.ID)
		used := *chosen
		used.Used = true
		used.FromBackup = false
		vr.putVolume(used.ID, &used)
		replace = replace || (!wasAttached && storage.IsAttached(&used))
	}
	if inst := vr.Instances[v.Slot()]; replace && inst.Wanted == Runs {
		vr.supersede(v.Slot(), *inst, vr.describeAction("switched to volume "+v.ID, ""))
	}
	return nil
}

// withCompanions returns v and, for each other storage entry, the instance's only volume on the same
// host. They must be selected together, or a task could start with some of its data missing.
func (is InstanceStorage) withCompanions(v *Volume) []*Volume {
	onHost := slices.DeleteFunc(is.existing(), func(other *Volume) bool { return other.Host != v.Host || other.State != VolumeReady })
	perEntry := map[string]int{}
	for _, other := range onHost {
		perEntry[other.Name]++
	}
	return slices.DeleteFunc(onHost, func(other *Volume) bool { return other != v && perEntry[other.Name] > 1 })
}
