package query

import "github.com/dewarhq/dewar/scheduler/fsm"

// Location is where an instance runs, or where its volumes require it to run.
type Location struct {
	Instance int
	Task     *fsm.Task // nil if no task is placed
	Host     string
	IP       string         // of the agent; empty if it is not recorded
	Ports    map[string]int // by name; only the fixed ones if Task is nil
}

// LocateTask returns the location of a task that has been assigned.
func LocateTask(s *fsm.State, t *fsm.Task) Location {
	return Location{Instance: t.Instance, Task: t, Host: t.Host, IP: agentIP(s, t.Agent), Ports: t.Ports}
}

// Locate returns the location of an instance, whether or not it is listed. While one task replaces
// another, that is the listed one, and otherwise the newer one.
func Locate(s *fsm.State, slot fsm.Slot) (_ Location, found bool) {
	var best *fsm.Task
	for _, t := range s.ActiveTasksOf(slot) {
		if t.Agent != "" && (t.Listed() || !best.Listed()) {
			best = t
		}
	}
	if best != nil {
		return LocateTask(s, best), true
	}
	if len(s.VolumeIDs(slot)) == 0 {
		return Location{}, false
	}
	storage := fsm.StorageOf(s, slot)
	for _, c := range storage.Configs() {
		if home := storage.VolumeSet(c).Home; home != nil && home.State == fsm.VolumeReady {
			return Location{Instance: slot.Instance, Host: home.Host, IP: VolumeIP(s, home), Ports: c.Job.Task.Ports}, true
		}
	}
	return Location{}, false
}

// VolumeIP returns the address of a volume's agent, or "" if it is not recorded.
func VolumeIP(s *fsm.State, v *fsm.Volume) string {
	if v.IP != "" {
		return v.IP
	}
	return agentIP(s, v.Agent)
}

func agentIP(s *fsm.State, id string) string {
	if a := s.Agents[id]; a != nil {
		return a.IP
	}
	return ""
}
