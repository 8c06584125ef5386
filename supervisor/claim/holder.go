package claim

import (
	"context"
	"os"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
)

// Holder is the record of a claim. It has all that is required to stop the task, because an agent
// may delete the directory of a task that it has forgotten. Fields may be added, but not changed.
type Holder struct {
	ID          string                 `json:"id"`
	Launched    int64                  `json:"launched"` // tells tasks with the same ID apart
	Dir         task.Dir               `json:"dir"`
	Boot        string                 `json:"boot"`
	ShimStart   uint64                 `json:"shim_start"`        // clock ticks since boot
	Cgroups     *cgroup.Location       `json:"cgroups,omitempty"` // nil if it has none
	StopSignals map[string]task.Signal `json:"stop_signals"`      // by process
	StopTimeout task.Duration          `json:"stop_timeout"`      // the longest of its processes

	// The other fields are for tasks without cgroups; see leftovers.
	Users          []int  `json:"users,omitempty"`            // the UIDs of its processes
	FirstShimStart uint64 `json:"first_shim_start,omitempty"` // set if its shim has been replaced
	Ended          bool   `json:"ended,omitempty"`            // it has no runs and starts none, but has left processes
}

// NewHolder returns the record of a task whose shim is running.
func NewHolder(dir task.Dir, l task.Launch, boot string, shimPid int, cgroups *cgroup.Location) (Holder, error) {
	shim, err := proc.ReadStat(shimPid)
	h := describeTask(dir, &l, boot, cgroups)
	h.ShimStart = shim.Start
	return h, err
}

// describeTask returns the record of a task, without ShimStart.
func describeTask(dir task.Dir, l *task.Launch, boot string, cgroups *cgroup.Location) Holder {
	h := Holder{
		ID: l.ID, Launched: l.Launched, Dir: dir, Boot: boot, Cgroups: cgroups,
		StopSignals: make(map[string]task.Signal),
	}
	for _, p := range l.Task.Processes {
		h.StopSignals[p.Name] = p.StopSignal
		h.StopTimeout = max(h.StopTimeout, p.StopTimeout)
	}
	return h
}

func (h *Holder) is(id string, launched int64) bool { return h.ID == id && h.Launched == launched }

// replaced reports whether another task has the holder's directory now. That task also has the
// holder's cgroups, which are named after the directory.
func (h *Holder) replaced() bool {
	data, err := os.ReadFile(h.Dir.TaskJSON())
	if err != nil {
		return false
	}
	l, err := task.ReadLaunch(data)
	return err == nil && !h.is(l.ID, l.Launched)
}

// processes returns the holder's processes. Without cgroups, these are the processes with its
// sessions or its environment, and those that may write to volume, if that is
// not empty: a daemon may have left the former and overwritten the latter.
func (h *Holder) processes(ctx context.Context, volume string) ([]int, error) {
	if h.Cgroups != nil {
		tree := cgroup.Open(*h.Cgroups)
		pids, err := tree.Task().Procs()
		if err != nil {
			return nil, err
		}
		checks, err := tree.Checks().Procs()
		return append(pids, checks...), err
	}
	var runs []protocol.Status
	for _, id := range client.ListRuns(h.Dir) {
		if s, err := client.ReadStatus(h.Dir, id); err == nil {
			runs = append(runs, s)
		}
	}
	pids, err := client.FindOrphans(ctx, h.Dir, h.ID, runs)
	if err != nil || len(pids) > 0 || volume == "" {
		return pids, err
	}
	return findWriters(volume, func(int) bool { return true })
}
