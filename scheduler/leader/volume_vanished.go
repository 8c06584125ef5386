package leader

import (
	"maps"
	"strings"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/fsm"
)

// The interval between the launches for a vanished volume is a tenth of the time since the first,
// within these limits.
const (
	minVanishedRetry = 10 * time.Second
	maxVanishedRetry = time.Minute
)

// describeVolumes prepares the fields about volumes of a report for the log. It keeps only the
// identities that change the State. If a launch has failed because of a vanished volume, it sets
// Vanished and changes the status to LOST. t may be nil.
func describeVolumes(s *fsm.State, t *fsm.Task, r *fsm.Reported) {
	reported := r.Vanished
	r.Vanished = nil
	if t == nil || !t.Status.Active() {
		r.Identities = nil
		return
	}
	r.Identities = maps.Clone(r.Identities)
	maps.DeleteFunc(r.Identities, func(id, identity string) bool {
		v := s.Volumes[id]
		if v == nil || v.Slot() != t.Slot() || v.State != fsm.VolumeReady {
			return true
		}
		return v.Identity == identity && v.Vanished == nil
	})
	hasFailed := r.Status == fsm.TaskFailed || r.Status == fsm.TaskLost
	if !hasFailed || !r.HostFault || !t.Ran.IsZero() {
		return
	}
	for _, id := range s.VolumeIDs(t.Slot()) {
		if problem := findVanished(s.Volumes[id], reported, r.Message); problem != "" {
			r.Vanished = &fsm.VolumeVanished{Volume: id, Problem: problem}
			r.Status = fsm.TaskLost
		}
	}
}

// findVanished returns the problem of a volume if the report of a failed launch shows that it has
// vanished, and otherwise "". An agent that cannot chown or mount a volume reports only its path and errno.
func findVanished(v *fsm.Volume, reported *fsm.VolumeVanished, message string) string {
	var problem string
	byExecutor := reported != nil && reported.Volume == v.ID
	if byExecutor {
		problem = reported.Problem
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

// awaitsRetry reports whether it is too early for another launch with a vanished volume.
func (r *volumeReconciler) awaitsRetry(now time.Time, set fsm.VolumeSet) bool {
	v := set.Vanished()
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
func explainVanished(set fsm.VolumeSet) v1.Cause {
	v := set.Vanished()
	if v == nil {
		return v1.Cause{}
	}
	abandon := Advise("volume rm --abandon", v.Slot())
	if len(set.Volumes) > 1 {
		abandon = Advise("volume rm --abandon", v.ID)
	}
	return Causef(v1.CauseVolumeLost, "volume %s on %s has vanished: %s; its disk is probably not mounted or was replaced; the instance starts within a minute of the volume's return, and %q lets it start with an empty volume",
		v.Name, v.Host, v.Vanished.Problem, abandon)
}
