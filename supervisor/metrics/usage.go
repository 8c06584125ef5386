package metrics

import (
	"errors"
	"io/fs"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

// UsageCache keeps the values that are costly to read from one scrape of a task to the next, by
// process name. A nil cache keeps nothing.
type UsageCache map[string]cachedUsage

type cachedUsage struct {
	usage         cgroup.Usage // when the other fields were read
	unreclaimable int64
	files         proc.OpenFiles
	oomKills      int64 // -1 if unknown
}

// read returns the costly values of a cgroup whose usage is u. It reads nothing while that is idle.
func (c UsageCache) read(process string, g cgroup.Group, u cgroup.Usage) cachedUsage {
	if cached := c[process]; u.CPU > 0 && cached.usage == u {
		return cached
	}
	current := cachedUsage{usage: u, unreclaimable: min(u.Memory, g.Unreclaimable()), oomKills: -1}
	if process != "" {
		current.files = g.OpenFiles()
		if counts, err := g.OOM(); err == nil {
			current.oomKills = counts.Kills
		}
	}
	if c != nil {
		c[process] = current
	}
	return current
}

// ReportUsage reports the resource usage and limits of the task and each process. It skips
// missing cgroups, for example for a process that never ran.
func (t *Task) ReportUsage(l *task.Launch, place cgroup.Location) error {
	tree := cgroup.Open(place)
	errs := []error{t.reportCgroup(l, "", tree.Task(), 0)}
	for i := range t.State.Processes {
		p := &t.State.Processes[i]
		errs = append(errs, t.reportCgroup(l, p.Name, tree.Process(p.Name), int64(p.OOMKills)))
	}
	return errors.Join(errs...)
}

// reportCgroup reports one cgroup. recordedKills is the number of its OOM kills in the journal. The
// kernel's count is more recent, but is lost with the cgroup, which is replaced after a run is killed.
func (t *Task) reportCgroup(l *task.Launch, process string, g cgroup.Group, recordedKills int64) error {
	u, err := g.UsageAndLimits()
	if errors.Is(err, fs.ErrNotExist) {
		if recordedKills > 0 {
			t.Report(oomKills, float64(recordedKills), t.ID, process)
		}
		return nil
	}
	if err != nil {
		return err
	}
	sandbox.HideInheritedLimits(&u, l, process, t.State.Resized[process])
	costly := t.Cache.read(process, g, u)
	files := costly.files
	for _, sample := range []struct {
		*Metric
		value float64
		known bool
	}{
		{cpu, u.CPU.Seconds(), u.CPU >= 0},
		{throttled, u.Throttled.Seconds(), u.Throttled >= 0},
		{periods, float64(u.Periods), u.Periods >= 0},
		{throttledPeriods, float64(u.ThrottledPeriods), u.ThrottledPeriods >= 0},
		{memory, float64(u.Memory), u.Memory >= 0},
		{unreclaimable, float64(costly.unreclaimable), costly.unreclaimable >= 0},
		{memoryLimit, float64(u.MemoryLimit), u.MemoryLimit >= 0},
		{oomKills, float64(max(costly.oomKills, recordedKills)), costly.oomKills >= 0},
		{pids, float64(u.Pids), u.Pids >= 0},
		{pidsLimit, float64(u.PidsLimit), u.PidsLimit >= 0},
		{openFiles, float64(files.Open), files.Limit > 0},
		{openFilesLimit, float64(files.Limit), files.Limit > 0},
	} {
		if sample.known {
			t.Report(sample.Metric, sample.value, t.ID, process)
		}
	}
	return nil
}

// ReportDisk reports the sandbox's disk usage, unless the task has finished.
func (t *Task) ReportDisk(u sandbox.DiskUsage) {
	if t.Finished {
		return
	}
	t.Report(disk, float64(u.Bytes), t.ID)
	if u.Trimmable > 0 {
		t.Report(diskTrimmable, float64(u.Trimmable), t.ID)
	}
	if u.Limit > 0 {
		t.Report(diskLimit, float64(u.Limit), t.ID)
	}
}

// Agent describes the task's connection to its Mesos agent and its registration in ZooKeeper.
type Agent struct {
	Connected       bool
	Updates         int // status updates created; retries count once
	Unacknowledged  int
	Announced       bool          // the task is announced in ZooKeeper
	DisconnectedFor time.Duration // time since the last contact with ZooKeeper
}

// ReportAgent reports the values in a.
func (t *Task) ReportAgent(a Agent) {
	t.Report(agentConnected, boolValue(a.Connected), t.ID)
	t.Report(updates, float64(a.Updates), t.ID)
	t.Report(unacknowledged, float64(a.Unacknowledged), t.ID)
	if a.Announced {
		t.Report(announcerDisconnected, a.DisconnectedFor.Seconds(), t.ID)
	}
}
