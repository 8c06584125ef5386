package sandbox

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

// Cgroups is the content of the groups file in a task directory: the location of the task's
// cgroups, or the reason it has none. It is written before any cgroup is created.
type Cgroups struct {
	Location  cgroup.Location    `json:"place"`
	Reason    string             `json:"why,omitempty"`       // reason there are no cgroups, as a clause
	Unapplied []cgroup.Unapplied `json:"unapplied,omitempty"` // settings that do not take effect on this host

	// VisibleLimits is set if each process's cgroup repeats the task's ram and cpu_hard. It is decided
	// before the first run, so that neither an upgrade nor a setting changes the heaps of a task.
	VisibleLimits bool `json:"visible_limits,omitempty"`
}

// NotApplied describes the requested settings that do not take effect. c may be nil.
func (c *Cgroups) NotApplied() (settings []string) {
	if c == nil {
		return nil
	}
	for _, u := range c.Unapplied {
		if !u.Default {
			settings = append(settings, u.String())
		}
	}
	return settings
}

// maxStateFileSize is the maximum size of the groups and disk files.
const maxStateFileSize = 1 << 20

// Used reports whether the task has cgroups.
func (c *Cgroups) Used() bool { return c.Location.Mode != "" && c.Location.Mode != cgroup.None }

// ReadCgroups reads the groups file; found is false if it does not exist. If another user owns
// the directory, the file may name only cgroups owned by that user.
func ReadCgroups(dir task.Dir) (g Cgroups, found bool, err error) {
	content, owner, err := safefile.Read(string(dir), dir.Cgroups(), maxStateFileSize)
	if errors.Is(err, fs.ErrNotExist) {
		return g, false, nil
	}
	if err != nil {
		return g, false, fmt.Errorf("read the task's cgroup locations: %w", err)
	}
	if err := json.Unmarshal(content, &g); err != nil {
		return g, false, fmt.Errorf("read the task's cgroup locations: %s: %w", dir.Cgroups(), err)
	}
	if owner != os.Geteuid() {
		err = g.Location.BelongsTo(owner)
	}
	if err != nil {
		return Cgroups{}, false, fmt.Errorf("read the task's cgroup locations: %s: %w", dir.Cgroups(), err)
	}
	return g, true, nil
}

// Write replaces the file atomically.
func (c *Cgroups) Write(dir task.Dir) error {
	content, err := json.Marshal(c)
	if err != nil {
		return fmt.Errorf("write the task's cgroup locations: %w", err)
	}
	if err := safefile.Replace(dir.Cgroups(), append(content, '\n'), 0o640, safefile.NoSync); err != nil {
		return fmt.Errorf("write the task's cgroup locations: %w", err)
	}
	return nil
}

// HideInheritedLimits removes the limits from a process's usage that only repeat the task's, so that
// each limit is reported once. resized is what "dewar resize" has set for the process. l may be nil.
func HideInheritedLimits(u *cgroup.Usage, l *task.Launch, process string, resized task.Resources) {
	if l == nil {
		return
	}
	for i := range l.Task.Processes {
		p := &l.Task.Processes[i]
		if p.Name != process {
			continue
		}
		own := p.Limits().With(resized)
		if own.RAM == 0 {
			u.MemoryLimit = -1
		}
		if own.CPUHard == 0 && u.Periods > 0 {
			u.Periods = 0
			u.ThrottledPeriods = 0
			u.Throttled = 0
		}
	}
}

// Limits converts the resources of a task or process to cgroup limits. Limits that are not set
// in requested are marked as defaults.
func Limits(r task.Resources, requested task.Resources, dir task.Dir) cgroup.Limits {
	swap := int64(r.Swap)
	l := cgroup.Limits{
		CPU: r.CPU, CPUHard: r.CPUHard, RAM: int64(r.RAM), RAMSoft: int64(r.RAMSoft), Pids: int64(r.Pids), CPUSet: r.CPUSet,
		Defaults: map[cgroup.Resource]bool{},
	}
	if r.RAM > 0 {
		l.Swap = &swap
		l.Defaults[cgroup.Swap] = requested.Swap == 0
	}
	if requested.Pids == 0 {
		l.Defaults[cgroup.Pids] = true
	}
	if io := r.IO; io != nil {
		l.IOWeight, l.IORead, l.IOWrite, l.IOPath = io.Weight, int64(io.Read), int64(io.Write), dir.Sandbox()
	}
	return l
}
