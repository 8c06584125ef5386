package metrics

import (
	"errors"
	"path/filepath"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/supervisor/metrics"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// host gathers the metrics of all tasks on a host.
type host struct {
	locations taskdir.Locations
	now       func() time.Time

	meter disk.VolumeMeter

	mu     sync.Mutex
	lister taskdir.Lister
	tasks  map[task.Dir]*scrapedTask // the tasks of the last scrape
}

// scrapedTask is what a scrape keeps of a task for the next one.
type scrapedTask struct {
	reader  taskdir.Rereader
	state   machine.TaskState
	count   int // number of samples
	settled bool
	final   bool          // samples cannot change
	stamp   taskdir.Stamp // if not zero, the task is settled and samples belongs to this stamp
	samples []sample
	volumes []volume
	usage   metrics.UsageCache
}

// NewHost returns a gatherer for all tasks in locations.
func NewHost(locations taskdir.Locations) prometheus.Gatherer {
	return &host{locations: locations, now: time.Now}
}

// Gather implements prometheus.Gatherer.
func (h *host) Gather() ([]*dto.MetricFamily, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	dirs, err := h.lister.Dirs(h.locations, h.now())
	if err != nil {
		return nil, err
	}
	count := map[machine.TaskState]int{ // also report states with no tasks
		machine.Active: 0, machine.StateCleaning: 0, machine.StateFinalizing: 0,
		machine.Success: 0, machine.Failed: 0, machine.Killed: 0, machine.Lost: 0,
	}
	var families familySet
	var errs []error
	var volumes []volume
	tasks := make(map[task.Dir]*scrapedTask, len(dirs))
	for _, dir := range dirs {
		t := h.tasks[dir]
		if t == nil {
			t = &scrapedTask{usage: metrics.UsageCache{}, settled: true} // it may be settled, so the stamp is needed
		}
		samples, err := t.read(dir, h.now())
		if err != nil {
			continue // removed since it was listed
		}
		tasks[dir] = t
		volumes = append(volumes, t.volumes...)
		for _, s := range samples {
			if err := families.add(s); err != nil {
				errs = append(errs, err)
			}
		}
		if t.state != "" {
			count[t.state]++
		}
	}
	h.tasks = tasks
	for _, s := range h.measureVolumes(volumes) {
		errs = append(errs, families.add(s))
	}
	for state, n := range count {
		errs = append(errs, families.add(sample{metrics.Tasks, float64(n), []string{string(state)}}))
	}
	sorted, err := families.sorted()
	return sorted, errors.Join(append(errs, err)...)
}

// read returns the task's current samples. It fails only if the task has been removed.
func (t *scrapedTask) read(dir task.Dir, now time.Time) ([]sample, error) {
	if t.final {
		return t.samples, nil
	}
	var stamp taskdir.Stamp
	if t.settled {
		stamp = taskdir.ReadStamp(dir, now)
	}
	if stamp != 0 && stamp == t.stamp {
		return t.samples, nil
	}
	v, err := t.reader.Read(taskdir.TaskRef{ID: filepath.Base(string(dir)), Dir: dir})
	if err != nil {
		return nil, err
	}
	samples := make([]sample, 0, t.count)
	report := func(m *metrics.Metric, value float64, labels ...string) {
		samples = append(samples, sample{m, value, labels})
	}
	if v.Metrics(report, t.usage) != nil { // other tasks are not affected
		report(metrics.Trouble, 1, v.Label(), "uncounted")
	}
	reportLaunchTime(v, report)
	t.state, t.settled, t.count = v.State.State, v.Settled(), len(samples)
	t.stamp, t.samples = 0, nil
	t.final = v.Final()
	t.volumes = volumesOf(v)
	if t.settled {
		t.stamp, t.samples = stamp, samples
	}
	return samples, nil
}

// reportLaunchTime reports the time by which commands find the latest task of a name, except on Mesos.
func reportLaunchTime(v *taskdir.View, report metrics.Report) {
	if v.Launch == nil || v.Container != nil {
		return
	}
	kind := "batch"
	if v.Launch.Service {
		kind = "service"
	}
	if at := taskdir.LaunchTime(v.Dir); !at.IsZero() {
		report(metrics.LaunchTime, float64(at.UnixMicro())/1e6, v.Label(), v.Launch.Task.Name, kind)
	}
}
