package master

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// ledger records what happens to data and what users have allowed, independently of the scheduler.
type ledger struct {
	data     map[string]place.Owner // by ID, the volumes that a task has written to
	removed  map[string]bool        // volumes that a user has removed
	givenUp  map[string]bool        // volumes that a user has removed or abandoned
	restored bool                   // a backup was restored, so an instance may return to an older volume
	excused  bool                   // a user has accepted empty volumes since
}

func newLedger() ledger {
	return ledger{data: map[string]place.Owner{}, removed: map[string]bool{}, givenUp: map[string]bool{}}
}

func (w *world) volumeDestroyed(id string) {
	if _, written := w.data[id]; written && !w.removed[id] {
		w.failf("volume %s was destroyed, but nobody removed it", id)
	}
	delete(w.data, id)
}

// taskStarts checks the resources of a task, and records that it writes to its volumes.
func (w *world) taskStarts(h *host, info *mesos.TaskInfo) {
	all := slices.Concat(info.Resources, info.Executor.Resources)
	first := slices.IndexFunc(all, func(r mesos.Resource) bool { return volumeID(&r) != "" })
	t := w.state.Tasks[info.TaskID.Value]
	var want place.Owner
	if first >= 0 {
		want, _ = ownerOf(&all[first])
	} else if t != nil && len(w.state.Config(t).Job.Task.Storage) > 0 {
		w.failf("task %s starts without its volumes", t.ID)
	} else if own, _ := ownerOf(&all[0]); t != nil && own.Job != "" {
		want = place.Owner{Job: string(t.Job), Instance: t.Instance}
	}
	for _, r := range all {
		owner, _ := ownerOf(&r)
		dynamicPort := r.Ranges != nil && owner.Job == ""
		if !dynamicPort && (owner.Job != want.Job || owner.Instance != want.Instance) {
			w.failf("task %s uses %s", info.TaskID.Value, describeResource(&r))
		}
		if volumeID(&r) != "" {
			w.checkVolumeUse(h, info.TaskID.Value, owner)
			w.data[owner.Volume] = owner
		}
	}
}

func (w *world) checkVolumeUse(h *host, taskID string, v place.Owner) {
	if !h.hasVolume(v.Volume) {
		w.failf("task %s starts with volume %s, which its agent lacks", taskID, v.Volume)
	}
	sameEntry := func(other place.Owner) bool {
		return other.Job == v.Job && other.Instance == v.Instance && other.Storage == v.Storage && other.Volume != v.Volume
	}
	_, written := w.data[v.Volume]
	for id, other := range w.data {
		if sameEntry(other) && !w.givenUp[id] && !w.excused && !(written && w.restored) {
			w.failf("task %s starts with volume %s, but its data is in %s", taskID, v.Volume, id)
		}
	}
	for _, h := range w.hosts {
		for id, t := range h.tasks {
			for _, r := range t.Info.Resources {
				other, _ := ownerOf(&r)
				if t.isLive() && (other.Volume == v.Volume || sameEntry(other) && !w.givenUp[other.Volume] && !w.restored) {
					w.failf("task %s starts with volume %s while task %s runs with %s", taskID, v.Volume, id, other.Volume)
				}
			}
		}
	}
	delete(w.givenUp, v.Volume)
}

func (w *world) volumes() []*core.Volume {
	var volumes []*core.Volume
	for _, id := range slices.Sorted(maps.Keys(w.state.Volumes)) {
		if v := w.state.Volumes[id]; v.State != core.VolumeDiscarded {
			volumes = append(volumes, v)
		}
	}
	return volumes
}

func (w *world) hostNamed(name string) *host {
	return w.hosts[slices.IndexFunc(w.hosts, func(h *host) bool { return h.info.Hostname == name })]
}

// removeVolume removes or abandons a volume, as a user.
func (w *world) removeVolume(v *core.Volume, abandon bool) *core.RejectedError {
	rejection := w.apply(core.Event{VolumeRemoved: &core.VolumeRemoved{Job: v.Job, Volume: v.ID, Abandon: abandon}}).Rejection
	if rejection == nil {
		w.givenUp[v.ID] = true
		w.removed[v.ID] = w.removed[v.ID] || !abandon
	}
	return rejection
}

// restore replaces the state with a backup, as package store does.
func (w *world) restore(backup [][]byte) {
	w.logf("FAULT: restore")
	for _, h := range w.hosts { // nothing in Mesos tells an empty leftover from the volume with the data
		for _, r := range h.reserved {
			_, written := w.data[volumeID(&r)]
			w.excused = w.excused || volumeID(&r) != "" && !written
		}
	}
	w.now = w.now.Add(time.Millisecond) // or the IDs of tasks would repeat
	w.state, w.restored = w.load(backup), true
	core.MarkRestored(w.state)
	w.failOver()
}

// reservations describes what all agents have reserved.
func (w *world) reservations() string {
	var all []mesos.Resource
	for _, h := range w.hosts {
		all = append(all, h.reserved...)
	}
	return describeResources(all)
}

// settleTime covers the timeouts of Mesos and the scheduler, and then a periodic request for offers.
const settleTime = 25 * time.Minute

// checkSettled checks that all wanted instances run, that the scheduler knows exactly the volumes
// that exist, and that no more is reserved than those and the instances require.
func (w *world) checkSettled() {
	w.Helper()
	for slot, inst := range w.state.Instances {
		if t := w.state.Tasks[inst.Task]; inst.Wanted == core.Runs && (t.Status != core.TaskRunning || !w.isRunning(t)) {
			w.failf("instance %s is %s: %s %s", slot, t.Status, w.leader.Held(w.now, slot.Job)[t.ID], w.leader.ExplainPending(w.now, t))
		}
	}
	for _, v := range w.volumes() {
		if v.State != core.VolumeReady || !w.hostNamed(v.Host).hasVolume(v.ID) {
			w.failf("volume %s is %s; reservations: %s", v.ID, v.State, w.reservations())
		}
	}
	for id := range w.data {
		if !slices.ContainsFunc(w.hosts, func(h *host) bool { return h.hasVolume(id) }) {
			w.failf("volume %s is lost", id)
		}
	}
	for _, h := range w.hosts {
		for i := range h.reserved {
			if problem := w.leak(h, &h.reserved[i]); problem != "" {
				w.failf("%s has reserved %s: %s", h.info.Hostname, describeResource(&h.reserved[i]), problem)
			}
		}
	}
}

// leak returns why a resource should not be reserved, or "".
func (w *world) leak(h *host, r *mesos.Resource) string {
	owner, _ := ownerOf(r)
	slot := core.Slot{Job: core.Key(owner.Job), Instance: owner.Instance}
	job, v := w.state.Jobs[slot.Job], w.state.Volumes[owner.Volume]
	switch {
	case volumeID(r) != "" && v != nil && v.State == core.VolumeReady:
		return ""
	case volumeID(r) != "":
		if w.usesUnknownVolume(h, slot) {
			return ""
		}
		return "the scheduler does not know the volume"
	case job == nil || slot.Instance >= job.Size:
		return "the instance does not exist"
	}
	inst := w.state.Instances[slot]
	revision := inst.Revision
	if revision == 0 {
		revision = job.Revision
	}
	spec := &job.Configs[revision].Job.Task
	limit := 0.0
	switch limits := spec.Limits(); {
	case v != nil: // for growth that has not been applied
		for _, entry := range spec.Storage {
			if entry.Name == v.Name {
				limit = entry.Megabytes() - float64(v.Size>>20)
			}
		}
	case owner.Volume != "" || !w.usesUnknownVolume(h, slot) && !slices.ContainsFunc(w.volumes(), func(v *core.Volume) bool { return v.Slot() == slot && v.Host == h.info.Hostname }):
	case r.Name == "cpus":
		limit = limits.CPU + place.DefaultOverhead.CPU
	case r.Name == "mem":
		limit = float64(limits.RAM+place.DefaultOverhead.RAM) / (1 << 20)
	case r.Name == "disk":
		limit = float64(limits.Disk >> 20)
	case r.Name == "ports":
		limit = float64(len(spec.Ports))
	}
	if amount := r.GetScalar().GetValue() + float64(mesos.Ranges(r.GetRanges().GetRange()).Size()); amount > limit+0.0005 {
		return fmt.Sprintf("the instance requires at most %v", limit)
	}
	return ""
}

// usesUnknownVolume reports whether an instance may run on h with a volume that a restored state
// lacks. Mesos does not offer that volume until the task exits.
func (w *world) usesUnknownVolume(h *host, slot core.Slot) bool {
	inst := w.state.Instances[slot]
	return w.restored && inst != nil && h.tasks[inst.Task] != nil
}

const dbKey core.Key = "www/prod/db"

// service returns a job with a dynamic port. Its memory is no whole number of megabytes.
func service(name string, instances int, cpu float64, storage ...task.Storage) task.Job {
	j := task.DefaultJob()
	j.Cluster, j.Role, j.Environment, j.Name = "c", "www", "prod", name
	j.Instances, j.Service = instances, true
	j.Update = &task.UpdateConfig{BatchSize: 1, Watch: task.Duration(time.Second), StartTimeout: task.Duration(2 * time.Minute), Rollback: true}
	process := task.DefaultProcess()
	process.Name, process.Cmdline = "p", "serve"
	j.Task.Name, j.Task.Processes = name, []task.Process{process}
	j.Task.Resources = &task.Resources{CPU: cpu, RAM: 100_000_000, Disk: 10 << 20}
	j.Task.Storage = storage
	return j
}

func storage(name string, megabytes int) task.Storage {
	return task.Storage{Name: name, Size: task.Size(megabytes) << 20}
}

func (w *world) create(j task.Job) *core.RejectedError {
	w.logf("create %s %d %v %v %v", j.Name, j.Instances, j.Task.Resources.CPU, j.Task.Storage, j.Task.Ports)
	return w.apply(core.Event{Created: &core.Created{Job: j, Ports: []string{"http"}}}).Rejection
}

func (w *world) update(j task.Job) *core.RejectedError {
	w.logf("update %s %d %v %v %v", j.Name, j.Instances, j.Task.Resources.CPU, j.Task.Storage, j.Task.Ports)
	return w.apply(core.Event{Updated: &core.Updated{Job: j, Ports: []string{"http"}}}).Rejection
}

// isRunning reports whether a task is alive on some host.
func (w *world) isRunning(t *core.Task) bool {
	return slices.ContainsFunc(w.hosts, func(h *host) bool { return h.tasks[t.ID] != nil && h.tasks[t.ID].isLive() })
}

// relaunched reports whether the master rejected a task that is pending in a restored state, but had
// been launched after the backup.
func (w *world) relaunched(s *mesos.TaskStatus) bool {
	return w.restored && strings.Contains(s.GetMessage(), "duplicate ID")
}
