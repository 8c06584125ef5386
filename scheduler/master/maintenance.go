package master

import (
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/scheduler/leader"
)

// convertInverseOffers converts inverse offers, with which the master asks frameworks to drain
// agents before maintenance. Those without an agent concern reserved resources and are ignored,
// because Dewar reserves none.
func convertInverseOffers(offers []mesos.InverseOffer) []leader.Maintenance {
	var out []leader.Maintenance
	for _, o := range offers {
		if o.AgentID == nil {
			continue
		}
		out = append(out, leader.Maintenance{
			Offer: o.OfferID.Value, Agent: o.AgentID.Value,
			Begin: time.Unix(0, o.Unavailability.Start.Nanoseconds), Length: maintenanceLength(&o.Unavailability),
		})
	}
	return out
}

// maintenanceLength returns the duration of a maintenance window, or 0 if it is unknown.
func maintenanceLength(u *mesos.Unavailability) time.Duration {
	if u.Duration == nil {
		return 0
	}
	return time.Duration(u.Duration.Nanoseconds)
}

// AcceptInverseOffer tells the master that the scheduler will drain an agent before its maintenance. The
// master then repeats the inverse offer; see leader.Leader.InverseOffer.
func (c *Conn) AcceptInverseOffer(m leader.Maintenance) {
	c.call(&scheduler.Call{Type: scheduler.Call_ACCEPT_INVERSE_OFFERS, AcceptInverseOffers: &scheduler.Call_AcceptInverseOffers{
		InverseOfferIDs: []mesos.OfferID{{Value: m.Offer}}, Filters: refuseFilter(0),
	}})
}
