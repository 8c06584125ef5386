package fsm

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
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

	// FromBackup is set from a restore, or from its adoption after one, until its instance is known to
	// use it; see leader/volume_restored.go.
	FromBackup bool `json:"from_backup,omitempty" since:"12"`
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

// IsUnwanted reports whether the volume is to be destroyed.
func (v *Volume) IsUnwanted() bool { return v.State == VolumeDeleting || v.State == VolumeDiscarded }

// putVolume is storeVolume, and records the change in the Delta.
func (vr volumeRules) putVolume(id string, v *Volume) {
	vr.delta.Volumes = true
	vr.storeVolume(id, v)
}

// storeVolume stores a volume, or deletes it if v is nil, and updates the index.
func (s *State) storeVolume(id string, v *Volume) {
	slot := cmp.Or(v, s.Volumes[id]).Slot()
	ids := slices.DeleteFunc(s.slotVolumes[slot], func(other string) bool { return other == id })
	if v == nil {
		delete(s.Volumes, id)
	} else {
		makemap.IfNil(&s.Volumes)
		s.Volumes[id] = v
		ids = append(ids, id)
		slices.Sort(ids)
	}
	makemap.IfNil(&s.slotVolumes)
	s.slotVolumes[slot] = ids
	if len(ids) == 0 {
		delete(s.slotVolumes, slot)
	}
}

// indexVolumes builds the index of volumes by instance.
func indexVolumes(s *State) {
	for _, id := range slices.Sorted(maps.Keys(s.Volumes)) {
		makemap.IfNil(&s.slotVolumes)
		slot := s.Volumes[id].Slot()
		s.slotVolumes[slot] = append(s.slotVolumes[slot], id)
	}
}

// HasStorage reports whether the tasks of a configuration require volumes.
func (c *Config) HasStorage() bool { return len(c.Job.Task.Storage) > 0 }

// TotalStorage returns the total size of the volumes of one instance.
func (c *Config) TotalStorage() (sum task.Size) {
	for _, entry := range c.Job.Task.Storage {
		sum += StorageSize(&c.Job, entry.Name)
	}
	return sum
}

// StorageSize returns the size of the volume for a storage entry, or 0 if there is no such entry.
func StorageSize(j *task.Job, name string) task.Size {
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

// Candidates returns the volumes that the instance could use for a storage entry: the Used one, or
// else the ready ones, or else those that are being created. Several results mean that the right
// one is not known, and a user must choose.
func (is InstanceStorage) Candidates(name string) []*Volume {
	var ready, creating []*Volume
	for _, id := range is.state.slotVolumes[is.slot] {
		switch v := is.state.Volumes[id]; {
		case v.Name != name || v.IsUnwanted() || is.state.Abandoned[id] != nil:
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

// VolumeSet holds the volumes that a configuration uses for an instance.
type VolumeSet struct {
	Volumes []*Volume // by storage entry; nil if there is none

	// Home is the volume that determines the instance's host: the first ready one, or else the
	// first. It is nil if there is none, so that the instance may be placed anywhere.
	Home *Volume

	Ambiguous []*Volume // the candidates for an entry that has several
}

func (is InstanceStorage) VolumeSet(c *Config) VolumeSet {
	set := VolumeSet{Volumes: make([]*Volume, len(c.Job.Task.Storage))}
	for i, entry := range c.Job.Task.Storage {
		found := is.Candidates(entry.Name)
		if len(found) > 1 {
			set.Ambiguous = found
		}
		if len(found) != 1 {
			continue
		}
		set.Volumes[i] = found[0]
		hasReadyHome := set.Home != nil && set.Home.State == VolumeReady
		isFirstReady := !hasReadyHome && found[0].State == VolumeReady
		if set.Home == nil || isFirstReady {
			set.Home = found[0]
		}
	}
	return set
}

// Configs returns the configurations with storage that the instance runs or may run next. During
// an update, they include the target and the one that a rollback would restore.
func (is InstanceStorage) Configs() []*Config {
	s, i := is.state, is.slot.Instance
	var configs []*Config
	for _, t := range s.ActiveTasksOf(is.slot) {
		configs = append(configs, s.Config(t))
	}
	if job := s.Jobs[is.slot.Job]; job != nil && i < job.Size && !s.IsExpired(job) {
		inst := s.Instances[is.slot]
		configs = append(configs, job.Configs[job.RevisionOf(inst)])
		if inst.Fallback != nil {
			configs = append(configs, job.Configs[inst.Fallback.Revision])
		}
		if u := job.Update; u != nil && slices.Contains(u.Order, i) {
			configs = append(configs, job.Configs[u.Revision], job.Configs[u.PreviousRevision(i)])
		}
	}
	return slices.DeleteFunc(configs, func(c *Config) bool { return c == nil || !c.HasStorage() })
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
	return slices.ContainsFunc(is.Configs(), func(c *Config) bool { return slices.Contains(is.VolumeSet(c).Volumes, v) })
}

// TaskOn returns the active task that was launched with v, or nil.
func (is InstanceStorage) TaskOn(v *Volume) *Task {
	for _, t := range is.state.ActiveTasksOf(is.slot) {
		if t.Agent == v.Agent && v.State == VolumeReady && slices.Contains(is.VolumeSet(is.state.Config(t)).Volumes, v) {
			return t
		}
	}
	return nil
}

// MayCreate reports whether the instance may get new volumes.
func (is InstanceStorage) MayCreate() bool {
	return is.state.Restored == nil || is.state.Restored.Confirmed[is.slot]
}
