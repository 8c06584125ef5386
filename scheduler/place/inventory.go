package place

import "slices"

// Inventory is what the Mesos master reports about the resources that the framework's roles can use. Unlike offers,
// it includes full agents, and a quota does not trim it.
type Inventory struct {
	Agents []Supply
	Quotas []Quota // one for each role; empty if some role has no limit
}

// Supply is the resources of one agent. What is offered to any framework counts as free.
type Supply struct {
	Agent
	Inactive bool // the master offers nothing of it

	Size  Resources // without what is reserved for other roles
	Ports []Range   // likewise

	Free      Resources // without the reservations of instances with storage
	FreePorts []Range   // likewise

	Reserved Resources // the part of Free that is reserved, and so counts toward a quota already
	QuotaUse Resources // the unreserved resources in use; only their release adds to what is left of a quota
}

// Quota is the Mesos quota of a role. A resource without a limit has the value in NoLimit.
type Quota struct {
	Role  string
	Limit Resources
	Left  Resources // negative if the role exceeds its limit
}

// NoLimit is more of each resource than any cluster has.
var NoLimit = Resources{CPU: 1 << 40, RAM: 1 << 60, Disk: 1 << 60, GPU: 1 << 30}

// Plus returns the sum of each resource.
func (r Resources) Plus(other Resources) Resources {
	return Resources{CPU: r.CPU + other.CPU, RAM: r.RAM + other.RAM, Disk: r.Disk + other.Disk, GPU: r.GPU + other.GPU}
}

// Minus returns the difference of each resource, which may be negative.
func (r Resources) Minus(other Resources) Resources {
	return Resources{CPU: r.CPU - other.CPU, RAM: r.RAM - other.RAM, Disk: r.Disk - other.Disk, GPU: r.GPU - other.GPU}
}

// Beyond returns what r has more than other.
func (r Resources) Beyond(other Resources) Resources {
	d := r.Minus(other)
	return Resources{CPU: max(d.CPU, 0), RAM: max(d.RAM, 0), Disk: max(d.Disk, 0), GPU: max(d.GPU, 0)}
}

// SubtractRanges returns the ports of ranges that are not in taken.
func SubtractRanges(ranges, taken []Range) []Range {
	for _, t := range taken {
		var rest []Range
		for _, r := range ranges {
			rest = append(rest, Range{r.First, min(r.Last, t.First-1)}, Range{max(r.First, t.Last+1), r.Last})
		}
		ranges = slices.DeleteFunc(rest, func(r Range) bool { return r.First > r.Last })
	}
	return ranges
}
