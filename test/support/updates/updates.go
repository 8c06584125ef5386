// Package updates advances rolling updates in tests that have a store, but no scheduler loop and no Mesos.
package updates

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/scheduler/store"
	"github.com/dewarhq/dewar/test/support/capacity"
)

// Driver runs a real leader, but proposes only the steps of updates. The test decides about the tasks.
type Driver struct {
	store *store.Store

	mu     sync.Mutex
	leader *leader.Leader
}

// NewDriver returns a driver for a store. Call it before the store has tasks, which the leader would
// otherwise consider unconfirmed.
func NewDriver(s *store.Store) *Driver {
	d := &Driver{store: s}
	s.Observe(func(state *fsm.State) func(*fsm.Delta) {
		d.leader = leader.New(state, place.Config{Seed: 1})
		d.leader.Subscribed(time.Now())
		return d.leader.Observe
	})
	return d
}

// Advance takes all steps that are possible now.
func (d *Driver) Advance(ctx context.Context) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for {
		var events []fsm.Event
		d.store.View(func(state *fsm.State) { events = d.decide(state) })
		steps := slices.DeleteFunc(events, func(e fsm.Event) bool { return e.UpdateAdvanced == nil })
		if len(steps) == 0 {
			return nil
		}
		if _, err := d.store.Propose(ctx, steps...); err != nil {
			return err
		}
	}
}

// decide returns the leader's next events. Every agent has room for a larger revision.
func (d *Driver) decide(state *fsm.State) []fsm.Event {
	now := time.Now()
	decision := d.leader.Decide(now)
	if decision.ReadInventory {
		d.leader.HandleInventory(now, now, capacity.Unlimited(state), nil)
		decision = d.leader.Decide(now)
	}
	return decision.Events
}
