package place

import (
	"slices"
)

// mergeRanges sorts ranges and merges adjacent or overlapping ones. It reuses the slice.
func mergeRanges(ranges []Range) []Range {
	slices.SortFunc(ranges, func(a, b Range) int { return a.First - b.First })
	joined := ranges[:0]
	for _, r := range ranges {
		switch last := len(joined) - 1; {
		case r.First > r.Last:
		case last >= 0 && r.First <= joined[last].Last+1:
			joined[last].Last = max(joined[last].Last, r.Last)
		default:
			joined = append(joined, r)
		}
	}
	return joined
}

func countPorts(ranges []Range) int {
	n := 0
	for _, r := range ranges {
		n += r.Last - r.First + 1
	}
	return n
}

// firstDynamicPort is where the default port range of a Mesos agent starts. Lower ports are
// allocated by name only if an agent has too few others, so that they stay free as fixed ports.
const firstDynamicPort = 31000

func countPortsBelow(ranges []Range, limit int) int {
	n := 0
	for _, r := range ranges {
		n += max(0, min(r.Last+1, limit)-r.First)
	}
	return n
}

// allocatePorts assigns a port to each name, starting with the port at index from in all
// ranges together, and returns the remaining ranges. There must be enough ports.
func allocatePorts(ranges []Range, names []string, from int) (map[string]int, []Range) {
	ports := make(map[string]int, len(names))
	left := make([]Range, 0, len(ranges)+1)
	for _, r := range ranges {
		size := r.Last - r.First + 1
		if from >= size || len(names) == 0 {
			left = append(left, r)
			from = from - size
			continue
		}
		from = max(from, 0)
		if from > 0 {
			left = append(left, Range{r.First, r.First + from - 1})
		}
		n := min(len(names), size-from)
		for i, name := range names[:n] {
			ports[name] = r.First + from + i
		}
		names = names[n:]
		if from+n < size {
			left = append(left, Range{r.First + from + n, r.Last})
		}
		from = 0
	}
	return ports, left
}
