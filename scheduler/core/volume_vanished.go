package core

import (
	"maps"
	"strings"
	"time"

	"github.com/dewarhq/dewar/internal/health"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
)

// Mesos keeps offering a volume whose disk is not mounted, and a database would then start on an
// empty directory. Such a volume has vanished. To detect that, an executor reports the identity of
// each volume's directory. The next task is launched with that identity, and its executor rejects
// the task if the directory no longer has it.
//
// The exit does not count as a failure. The instance waits, and the leader launches another task
// from time to time to see whether the volume is back. A single task could not do the waiting: the
// agent may be unable to start its executor, or may have mounted the wrong directory.

// The interval between the launches for a vanished volume is a tenth of the time since the first,
// within these limits.
const (
	minVanishedRetry = 10 * time.Second
	maxVanishedRetry = time.Minute
)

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

// describeVolumes prepares the fields about volumes of a report for the log. It keeps only the
// identities that change the State. If a launch has failed because of a vanished volume, it sets
// Vanished and changes the status to LOST. t may be nil.
func (s *State) describeVolumes(t *Task, r *Reported) {
	reported := r.Vanished
	r.Vanished = nil
	if s.Format < volumeIdentityFormat || t == nil || !t.Status.Active() {
		r.Identities = nil
		return
	}
	r.Identities = maps.Clone(r.Identities)
	maps.DeleteFunc(r.Identities, func(id, identity string) bool {
		v := s.Volumes[id]
		if v == nil || v.Slot() != t.Slot() || v.State != VolumeReady {
			return true
		}
		return v.Identity == identity && v.Vanished == nil
	})
	hasFailed := r.Status == TaskFailed || r.Status == TaskLost
	if !hasFailed || !r.HostFault || !t.Ran.IsZero() {
		return
	}
	for _, id := range s.slotVolumes[t.Slot()] {
		if problem := findVanished(s.Volumes[id], reported, r.Message); problem != "" {
			r.Vanished = &VolumeVanished{Volume: id, Problem: problem}
			r.Status = TaskLost
		}
	}
}

// findVanished returns the problem of a volume if the report of a failed launch shows that it has
// vanished, and otherwise "". An agent that cannot chown or mount a volume reports only its path and errno.
func findVanished(v *Volume, reported *VolumeVanished, message string) string {
	_, problem, byExecutor := strings.Cut(message, v.ID+health.VanishedMarker) // as version 0.5 reports it
	if reported != nil && reported.Volume == v.ID {
		problem = reported.Problem
		byExecutor = true
	}
	byAgent := strings.Contains(message, "/"+v.ID) && strings.Contains(strings.ToLower(message), "no such file or directory")
	switch {
	case strings.Contains(problem, v.ID): // otherwise the executor sees only a mount point
		return strings.TrimSuffix(problem, ".")
	case byExecutor || byAgent:
		return VolumePath(v.Role, v.ID) + " in the agent's work directory is missing or empty"
	}
	return ""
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
		case storageSize(&vr.Config(t).Job, v.Name) > 0 && vr.Abandoned[id] == nil: // an older executor reports no identity
			v.Vanished = nil
		default:
			continue
		}
		vr.Volumes[id] = &v // its ID and instance, which the index has, are the same
	}
}

// vanished returns the volume of the set that was last found to have vanished, or nil.
func (set volumeSet) vanished() (latest *Volume) {
	for _, v := range set.volumes {
		if v == nil || v.Vanished == nil {
			continue
		}
		if latest == nil || v.Vanished.Checked.After(latest.Vanished.Checked) {
			latest = v
		}
	}
	return latest
}

// vanishedVolume returns the volume for which a task is waiting or which it is about to check, or nil.
func (s *State) vanishedVolume(t *Task) *Volume {
	return StorageOf(s, t.Slot()).volumeSet(s.Config(t)).vanished()
}

// awaitsRetry reports whether it is too early for another launch with a vanished volume.
func (r *volumeReconciler) awaitsRetry(now time.Time, set volumeSet) bool {
	v := set.vanished()
	if v == nil {
		return false
	}
	interval := min(max(v.Vanished.Checked.Sub(v.Vanished.Since)/10, minVanishedRetry), maxVanishedRetry)
	due := v.Vanished.Checked.Add(interval)
	if wait := due.Sub(now); wait <= 0 || wait > 2*maxVanishedRetry { // the latter if the clock was set back
		return false
	}
	r.l.recheckAt(now, due)
	return true
}

// explainVanished returns a cause if one of the volumes has vanished.
func explainVanished(set volumeSet) v1.Cause {
	v := set.vanished()
	if v == nil {
		return v1.Cause{}
	}
	abandon := Advise("volume rm --abandon", v.Slot())
	if len(set.volumes) > 1 {
		abandon = Advise("volume rm --abandon", v.ID)
	}
	return Causef(v1.CauseVolumeLost, "volume %s on %s has vanished: %s; its disk is probably not mounted or was replaced; the instance starts within a minute of the volume's return, and %q lets it start with an empty volume",
		v.Name, v.Host, v.Vanished.Problem, abandon)
}
