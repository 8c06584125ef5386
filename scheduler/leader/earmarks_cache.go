package leader

import (
	"time"

	"github.com/dewarhq/dewar/internal/makemap"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/timing"
)

// Every report causes a Decision, and during large updates hundreds of instances have an earmark for
// minutes. So the earmarks of an instance whose task is exiting or has exited, and its entry in firstInLine,
// stay from one Decision to the next. They are computed again only when one of them expires, or
// when something changes that they depend on:
//
//	instanceChanged   the Instance, or any of its tasks
//	agentChanged      the loss, return or shutdown of the agent of its old task
//	capacityChanged   the offers or tasks of that agent, in the few cases in which they matter
//	jobChanged        the status of its job's update
//	invalidateAll     the drains, the session or the clock
//
// TestLongHistories compares the result with a computation from scratch. With 50 updates on 1,000
// agents, the cache saves 85% of the time of all Decisions.

// earmarkCache holds the earmarks that outlast a Decision.
type earmarkCache struct {
	// replaced has the instances of services that have an exiting task, or are between two tasks.
	replaced map[fsm.Slot]*instanceEarmarks

	// stale has the keys of replaced that the next Decision must examine.
	stale map[fsm.Slot]bool

	// These have the instances that become stale with agentChanged, and with capacityChanged too.
	agentDependents    dependents
	capacityDependents dependents

	// expiries has a timer for each instanceEarmarks.expiry. A timer with another time is outdated.
	expiries timing.Heap

	refreshed time.Time // wall-clock time of the last Decision
}

// instanceEarmarks are the replacement, retry and rollback earmarks of one instance.
type instanceEarmarks struct {
	list   []*earmark
	expiry time.Time // the earliest earmark.until; zero if there is none

	// isBetweenTasks is true from the exit of a task until its replacement is placed and proven, and no rollback
	// needs what it has freed.
	isBetweenTasks bool

	// exiting maps the ID of a task that is about to exit to the end of its earmark. The earmark must exist
	// before the exit, because the offer can arrive before the terminal report is in the log.
	exiting map[string]time.Time
}

// trackInstance makes the next Decision examine an instance that is between two tasks.
func (c *earmarkCache) trackInstance(slot fsm.Slot) { c.enter(slot).isBetweenTasks = true }

// trackExiting gives the task of a service an earmark until at least the given time.
func (c *earmarkCache) trackExiting(t *fsm.Task, until time.Time) {
	cached := c.enter(t.Slot())
	makemap.IfNil(&cached.exiting)
	cached.exiting[t.ID] = timing.Later(cached.exiting[t.ID], until)
}

// enter returns the entry of an instance, which it creates if necessary and marks as stale.
func (c *earmarkCache) enter(slot fsm.Slot) *instanceEarmarks {
	if c.replaced[slot] == nil {
		makemap.IfNil(&c.replaced)
		c.replaced[slot] = &instanceEarmarks{}
	}
	c.instanceChanged(slot)
	return c.replaced[slot]
}

func (c *earmarkCache) instanceChanged(slot fsm.Slot) {
	if c.replaced[slot] != nil {
		makemap.IfNil(&c.stale)
		c.stale[slot] = true
	}
}

func (c *earmarkCache) agentChanged(agent string) {
	c.invalidate(c.agentDependents, agent)
	c.capacityChanged(agent)
}

func (c *earmarkCache) capacityChanged(agent string) { c.invalidate(c.capacityDependents, agent) }

func (c *earmarkCache) invalidate(d dependents, agent string) {
	for slot := range d[agent] {
		c.instanceChanged(slot)
	}
	delete(d, agent)
}

func (c *earmarkCache) jobChanged(job fsm.Key) {
	for slot := range c.replaced {
		if slot.Job == job {
			c.instanceChanged(slot)
		}
	}
}

func (c *earmarkCache) invalidateAll() {
	for slot := range c.replaced {
		c.instanceChanged(slot)
	}
}

// dependents has, by agent ID, the instances whose earmarks depend on that agent.
type dependents map[string]map[fsm.Slot]bool

// add records that the earmarks of a task's instance depend on the task's agent.
func (d *dependents) add(t *fsm.Task) {
	if *d == nil {
		*d = dependents{}
	}
	if (*d)[t.Agent] == nil {
		(*d)[t.Agent] = map[fsm.Slot]bool{}
	}
	(*d)[t.Agent][t.Slot()] = true
}

// popStale returns the instances whose earmarks may have changed or expired.
func (c *earmarkCache) popStale(now time.Time) map[fsm.Slot]bool {
	if now.Before(c.refreshed) { // the clock was set back
		c.invalidateAll()
	}
	c.refreshed = now.Round(0)
	for {
		slot, expiry := c.nextExpiry()
		if expiry.IsZero() || expiry.After(now) {
			break
		}
		c.replaced[slot].expiry = time.Time{}
		c.instanceChanged(slot)
	}
	stale := c.stale
	c.stale = nil
	return stale
}

// nextExpiry returns the instance whose earmark expires first. The time is zero if there is none.
func (c *earmarkCache) nextExpiry() (fsm.Slot, time.Time) {
	for len(c.expiries) > 0 {
		next := c.expiries[0]
		slot := fsm.Slot{Job: fsm.Key(next.Name), Instance: int(next.Number)}
		if cached := c.replaced[slot]; cached != nil && cached.expiry.Equal(next.At) {
			return slot, next.At
		}
		c.expiries.RemoveFirst()
	}
	return fsm.Slot{}, time.Time{}
}

// scheduleExpiry sets the timer of an instance whose earmarks have just been computed.
func (c *earmarkCache) scheduleExpiry(slot fsm.Slot) {
	cached := c.replaced[slot]
	var first time.Time
	for _, e := range cached.list {
		first = timing.FirstDeadline(first, e.until)
	}
	if !first.IsZero() && !first.Equal(cached.expiry) {
		c.expiries.Add(timing.Timer{At: first, Number: uint64(slot.Instance), Name: string(slot.Job)})
	}
	cached.expiry = first
}
