package machine

import (
	"slices"
	"strings"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
)

// reservation sets resources aside for a role, not for a framework. Only dynamic reservations
// are ever offered.
type reservation struct {
	role      string
	principal *string
	labels    *mesos.Labels
	text      string // as in Mesos' messages, with sorted labels
}

// reservationOf returns the reservation of a resource in either of Mesos' formats, or nil if
// the resource is unreserved.
func reservationOf(r *mesos.Resource) *reservation {
	role, info := r.GetRole(), r.Reservation
	if n := len(r.Reservations); n > 0 {
		info = &r.Reservations[n-1]
		role = info.GetRole()
	}
	if info == nil && role == mesos.DefaultRole {
		return nil
	}
	if info == nil || info.GetType() == mesos.Resource_ReservationInfo_STATIC {
		return &reservation{role: role, text: "(STATIC," + role + ")"}
	}
	parts := []string{"DYNAMIC", role}
	if info.Principal != nil {
		parts = append(parts, *info.Principal)
	}
	if info.Labels != nil {
		var labels []string
		for _, l := range info.Labels.Labels {
			labels = append(labels, l.Key+": "+l.GetValue())
		}
		slices.Sort(labels)
		parts = append(parts, "{"+strings.Join(labels, ", ")+"}")
	}
	return &reservation{role, info.Principal, info.Labels, "(" + strings.Join(parts, ",") + ")"}
}

func (r *reservation) equal(other *reservation) bool {
	return r == other || r != nil && other != nil && r.text == other.text
}

func (r *reservation) isDynamic() bool { return r != nil && strings.HasPrefix(r.text, "(DYNAMIC") }

// info returns r as an element of Resource.Reservations.
func (r *reservation) info() mesos.Resource_ReservationInfo {
	kind := mesos.Resource_ReservationInfo_STATIC
	if r.isDynamic() {
		kind = mesos.Resource_ReservationInfo_DYNAMIC
	}
	return mesos.Resource_ReservationInfo{Type: &kind, Role: &r.role, Principal: r.principal, Labels: r.labels}
}

// allocatableTo returns the resources that may be offered to a role: those that are unreserved,
// or reserved for the role or one of its ancestors.
func (a resourceSet) allocatableTo(role string) resourceSet {
	return a.filter(func(q quantity) bool {
		return !q.isReserved() || isInSubtree(role, q.reservation.role)
	})
}

// withoutVolumes returns a with each volume replaced by the reserved disk that it occupies.
func (a resourceSet) withoutVolumes() (plain resourceSet) {
	for _, q := range a {
		q.volume = nil
		plain = plain.plus(resourceSet{q})
	}
	return plain
}

// unreserved returns the same amounts without reservations and volumes.
func (a resourceSet) unreserved() (plain resourceSet) {
	for _, q := range a {
		q.reservation, q.volume = nil, nil
		plain = plain.plus(resourceSet{q})
	}
	return plain
}

// hasVolume reports whether a contains a volume with the role and the persistence ID of v.
func (a resourceSet) hasVolume(v quantity) bool {
	return slices.ContainsFunc(a, func(q quantity) bool {
		return q.volume != nil && q.volumeID() == v.volumeID() && q.reservation.role == v.reservation.role
	})
}

// conversion is the effect of an operation on an agent's resources.
type conversion struct {
	consumed, produced resourceSet
	destroyed          resourceSet // volumes whose data the agent deletes
}

func (c conversion) applyTo(a resourceSet) resourceSet { return a.minus(c.consumed).plus(c.produced) }

// requester is who requests an operation.
type requester struct {
	principal *string // nil if it has none
	role      string  // of the offers; "" for an operator
}

// conversionFor returns the effect of an operation on an agent, or why it is invalid.
func (by requester) conversionFor(a *agent, op *mesos.Offer_Operation) (c conversion, problem string) {
	switch {
	case op.Type == mesos.Offer_Operation_RESERVE && op.Reserve != nil:
		c.produced = newResourceSet(op.Reserve.Resources)
		c.consumed = c.produced.unreserved()
		return c, firstProblem(c.produced, by.validateReserve)
	case op.Type == mesos.Offer_Operation_UNRESERVE && op.Unreserve != nil:
		c.consumed = newResourceSet(op.Unreserve.Resources)
		c.produced = c.consumed.unreserved()
		return c, firstProblem(c.consumed, by.validateUnreserve)
	case op.Type == mesos.Offer_Operation_CREATE && op.Create != nil:
		c.produced = newResourceSet(op.Create.Volumes)
		c.consumed = c.produced.withoutVolumes()
		return c, firstProblem(c.produced, func(q quantity) string { return by.validateCreate(a, q) })
	case op.Type == mesos.Offer_Operation_DESTROY && op.Destroy != nil:
		c.consumed = newResourceSet(op.Destroy.Volumes)
		c.produced = c.consumed.withoutVolumes()
		c.destroyed = c.consumed
		return c, firstProblem(c.consumed, a.validateDestroy)
	case op.Type == mesos.Offer_Operation_GROW_VOLUME && op.GrowVolume != nil:
		return growVolume(op.GrowVolume)
	}
	return c, op.Type.String() + " is not supported"
}

func firstProblem(resources resourceSet, validate func(quantity) string) string {
	for _, q := range resources {
		if problem := validate(q); problem != "" {
			return problem
		}
	}
	return ""
}

func (by requester) validateReserve(q quantity) string {
	switch {
	case !q.reservation.isDynamic():
		return "Resource " + resourceSet{q}.format(by.role) + " is not dynamically reserved"
	case q.reservation.role == mesos.DefaultRole:
		return `Invalid reservation: role "*" cannot be dynamically reserved`
	case by.principal != nil && q.reservation.principal == nil:
		return "A reserve operation was attempted by principal '" + *by.principal + "', but there is a reserved resource in the request with no principal set"
	case by.principal != nil && *q.reservation.principal != *by.principal:
		return "A reserve operation was attempted by authenticated principal '" + *by.principal +
			"', which does not match a reserved resource in the request with principal '" + *q.reservation.principal + "'"
	case by.role != "" && q.reservation.role != by.role:
		return "A reserve operation was attempted for a resource with role '" + q.reservation.role + "', but the resource was allocated to role '" + by.role + "'"
	case q.volume != nil:
		return "A persistent volume " + resourceSet{q}.format(by.role) + " must already be reserved"
	}
	return ""
}

func (by requester) validateUnreserve(q quantity) string {
	switch {
	case !q.reservation.isDynamic():
		return "Resource " + resourceSet{q}.format(by.role) + " is not dynamically reserved"
	case q.volume != nil:
		return "A dynamically reserved persistent volume " + resourceSet{q}.format(by.role) +
			" cannot be unreserved directly. Please destroy the persistent volume first then unreserve the resource"
	}
	return ""
}

func (by requester) validateCreate(a *agent, q quantity) string {
	if problem := validateVolume(q); problem != "" {
		return problem
	}
	creator := q.volume.Persistence.Principal
	switch {
	case a.total.hasVolume(q):
		return "Persistence ID '" + q.volumeID() + "' is not unique"
	case by.principal != nil && creator == nil:
		return "Create volume operation attempted by principal '" + *by.principal +
			"', but there is a volume in the operation with no principal set in 'disk.persistence'"
	case by.principal != nil && *creator != *by.principal:
		return "Create volume operation attempted by authenticated principal '" + *by.principal +
			"', which does not match a volume in the operation with principal '" + *creator + "' set in 'disk.persistence'"
	}
	return ""
}

func validateVolume(q quantity) string {
	const invalid = "Invalid resources: Invalid DiskInfo: "
	switch {
	case q.volume == nil:
		return "Not a persistent volume"
	case !q.isReserved():
		return invalid + "Persistent volumes cannot be created from unreserved resources"
	case q.volume.Volume == nil:
		return invalid + "Expecting 'volume' to be set for persistent volume"
	case validateID(q.volumeID()) != "":
		return invalid + "Invalid persistence ID for persistent volume: " + validateID(q.volumeID())
	}
	return ""
}

func (a *agent) validateDestroy(q quantity) string {
	if problem := validateVolume(q); problem != "" {
		return problem
	}
	if !a.total.contains(resourceSet{q}) {
		return "Persistent volumes not found"
	}
	for _, t := range a.tasks {
		if !t.isTerminal() && t.resources.hasVolume(q) {
			return "Persistent volumes in use"
		}
	}
	return ""
}

func growVolume(op *mesos.Offer_Operation_GrowVolume) (c conversion, problem string) {
	volume := newResourceSet([]mesos.Resource{op.Volume})
	addition := newResourceSet([]mesos.Resource{op.Addition})
	if problem := validateVolume(volume[0]); problem != "" {
		return c, problem
	}
	if addition[0].milli <= 0 || !addition[0].sameKind(volume.withoutVolumes()[0]) {
		return c, "Incompatible resources in the 'GrowVolume.volume' and 'GrowVolume.addition' fields"
	}
	grown := volume[0]
	grown.milli += addition[0].milli
	return conversion{consumed: volume.plus(addition), produced: resourceSet{grown}}, ""
}
