package leader

import (
	"fmt"
	"path"
	"testing"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/task"
)

// addVolumes replaces half of the events of a history with storage. The replacements include events
// that no leader would propose. The tests of package master run a leader against a simulated Mesos.
func (h *history) addVolumes(e *fsm.Event) {
	if !h.hasStorage || h.oneIn(2) {
		return
	}
	at := e.At
	*e = h.volumeEvent()
	e.At = at
}

func (h *history) volumeEvent() fsm.Event {
	g, key := h.generator, h.jobs[0]
	job := updateOf(string(key), []string{oneOf(g, "1", "2"), oneOf(g, "cpu=1", "cpu=2", "cpu=3")})
	job.Task.Storage = []task.Storage{{Name: "data", Size: oneOf[task.Size](g, 1<<20, 2<<20)}, {Name: "logs", Size: 1 << 20}}[:1+g.intN(2)]
	v := fsm.Volume{
		Job: key, Instance: g.intN(2), Name: oneOf(g, "data", "data", "logs"), Size: 1 << 20, Host: "a1", Agent: "a1", Role: "dewar",
		State: oneOf(g, fsm.VolumeCreating, fsm.VolumeReady, fsm.VolumeDeleting, fsm.VolumeDiscarded), Created: h.now, Used: g.oneIn(2), Fresh: g.oneIn(2),
	}
	v.ID = fmt.Sprint(v.Name, v.Instance, "-", g.intN(2))
	if h.state.Format >= fsm.VolumeDetailFormat && g.oneIn(10) {
		return fsm.Event{VolumeSelected: &fsm.VolumeSelected{Job: key, Volume: v.ID}}
	}
	assigned := &fsm.Assigned{Agent: "a1", Host: "a1"}
	if t := g.task(func(t *fsm.Task) bool { return t.Status == fsm.TaskPending }); t != nil {
		assigned.Task = t.ID
		for _, own := range fsm.StorageOf(h.state, t.Slot()).VolumeSet(h.state.Config(t)).Volumes {
			if own == nil || g.oneIn(10) {
				own = &v
			}
			assigned.Volumes = append(assigned.Volumes, own.ID)
		}
	}
	reserved := &fsm.IncreaseReserved{Job: key, Failure: oneOf(g, "", "the host is full")}
	if j := h.state.Jobs[key]; j != nil && j.Update != nil {
		reserved.Revision = j.Update.Revision
		if j.Update.Reserving && g.oneIn(2) { // that stage is rare and short
			return fsm.Event{IncreaseReserved: reserved}
		}
	}
	return oneOf(g,
		fsm.Event{Updated: &fsm.Updated{Job: job}},
		fsm.Event{Created: &fsm.Created{Job: job}},
		fsm.Event{UpdateControlled: &fsm.UpdateControlled{Job: key, Action: fsm.Abort}},
		fsm.Event{Assigned: assigned},
		fsm.Event{VolumesPlanned: &fsm.VolumesPlanned{Job: key, Volumes: []fsm.Volume{v}}},
		fsm.Event{VolumeSeen: &fsm.VolumeSeen{Job: key, Volume: v}},
		fsm.Event{VolumeDropped: &fsm.VolumeDropped{Job: key, Volume: v.ID, State: v.State}},
		fsm.Event{VolumeRemoved: &fsm.VolumeRemoved{Job: key, Volume: v.ID, Abandon: g.oneIn(2)}},
		fsm.Event{VolumesConfirmed: &fsm.VolumesConfirmed{Job: oneOf(g, key, ""), Instances: []int{v.Instance}}},
		fsm.Event{IncreaseReserved: reserved},
	)
}

// volumeOf returns the event that gives an instance the volume "data" on an agent.
func volumeOf(instance, agent string) *fsm.VolumeSeen {
	key, number := fsm.Key(path.Dir(instance)), parseInt(path.Base(instance))
	v := fsm.Volume{ID: instance, Job: key, Instance: number, Name: "data", Size: 1 << 20, Host: "host-" + agent, Agent: agent, Role: "dewar"}
	return &fsm.VolumeSeen{Job: key, Volume: v}
}

// attachVolumes adds the volumes of its task, if there are any, to an assignment.
func (h *harness) attachVolumes(a *fsm.Assigned) {
	if t := h.s.Tasks[a.Task]; t != nil {
		for _, v := range fsm.StorageOf(&h.s, t.Slot()).VolumeSet(h.s.Config(t)).Volumes {
			if v != nil {
				a.Host = v.Host
				a.Volumes = append(a.Volumes, v.ID)
			}
		}
	}
}

// checkVolumesKept checks that only a user's request gives up a volume that may hold data.
func checkVolumesKept(before, after *fsm.State, e *fsm.Event) error {
	for id, old := range before.Volumes {
		if v := after.Volumes[id]; old.State == fsm.VolumeReady && (v == nil || v.State != fsm.VolumeReady) && e.VolumeRemoved == nil {
			return fmt.Errorf("volume %s was given up without a request", id)
		}
	}
	return nil
}

// A backup of a format without volumes must stay readable for the release that wrote it.
func TestRestoreMarksOnlyFormatsWithVolumes(t *testing.T) {
	for format := 1; format <= fsm.Format; format++ {
		s := &fsm.State{Format: format}
		fsm.MarkRestored(s, testStart)
		if marked := s.Restored != nil; marked != (format >= fsm.VolumeFormat) {
			t.Errorf("format %d: marked as restored: %t", format, marked)
		}
	}
}
