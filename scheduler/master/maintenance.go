package master

import (
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/scheduler/core"
)

// announced converts inverse offers, by which the master asks us to leave agents before their
// maintenance. One without an agent is about resources, and we reserve none.
func announced(all []mesos.InverseOffer) []core.Maintenance {
	var out []core.Maintenance
	for _, o := range all {
		if o.AgentID == nil {
			continue
		}
		out = append(out, core.Maintenance{
			Offer: o.OfferID.Value, Agent: o.AgentID.Value,
			Begin: time.Unix(0, o.Unavailability.Start.Nanoseconds), Length: maintenanceLength(&o.Unavailability),
		})
	}
	return out
}

// maintenanceLength returns how long a maintenance takes; 0: that is unknown.
func maintenanceLength(u *mesos.Unavailability) time.Duration {
	if u.Duration == nil {
		return 0
	}
	return time.Duration(u.Duration.Nanoseconds)
}

// Leaving tells the master that we leave an agent before its maintenance. The master then repeats
// the inverse offer: see core.Leader.InverseOffer.
func (c *Conn) Leaving(m core.Maintenance) {
	c.call(&scheduler.Call{Type: scheduler.Call_ACCEPT_INVERSE_OFFERS, AcceptInverseOffers: &scheduler.Call_AcceptInverseOffers{
		InverseOfferIDs: []mesos.OfferID{{Value: m.Offer}}, Filters: refuse(0),
	}})
}
