package machine

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/master"
)

// Scalars are amounts by resource name, in thousandths.
type Scalars map[string]int64

// add adds the scalar resources of a set.
func (s Scalars) add(resources resourceSet) {
	for _, q := range resources {
		if q.milli > 0 {
			s[q.name] += q.milli
		}
	}
}

// exceed reports whether an amount is above its limit. A resource without a limit is unlimited.
func (s Scalars) exceed(limits Scalars) bool {
	for name, limit := range limits {
		if s[name] > limit {
			return true
		}
	}
	return false
}

// updateQuota replaces the limits of roles. Running tasks stay, but offers above a limit are
// rescinded.
func (m *Machine) updateQuota(call *master.Call_UpdateQuota) (int, string) {
	updated := map[string]Scalars{}
	for _, config := range call.QuotaConfigs {
		limits := Scalars{}
		for name, limit := range config.Limits {
			limits[name] = int64(math.Round(limit.Value * 1000))
		}
		switch {
		case len(config.Guarantees) > 0:
			return statusNotImplemented, "Quota guarantees are not supported"
		case strings.Contains(config.Role, "/"):
			return statusBadRequest, "Updating quota on nested role '" + config.Role + "' is not supported yet"
		case config.Role == mesos.DefaultRole:
			return statusBadRequest, "Invalid QuotaConfig: Invalid 'QuotaConfig.role': setting quota for the default '*' role is not supported"
		case !call.GetForce() && m.consumedQuota(config.Role).exceed(limits):
			return statusBadRequest, fmt.Sprintf("Invalid QuotaConfig: Role '%s' is already consuming more than the requested limits (use 'force' flag to bypass this check)", config.Role)
		}
		updated[config.Role] = limits
	}
	maps.Copy(m.limits, updated)
	maps.DeleteFunc(m.limits, func(_ string, limits Scalars) bool { return len(limits) == 0 })
	for _, role := range sortedKeys(updated) {
		m.rescind(func(o *offer) bool {
			return isInSubtree(o.role, role) && m.offeredOrConsumed(role).exceed(updated[role])
		})
	}
	m.allocateSoon()
	return statusOK, ""
}

// consumedQuota returns what counts toward the quota of a role: the reservations of the role and
// its descendants, whether or not they are used, and the unreserved resources of their tasks and
// executors.
func (m *Machine) consumedQuota(role string) Scalars {
	consumed := Scalars{}
	for _, a := range m.agents {
		consumed.add(a.total.filter(func(q quantity) bool { return q.isReserved() && isInSubtree(q.reservation.role, role) }))
		for owner, used := range a.usedByRole() {
			if isInSubtree(owner, role) {
				consumed.add(used.filter(quantity.isUnreserved))
			}
		}
	}
	return consumed
}

// offeredOrConsumed returns what the limits of a role apply to. Outstanding offers count, so a
// framework that holds an offer gets that much less on other agents.
func (m *Machine) offeredOrConsumed(role string) Scalars {
	total := m.consumedQuota(role)
	for _, o := range m.offers {
		if isInSubtree(o.role, role) {
			total.add(o.resources.filter(quantity.isUnreserved))
		}
	}
	return total
}

// usedByRole returns the resources of the agent's tasks and executors, by the role that they
// are allocated to.
func (a *agent) usedByRole() map[string]resourceSet {
	used := map[string]resourceSet{}
	add := func(declared []mesos.Resource, resources resourceSet) {
		if len(declared) > 0 {
			role := declared[0].AllocationInfo.GetRole()
			used[role] = used[role].plus(resources)
		}
	}
	for _, t := range sortedBySeq(a.tasks) {
		if !t.isTerminal() {
			add(t.record.Resources, t.resources)
		}
	}
	for _, x := range sortedBySeq(a.executors) {
		add(x.info.Resources, x.resources)
	}
	return used
}

// quotaUsage is offeredOrConsumed for each role with limits, during one allocation.
type quotaUsage map[string]Scalars

func (m *Machine) quotaUsage() quotaUsage {
	usage := quotaUsage{}
	for role := range m.limits {
		usage[role] = m.offeredOrConsumed(role)
	}
	return usage
}

// addOffer counts a new offer in a role.
func (u quotaUsage) addOffer(role string, resources resourceSet) {
	top, _, _ := strings.Cut(role, "/")
	if used := u[top]; used != nil {
		used.add(resources.filter(quantity.isUnreserved))
	}
}

// offerable returns what an agent may offer to a role: its free resources, with the unreserved
// ones reduced to the rest of the role's limits.
func (m *Machine) offerable(a *agent, role string, usage quotaUsage) resourceSet {
	available := a.free.allocatableTo(role)
	limits := m.limits[role]
	if limits == nil {
		return available
	}
	available = slices.Clone(available)
	for i, q := range available {
		if limit, isLimited := limits[q.name]; isLimited && !q.isReserved() {
			available[i].milli = min(q.milli, max(0, limit-usage[role][q.name]))
		}
	}
	return available
}

// allocationOrder returns the agents in the order in which they make offers. Mesos shuffles them.
// That matters only under a quota, where the first agent gets the rest of the limit.
func (m *Machine) allocationOrder() []*agent {
	agents := m.agentsByAge()
	if len(m.limits) > 0 {
		const goldenRatio = 0x9e3779b97f4a7c15 // a multiplicative hash, because Step is deterministic
		hash := func(a *agent) uint64 { return uint64(a.seq+1) * uint64(m.counters.offers+1) * goldenRatio }
		slices.SortFunc(agents, func(a, b *agent) int { return cmp.Compare(hash(a), hash(b)) })
	}
	return agents
}

// isInSubtree reports whether role is root or one of its descendants.
func isInSubtree(role, root string) bool { return role == root || strings.HasPrefix(role, root+"/") }
