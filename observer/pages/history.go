package pages

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync"
	"time"

	"github.com/dewarhq/dewar/internal/cli/show"
	"github.com/dewarhq/dewar/internal/web"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

const (
	between = 30 * time.Second // two readings
	kept    = time.Hour        // how long they are kept
)

// history has what the tasks with control groups have used in the last hour.
type history struct {
	mu    sync.Mutex
	tasks map[task.Dir]*used
}

// used is what one task has used.
type used struct {
	cpu      time.Duration // counter of the last reading
	readings []reading     // the oldest first
}

// reading is what a task uses at one moment. Unknown values are negative. There are up to 120 for
// each of thousands of tasks, so it is small.
type reading struct {
	at       int64      // seconds since 1970
	cpu      float32    // cores
	memory   float32    // bytes
	limit    float32    // of memory
	pressure [3]float32 // per cent of the last 10 s in which some process waited for CPU, memory, disks
}

// read adds a reading of each task, and forgets old ones.
func (h *history) read(tasks []*known, now time.Time) error {
	next := make(map[task.Dir]*used)
	var errs []error
	for _, t := range tasks {
		h.mu.Lock()
		u := h.tasks[t.dir]
		h.mu.Unlock()
		usage, ok, err := usageOf(t)
		if err != nil {
			errs = append(errs, err)
		}
		if u == nil && !ok {
			continue
		}
		if u == nil {
			u = &used{cpu: -1, readings: make([]reading, 0, kept/between+2)}
		}
		h.mu.Lock()
		if ok {
			u.add(now, usage)
		}
		u.forget(now.Add(-kept))
		if len(u.readings) > 0 {
			next[t.dir] = u
		}
		h.mu.Unlock()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.tasks = next
	return errors.Join(errs...)
}

// usageOf returns what a task uses. ok is false if it has no control groups, or has ended.
func usageOf(t *known) (u cgroup.Usage, ok bool, err error) {
	if t.State.Over() {
		return u, false, nil
	}
	g, found, err := sandbox.ReadGroups(t.dir)
	if err != nil || !found || !g.Used() {
		return u, false, nil // a page of the task says what is wrong with the file
	}
	u, err = cgroup.Open(g.Place).Task().BasicUsage()
	if errors.Is(err, fs.ErrNotExist) {
		return u, false, nil
	}
	return u, err == nil, err
}

func (u *used) add(now time.Time, usage cgroup.Usage) {
	r := reading{at: now.Unix(), cpu: -1, memory: float32(usage.Memory), limit: float32(usage.MemoryLimit)}
	r.pressure = [...]float32{float32(usage.PressureCPU.Some), float32(usage.PressureMemory.Some), float32(usage.PressureIO.Some)}
	if n := len(u.readings); n > 0 && u.cpu >= 0 && usage.CPU >= u.cpu {
		if took := r.at - u.readings[n-1].at; took > 0 {
			r.cpu = float32((usage.CPU - u.cpu).Seconds()) / float32(took)
		}
	}
	u.cpu = usage.CPU
	u.readings = append(u.readings, r)
}

func (u *used) forget(before time.Time) {
	u.readings = slices.DeleteFunc(u.readings, func(r reading) bool { return r.at < before.Unix() })
}

// of returns the readings of a task, the oldest first.
func (h *history) of(dir task.Dir) []reading {
	h.mu.Lock()
	defer h.mu.Unlock()
	if u := h.tasks[dir]; u != nil {
		return append([]reading(nil), u.readings...)
	}
	return nil
}

// points returns one value of all readings that have it.
func points(all []reading, value func(reading) float32) (some []web.Point) {
	for _, r := range all {
		if v := value(r); v >= 0 {
			some = append(some, web.Point{At: time.Unix(r.at, 0), Value: float64(v)})
		}
	}
	return some
}

// sparkline draws one value of all readings that have it.
func sparkline(all []reading, value func(reading) float32) string {
	values := make([]float32, 0, len(all))
	for _, r := range all {
		if v := value(r); v >= 0 {
			values = append(values, v)
		}
	}
	return web.Sparkline(values)
}

// texts says what was read, in words. What is not known is empty.
func (r reading) texts() (cpu, memory string) {
	if r.cpu >= 0 {
		cpu = percent(100 * float64(r.cpu))
	}
	if r.memory >= 0 {
		memory = show.Size(int64(r.memory))
	}
	return cpu, memory
}

// charts draws what a task has used, with lines for its limits, and marks where it ran out of memory.
func charts(readings []reading, now time.Time, cpuHard float64, marks []web.Mark) (all []web.Chart) {
	if len(readings) < 2 {
		return nil
	}
	from := time.Unix(readings[0].at, 0) // in a whole hour the first minutes would be a few pixels
	add := func(name string, limit float64, text func(float64) string, value func(reading) float32) {
		some := points(readings, value)
		if len(some) == 0 {
			return
		}
		said := text(some[len(some)-1].Value)
		if limit > 0 {
			said += " of " + text(limit)
		}
		peak := slices.MaxFunc(some, func(a, b web.Point) int { return cmp.Compare(a.Value, b.Value) })
		all = append(all, web.NewChart(name, said+", peak "+text(peak.Value), from, now, some, limit, marks))
	}
	size := func(bytes float64) string { return show.Size(int64(bytes)) }
	add("CPU", 100*cpuHard, percent, func(r reading) float32 { return 100 * r.cpu })
	add("Memory", float64(readings[len(readings)-1].limit), size, func(r reading) float32 { return r.memory })
	for i, name := range pressures {
		add(name, 0, percent, func(r reading) float32 { return r.pressure[i] })
	}
	return all
}

// pressures are the names of the values in reading.pressure.
var pressures = [...]string{"CPU pressure", "Memory pressure", "I/O pressure"}

func percent(n float64) string {
	if 0 < n && n < 10 {
		return fmt.Sprintf("%.1f %%", n)
	}
	return fmt.Sprintf("%.0f %%", n)
}
