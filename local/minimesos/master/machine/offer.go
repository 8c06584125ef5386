package machine

import (
	"fmt"
	"maps"
	"slices"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler"
)

// offer is an outstanding offer. An inverse offer asks the framework to vacate an agent, and
// contains no resources.
type offer struct {
	seq       int
	id        string
	f         *framework
	a         *agent
	role      string
	resources resourceSet
	inverse   bool
	sent      mesos.Offer // the offer as sent to the framework
}

// offerFilter suppresses offers of an agent to a framework until it expires, unless the offer
// contains more than the declined resources.
type offerFilter struct {
	agent, role string
	resources   resourceSet
	inverse     bool
	until       time.Time
}

func (o *offer) order() int { return o.seq }

func (m *Machine) useResources(f *framework, a *agent, resources resourceSet) {
	a.used, f.used = a.used.plus(resources), f.used.plus(resources)
	a.free = a.total.minus(a.used)
}

func (m *Machine) freeResources(f *framework, a *agent, resources resourceSet) {
	a.used, f.used = a.used.minus(resources), f.used.minus(resources)
	a.free = a.total.minus(a.used)
	m.allocateSoon()
}

// allocateNow makes offers immediately. It is called for new agents and frameworks, and when a
// framework requests offers.
func (m *Machine) allocateNow() { m.nextAllocation = m.now }

// allocateSoon makes offers at the end of the current interval, as Mesos does after all
// other changes.
func (m *Machine) allocateSoon() { m.allocateAfter(m.now) }

func (m *Machine) allocateAfter(t time.Time) {
	elapsed := t.Sub(m.started) % m.config.AllocationInterval
	m.nextAllocation = earlier(m.nextAllocation, t.Add(m.config.AllocationInterval-elapsed))
}

func (m *Machine) makeOffers() {
	m.nextAllocation = time.Time{}
	offers := map[*framework][]mesos.Offer{}
	usage := m.quotaUsage()
	for _, a := range m.allocationOrder() {
		for a.active() && a.free.allocatable() { // an offer leaves the reservations of other roles
			f, role := m.selectFramework(a, usage)
			if f == nil {
				break
			}
			resources := m.offerable(a, role, usage)
			usage.addOffer(role, resources)
			offers[f] = append(offers[f], m.makeOffer(f, a, role, resources))
		}
	}
	for _, f := range m.frameworks {
		if len(offers[f]) > 0 {
			m.sendEvent(f, &scheduler.Event{Type: scheduler.Event_OFFERS, Offers: &scheduler.Event_Offers{Offers: offers[f]}})
		}
	}
	m.makeInverseOffers()
}

// selectFramework returns the framework and role to which the agent's free resources are
// offered: of those that accept them, the framework with the smallest dominant share, in the role
// that has had the fewest offers.
func (m *Machine) selectFramework(a *agent, usage quotaUsage) (best *framework, bestRole string) {
	minShare := 0.0
	for _, f := range m.frameworks {
		if f.stream == "" || a.hasGPUs() && !hasCapability(&f.info, mesos.FrameworkInfo_Capability_GPU_RESOURCES) {
			continue
		}
		for _, role := range f.roles() {
			available := m.offerable(a, role, usage)
			if f.suppressed[role] || !available.allocatable() || m.isFiltered(f, offerFilter{agent: a.id, role: role, resources: available}) {
				continue
			}
			if share := m.dominantShare(f); best == nil || share < minShare || best == f && f.offerCounts[role] < f.offerCounts[bestRole] {
				best, bestRole, minShare = f, role, share
			}
		}
	}
	return best, bestRole
}

// hasGPUs reports whether the agent has GPUs, used or free. Such agents are only offered
// to frameworks with the capability GPU_RESOURCES (MESOS-5634).
func (a *agent) hasGPUs() bool { return newResourceSet(a.info.Resources).milli("gpus") > 0 }

// dominantShare returns the dominant share of a framework.
func (m *Machine) dominantShare(f *framework) float64 {
	share := 0.0
	for _, q := range f.used {
		if total := m.total.milli(q.name); total > 0 {
			share = max(share, float64(f.used.milli(q.name))/float64(total))
		}
	}
	return share
}

func (m *Machine) makeOffer(f *framework, a *agent, role string, resources resourceSet) mesos.Offer {
	o := m.addOffer(&offer{f: f, a: a, role: role, resources: resources.inOfferOrder()})
	f.offerCounts[role]++
	allocated := &mesos.Resource_AllocationInfo{Role: &role}
	if !hasCapability(&f.info, mesos.FrameworkInfo_Capability_MULTI_ROLE) {
		role, allocated = "", nil // frameworks without MULTI_ROLE do not support this field
	}
	o.sent = mesos.Offer{
		ID: mesos.OfferID{Value: o.id}, FrameworkID: mesos.FrameworkID{Value: f.id}, AgentID: mesos.AgentID{Value: a.id},
		Hostname: a.info.Hostname, URL: a.url(), Resources: o.resources.resources(role), Attributes: a.info.Attributes,
		Unavailability: m.schedule.forHost(a.info.Hostname), AllocationInfo: allocated,
	}
	for _, x := range sortedBySeq(a.executors) {
		if x.f == f {
			o.sent.ExecutorIDs = append(o.sent.ExecutorIDs, x.info.ExecutorID)
		}
	}
	m.useResources(f, a, o.resources)
	return o.sent
}

func (m *Machine) addOffer(o *offer) *offer {
	o.seq, o.id = m.counters.offers, fmt.Sprintf("%s-O%d", m.config.ID, m.counters.offers)
	m.counters.offers++
	m.offers[o.id] = o
	return o
}

// removeOffer deletes an offer without notifying the framework.
func (m *Machine) removeOffer(o *offer) {
	delete(m.offers, o.id)
	m.freeResources(o.f, o.a, o.resources)
}

// rescind deletes the matching offers and notifies their frameworks.
func (m *Machine) rescind(match func(*offer) bool) {
	for _, o := range sortedBySeq(m.offers) {
		if !match(o) {
			continue
		}
		m.removeOffer(o)
		id := mesos.OfferID{Value: o.id}
		if o.inverse {
			m.sendEvent(o.f, &scheduler.Event{Type: scheduler.Event_RESCIND_INVERSE_OFFER,
				RescindInverseOffer: &scheduler.Event_RescindInverseOffer{InverseOfferID: id}})
		} else {
			m.sendEvent(o.f, &scheduler.Event{Type: scheduler.Event_RESCIND, Rescind: &scheduler.Event_Rescind{OfferID: id}})
		}
	}
}

// removeOffers deletes all offers of a framework without notifying it.
func (m *Machine) removeOffers(f *framework) {
	for _, o := range slices.Collect(maps.Values(m.offers)) {
		if o.f == f {
			m.removeOffer(o)
		}
	}
}

// addFilter adds a filter for the duration that the scheduler requests. A filter for an offer
// lasts at least one allocation interval. A negative duration means the default.
func (m *Machine) addFilter(f *framework, filter offerFilter, filters *mesos.Filters) {
	seconds := filters.GetRefuseSeconds()
	if seconds < 0 {
		seconds = mesos.Default_Filters_RefuseSeconds
	}
	if seconds == 0 || len(filter.resources.resources("")) == 0 && !filter.inverse {
		return
	}
	duration := secondsToDuration(seconds)
	if !filter.inverse {
		duration = max(duration, m.config.AllocationInterval)
	}
	filter.until = m.now.Add(duration)
	f.filters = append(slices.DeleteFunc(f.filters, func(old offerFilter) bool { return !m.now.Before(old.until) }), filter)
}

// secondsToDuration converts seconds from a scheduler to a duration of at most one year.
func secondsToDuration(seconds float64) time.Duration {
	const year = 365 * 24 * time.Hour
	return time.Duration(max(0, min(seconds, year.Seconds())) * float64(time.Second))
}

// isFiltered reports whether a filter blocks the candidate offer. If so, it schedules an
// allocation for when the filter expires.
func (m *Machine) isFiltered(f *framework, candidate offerFilter) bool {
	for _, filter := range f.filters {
		sameTarget := filter.agent == candidate.agent && filter.role == candidate.role && filter.inverse == candidate.inverse
		if sameTarget && filter.resources.contains(candidate.resources) && m.now.Before(filter.until) {
			m.allocateAfter(filter.until)
			return true
		}
	}
	return false
}

func (m *Machine) decline(f *framework, ids []mesos.OfferID, filters *mesos.Filters, inverse bool) {
	for _, id := range ids {
		o := m.offers[id.Value]
		if o == nil || o.f != f || o.inverse != inverse {
			continue
		}
		m.removeOffer(o)
		m.addFilter(f, offerFilter{agent: o.a.id, role: o.role, resources: o.resources, inverse: inverse}, filters)
	}
}

// suppress stops offers in these roles. Like revive, it does nothing if the framework
// lacks one of them.
func (m *Machine) suppress(f *framework, roles []string) {
	if !f.hasRoles(roles) {
		return
	}
	if len(roles) == 0 {
		roles = f.roles()
	}
	for _, role := range roles {
		f.suppressed[role] = true
	}
}

// suppressOnly suppresses exactly these roles. It deletes filters for roles that are no
// longer suppressed, or that the framework no longer has.
func (f *framework) suppressOnly(roles []string) {
	before := f.suppressed
	f.suppressed = newSet(roles)
	f.filters = slices.DeleteFunc(f.filters, func(r offerFilter) bool {
		return r.inverse || before[r.role] && !f.suppressed[r.role] || !f.hasRoles([]string{r.role})
	})
}

func (m *Machine) revive(f *framework, roles []string) {
	if !f.hasRoles(roles) {
		return
	}
	if len(roles) == 0 {
		roles = f.roles()
	}
	for _, role := range roles {
		delete(f.suppressed, role)
	}
	f.filters = slices.DeleteFunc(f.filters, func(r offerFilter) bool { return r.inverse || slices.Contains(roles, r.role) })
	m.allocateNow()
}

func (a *agent) url() *mesos.URL {
	path := "/slave(1)"
	return &mesos.URL{Scheme: "http", Address: *address(a.info.Hostname, a.ip, a.port), Path: &path}
}
