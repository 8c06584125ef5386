package machine

import (
	"strconv"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
)

// The read-only endpoints, which predate the operator API and respond only in JSON.
const (
	SlavesEndpoint = "/slaves"
	RolesEndpoint  = "/roles"
)

// object is a JSON object.
type object = map[string]any

func (m *Machine) handleEndpointRequest(path string) {
	switch path {
	case SlavesEndpoint:
		m.emit(Reply{Status: statusOK, JSON: m.viewSlavesEndpoint()})
	case RolesEndpoint:
		m.emit(Reply{Status: statusOK, JSON: m.viewRolesEndpoint()})
	default:
		m.emit(Reply{Status: statusNotFound})
	}
}

func (m *Machine) viewSlavesEndpoint() object {
	offered := map[*agent]map[string]resourceSet{}
	for _, o := range sortedBySeq(m.offers) {
		if offered[o.a] == nil {
			offered[o.a] = map[string]resourceSet{}
		}
		offered[o.a][o.role] = offered[o.a][o.role].plus(o.resources)
	}
	registered := []object{}
	recovered := []object{}
	for _, a := range m.agentsByAge() {
		if a.registered {
			registered = append(registered, a.viewSlave(offered[a]))
		} else {
			recovered = append(recovered, a.viewInfo())
		}
	}
	return object{"slaves": registered, "recovered_slaves": recovered}
}

func (a *agent) viewInfo() object {
	attributes := object{}
	for _, attribute := range a.info.Attributes {
		switch {
		case attribute.Scalar != nil:
			attributes[attribute.Name] = attribute.Scalar.Value
		case attribute.Ranges != nil:
			attributes[attribute.Name] = formatRanges(attribute.Ranges.Range)
		default:
			attributes[attribute.Name] = attribute.Text.GetValue()
		}
	}
	return object{"id": a.id, "hostname": a.info.Hostname, "port": a.port, "attributes": attributes}
}

func (a *agent) viewSlave(offeredByRole map[string]resourceSet) object {
	v := a.viewInfo()
	v["pid"] = "slave(1)@" + a.ip + ":" + strconv.Itoa(a.port)
	v["version"] = Version
	v["registered_time"] = unixSeconds(a.registeredAt)
	v["active"] = a.active()
	v["deactivated"] = a.deactivated
	if a.drain != nil {
		v["drain_info"] = a.drain
		v["estimated_drain_start_time_seconds"] = unixSeconds(a.drainSince)
	}
	v["resources"] = a.total.summary()
	v["used_resources"], v["used_resources_full"] = viewAllocations(a.usedByRole())
	v["offered_resources"], v["offered_resources_full"] = viewAllocations(offeredByRole)

	unreserved := a.total.filter(quantity.isUnreserved)
	v["unreserved_resources"] = unreserved.summary()
	v["unreserved_resources_full"] = unreserved.endpointResources("")
	summaries := object{}
	full := object{}
	for role, reserved := range a.reservedByRole() {
		summaries[role] = reserved.summary()
		full[role] = reserved.endpointResources("")
	}
	v["reserved_resources"] = summaries
	v["reserved_resources_full"] = full
	return v
}

func (a *agent) reservedByRole() map[string]resourceSet {
	reserved := map[string]resourceSet{}
	for _, q := range a.total.filter(quantity.isReserved) {
		reserved[q.reservation.role] = append(reserved[q.reservation.role], q)
	}
	return reserved
}

// viewAllocations returns resources that are allocated to roles, in both formats.
func viewAllocations(byRole map[string]resourceSet) (summary object, full []mesos.Resource) {
	var total resourceSet
	full = []mesos.Resource{}
	for _, role := range sortedKeys(byRole) {
		total = total.plus(byRole[role])
		full = append(full, byRole[role].endpointResources(role)...)
	}
	return total.summary(), full
}

// summary returns the total of each resource. The four standard scalars are always present.
func (a resourceSet) summary() object {
	summary := object{"cpus": 0, "mem": 0, "disk": 0, "gpus": 0}
	for _, q := range a.unreserved() {
		switch {
		case len(q.ranges) > 0:
			summary[q.name] = formatRanges(q.ranges)
		case q.milli > 0:
			summary[q.name] = float64(q.milli) / 1000
		}
	}
	return summary
}

// endpointResources is like resources, but has each reservation in both of Mesos' formats.
func (a resourceSet) endpointResources(role string) []mesos.Resource {
	resources := a.resources(role)
	for i := range resources {
		if r := reservationOf(&resources[i]); r != nil {
			resources[i].Reservations = []mesos.Resource_ReservationInfo{r.info()}
		}
	}
	return resources
}

// viewRolesEndpoint lists the roles that have a framework, a quota or a reservation.
func (m *Machine) viewRolesEndpoint() object {
	frameworks := map[string][]string{}
	for role := range m.limits {
		frameworks[role] = []string{}
	}
	for _, a := range m.agents {
		for role := range a.reservedByRole() {
			frameworks[role] = []string{}
		}
	}
	for _, f := range m.frameworks {
		for _, role := range f.roles() {
			frameworks[role] = append(frameworks[role], f.id)
		}
	}
	roles := []object{}
	for _, role := range sortedKeys(frameworks) {
		quota := object{"role": role, "guarantee": object{}, "limit": m.limits[role].view(), "consumed": m.consumedQuota(role).view()}
		roles = append(roles, object{"name": role, "weight": 1, "quota": quota, "frameworks": frameworks[role]})
	}
	return object{"roles": roles}
}

func (s Scalars) view() object {
	v := object{}
	for name, milli := range s {
		v[name] = float64(milli) / 1000
	}
	return v
}
