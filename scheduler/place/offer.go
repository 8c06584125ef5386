package place

import (
	"time"

	"github.com/dewarhq/dewar/task"
)

// Offer is a Mesos offer of an agent's free resources.
type Offer struct {
	ID    string
	Role  string // the Mesos role that the offer is made to; offers to different roles are never used together
	Agent Agent
	Resources
	Ports       []Range
	Unavailable time.Time // start of scheduled maintenance; zero means none

	Static       Resources     // the part of Resources that is reserved for the role already, so that it cannot be reserved
	Reservations []Reservation // not included in Resources and Ports

	// These serve only to explain why a task cannot be placed, and are not included in Resources or
	// Reservations. Only the caller reads ForeignVolumes.
	OtherDisks     task.Size         // MOUNT and PATH disks, which Dewar does not use
	ForeignVolumes map[string]string // by volume ID, the name of the other Dewar framework that owns it
}

// Agent is a Mesos agent. Constraints apply to its Attributes, and to Host as the attribute
// "host" unless Attributes has one of that name. An attribute may have multiple values.
// Attributes must not be modified after the Agent is passed to an OfferPool.
type Agent struct {
	ID         string
	Host       string
	IP         string // the address at which the master reaches it; empty if unknown
	Attributes map[string][]string
}

// Resources is an amount of resources, without ports. CPUs are rounded to thousandths, as in
// Mesos.
type Resources struct {
	CPU  float64
	RAM  task.Size
	Disk task.Size
	GPU  int
}

// Range is a range of ports, including both ends.
type Range struct{ First, Last int }

// Return is an offer to decline. Filter is how long the master should wait before offering the
// resources again.
type Return struct {
	Offer  string
	Filter time.Duration
}
