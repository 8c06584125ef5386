package place

import (
	"time"

	"github.com/dewarhq/dewar/task"
)

// Free is the resources that an agent offers, or that were left of its last offer.
type Free struct {
	Agent Agent
	Resources
	At time.Time // of its last offer
}

// Free returns the free resources of each agent that has made an offer, in no particular order.
// The same resources may have been offered to several roles, so it reports the maximum over
// roles.
func (p *OfferPool) Free() []Free {
	result := make([]Free, 0, len(p.agents))
	for _, a := range p.agents {
		var largest Resources
		for _, r := range a.capacities {
			available := r.free
			if len(r.offers) == 0 {
				available = r.lastFree
			}
			largest.CPU = max(largest.CPU, float64(available.cpu)/milliPerCPU)
			largest.RAM = max(largest.RAM, task.Size(available.ram))
			largest.Disk = max(largest.Disk, task.Size(available.disk))
			largest.GPU = max(largest.GPU, int(available.gpu))
		}
		if len(a.capacities) > 0 {
			result = append(result, Free{a.Agent, largest, a.lastOffer})
		}
	}
	return result
}
