package place

import (
	"time"

	"github.com/dewarhq/dewar/task"
)

// Free is the room that an agent offers, or that was left of its last offer.
type Free struct {
	Agent Agent
	Room
	At time.Time // of its last offer
}

// Free returns the room of each agent that has made an offer, in no order. Roles may have been
// offered the same resources, so it is the most that one of them has.
func (b *OfferPool) Free() []Free {
	all := make([]Free, 0, len(b.agents))
	for _, a := range b.agents {
		var most Room
		for _, r := range a.rooms {
			has := r.free
			if len(r.offers) == 0 {
				has = r.last
			}
			most = Room{max(most.CPU, float64(has.cpu)/perCPU), max(most.RAM, task.Size(has.ram)), max(most.Disk, task.Size(has.disk)), max(most.GPU, int(has.gpu))}
		}
		if len(a.rooms) > 0 {
			all = append(all, Free{a.Agent, most, a.seen})
		}
	}
	return all
}
