package leader

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
)

// When a wait expires, the offer that it releases can end the wait for another agent on that host.
func TestShutdownOfTwoAgentsOnOneHost(t *testing.T) {
	now := time.Unix(1e9, 0)
	l := New(&fsm.State{Format: fsm.Format}, place.Config{})
	l.Subscribed(now)
	offer := place.Offer{ID: "o", Agent: place.Agent{ID: "a", Host: "h"}}
	l.shutdowns.agents = map[string]*hostShutdown{
		"a": {host: "h", began: now, lastReport: now, offers: []place.Offer{offer}},
		"b": {host: "h", began: now, lastReport: now, disconnected: true},
	}
	l.expireShutdowns(now.Add(shutdownExclusion), &Decision{})
	if len(l.shutdowns.agents) > 0 || len(l.pool.Offers()) != 1 {
		t.Errorf("the leader waits for %v, and has the offers %v", l.shutdowns.agents, l.pool.Offers())
	}
}
