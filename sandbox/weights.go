package sandbox

import (
	"cmp"
	"math"
	"os"
	"runtime"
	"strings"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
)

// minTaskCPU is the lowest CPU weight of a task, in cores. On cgroup v2 the supervisor shares
// that weight, and must stay responsive on a saturated host.
const minTaskCPU = 0.1

// TaskWeights returns the weights with which a task competes with other tasks, given its current
// limits. The CPU weight is the task's cpu, at most the host's CPUs, lowered by a positive nice.
func TaskWeights(t *task.Task, limits task.Resources) cgroup.Weights {
	var w cgroup.Weights
	nice := max(0, t.NiceOf(task.Process{}))
	if limits.CPU > 0 || nice > 0 {
		cores := cmp.Or(limits.CPU, 1)
		if cores > 1 {
			cores = min(cores, float64(hostCPUs()))
		}
		w.CPU = max(cores*niceFactor(nice), minTaskCPU)
	}
	return w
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
