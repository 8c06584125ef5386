package task

import "cmp"

// Resources are the limits of a task, or of one process within those of the task. Sizes are in
// bytes. Zero means no limit, with two exceptions: a task always has a process limit
// (Task.Limits), and with RAM set there is no swap unless Swap is set. GPU is only recorded.
//
// All limits except Disk and GPU require cgroups. If the kernel rejects a requested limit, the
// start fails.
type Resources struct {
	CPU     float64 `json:"cpu,omitempty"`      // cores; a weight: when CPU time is short, it is shared in this proportion
	CPUHard float64 `json:"cpu_hard,omitempty"` // cores; a quota that also applies when the host is idle
	RAM     Size    `json:"ram,omitempty"`      // the kernel kills above this limit
	RAMSoft Size    `json:"ram_soft,omitempty"` // above this limit the kernel throttles and reclaims; less than RAM
	Swap    Size    `json:"swap,omitempty"`     // in addition to RAM, which must be set
	Pids    int     `json:"pids,omitempty"`     // processes and threads at the same time
	IO      *IO     `json:"io,omitempty"`
	CPUSet  string  `json:"cpuset,omitempty" secret:"no"` // the CPUs it may run on, as the kernel writes them: "0-3,7" (ParseCPUSet)
	Disk    Size    `json:"disk,omitempty"`               // for the sandbox and the logs in it; see DiskAction
	GPU     int     `json:"gpu,omitempty"`
}

// IO limits the traffic with block devices. Read and Write are bytes per second on the
// device that holds the sandbox.
type IO struct {
	Weight int  `json:"weight,omitempty"` // 1 to 10000; the kernel's default is 100
	Read   Size `json:"read,omitempty"`
	Write  Size `json:"write,omitempty"`
}

// DefaultPids is the limit of processes and threads of a task that does not set one.
const DefaultPids = 4096

// HardAsCPU stands for "cpu_hard: true" until FillIn replaces it by CPU.
const HardAsCPU = -1

// Limits returns the task's resources with defaults. IO is not copied.
func (t Task) Limits() Resources {
	var r Resources
	if t.Resources != nil {
		r = *t.Resources
	}
	if r.Pids == 0 {
		r.Pids = DefaultPids
	}
	return r
}

// Limits returns what the process may use of the task's limits. A zero is no separate
// limit, also for Pids; a zero Swap with a RAM of the process means no swap. IO is not
// copied.
func (p Process) Limits() Resources {
	if p.Resources == nil {
		return Resources{}
	}
	return *p.Resources
}

// With returns r, overridden by the limits that are set in other.
func (r Resources) With(other Resources) Resources {
	r.CPU = cmp.Or(other.CPU, r.CPU)
	r.CPUHard = cmp.Or(other.CPUHard, r.CPUHard)
	r.RAM = cmp.Or(other.RAM, r.RAM)
	r.RAMSoft = cmp.Or(other.RAMSoft, r.RAMSoft)
	r.Swap = cmp.Or(other.Swap, r.Swap)
	r.Pids = cmp.Or(other.Pids, r.Pids)
	r.CPUSet = cmp.Or(other.CPUSet, r.CPUSet)
	r.Disk = cmp.Or(other.Disk, r.Disk)
	r.GPU = cmp.Or(other.GPU, r.GPU)
	switch {
	case r.IO == nil:
		r.IO = other.IO
	case other.IO != nil:
		r.IO = &IO{
			Weight: cmp.Or(other.IO.Weight, r.IO.Weight),
			Read:   cmp.Or(other.IO.Read, r.IO.Read),
			Write:  cmp.Or(other.IO.Write, r.IO.Write),
		}
	}
	return r
}

func (r *Resources) fillIn() {
	if r != nil && r.CPUHard == HardAsCPU && r.CPU > 0 {
		r.CPUHard = r.CPU
	}
}

// OOM specifies what is killed when a memory limit is exceeded.
type OOM string

const (
	OOMProcess OOM = "process" // only the process that the kernel picks; its run has failed
	OOMGroup   OOM = "group"   // all processes of the task; each run's failure policy then applies
	OOMTask    OOM = "task"    // all processes of the task, and the task becomes FAILED
)

// DiskAction specifies what happens when the task exceeds its disk limit.
type DiskAction string

const (
	DiskFail DiskAction = "fail" // the task becomes FAILED
	DiskWarn DiskAction = "warn" // a warning is recorded, and the task keeps running
)
