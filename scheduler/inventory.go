package scheduler

import (
	"fmt"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/task"
)

// inventoryWait limits how long an API request waits for the master's inventory.
const inventoryWait = 2 * time.Second

// readInventory reads the master's inventory in the background, and passes the result to the leader.
func (ll *leaderLoop) readInventory(requested time.Time) {
	address := ll.MasterAddress()
	ll.workers.Go(func() {
		inventory, err := ll.conn.ReadInventory(ll.ctx, address)
		if err != nil && ll.ctx.Err() == nil {
			ll.Log.Warn(fmt.Sprintf("read the capacity of the agents: %v", err))
		}
		ll.withLeader(func(l *leader.Leader, _ *fsm.State) {
			l.HandleInventory(time.Now(), requested, inventory, err)
			close(ll.inventoryRead)
			ll.inventoryRead = make(chan struct{})
		})
		ll.wake()
	})
}

// awaitInventory returns when the leader has a current inventory, or after inventoryWait.
func (s *Scheduler) awaitInventory() {
	var read chan struct{}
	s.withLeader(func(l *leader.Leader, _ *fsm.State) {
		if l.RequestInventory(time.Now()) {
			read = s.inventoryRead
		}
	})
	if read == nil {
		return
	}
	s.wake()
	select {
	case <-read:
	case <-time.After(inventoryWait):
	}
}

// Unplaceable returns leader.Leader.ExplainUnplaceable, or "" if this node is not the leader. It may wait briefly for
// the master.
func (s *Scheduler) Unplaceable(job *task.Job) (reason string) {
	inDoubt := false
	s.withLeader(func(l *leader.Leader, _ *fsm.State) { inDoubt = l.MayBeUnplaceable(time.Now(), job) })
	if inDoubt {
		s.awaitInventory()
		s.withLeader(func(l *leader.Leader, _ *fsm.State) { reason = l.ExplainUnplaceable(time.Now(), job) })
	}
	return reason
}

// HoldReason returns leader.Leader.HoldReason, or "" if this node is not the leader.
func (s *Scheduler) HoldReason(slot fsm.Slot) (reason string) {
	s.withLeader(func(l *leader.Leader, _ *fsm.State) { reason = l.HoldReason(slot) })
	return reason
}
