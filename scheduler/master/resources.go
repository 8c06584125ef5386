package master

import (
	"fmt"
	"math"
	"slices"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// resourcePool is a set of resources as they were offered. Resources taken from it keep their
// other properties, such as their role and reservation.
type resourcePool []mesos.Resource

// isPlain reports whether a resource is neither revocable, nor shared, nor a disk or volume
// with an identity.
func isPlain(r *mesos.Resource) bool {
	return r.Revocable == nil && r.Shared == nil && (r.Disk == nil || r.Disk.Source == nil && r.Disk.Persistence == nil && r.Disk.Volume == nil)
}

func isReserved(r *mesos.Resource) bool {
	return len(r.Reservations) > 0 || r.Reservation != nil || r.Role != nil && *r.Role != "*"
}

func (p resourcePool) sum(name string) (sum float64) {
	for i := range p {
		if r := &p[i]; r.Name == name && r.Scalar != nil && isPlain(r) {
			sum += r.Scalar.Value
		}
	}
	return math.Round(sum*1000) / 1000
}

func (p resourcePool) ports() (ranges mesos.Ranges) {
	for i := range p {
		if r := &p[i]; r.Name == "ports" && r.Ranges != nil && isPlain(r) {
			ranges = append(ranges, r.Ranges.Range...)
		}
	}
	return ranges.Sort().Squash()
}

// portRanges converts the ports for package place.
func (p resourcePool) portRanges() (ranges []place.Range) {
	for _, r := range p.ports() {
		ranges = append(ranges, place.Range{First: int(r.Begin), Last: int(r.End)})
	}
	return ranges
}

// allocate removes and returns the resources for a task. It modifies p even if it fails, but never
// a clone of p.
func (p *resourcePool) allocate(need place.Resources, ports []int) (out []mesos.Resource, err error) {
	mega := func(s task.Size) float64 { return float64(s) / (1 << 20) }
	for _, n := range []struct {
		name   string
		amount float64
	}{
		{"cpus", need.CPU}, {"mem", mega(need.RAM)}, {"disk", mega(need.Disk)}, {"gpus", float64(need.GPU)},
	} {
		got, missing := p.allocateScalar(n.name, n.amount)
		if missing > 0 {
			return nil, fmt.Errorf("not enough %s: %v needed, %v missing", n.name, n.amount, missing)
		}
		out = append(out, got...)
	}
	slices.Sort(ports)
	for _, port := range ports {
		got, ok := p.allocatePort(uint64(port))
		if !ok {
			return nil, fmt.Errorf("port %d was not offered", port)
		}
		out = mergePort(out, got)
	}
	return out, nil
}

// allocateScalar counts in thousandths, as Mesos does, and takes reserved resources first.
func (p *resourcePool) allocateScalar(name string, amount float64) (out []mesos.Resource, missing float64) {
	left := int64(math.Round(amount * 1000))
	for _, wantReserved := range []bool{true, false} {
		for i := range *p {
			r := &(*p)[i]
			if left == 0 || r.Name != name || r.Scalar == nil || !isPlain(r) || isReserved(r) != wantReserved {
				continue
			}
			available := int64(math.Round(r.Scalar.Value * 1000))
			take := min(available, left)
			if take == 0 {
				continue
			}
			part := *r
			part.Scalar = &mesos.Value_Scalar{Value: float64(take) / 1000}
			r.Scalar = &mesos.Value_Scalar{Value: float64(available-take) / 1000}
			out = append(out, part)
			left -= take
		}
	}
	return out, float64(left) / 1000
}

func (p *resourcePool) allocatePort(port uint64) (mesos.Resource, bool) {
	single := mesos.Value_Range{Begin: port, End: port}
	for i := range *p {
		r := &(*p)[i]
		if r.Name != "ports" || r.Ranges == nil || !isPlain(r) {
			continue
		}
		if available := mesos.Ranges(r.Ranges.Range); slices.ContainsFunc(available, func(h mesos.Value_Range) bool { return h.Begin <= port && port <= h.End }) {
			part := *r
			part.Ranges = &mesos.Value_Ranges{Range: []mesos.Value_Range{single}}
			r.Ranges = &mesos.Value_Ranges{Range: available.Clone().Remove(single)}
			return part, true
		}
	}
	return mesos.Resource{}, false
}

// mergePort adds a port to the resource with the same properties, or appends it.
func mergePort(resources []mesos.Resource, port mesos.Resource) []mesos.Resource {
	for i := range resources {
		r := resources[i]
		r.Ranges = port.Ranges
		if resources[i].Ranges != nil && r.Equal(port) {
			both := append(mesos.Ranges(resources[i].Ranges.Range).Clone(), port.Ranges.Range...)
			resources[i].Ranges = &mesos.Value_Ranges{Range: both.Sort().Squash()}
			return resources
		}
	}
	return append(resources, port)
}
