package metrics

import (
	"errors"
	"io/fs"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
)

// Use reports the resource usage and limits of the task and of each process. It skips a
// control group that does not exist, such as that of a process that never ran.
func (t *Task) Use(place cgroup.Place) error {
	tree := cgroup.Open(place)
	faults := []error{t.use("", tree.Task())}
	for i := range t.State.Processes {
		name := t.State.Processes[i].Name
		faults = append(faults, t.use(name, tree.Process(name)))
	}
	return errors.Join(faults...)
}

func (t *Task) use(process string, g cgroup.Group) error {
	u, err := g.UsageAndLimits()
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	for _, is := range []struct {
		*Metric
		value float64
		known bool
	}{
		{cpu, u.CPU.Seconds(), u.CPU >= 0},
		{throttled, u.Throttled.Seconds(), u.Throttled >= 0},
		{periods, float64(u.Periods), u.Periods >= 0},
		{heldBack, float64(u.Hits), u.Hits >= 0},
		{memory, float64(u.Memory), u.Memory >= 0},
		{memoryLimit, float64(u.MemoryLimit), u.MemoryLimit >= 0},
		{pids, float64(u.Pids), u.Pids >= 0},
		{pidsLimit, float64(u.PidsLimit), u.PidsLimit >= 0},
	} {
		if is.known {
			t.Report(is.Metric, is.value, t.ID, process)
		}
	}
	return nil
}

// Disk reports the disk usage of the sandbox.
func (t *Task) Disk(u sandbox.DiskUsage) {
	t.Report(disk, float64(u.Bytes), t.ID)
	if u.Allowed > 0 {
		t.Report(diskLimit, float64(u.Allowed), t.ID)
	}
}

// Agent describes the task's connection with its Mesos agent, and its announcement in
// ZooKeeper.
type Agent struct {
	Connected      bool
	Updates        int // made so far; a repeated update counts once
	Unacknowledged int
	Announced      bool          // the task is announced in ZooKeeper
	Away           time.Duration // how long ZooKeeper has not answered
}

// Agent reports the values of a.
func (t *Task) Agent(a Agent) {
	t.Report(agentConnected, oneIf(a.Connected), t.ID)
	t.Report(updates, float64(a.Updates), t.ID)
	t.Report(unacknowledged, float64(a.Unacknowledged), t.ID)
	if a.Announced {
		t.Report(announcerAway, a.Away.Seconds(), t.ID)
	}
}
