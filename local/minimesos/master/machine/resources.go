package machine

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
)

// resourceSet is a quantity of each resource, in insertion order. Resources are distinct if their
// names, reservations or volumes differ. A resourceSet is immutable.
type resourceSet []quantity

// quantity is the amount of one resource: a scalar, in thousandths as in Mesos, or
// ranges, which are sorted and merged.
type quantity struct {
	name   string
	milli  int64
	ranges mesos.Ranges

	reservation *reservation             // nil if it is unreserved
	volume      *mesos.Resource_DiskInfo // nil unless it is a persistent volume, which cannot be divided
}

func newResourceSet(resources []mesos.Resource) resourceSet {
	var a resourceSet
	for _, r := range resources {
		q := quantity{name: r.Name, reservation: reservationOf(&r)}
		if r.Disk.GetPersistence() != nil {
			q.volume = r.Disk
		}
		switch {
		case r.Scalar != nil:
			q.milli = int64(math.Round(r.Scalar.Value * 1000))
		case r.Ranges != nil:
			q.ranges = mesos.Ranges(r.Ranges.Range).Clone().Sort().Squash()
		}
		a = a.plus(resourceSet{q})
	}
	return a
}

func (q quantity) isEmpty() bool      { return q.milli == 0 && len(q.ranges) == 0 }
func (q quantity) isReserved() bool   { return q.reservation != nil }
func (q quantity) isUnreserved() bool { return q.reservation == nil }
func (q quantity) volumeID() string   { return q.volume.GetPersistence().GetID() }

// sameKind reports whether two quantities are of the same resource. Like Mesos, it ignores the
// container path of a volume.
func (q quantity) sameKind(other quantity) bool {
	return q.name == other.name && q.reservation.equal(other.reservation) && q.volumeID() == other.volumeID()
}

func (a resourceSet) plus(b resourceSet) resourceSet {
	sum := append(make(resourceSet, 0, len(a)+len(b)), a...)
	for _, q := range b {
		if i := slices.IndexFunc(sum, q.sameKind); i >= 0 {
			sum[i].milli += q.milli
			sum[i].ranges = append(sum[i].ranges.Clone(), q.ranges...).Sort().Squash()
		} else {
			sum = append(sum, q)
		}
	}
	return sum
}

// minus subtracts b. No resource becomes negative.
func (a resourceSet) minus(b resourceSet) resourceSet {
	rest := append(make(resourceSet, 0, len(a)), a...)
	from := 0 // large sets are mostly in the same order, so try after the previous match first
	for _, q := range b {
		i := slices.IndexFunc(rest[from:], q.sameKind)
		if i >= 0 {
			i += from
		} else if i = slices.IndexFunc(rest[:from], q.sameKind); i < 0 {
			continue
		}
		from = i
		rest[i].milli = max(0, rest[i].milli-q.milli)
		for _, r := range q.ranges {
			rest[i].ranges = rest[i].ranges.Remove(r)
		}
	}
	return slices.DeleteFunc(rest, func(q quantity) bool { return q.isReserved() && q.isEmpty() })
}

// contains reports whether a contains all of b.
func (a resourceSet) contains(b resourceSet) bool {
	for _, q := range b {
		i := slices.IndexFunc(a, q.sameKind)
		if i < 0 {
			if !q.isEmpty() {
				return false
			}
			continue
		}
		rest := a[i].ranges
		for _, r := range q.ranges {
			rest = rest.Remove(r)
		}
		if a[i].milli < q.milli || q.volume != nil && a[i].milli != q.milli || rest.Size()+q.ranges.Size() != a[i].ranges.Size() {
			return false
		}
	}
	return true
}

// overlaps reports whether the ranges of a and b have a common value, such as a port.
func (a resourceSet) overlaps(b resourceSet) bool {
	return slices.ContainsFunc(b, func(q quantity) bool {
		i := slices.IndexFunc(a, q.sameKind)
		if i < 0 {
			return false
		}
		rest := a[i].ranges
		for _, r := range q.ranges {
			rest = rest.Remove(r)
		}
		return rest.Size() < a[i].ranges.Size()
	})
}

// filter returns the resources for which keep is true.
func (a resourceSet) filter(keep func(quantity) bool) resourceSet {
	if !slices.ContainsFunc(a, func(q quantity) bool { return !keep(q) }) {
		return a
	}
	return slices.DeleteFunc(slices.Clone(a), func(q quantity) bool { return !keep(q) })
}

// allocatable implements Mesos' min_allocatable_resources: an agent with less CPU and less
// memory than the minimum is not offered until more is free.
func (a resourceSet) allocatable() bool {
	return a.milli("cpus") >= 10 || a.milli("mem") >= 32_000
}

// milli returns the total of a scalar, whatever its reservations.
func (a resourceSet) milli(name string) (total int64) {
	for _, q := range a {
		if q.name == name {
			total += q.milli
		}
	}
	return total
}

// inOfferOrder returns the ranges, then the reserved scalars, then the other scalars.
func (a resourceSet) inOfferOrder() resourceSet {
	rank := func(q quantity) int {
		switch {
		case q.ranges != nil:
			return 0
		case q.isReserved():
			return 1
		}
		return 2
	}
	return slices.SortedStableFunc(slices.Values(a), func(p, q quantity) int { return cmp.Compare(rank(p), rank(q)) })
}

// resources converts a to Mesos resources, omitting empty ones. They are allocated to role
// unless it is "". Reservations have the format for frameworks without the capability
// RESERVATION_REFINEMENT.
func (a resourceSet) resources(role string) []mesos.Resource {
	var allocated *mesos.Resource_AllocationInfo
	if role != "" {
		allocated = &mesos.Resource_AllocationInfo{Role: &role}
	}
	unreserved := mesos.DefaultRole
	out := make([]mesos.Resource, 0, len(a))
	for _, q := range a.inOfferOrder() {
		r := mesos.Resource{Name: q.name, Role: &unreserved, AllocationInfo: allocated, Disk: q.volume}
		if q.isReserved() {
			r.Role = &q.reservation.role
			r.Reservation = &mesos.Resource_ReservationInfo{Principal: q.reservation.principal, Labels: q.reservation.labels}
		}
		switch {
		case len(q.ranges) > 0:
			r.Type, r.Ranges = mesos.RANGES.Enum(), &mesos.Value_Ranges{Range: q.ranges}
		case q.milli > 0:
			r.Type, r.Scalar = mesos.SCALAR.Enum(), &mesos.Value_Scalar{Value: float64(q.milli) / 1000}
		default:
			continue
		}
		out = append(out, r)
	}
	return out
}

// format returns a in the format of Mesos' messages, such as "cpus(allocated: *):0.5;
// ports(allocated: *):[31000-31009]".
func (a resourceSet) format(role string) string {
	var parts []string
	for _, q := range a {
		if q.isEmpty() {
			continue
		}
		kind := q.name + "(allocated: " + role + ")"
		if q.isReserved() {
			kind += "(reservations: [" + q.reservation.text + "])"
		}
		if q.volume != nil {
			kind += "[" + q.volumeID() + ":" + q.volume.GetVolume().GetContainerPath() + "]"
		}
		value := strconv.FormatFloat(float64(q.milli)/1000, 'f', -1, 64)
		if q.ranges != nil {
			value = formatRanges(q.ranges)
		}
		parts = append(parts, kind+":"+value)
	}
	if len(parts) == 0 {
		return "{}"
	}
	return strings.Join(parts, "; ")
}

// formatRanges returns ranges as Mesos prints them, such as "[1-9, 20-29]".
func formatRanges(ranges mesos.Ranges) string {
	var parts []string
	for _, r := range ranges {
		parts = append(parts, strconv.FormatUint(r.Begin, 10)+"-"+strconv.FormatUint(r.End, 10))
	}
	return "[" + strings.Join(parts, ", ") + "]"
}
