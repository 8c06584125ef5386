package core

import (
	"fmt"
	"path"
	"testing"

	"github.com/dewarhq/dewar/task"
)

// addVolumes replaces half of the events of a history with storage. The replacements include events
// that no leader would propose. The tests of package master run a leader against a simulated Mesos.
func (h *history) addVolumes(e *Event) {
	if !h.hasStorage || h.oneIn(2) {
		return
	}
	at := e.At
	*e = h.volumeEvent()
	e.At = at
}

func (h *history) volumeEvent() Event {
	g, key := h.generator, h.jobs[0]
	job := updateOf(string(key), []string{oneOf(g, "1", "2"), oneOf(g, "cpu=1", "cpu=2", "cpu=3")})
	job.Task.Storage = []task.Storage{{Name: "data", Size: oneOf[task.Size](g, 1<<20, 2<<20)}, {Name: "logs", Size: 1 << 20}}[:1+g.intN(2)]
	v := Volume{
		Job: key, Instance: g.intN(2), Name: oneOf(g, "data", "data", "logs"), Size: 1 << 20, Host: "a1", Agent: "a1", Role: "dewar",
		State: oneOf(g, VolumeCreating, VolumeReady, VolumeDeleting, VolumeDiscarded), Created: h.now, Used: g.oneIn(2), Fresh: g.oneIn(2),
	}
	v.ID = fmt.Sprint(v.Name, v.Instance, "-", g.intN(2))
	if h.state.Format >= volumeDetailFormat && g.oneIn(10) {
		return Event{VolumeSelected: &VolumeSelected{Job: key, Volume: v.ID}}
	}
	assigned := &Assigned{Agent: "a1", Host: "a1"}
	if t := g.task(func(t *Task) bool { return t.Status == TaskPending }); t != nil {
		assigned.Task = t.ID
		for _, own := range StorageOf(h.state, t.Slot()).volumeSet(h.state.Config(t)).volumes {
			if own == nil || g.oneIn(10) {
				own = &v
			}
			assigned.Volumes = append(assigned.Volumes, own.ID)
		}
	}
	reserved := &IncreaseReserved{Job: key, Failure: oneOf(g, "", "the host is full")}
	if j := h.state.Jobs[key]; j != nil && j.Update != nil {
		reserved.Revision = j.Update.Revision
	}
	return oneOf(g,
		Event{Updated: &Updated{Job: job}},
		Event{Created: &Created{Job: job}},
		Event{UpdateControlled: &UpdateControlled{Job: key, Action: Abort}},
		Event{Assigned: assigned},
		Event{VolumesPlanned: &VolumesPlanned{Job: key, Volumes: []Volume{v}}},
		Event{VolumeSeen: &VolumeSeen{Job: key, Volume: v}},
		Event{VolumeDropped: &VolumeDropped{Job: key, Volume: v.ID, State: v.State}},
		Event{VolumeRemoved: &VolumeRemoved{Job: key, Volume: v.ID, Abandon: g.oneIn(2)}},
		Event{VolumesConfirmed: &VolumesConfirmed{Job: oneOf(g, key, ""), Instances: []int{v.Instance}}},
		Event{IncreaseReserved: reserved},
	)
}

// volumeOf returns the event that gives an instance the volume "data" on an agent.
func volumeOf(instance, agent string) *VolumeSeen {
	key, number := Key(path.Dir(instance)), parseInt(path.Base(instance))
	v := Volume{ID: instance, Job: key, Instance: number, Name: "data", Size: 1 << 20, Host: "host-" + agent, Agent: agent, Role: "dewar"}
	return &VolumeSeen{Job: key, Volume: v}
}

// attachVolumes adds the volumes of its task, if there are any, to an assignment.
func (h *harness) attachVolumes(a *Assigned) {
	if t := h.s.Tasks[a.Task]; t != nil {
		for _, v := range StorageOf(&h.s, t.Slot()).volumeSet(h.s.Config(t)).volumes {
			if v != nil {
				a.Host = v.Host
				a.Volumes = append(a.Volumes, v.ID)
			}
		}
	}
}

// checkVolumesKept checks that only a user's request gives up a volume that may hold data.
func checkVolumesKept(before, after *State, e *Event) error {
	for id, old := range before.Volumes {
		if v := after.Volumes[id]; old.State == VolumeReady && (v == nil || v.State != VolumeReady) && e.VolumeRemoved == nil {
			return fmt.Errorf("volume %s was given up without a request", id)
		}
	}
	return nil
}

// A backup of a format without volumes must stay readable for the release that wrote it.
func TestRestoreMarksOnlyFormatsWithVolumes(t *testing.T) {
	for format := 1; format <= Format; format++ {
		s := &State{Format: format}
		MarkRestored(s)
		if marked := s.Restored != nil; marked != (format >= volumeFormat) {
			t.Errorf("format %d: marked as restored: %t", format, marked)
		}
	}
}
