package usage

import (
	"errors"
	"io/fs"
	"time"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/taskdir"
)

// Source identifies how a sample was taken.
type Source string

const (
	SourceCgroups   Source = "groups"    // cgroup counters
	SourceProcesses Source = "processes" // sums over live processes
)

// Sample is a task's resource usage at one point in time.
type Sample struct {
	At        time.Time
	Source    Source
	Task      Reading
	Processes []Process // in task file order; processes without values are omitted
	Disk      *Disk
}

// Process is the part of a sample for one process of the task.
type Process struct {
	Name string
	Reading
}

// Reading holds the gauges and counters of a cgroup or a set of processes. A value of -1 means
// unknown or, for a limit, unlimited.
type Reading struct {
	cgroup.Usage
	Files      proc.OpenFiles             // of the process that is closest to its limit
	perProcess map[processID]cgroup.Usage // for SourceProcesses: the counters of each process
}

// processID identifies a process even if its PID is reused.
type processID struct {
	pid   int
	start uint64
}

// Disk is a measurement of the sandbox's disk usage.
type Disk struct {
	Used  int64     `json:"used"`
	Limit int64     `json:"allowed,omitempty"`
	At    time.Time `json:"at"`
}

// Read samples a task once.
func Read(v *taskdir.View) (Sample, error) { return NewReader().Read(v) }

// Reader samples several tasks once. For those without cgroups, it lists the host's processes only at the
// first need.
type Reader struct{ loadTable tableLoader }

// NewReader returns a Reader that has read nothing yet.
func NewReader() Reader { return Reader{newTableLoader()} }

// Read samples a task.
func (r Reader) Read(v *taskdir.View) (Sample, error) {
	s, err := read(v, r.loadTable, readCgroupsOnce)
	s.countOpenFiles(v, nil)
	return s, err
}

// countOpenFiles sets Files. Processes that have not run since prev, which may be nil, are not
// inspected again.
func (s *Sample) countOpenFiles(v *taskdir.View, prev *Sample) {
	for i := range s.Processes {
		p := &s.Processes[i]
		switch earlier := prev.reading(p.Name); {
		case s.Source == SourceProcesses:
			for id := range p.perProcess {
				p.Files = p.Files.Fuller(proc.ReadOpenFiles(id.pid))
			}
		case p.CPU > 0 && p.CPU == earlier.CPU:
			p.Files = earlier.Files
		default:
			p.Files = cgroup.Open(v.Cgroups.Location).Process(p.Name).OpenFiles()
		}
		s.Task.Files = s.Task.Files.Fuller(p.Files)
	}
}

// reading returns the reading of a process, or the zero value if s is nil or has none.
func (s *Sample) reading(process string) Reading {
	if s != nil {
		for i := range s.Processes {
			if s.Processes[i].Name == process {
				return s.Processes[i].Reading
			}
		}
	}
	return Reading{}
}

// read samples a task, omitting cgroups and processes that no longer exist. It returns an error
// only if nothing could be read.
func read(v *taskdir.View, loadTable tableLoader, fromCgroups func(*Sample, *taskdir.View, *cgroup.Tree) error) (Sample, error) {
	s := Sample{At: time.Now(), Source: SourceCgroups}
	if d := v.Disk; d != nil {
		s.Disk = &Disk{Used: d.Bytes, Limit: d.Limit, At: d.Finished}
	}
	if g := v.Cgroups; g != nil && g.Used() && !v.Rebooted {
		return s, fromCgroups(&s, v, cgroup.Open(g.Location))
	}
	s.Source = SourceProcesses
	return s, s.fromProcesses(v, loadTable)
}

func readCgroupsOnce(s *Sample, v *taskdir.View, tree *cgroup.Tree) error {
	return s.fromCgroups(v, tree.Task().Usage, func(name string) (cgroup.Usage, error) { return tree.Process(name).Usage() })
}

func (s *Sample) fromCgroups(v *taskdir.View, readTask func() (cgroup.Usage, error), readProcess func(process string) (cgroup.Usage, error)) (err error) {
	s.Task.Usage, err = readTask()
	if err != nil {
		return err
	}
	for i := range v.State.Processes {
		name := v.State.Processes[i].Name
		u, err := readProcess(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		sandbox.HideInheritedLimits(&u, v.Launch, name, v.State.Resized[name])
		s.Processes = append(s.Processes, Process{name, Reading{Usage: u}})
	}
	return nil
}

// mainProcesses returns the main process of each live run, keyed by process name.
func mainProcesses(v *taskdir.View) map[string]processID {
	mains := map[string]processID{}
	for i := range v.State.Processes {
		p := &v.State.Processes[i]
		if last := p.Last(); last != nil && last.State == machine.Running && last.Pid > 0 {
			mains[p.Name] = processID{v.MainPID(last), uint64(last.Start)}
		}
	}
	return mains
}
