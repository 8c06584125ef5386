package leader

import (
	"maps"
	"slices"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/place"
	"github.com/dewarhq/dewar/task"
)

// Offers do not show what a host could run: a full one makes none, and a quota trims them. So the leader reads the
// size and use of each agent from the master. The response grows with the cluster, so it does that only on demand.

const (
	// inventoryInterval is how long a response is current, and so the minimum time between two requests.
	inventoryInterval = 3 * time.Second

	// launchDelay is the time after its assignment at which the master is assumed to know of a task.
	launchDelay = time.Second
)

// inventory is the master's last response, and the request for the next.
type inventory struct {
	wanted    bool      // the next Decision is to send a request
	requested time.Time // when the outstanding request was sent; zero if there is none

	asOf     time.Time // when the request for the last response was sent
	received time.Time
	room     *place.Room   // nil if there is no response, or if err is set
	agents   []place.Agent // those in room
	err      error
}

func (inv *inventory) isCurrent(now time.Time) bool {
	age := now.Sub(inv.received)
	return age >= 0 && age < inventoryInterval
}

// RequestInventory makes the next Decision request the master's inventory, unless the last one is current or there is
// no session. It reports whether a call of HandleInventory will follow.
func (l *Leader) RequestInventory(now time.Time) (awaited bool) {
	if l.pool == nil || l.inventory.isCurrent(now) {
		return false
	}
	l.inventory.wanted = l.inventory.requested.IsZero()
	return true
}

// sendInventoryRequest adds a wanted request to a Decision.
func (l *Leader) sendInventoryRequest(now time.Time, d *Decision) {
	if l.inventory.wanted {
		l.inventory.wanted = false
		l.inventory.requested = now
		d.ReadInventory = true
	}
}

// HandleInventory records the result of Decision.ReadInventory. requested is the time of that Decision.
func (l *Leader) HandleInventory(now, requested time.Time, response place.Inventory, err error) {
	if l.pool == nil || !requested.Equal(l.inventory.requested) { // it belongs to an earlier session
		return
	}
	l.inventory = inventory{asOf: requested, received: now, err: err}
	l.quota.quotas = slices.Clone(response.Quotas)
	if len(l.quota.keptFor) > 0 { // mustLeaveQuota may have another result now
		l.hasNewOffers = true
	}
	l.reexamineRollouts()
	if err != nil {
		return
	}
	for _, a := range response.Agents {
		l.inventory.agents = append(l.inventory.agents, a.Agent)
		l.excludeIfDrained(a.ID, a.Host)
	}
	// A task that the master may not have counted is left out. It then counts twice until the next response, which
	// can delay an update, whereas the opposite error could stop an instance in vain.
	l.inventory.room = l.pool.NewRoom(response, func(agent string) (claims []place.Claim) {
		for _, id := range l.tasksOn[agent] {
			t := l.state.Tasks[id]
			wasReported := t.Status != fsm.TaskAssigned && t.Since().Before(requested)
			wasKnown := wasReported || requested.Sub(t.AssignedAt()) >= launchDelay
			switch {
			case !l.usesSharedResources(t):
			case wasKnown:
				claims = append(claims, l.claimOfTask(t))
			default:
				l.deductQuota(t)
			}
		}
		return claims
	})
}

// usesSharedResources reports whether the exit of a task would free resources for any other. Those of a task with
// storage stay reserved.
func (l *Leader) usesSharedResources(t *fsm.Task) bool {
	return t.Status.Active() && !l.state.Config(t).HasStorage()
}

func (l *Leader) claimOfTask(t *fsm.Task) place.Claim {
	return place.Claim{Resources: resourcesOf(l.state.Config(t)), NumPorts: len(t.Ports), Ports: slices.Collect(maps.Values(t.Ports))}
}

// claimOfNeed returns the claim of a task that is not placed yet.
func claimOfNeed(n *place.Need) place.Claim {
	return place.Claim{Resources: n.Resources, NumPorts: len(n.Ports) + len(n.FixedPorts), Ports: slices.Collect(maps.Values(n.FixedPorts))}
}

// MayBeUnplaceable reports whether ExplainUnplaceable is worth a request to the master. It is not if the job fits into
// a recent offer or in place of one of its tasks, or has volumes, which determine its hosts.
func (l *Leader) MayBeUnplaceable(now time.Time, job *task.Job) bool {
	if l.pool == nil {
		return false
	}
	config := &fsm.Config{Job: *job}
	key := fsm.KeyOf(job)
	for t := range l.state.ActiveTasks(key) {
		if t.IsLive() && l.fitsInPlaceOf(t, config) {
			return false
		}
	}
	return !l.pool.MayFit(now, l.needOnAnyHost(key, config))
}

// ExplainUnplaceable returns why no agent could take a task of a job even if it were empty. It returns "" if one
// could, or if the leader has no current inventory or no agents.
func (l *Leader) ExplainUnplaceable(now time.Time, job *task.Job) string {
	if l.pool == nil || !l.inventory.isCurrent(now) || len(l.inventory.agents) == 0 {
		return ""
	}
	config := &fsm.Config{Job: *job}
	key := fsm.KeyOf(job)
	need := l.needOnAnyHost(key, config)
	for _, v := range l.state.Volumes {
		if v.Slot().Job == key && config.HasStorage() {
			need = needAtHome(need)
			break
		}
	}
	_, reason := l.inventory.room.NewForecast(nil).NewSearch(need).Find(place.Home{})
	return reason
}

// needOnAnyHost returns what a task of a configuration requires, with its volumes, on the hosts that are in service.
func (l *Leader) needOnAnyHost(key fsm.Key, config *fsm.Config) place.Need {
	need := storageNeed(key, config)
	need.Avoid = l.excludedAgents()
	need.Lost = l.agents.isLost
	return need
}

// needAtHome returns the part of a need that applies to a task whose volumes determine its host.
func needAtHome(need place.Need) place.Need {
	need.Constraints = slices.DeleteFunc(need.Constraints, func(c place.Constraint) bool { return c.Attribute != task.Dedicated })
	need.Avoid = nil
	need.Lost = nil
	return need
}

// fitsInPlaceOf reports whether a task of a configuration requires no more than t has, and may use t's agent.
func (l *Leader) fitsInPlaceOf(t *fsm.Task, config *fsm.Config) bool {
	old := l.state.Config(t)
	if config.NeedsMoreThan(old) || len(config.Ports) > len(old.Ports) || config.TotalStorage() > old.TotalStorage() {
		return false
	}
	if config.HasStorage() {
		return true
	}
	if l.agents.isLost(t.Agent) {
		return false
	}
	losesGPUs := resourcesOf(config).GPU == 0 && resourcesOf(old).GPU > 0
	hasSameConstraints := config.Job.Everywhere == old.Job.Everywhere && maps.Equal(config.Job.Constraints, old.Job.Constraints)
	if hasSameConstraints && !losesGPUs {
		return true
	}
	return l.pool.IsEligibleInstead(needOf(t.Job, config), t.Agent, t.Status.Active())
}
