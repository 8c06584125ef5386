package core

// Location is where an instance runs, or where its volumes require it to run.
type Location struct {
	Instance int
	Task     *Task // nil if no task is placed
	Host     string
	IP       string         // of the agent; empty if it is not recorded
	Ports    map[string]int // by name; only the fixed ones if Task is nil
}

// LocateTask returns the location of a task that has been assigned.
func (s *State) LocateTask(t *Task) Location {
	return Location{Instance: t.Instance, Task: t, Host: t.Host, IP: s.agentIP(t.Agent), Ports: t.Ports}
}

// Locate returns the location of an instance, whether or not it is listed. While one task replaces
// another, that is the listed one, and otherwise the newer one.
func (s *State) Locate(slot Slot) (_ Location, found bool) {
	var best *Task
	for _, t := range s.ActiveTasksOf(slot) {
		if t.Agent != "" && (t.Listed() || !best.Listed()) {
			best = t
		}
	}
	if best != nil {
		return s.LocateTask(best), true
	}
	if len(s.slotVolumes[slot]) == 0 {
		return Location{}, false
	}
	storage := StorageOf(s, slot)
	for _, c := range storage.configs() {
		if home := storage.volumeSet(c).home; home != nil && home.State == VolumeReady {
			return Location{Instance: slot.Instance, Host: home.Host, IP: s.VolumeIP(home), Ports: c.Job.Task.Ports}, true
		}
	}
	return Location{}, false
}

// VolumeIP returns the address of a volume's agent, or "" if it is not recorded.
func (s *State) VolumeIP(v *Volume) string {
	if v.IP != "" {
		return v.IP
	}
	return s.agentIP(v.Agent)
}

func (s *State) agentIP(id string) string {
	if a := s.Agents[id]; a != nil {
		return a.IP
	}
	return ""
}
