package core

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// Volume is a Mesos persistent volume that holds one storage entry of one instance. It does not
// depend on its job, and its data is deleted only at a user's request.
//
//	from        event            to
//	(none)      VolumesPlanned   creating
//	(none)      VolumeSeen       ready; this adopts a volume that the State lacked
//	creating    VolumeSeen       ready
//	creating    VolumeDropped    discarded, because the creation has stalled
//	creating    VolumeRemoved    discarded
//	ready       VolumeRemoved    deleting; with Abandon, see volume_choice.go
//	deleting    VolumeDropped    discarded, because an offer shows that it is gone
//	discarded   VolumeDropped    (none), after discardedRetention
//
// No task is launched before a volume is ready, so a volume that is creating is empty.
type Volume struct {
	ID       string      `json:"id"` // the persistence ID; never reused
	Job      Key         `json:"job"`
	Instance int         `json:"instance"`
	Name     string      `json:"name"` // of the storage entry
	Size     task.Size   `json:"size"`
	Host     string      `json:"host"`
	Agent    string      `json:"agent"` // changes if the host returns under a new agent ID
	Role     string      `json:"role"`  // the Mesos role
	State    VolumeState `json:"state,omitempty"`
	Created  time.Time   `json:"created,omitzero"` // when it was planned or adopted, or destroyed

	// Used marks the volume that the instance uses for this storage entry: a task was assigned to
	// it, or a user has selected it.
	//
	// Invariant: an instance has at most one ready, Used volume for each entry.
	Used bool `json:"used,omitempty"`

	// Fresh is set from planning until a task is known to have started with the volume. The master
	// offers a new volume before its agent has stored it, and forgets it if that fails. So a Fresh
	// volume that is missing from an offer may be created again, while any other may hold data and
	// must be waited for.
	Fresh bool `json:"fresh,omitempty"`

	// OtherUser is set if the task that was last assigned to it has a user other than its job's role.
	OtherUser bool `json:"other_user,omitempty"`

	IP        string `json:"ip,omitempty" since:"4"`        // of the agent, whose own record expires with its last task
	Framework string `json:"framework,omitempty" since:"4"` // the name in its labels

	// Identity is that of its directory, as the last task has reported it; see volume_vanished.go.
	Identity string    `json:"identity,omitempty" since:"5"`
	Vanished *Vanished `json:"vanished,omitempty" since:"5"`

	// Adopted is set if the volume existed before the scheduler knew it.
	Adopted bool `json:"adopted,omitempty" since:"5"`
}

// VolumeState is the stage of a volume's life.
type VolumeState string

const (
	VolumeCreating  VolumeState = "creating"  // no offer has shown it yet
	VolumeReady     VolumeState = "ready"     // it exists, and may hold data
	VolumeDeleting  VolumeState = "deleting"  // a user has removed it
	VolumeDiscarded VolumeState = "discarded" // it was given up or destroyed; it is destroyed if it appears after all
)

// Slot returns the instance that the volume belongs to.
func (v *Volume) Slot() Slot { return Slot{v.Job, v.Instance} }

// VolumePath returns the directory of a volume, relative to the work directory of its agent.
func VolumePath(role, id string) string {
	return "volumes/roles/" + strings.ReplaceAll(role, "/", " ") + "/" + id
}

// isUnwanted reports whether the volume is to be destroyed.
func (v *Volume) isUnwanted() bool { return v.State == VolumeDeleting || v.State == VolumeDiscarded }

func (v *Volume) owner() place.Owner {
	return place.Owner{Job: string(v.Job), Instance: v.Instance, Storage: v.Name, Volume: v.ID}
}

// Restored marks a State that was restored from a backup, and so may lack volumes.
type Restored struct {
	Confirmed map[Slot]bool `json:"confirmed,omitempty"` // instances that may get new volumes
}

// MarkRestored prepares a State that was loaded from a backup for replacing the current one. It
// forgets the volumes that were being created or deleted, because they may hold data by now. Those
// that exist are adopted.
func MarkRestored(s *State) {
	if s.Format < volumeFormat {
		return
	}
	s.markTasksFromBackup()
	s.Restored = &Restored{}
	for id, v := range s.Volumes {
		if v.State != VolumeReady {
			putVolume(s, id, nil)
		} else if v.Fresh {
			used := *v
			used.Fresh = false
			putVolume(s, id, &used)
		}
	}
}

// putVolume stores a volume, or deletes it if v is nil, and updates the index.
func putVolume(s *State, id string, v *Volume) {
	slot := cmp.Or(v, s.Volumes[id]).Slot()
	ids := slices.DeleteFunc(s.slotVolumes[slot], func(other string) bool { return other == id })
	if v == nil {
		delete(s.Volumes, id)
	} else {
		initMap(&s.Volumes)
		s.Volumes[id] = v
		ids = append(ids, id)
		slices.Sort(ids)
	}
	initMap(&s.slotVolumes)
	s.slotVolumes[slot] = ids
	if len(ids) == 0 {
		delete(s.slotVolumes, slot)
	}
	s.notify.volumesChanged()
}

// indexVolumes builds the index of volumes by instance.
func indexVolumes(s *State) {
	for _, id := range slices.Sorted(maps.Keys(s.Volumes)) {
		initMap(&s.slotVolumes)
		slot := s.Volumes[id].Slot()
		s.slotVolumes[slot] = append(s.slotVolumes[slot], id)
	}
}

// hasStorage reports whether the tasks of a configuration require volumes.
func (c *Config) hasStorage() bool { return len(c.Job.Task.Storage) > 0 }

// totalStorage returns the total size of the volumes of one instance.
func (c *Config) totalStorage() (sum task.Size) {
	for _, entry := range c.Job.Task.Storage {
		sum += storageSize(&c.Job, entry.Name)
	}
	return sum
}

// storageSize returns the size of the volume for a storage entry, or 0 if there is no such entry.
func storageSize(j *task.Job, name string) task.Size {
	for _, entry := range j.Task.Storage {
		if entry.Name == name {
			return task.Size(entry.Megabytes()) << 20
		}
	}
	return 0
}

// InstanceStorage answers questions about the volumes of one instance, which need not exist.
type InstanceStorage struct {
	state *State
	slot  Slot
}

// StorageOf returns the storage of an instance.
func StorageOf(s *State, slot Slot) InstanceStorage { return InstanceStorage{s, slot} }

// candidates returns the volumes that the instance could use for a storage entry: the Used one, or
// else the ready ones, or else those that are being created. Several results mean that the right
// one is not known, and a user must choose.
func (is InstanceStorage) candidates(name string) []*Volume {
	var ready, creating []*Volume
	for _, id := range is.state.slotVolumes[is.slot] {
		switch v := is.state.Volumes[id]; {
		case v.Name != name || v.isUnwanted() || is.state.Abandoned[id] != nil:
		case v.Used:
			return []*Volume{v}
		case v.State == VolumeReady:
			ready = append(ready, v)
		default:
			creating = append(creating, v)
		}
	}
	if len(ready) > 0 {
		return ready
	}
	return creating
}

// volumeSet holds the volumes that a configuration uses for an instance.
type volumeSet struct {
	volumes []*Volume // by storage entry; nil if there is none

	// home is the volume that determines the instance's host: the first ready one, or else the
	// first. It is nil if there is none, so that the instance may be placed anywhere.
	home *Volume

	ambiguous []*Volume // the candidates for an entry that has several
}

func (is InstanceStorage) volumeSet(c *Config) volumeSet {
	set := volumeSet{volumes: make([]*Volume, len(c.Job.Task.Storage))}
	for i, entry := range c.Job.Task.Storage {
		found := is.candidates(entry.Name)
		if len(found) > 1 {
			set.ambiguous = found
		}
		if len(found) != 1 {
			continue
		}
		set.volumes[i] = found[0]
		hasReadyHome := set.home != nil && set.home.State == VolumeReady
		isFirstReady := !hasReadyHome && found[0].State == VolumeReady
		if set.home == nil || isFirstReady {
			set.home = found[0]
		}
	}
	return set
}

// configs returns the configurations with storage that the instance runs or may run next. During
// an update, they include the target and the one that a rollback would restore.
func (is InstanceStorage) configs() []*Config {
	s, i := is.state, is.slot.Instance
	var configs []*Config
	for _, t := range s.ActiveTasksOf(is.slot) {
		configs = append(configs, s.Config(t))
	}
	if job := s.Jobs[is.slot.Job]; job != nil && i < job.Size && !s.IsDormant(job) {
		inst := s.Instances[is.slot]
		configs = append(configs, job.Configs[job.revisionOf(inst)])
		if inst.Fallback != nil {
			configs = append(configs, job.Configs[inst.Fallback.Revision])
		}
		if u := job.Update; u != nil && slices.Contains(u.Order, i) {
			configs = append(configs, job.Configs[u.Revision], job.Configs[u.previousRevision(i)])
		}
	}
	return slices.DeleteFunc(configs, func(c *Config) bool { return c == nil || !c.hasStorage() })
}

// IsAttached reports whether v belongs to an instance that should run, now or on a schedule.
func (is InstanceStorage) IsAttached(v *Volume) bool {
	job := is.state.Jobs[is.slot.Job]
	if job == nil || is.slot.Instance >= job.Size {
		return false
	}
	if is.state.Instances[is.slot].Wanted != Runs && !job.Scheduled() {
		return false
	}
	return slices.ContainsFunc(is.configs(), func(c *Config) bool { return slices.Contains(is.volumeSet(c).volumes, v) })
}

// TaskOn returns the active task that was launched with v, or nil.
func (is InstanceStorage) TaskOn(v *Volume) *Task {
	for _, t := range is.state.ActiveTasksOf(is.slot) {
		if t.Agent == v.Agent && v.State == VolumeReady && slices.Contains(is.volumeSet(is.state.Config(t)).volumes, v) {
			return t
		}
	}
	return nil
}

// mayCreate reports whether the instance may get new volumes.
func (is InstanceStorage) mayCreate() bool {
	return is.state.Restored == nil || is.state.Restored.Confirmed[is.slot]
}

// NeedsConfirmation reports whether the instance lacks a volume for a job, and cannot get one until
// a user confirms that it has none elsewhere.
func (is InstanceStorage) NeedsConfirmation(j *task.Job) bool {
	return !is.mayCreate() && slices.ContainsFunc(j.Task.Storage, func(entry task.Storage) bool { return len(is.candidates(entry.Name)) == 0 })
}
