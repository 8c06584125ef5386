package master

import (
	"slices"
	"strconv"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// The labels of a reservation. They are all that ties it to an instance once the scheduler's
// state is lost, so they must never change.
const (
	frameworkLabel = "dewar.framework" // Config.Name, because reservations belong to a role, which frameworks may share
	jobLabel       = "dewar.job"
	instanceLabel  = "dewar.instance"
	storageLabel   = "dewar.storage" // only on the disk of a volume
	volumeLabel    = "dewar.volume"  // likewise
)

// offeredResources are the resources of offers, separated by who may use them.
type offeredResources struct {
	shared  resourcePool                    // for any task
	owners  []place.Owner                   // the keys of owned, in the order of the offers
	owned   map[place.Owner]resourcePool    // reserved, but not volumes
	volumes map[place.Owner]*mesos.Resource // persistent volumes
	foreign map[string]string               // see place.Offer.ForeignVolumes
}

// splitResources separates offered resources. It omits the reservations of other Dewar frameworks.
func splitResources(resources []mesos.Resource, framework string) *offeredResources {
	o := &offeredResources{shared: resources}
	if !slices.ContainsFunc(resources, func(r mesos.Resource) bool { return reservationLabel(&r, jobLabel) != "" }) {
		return o
	}
	o = &offeredResources{owned: map[place.Owner]resourcePool{}, volumes: map[place.Owner]*mesos.Resource{}, foreign: map[string]string{}}
	for _, r := range resources {
		owner, valid := ownerOf(&r)
		switch {
		case owner.Job == "":
			o.shared = append(o.shared, r)
			continue
		case !valid:
			continue
		case reservationLabel(&r, frameworkLabel) != framework:
			if id := r.GetDisk().GetPersistence().GetID(); id != "" {
				o.foreign[id] = reservationLabel(&r, frameworkLabel)
			}
			continue
		case isPlain(&r):
			o.owned[owner] = append(o.owned[owner], r)
		case owner.Volume != "" && r.GetDisk().GetPersistence().GetID() == owner.Volume:
			o.volumes[owner] = &r
		}
		if !slices.Contains(o.owners, owner) {
			o.owners = append(o.owners, owner)
		}
	}
	return o
}

// reservations converts the reserved resources for package place.
func (o *offeredResources) reservations() []place.Reservation {
	var out []place.Reservation
	for _, owner := range o.owners {
		if pool := o.owned[owner]; len(pool) > 0 {
			r := place.Reservation{Owner: owner, Resources: pool.total()}
			for _, ports := range pool.ports() {
				for port := ports.Begin; port <= ports.End; port++ {
					r.Ports = append(r.Ports, int(port))
				}
			}
			out = append(out, r)
		}
		if v := o.volumes[owner]; v != nil {
			out = append(out, place.Reservation{Owner: owner, Resources: place.Resources{Disk: megabytes(v.GetScalar().GetValue())}, Persistent: true, Role: reservationRole(v)})
		}
	}
	return out
}

// total returns the sum of the plain resources.
func (p resourcePool) total() place.Resources {
	return place.Resources{CPU: p.sum("cpus"), RAM: megabytes(p.sum("mem")), Disk: megabytes(p.sum("disk")), GPU: int(p.sum("gpus"))}
}

// otherDisks returns the size of the MOUNT and PATH disks that hold no volume.
func (p resourcePool) otherDisks() (size task.Size) {
	for i := range p {
		if d := p[i].Disk; d != nil && d.Source != nil && d.Persistence == nil {
			size += megabytes(p[i].GetScalar().GetValue())
		}
	}
	return size
}

// partition returns the reserved and the unreserved resources of p.
func (p resourcePool) partition() (reserved, unreserved resourcePool) {
	for i := range p {
		if isReserved(&p[i]) {
			reserved = append(reserved, p[i])
		} else {
			unreserved = append(unreserved, p[i])
		}
	}
	return reserved, unreserved
}

// reservationLabel returns a label of a resource's reservation, in either format of Mesos, or "".
func reservationLabel(r *mesos.Resource, key string) string {
	reservation := r.Reservation
	if n := len(r.Reservations); n > 0 {
		reservation = &r.Reservations[n-1]
	}
	for _, l := range reservation.GetLabels().GetLabels() {
		if l.Key == key {
			return l.GetValue()
		}
	}
	return ""
}

// reservationRole returns the role for which a resource is reserved, in either format of Mesos.
func reservationRole(r *mesos.Resource) string {
	if n := len(r.Reservations); n > 0 {
		return r.Reservations[n-1].GetRole()
	}
	return r.GetRole()
}

// ownerOf returns the owner that the labels of a resource name, and whether they are valid.
func ownerOf(r *mesos.Resource) (owner place.Owner, valid bool) {
	instance, err := strconv.Atoi(reservationLabel(r, instanceLabel))
	owner = place.Owner{
		Job: reservationLabel(r, jobLabel), Instance: instance,
		Storage: reservationLabel(r, storageLabel), Volume: reservationLabel(r, volumeLabel),
	}
	return owner, err == nil && instance >= 0 && (owner.Storage == "") == (owner.Volume == "")
}

// reservationInfo returns the reservation for an owner.
func (c *Config) reservationInfo(owner place.Owner) *mesos.Resource_ReservationInfo {
	labels := []mesos.Label{
		{Key: frameworkLabel, Value: &c.Name},
		{Key: jobLabel, Value: &owner.Job},
		{Key: instanceLabel, Value: new(strconv.Itoa(owner.Instance))},
	}
	if owner.Volume != "" {
		labels = append(labels, mesos.Label{Key: storageLabel, Value: &owner.Storage}, mesos.Label{Key: volumeLabel, Value: &owner.Volume})
	}
	return &mesos.Resource_ReservationInfo{Principal: c.optionalPrincipal(), Labels: &mesos.Labels{Labels: labels}}
}

// optionalPrincipal returns the principal of the framework, or nil if it has none.
func (c *Config) optionalPrincipal() *string {
	if c.Principal == "" {
		return nil
	}
	return &c.Principal
}

// Identity returns the name and the roles of the framework.
func (c *Conn) Identity() leader.Identity {
	return leader.Identity{Name: c.config.Name, Roles: c.config.Roles}
}

// CanReserve reports whether the framework has a role for which resources can be reserved.
func (c *Config) CanReserve() bool {
	return slices.ContainsFunc(c.Roles, func(role string) bool { return role != "*" })
}
