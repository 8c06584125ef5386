package web

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/web"
)

const (
	sampleInterval   = 30 * time.Second // time between readings
	historyRetention = time.Hour        // how long readings are kept
)

// history holds the last hour of resource usage for tasks that have cgroups.
type history struct {
	mu    sync.Mutex
	tasks map[task.Dir]*series
}

// series is the usage history of one task.
type series struct {
	cpu      time.Duration // CPU counter at the last reading
	detail   detail        // for the next reading
	readings []reading     // oldest first
}

// reading is a task's resource usage at one point in time. Unknown values are negative. It is
// compact because there are up to 120 for each of thousands of tasks.
type reading struct {
	at       int64      // Unix time in seconds
	cpu      float32    // cores
	memory   float32    // bytes
	limit    float32    // memory limit in bytes
	pressure [3]float32 // percent of the last 10s in which some process stalled on CPU, memory, I/O
	detail
}

// detail is the part of a reading that is not read again while a task is idle. Unknown values are 0.
type detail struct {
	unreclaimable     float32 // bytes
	files, filesLimit float32 // of the process that is closest to its limit
}

// record adds a reading for each task and drops expired ones.
func (h *history) record(tasks []*cachedTask, now time.Time) error {
	next := make(map[task.Dir]*series)
	var errs []error
	for _, t := range tasks {
		h.mu.Lock()
		s := h.tasks[t.dir]
		h.mu.Unlock()
		group, usage, ok, err := readUsage(t)
		if err != nil {
			errs = append(errs, err)
		}
		if s == nil && !ok {
			continue
		}
		if s == nil {
			s = &series{cpu: -1, readings: make([]reading, 0, historyRetention/sampleInterval+2)}
		}
		if ok && (usage.CPU != s.cpu || usage.CPU < 0) {
			s.detail = readDetail(group)
		}
		h.mu.Lock()
		if ok {
			s.add(now, usage)
		}
		s.dropBefore(now.Add(-historyRetention))
		if len(s.readings) > 0 {
			next[t.dir] = s
		}
		h.mu.Unlock()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tasks = next
	return errors.Join(errs...)
}

// readUsage returns a task's cgroup and its usage. ok is false if the task has finished or has no
// cgroups.
func readUsage(t *cachedTask) (group cgroup.Group, u cgroup.Usage, ok bool, err error) {
	if t.State.IsTerminal() {
		return group, u, false, nil
	}
	g, found, err := sandbox.ReadCgroups(t.dir)
	if err != nil || !found || !g.Used() {
		return group, u, false, nil // the task page reports the error
	}
	group = cgroup.Open(g.Location).Task()
	u, err = group.BasicUsage()
	if errors.Is(err, fs.ErrNotExist) {
		return group, u, false, nil
	}
	return group, u, err == nil, err
}

func readDetail(g cgroup.Group) detail {
	files := g.OpenFiles()
	return detail{unreclaimable: float32(max(0, g.Unreclaimable())), files: float32(files.Open), filesLimit: float32(files.Limit)}
}

func (s *series) add(now time.Time, usage cgroup.Usage) {
	r := reading{at: now.Unix(), cpu: -1, memory: float32(usage.Memory), limit: float32(usage.MemoryLimit), detail: s.detail}
	r.pressure = [...]float32{float32(usage.PressureCPU.Some), float32(usage.PressureMemory.Some), float32(usage.PressureIO.Some)}
	if n := len(s.readings); n > 0 && s.cpu >= 0 && usage.CPU >= s.cpu {
		if elapsed := r.at - s.readings[n-1].at; elapsed > 0 {
			r.cpu = float32((usage.CPU - s.cpu).Seconds()) / float32(elapsed)
		}
	}
	s.cpu = usage.CPU
	s.readings = append(s.readings, r)
}

func (s *series) dropBefore(before time.Time) {
	s.readings = slices.DeleteFunc(s.readings, func(r reading) bool { return r.at < before.Unix() })
}

// readings returns a task's readings, oldest first.
func (h *history) readings(dir task.Dir) []reading {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s := h.tasks[dir]; s != nil {
		return append([]reading(nil), s.readings...)
	}
	return nil
}

// points returns one value from each reading, skipping unknown values.
func points(readings []reading, value func(reading) float32) (result []web.Point) {
	for _, r := range readings {
		if v := value(r); v >= 0 {
			result = append(result, web.Point{At: time.Unix(r.at, 0), Value: float64(v)})
		}
	}
	return result
}

// sparkline plots one value from each reading, skipping unknown values.
func sparkline(readings []reading, minTop float32, value func(reading) float32) string {
	values := make([]float32, 0, len(readings))
	for _, r := range readings {
		if v := value(r); v >= 0 {
			values = append(values, v)
		}
	}
	return web.Sparkline(values, minTop)
}

// format formats the CPU and memory usage. Unknown values are empty.
func (r reading) format() (cpu, memory string) {
	if r.cpu >= 0 {
		cpu = percent(100 * float64(r.cpu))
	}
	if r.memory >= 0 {
		memory = format.Size(int64(r.memory))
	}
	return cpu, memory
}

// charts plots a task's resource usage, with limit lines and marks for OOM kills.
func charts(readings []reading, now time.Time, cpuHard float64, marks []web.Mark) (result []web.Chart) {
	if len(readings) < 2 {
		return nil
	}
	from := time.Unix(readings[0].at, 0) // on a full-hour axis, the first minutes would be a few pixels wide
	add := func(name string, axis web.Axis, value func(reading) float32) {
		pts := points(readings, value)
		if len(pts) == 0 {
			return
		}
		label := axis.Format(pts[len(pts)-1].Value)
		if axis.Limit > 0 {
			label += " of " + axis.Format(axis.Limit)
		}
		peak := slices.MaxFunc(pts, func(a, b web.Point) int { return cmp.Compare(a.Value, b.Value) })
		result = append(result, web.NewChart(name, label+", peak "+axis.Format(peak.Value), from, now, pts, axis, marks))
	}
	size := func(bytes float64) string { return format.Size(int64(bytes)) }
	add("CPU", web.Axis{Limit: 100 * cpuHard, MinTop: 100, Format: percent}, func(r reading) float32 { return 100 * r.cpu })
	memoryLimit := max(0, float64(readings[len(readings)-1].limit))
	add("Memory", web.Axis{Limit: memoryLimit, MinTop: 16 << 20, Format: size}, func(r reading) float32 { return r.memory })
	add("Memory without cache", web.Axis{Limit: memoryLimit, MinTop: 16 << 20, Format: size}, func(r reading) float32 { return cmp.Or(r.unreclaimable, -1) })
	count := func(n float64) string { return fmt.Sprintf("%.0f", n) }
	filesLimit := float64(readings[len(readings)-1].filesLimit)
	add("Open files", web.Axis{Limit: filesLimit, MinTop: 16, Format: count}, func(r reading) float32 { return cmp.Or(r.files, -1) })
	for i, name := range pressureNames {
		add(name, web.Axis{MinTop: 100, Format: percent}, func(r reading) float32 { return r.pressure[i] })
	}
	return result
}

// pressureNames labels the values in reading.pressure.
var pressureNames = [...]string{"CPU pressure", "Memory pressure", "I/O pressure"}

func percent(n float64) string {
	if 0 < n && n < 10 {
		return fmt.Sprintf("%.1f%%", n)
	}
	return fmt.Sprintf("%.0f%%", n)
}
