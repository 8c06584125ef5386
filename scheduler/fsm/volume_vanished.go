package fsm

import "time"

// Mesos keeps offering a volume whose disk is not mounted, and a database would then start on an
// empty directory. Such a volume has vanished. To detect that, an executor reports the identity of
// each volume's directory. The next task is launched with that identity, and its executor rejects
// the task if the directory no longer has it.
//
// The exit does not count as a failure. The instance waits, and the leader launches another task
// from time to time to see whether the volume is back. A single task could not do the waiting: the
// agent may be unable to start its executor, or may have mounted the wrong directory.

// VolumeVanished is the leader's finding that a task could not start because of a volume.
type VolumeVanished struct {
	Volume  string `json:"volume"`
	Problem string `json:"problem"` // names the path
}

// Vanished describes a volume with which the latest task could not start.
type Vanished struct {
	Problem string    `json:"problem"`
	Since   time.Time `json:"since"`   // when the first task reported that
	Checked time.Time `json:"checked"` // when the latest did
}

// changesVolumes reports whether a result of ForLog has new identities. t may be nil.
func (r *Reported) changesVolumes(t *Task) bool {
	return len(r.Identities) > 0 && t != nil && t.Status.Active()
}

// recordDirectories records what a status update shows about the directories of a task's volumes.
func (vr volumeRules) recordDirectories(t *Task, r *Reported) {
	failedByItself := r.Status == TaskFailed && !r.HostFault
	hasStarted := r.Status == TaskRunning || r.Status == TaskFinished || failedByItself
	for _, id := range vr.slotVolumes[t.Slot()] {
		v := *vr.Volumes[id]
		switch identity := r.Identities[id]; {
		case r.Vanished != nil && r.Vanished.Volume == id:
			since := vr.now
			if v.Vanished != nil {
				since = v.Vanished.Since
			}
			v.Vanished = &Vanished{Problem: r.Vanished.Problem, Since: since, Checked: vr.now}
		case identity != "":
			v.Identity = identity
			v.Vanished = nil
		case v.Vanished == nil || !hasStarted:
			continue
		case StorageSize(&vr.Config(t).Job, v.Name) > 0 && vr.Abandoned[id] == nil: // an older executor reports no identity
			v.Vanished = nil
		default:
			continue
		}
		vr.Volumes[id] = &v // its ID and instance, which the index has, are the same
	}
}

// Vanished returns the volume of the set that was last found to have vanished, or nil.
func (set VolumeSet) Vanished() (latest *Volume) {
	for _, v := range set.Volumes {
		if v == nil || v.Vanished == nil {
			continue
		}
		if latest == nil || v.Vanished.Checked.After(latest.Vanished.Checked) {
			latest = v
		}
	}
	return latest
}

// VanishedVolume returns the volume for which a task is waiting or which it is about to check, or nil.
func (s *State) VanishedVolume(t *Task) *Volume {
	return StorageOf(s, t.Slot()).VolumeSet(s.Config(t)).Vanished()
}
