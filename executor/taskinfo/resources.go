package taskinfo

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/task"
)

// minRAM is the minimum memory of a Mesos container, however little was requested.
const minRAM = 32 << 20

// resources converts the task's resources and limits. The executor's own resources are not
// included. cpus is a weight, and a quota only if it appears in the limits; mem is a limit,
// unless the limits override it.
func (r *reader) resources() task.Resources {
	sum := sumScalars(r.info.Resources)
	requested := task.Resources{
		CPU: finite(sum["cpus"]), RAM: megabytes(sum["mem"]), Disk: megabytes(sum["disk"]),
		GPU: int(min(finite(sum["gpus"]), 1<<16)),
	}
	if limit, set := r.info.Limits["cpus"]; set && finite(limit.Value) > 0 {
		requested.CPUHard = max(limit.Value, requested.CPU, 0.01)
	}
	if limit, set := r.info.Limits["mem"]; set {
		requested.RAM = megabytes(limit.Value)
	}
	if requested.RAM > 0 {
		requested.RAM = max(requested.RAM, minRAM)
	}
	return requested
}

// allocatedDisk returns the sandbox disk of the container, which holds the task and its executor.
// It is 0 if the task has no disk of its own.
func allocatedDisk(info *mesos.TaskInfo) task.Size {
	disk := sumScalars(info.Resources)["disk"]
	if disk == 0 {
		return 0
	}
	return megabytes(disk + sumScalars(info.GetExecutor().GetResources())["disk"])
}

// sumScalars adds up resources by name. A volume does not count toward the sandbox's disk.
func sumScalars(resources []mesos.Resource) map[string]float64 {
	sum := map[string]float64{}
	for _, res := range resources {
		if v := res.GetScalar().GetValue(); res.Disk == nil && v > 0 {
			sum[res.Name] += v
		}
	}
	return sum
}

// applyLimits merges requested into the task's own limits, which take precedence. Those cannot
// exceed the container's total, because the agent kills a container that runs out of memory.
func applyLimits(t *task.Task, requested task.Resources) {
	if own := t.Resources; own != nil {
		requested = requested.With(*own)
	}
	if requested != (task.Resources{}) {
		t.Resources = &requested
	}
}

// finite returns 0 for infinity, which in Mesos means that there is no limit.
func finite(v float64) float64 {
	if !(v > 0) || math.IsInf(v, 0) {
		return 0
	}
	return v
}

func megabytes(v float64) task.Size {
	if v = finite(v); v >= 1<<40 {
		return 0
	}
	return task.Size(v * (1 << 20))
}

// portPool holds the ports that the agent allocated to the task, in ascending order.
type portPool struct {
	ranges []mesos.Value_Range
	taken  map[int]bool
}

func (r *reader) newPortPool() *portPool {
	p := &portPool{taken: map[int]bool{}}
	for _, res := range r.info.Resources {
		if res.Name == "ports" {
			p.ranges = append(p.ranges, res.GetRanges().GetRange()...)
		}
	}
	slices.SortFunc(p.ranges, func(a, b mesos.Value_Range) int { return cmp.Compare(a.Begin, b.Begin) })
	return p
}

// next allocates the first free port, or returns 0 if none is left.
func (p *portPool) next() int {
	const maxPort = 65535
	for _, span := range p.ranges {
		for n := max(span.Begin, 1); n <= min(span.End, maxPort); n++ {
			if !p.taken[int(n)] {
				p.taken[int(n)] = true
				return int(n)
			}
		}
	}
	return 0
}

// discoveryPorts returns the named ports in the TaskInfo's discovery information.
func (r *reader) discoveryPorts() (map[string]int, error) {
	var named map[string]int
	for _, p := range r.info.GetDiscovery().GetPorts().GetPorts() {
		if p.GetName() == "" {
			continue
		}
		if p.Number < 1 || p.Number > 65535 {
			return nil, fmt.Errorf("discovery port %s has invalid number %d: expected 1 to 65535", task.Quote(p.GetName()), p.Number)
		}
		if named == nil {
			named = map[string]int{}
		}
		named[p.GetName()] = int(p.Number)
	}
	return named, nil
}

// bindPorts returns a number for each port that the task requires: from the assignment, else
// from discovery, else from the port map, else the next free port that the agent allocated.
func (r *reader) bindPorts(announce *task.Announce, assigned map[string]int, requested []string) (map[string]int, error) {
	given, err := r.discoveryPorts()
	if err != nil {
		return nil, err
	}
	if given == nil {
		given = map[string]int{}
	}
	maps.Copy(given, assigned)
	pool := r.newPortPool()
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if n := given[name]; n < 0 || n > 65535 {
			return nil, fmt.Errorf("port %s has invalid number %d: expected 1 to 65535", task.Quote(name), n)
		}
	}
	for _, number := range announce.Ports(given) {
		pool.taken[number] = true
	}
	bound, err := announce.BindPorts(given, slices.AppendSeq(slices.Clip(requested), maps.Keys(given)), pool.allocate)
	if len(bound) == 0 {
		return nil, err
	}
	return bound, nil
}

// allocate assigns the next free ports to names.
func (p *portPool) allocate(names []string) (map[string]int, error) {
	ports := make(map[string]int, len(names))
	for _, name := range names {
		ports[name] = p.next()
		if ports[name] == 0 {
			return nil, fmt.Errorf("no allocated port is left for port %s; add ports to the task's resources, or assign a number under ports in data", task.Quote(name))
		}
	}
	return ports, nil
}
