package sandbox

import (
	"cmp"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

// MinTaskCPU is the lowest CPU weight of a task, in cores. On cgroup v2 the supervisor shares
// that weight, and must stay responsive on a saturated host.
const MinTaskCPU = 0.1

// TaskWeights returns the weights with which a task competes with other tasks, given its current
// limits. The CPU weight is the task's cpu, at most the host's CPUs, lowered by a positive TaskNice.
func TaskWeights(t *task.Task, limits task.Resources) cgroup.Weights {
	var w cgroup.Weights
	if limits.IO != nil {
		w.IO = limits.IO.Weight
	}
	nice := max(0, TaskNice(t))
	if limits.CPU > 0 || nice > 0 {
		cores := cmp.Or(limits.CPU, 1)
		if cores > 1 {
			cores = min(cores, float64(hostCPUs()))
		}
		w.CPU = max(cores*niceFactor(nice), MinTaskCPU)
	}
	return w
}

// TaskNice returns the nice value of a task as a whole: its own or, if that is higher, the lowest
// among its processes other than finalizers. Otherwise the nice of a task's only process would
// have no effect.
func TaskNice(t *task.Task) int {
	own := t.NiceOf(task.Process{})
	var values []int
	for i := range t.Processes {
		if p := &t.Processes[i]; !p.Final {
			values = append(values, t.NiceOf(*p))
		}
	}
	if len(values) == 0 {
		return own
	}
	return max(own, slices.Min(values))
}

// CPURequest is what a running process has requested of its task's CPU time.
type CPURequest struct {
	CPU  float64 // cores; 0 if the process sets none
	Nice int
}

// minRemainder is the part of the processes' cpu that those without cpu get together, even if
// the task has less left.
const minRemainder = 0.1

// ProcessWeights divides a task's cpu among its running processes, and returns their CPU weights
// in cores. Those without cpu share equally what the others leave, or count as one core each if
// taskCPU is 0. Nice then scales each share.
//
// Only the ratios matter. Where the kernel's range allows, a process without cpu and with nice 0
// keeps the default weight, so that few weights change when a process starts or exits.
//
// The share of a task's only process thus has no effect.
func ProcessWeights(taskCPU float64, requests []CPURequest) []float64 {
	var assigned float64
	var others int
	for _, r := range requests {
		assigned += r.CPU
		if r.CPU == 0 {
			others++
		}
	}
	defaultShare := 1.0
	if taskCPU > 0 {
		defaultShare = max(taskCPU-assigned, assigned*minRemainder) / float64(max(1, others))
	}
	weights := make([]float64, len(requests))
	unit := defaultShare
	for i, r := range requests {
		weights[i] = cmp.Or(r.CPU, defaultShare) * niceFactor(r.Nice)
		unit = max(unit, weights[i]/cgroup.MaxCPUWeight)
	}
	for i := range weights {
		weights[i] /= unit
	}
	return weights
}

// niceFactor returns the factor by which the kernel scales the weight of a thread; see sched(7).
func niceFactor(nice int) float64 { return math.Pow(1.25, float64(-nice)) }

// hostCPUs returns the number of online CPUs. Unlike runtime.NumCPU, it does not depend on the
// affinity of this process, so all of Dewar's programs on a host agree.
func hostCPUs() int {
	text, err := os.ReadFile("/sys/devices/system/cpu/online")
	if err != nil {
		return runtime.NumCPU()
	}
	cpus, err := task.ParseCPUSet(strings.TrimSpace(string(text)))
	if err != nil {
		return runtime.NumCPU()
	}
	return len(cpus)
}
