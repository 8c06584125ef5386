package fsm

import (
	"maps"
	"slices"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/task"
)

// VolumeRemoved is a user's request to delete a volume and its data.
type VolumeRemoved struct {
	Job     Key    `json:"job"`
	Volume  string `json:"volume"`
	Abandon bool   `json:"abandon,omitempty"` // forget the volume instead; it is adopted if its host returns
}

// VolumesConfirmed is a user's permission to create volumes after a restore.
type VolumesConfirmed struct {
	Job       Key   `json:"job,omitempty"`       // empty means all present and future jobs
	Instances []int `json:"instances,omitempty"` // empty means all
}

// VolumesPlanned records volumes of one instance before Mesos is asked to create them.
type VolumesPlanned struct {
	Job     Key      `json:"job"`
	Volumes []Volume `json:"volumes"`
}

// VolumeSeen records a volume that was offered and that the State lacks or describes differently.
type VolumeSeen struct {
	Job    Key    `json:"job"`
	Volume Volume `json:"volume"`
}

// VolumeDropped discards a volume that is creating, or records that an unwanted one is gone.
type VolumeDropped struct {
	Job    Key         `json:"job"`
	Volume string      `json:"volume"`
	State  VolumeState `json:"state"` // that the volume must still have
}

// volumeRules applies the events of volumes.
type volumeRules struct{ *applier }

// dispatch applies e, and reports whether it is an event of volumes.
func (vr volumeRules) dispatch(e *Event) (_ *RejectedError, handled bool) {
	switch {
	case e.VolumeRemoved != nil:
		return vr.remove(e.VolumeRemoved), true
	case e.VolumesConfirmed != nil:
		return vr.confirm(e.VolumesConfirmed), true
	case e.VolumeSelected != nil:
		return vr.selectVolume(e.VolumeSelected), true
	case e.VolumesPlanned != nil:
		return vr.plan(e.VolumesPlanned), true
	case e.VolumeSeen != nil:
		return vr.observe(e.VolumeSeen.Volume), true
	case e.VolumeDropped != nil:
		return vr.drop(e.VolumeDropped), true
	case e.IncreaseReserved != nil:
		return vr.finishReserving(e.IncreaseReserved), true
	}
	return nil, false
}

func (vr volumeRules) plan(p *VolumesPlanned) *RejectedError {
	for _, v := range p.Volumes {
		storage := StorageOf(vr.State, v.Slot())
		hasNewID := v.ID != "" && vr.Volumes[v.ID] == nil && vr.Abandoned[v.ID] == nil
		if !hasNewID || len(storage.Candidates(v.Name)) > 0 {
			return reject(Conflict, "instance %s already has a volume for storage %s", v.Slot(), v.Name)
		}
		if !storage.MayCreate() {
			return reject(Conflict, "a new volume for instance %s requires a confirmation", v.Slot())
		}
		if !slices.ContainsFunc(storage.Configs(), func(c *Config) bool { return StorageSize(&c.Job, v.Name) > 0 }) {
			return reject(Conflict, "instance %s no longer requires storage %s", v.Slot(), v.Name)
		}
	}
	for _, v := range p.Volumes {
		v.State = VolumeCreating
		v.Created = vr.now
		v.Used = false
		v.Fresh = true
		vr.putVolume(v.ID, &v)
	}
	return nil
}

// observe adopts a volume, or updates its size and location.
func (vr volumeRules) observe(seen Volume) *RejectedError {
	old := vr.Volumes[seen.ID]
	hasOtherOwner := old != nil && (old.Slot() != seen.Slot() || old.Name != seen.Name)
	if seen.ID == "" || hasOtherOwner {
		return reject(Invalid, "invalid volume ID %s", task.Quote(seen.ID))
	}
	seen.State = VolumeReady
	seen.Created = vr.now
	seen.Used = false
	seen.Fresh = false
	seen.Adopted = vr.Format >= VolumeIdentityFormat
	seen.FromBackup = vr.Format >= RestoreFormat && vr.Restored != nil
	if abandoned := vr.Abandoned[seen.ID]; abandoned != nil {
		seen.OtherUser = abandoned.OtherUser
		seen.Identity = abandoned.Identity
	}
	if old != nil {
		seen.Created = old.Created
		seen.Used = old.Used
		seen.Fresh = old.Fresh
		seen.OtherUser = old.OtherUser
		seen.Identity = old.Identity
		seen.Vanished = old.Vanished
		seen.Adopted = old.Adopted
		seen.FromBackup = old.FromBackup
		if old.IsUnwanted() {
			seen.State = old.State
		}
	}
	vr.putVolume(seen.ID, &seen)
	return nil
}

func (vr volumeRules) drop(d *VolumeDropped) *RejectedError {
	v := vr.Volumes[d.Volume]
	switch {
	case v == nil || v.State != d.State || v.State == VolumeReady:
		return reject(Conflict, "volume %s cannot be dropped in its current state", task.Quote(d.Volume))
	case v.State == VolumeCreating:
		vr.setState(*v, VolumeDiscarded)
	case v.State == VolumeDeleting && vr.Format >= VolumeDetailFormat:
		// The master reports a deletion before the agent has carried it out, and a frozen one never may.
		destroyed := *v
		destroyed.Used = false
		destroyed.Created = vr.now
		vr.setState(destroyed, VolumeDiscarded)
		delete(vr.Abandoned, v.ID)
	default:
		vr.putVolume(v.ID, nil)
	}
	return nil
}

func (vr volumeRules) setState(v Volume, state VolumeState) {
	v.State = state
	vr.putVolume(v.ID, &v)
}

func (vr volumeRules) remove(r *VolumeRemoved) *RejectedError {
	v := vr.Volumes[r.Volume]
	if v == nil || v.Job != r.Job || v.State == VolumeDiscarded {
		return reject(Missing, `volume %s not found; run "dewar volume list"`, task.Quote(r.Volume))
	}
	storage := StorageOf(vr.State, v.Slot())
	t := storage.TaskOn(v)
	attached := storage.IsAttached(v)
	if t != nil && r.Abandon && vr.VanishedVolume(t) != nil { // it was launched only to check for the volume
		t = nil
	}
	switch {
	case v.State == VolumeCreating && r.Abandon:
		vr.setState(*v, VolumeDiscarded)
	case v.State == VolumeCreating:
		vr.destroy(v, VolumeDiscarded)
	case t != nil && t.Status == TaskKilling:
		return reject(Conflict, "volume %s is in use by task %s, which is being stopped; try again when it has exited", v.ID, t.ID)
	case t != nil && t.Status != TaskPartitioned:
		return reject(Conflict, `volume %s is in use by task %s; run "dewar job stop %s" first`, v.ID, t.ID, v.Slot())
	case r.Abandon:
		vr.abandon(v)
		if inst := vr.Instances[v.Slot()]; attached && inst.Wanted == Runs {
			vr.supersede(v.Slot(), *inst, vr.describeAction("its volume "+v.Name+" was abandoned", ""))
		}
	case attached && vr.Jobs[v.Job].Scheduled():
		return reject(Conflict, `volume %s belongs to a cron job; run "dewar job stop %s" first`, v.ID, v.Job)
	case attached || t != nil:
		return reject(Conflict, `volume %s belongs to instance %s, which should run; run "dewar job stop %[2]s" first, or use --abandon if %s is lost`, v.ID, v.Slot(), v.Host)
	default:
		vr.destroy(v, VolumeDeleting)
	}
	return nil
}

// supersede replaces the tasks of an instance that gets another volume. A lost task that comes
// back is then killed regardless of the partition_policy, because its data is outdated.
func (vr volumeRules) supersede(slot Slot, inst Instance, reason string) {
	inst.First = vr.TasksCreated + 1
	vr.Instances[slot] = &inst
	vr.killTasks(vr.ActiveTasksOf(slot), reason)
	vr.touched = append(vr.touched, slot)
}

func (vr volumeRules) confirm(c *VolumesConfirmed) *RejectedError {
	if vr.Restored == nil {
		return reject(Conflict, "no confirmation is required: volumes are created automatically unless a backup was restored")
	}
	var next *Restored
	if c.Job != "" {
		_, slots, rejection := vr.findInstances(c.Job, c.Instances)
		if rejection != nil {
			return rejection
		}
		next = &Restored{Confirmed: maps.Clone(vr.Restored.Confirmed)}
		for _, slot := range slots {
			makemap.IfNil(&next.Confirmed)
			next.Confirmed[slot] = true
		}
	}
	vr.Restored = next
	vr.delta.Volumes = true
	return nil
}

// attach marks the volumes of an assignment as used. It rejects the assignment unless they are
// still the volumes of the task's instance.
func (vr volumeRules) attach(t *Task, a *Assigned) *RejectedError {
	volumes := StorageOf(vr.State, t.Slot()).VolumeSet(vr.Config(t)).Volumes
	matches := func(v *Volume, id string) bool {
		return v != nil && v.ID == id && v.State == VolumeReady && v.Agent == a.Agent
	}
	if !slices.EqualFunc(volumes, a.Volumes, matches) {
		return reject(Conflict, "cannot assign task %s: its volumes have changed", t.ID)
	}
	for _, v := range volumes {
		if otherUser := hasOtherUser(&vr.Config(t).Job); !v.Used || v.FromBackup || v.OtherUser != otherUser {
			used := *v
			used.Used = true
			used.FromBackup = false
			used.OtherUser = otherUser
			vr.putVolume(v.ID, &used)
		}
	}
	return nil
}

// hasOtherUser reports whether a job's task may write files as a host user other than the job's role.
func hasOtherUser(j *task.Job) bool {
	isOther := func(user string) bool { return user != "" && user != j.Role }
	usesImageUser := len(j.Task.ImageNames()) > 0 && !j.Task.PrivateUsers()
	hasOtherOwner := slices.ContainsFunc(j.Task.Storage, func(s task.Storage) bool { return isOther(s.User) })
	hasOtherProcess := slices.ContainsFunc(j.Task.Processes, func(p task.Process) bool { return isOther(p.User) })
	return usesImageUser || hasOtherOwner || hasOtherProcess || isOther(j.Task.User)
}

// recordStart records that the volumes of a task may hold data, if its reported status implies that. They are
// then also the current ones, unless the task was unreachable, and so may have been replaced before a restore.
func (vr volumeRules) recordStart(t *Task, reported Status) {
	hasStarted := reported.IsStartingOrRunning() || reported == TaskFinished
	if len(vr.Volumes) == 0 || !hasStarted {
		return
	}
	for _, v := range StorageOf(vr.State, t.Slot()).VolumeSet(vr.Config(t)).Volumes {
		if v == nil || !v.Used || v.Agent != t.Agent {
			continue
		}
		started := *v
		started.Fresh = false
		started.FromBackup = v.FromBackup && t.WasUnreachable()
		if started != *v {
			vr.putVolume(v.ID, &started)
		}
	}
}

// checkSizes rejects a job whose storage is smaller than the volumes that it would use. It accepts
// the size that the job has now, because a rollback leaves a volume that has grown as it is.
func (vr volumeRules) checkSizes(j *task.Job) *RejectedError {
	key := KeyOf(j)
	for _, entry := range j.Task.Storage {
		size := StorageSize(j, entry.Name)
		if old := vr.Jobs[key]; old != nil && StorageSize(&old.Configs[old.Revision].Job, entry.Name) == size {
			continue
		}
		for i := range j.Instances {
			if found := StorageOf(vr.State, Slot{key, i}).Candidates(entry.Name); len(found) == 1 && found[0].Size > size {
				return reject(Conflict, `cannot shrink storage %s to %s: the volume of instance %s has %s; specify at least that size, or delete the volume with "dewar volume rm"`,
					entry.Name, entry.Size, found[0].Slot(), found[0].Size)
			}
		}
	}
	return nil
}
