package place

import (
	"container/list"
	"iter"
	"maps"
	"slices"
	"time"
)

// agent is a Mesos agent that runs tasks or has made offers recently. It exists until sweep finds
// that neither is true.
type agent struct {
	Agent
	attributes []*attributeValue
	hosts      []*attributeValue // values of the host attribute; usually one
	classKey   string            // the indexed attributes, encoded; equal for all agents of a class

	// rack is the agent's values of the rack attribute, encoded as one string; "" if it has none.
	rack string

	capacities []*capacity // one for each Mesos role that it has made an offer to

	// tasks is the number of the agent's tasks in each group. It has no entries with 0.
	tasks map[*group]int

	lastOffer time.Time // time of its last offer
	hasGPUs   bool      // whether it has GPUs, because it has offered some or a task uses them

	lastChange uint64        // OfferPool.changeCount after its last change
	inByChange *list.Element // its element of OfferPool.byChange
}

// attributeValue is one value of one attribute, such as rack=a. Agents with the same value share
// one attributeValue (internValue), so its address can serve as a map key.
type attributeValue struct {
	attribute, value string
	agents           []*agent // only for the attribute host
}

const (
	hostAttribute = "host"
	rackAttribute = "rack"
)

// values returns the values of an attribute. The host name counts as the attribute
// "host".
func (a *Agent) values(attribute string) []string {
	if v := a.Attributes[attribute]; len(v) > 0 || attribute != hostAttribute || a.Host == "" {
		return v
	}
	return []string{a.Host}
}

func (a *Agent) equals(b *Agent) bool {
	return a.Host == b.Host && a.IP == b.IP && maps.EqualFunc(a.Attributes, b.Attributes, slices.Equal)
}

// upsertAgent returns the record of an agent, creating it if necessary, and updates its
// attributes.
func (p *OfferPool) upsertAgent(info Agent) *agent {
	a := p.agents[info.ID]
	switch {
	case a == nil:
		a = &agent{tasks: map[*group]int{}}
		a.inByChange = p.byChange.PushBack(a)
		p.agents[info.ID] = a
	case a.equals(&info):
		return a
	}
	tasks := maps.Clone(a.tasks)
	for g, n := range tasks { // count its tasks for the new attributes instead of the old ones
		p.adjustCount(g, a, -n)
	}
	p.unindexHosts(a)
	a.Agent = info
	a.attributes = p.internAttributes(&info)
	a.hosts = slices.Collect(a.valuesOf(hostAttribute))
	p.classify(a)
	for g, n := range tasks {
		p.adjustCount(g, a, n)
	}
	for v := range a.valuesOf(hostAttribute) {
		v.agents = append(v.agents, a)
	}
	for _, r := range a.capacities {
		p.enterBucket(r)
	}
	return a
}

func (p *OfferPool) unindexHosts(a *agent) {
	for v := range a.valuesOf(hostAttribute) {
		v.agents = slices.DeleteFunc(v.agents, func(other *agent) bool { return other == a })
	}
}

func (p *OfferPool) internAttributes(a *Agent) []*attributeValue {
	var values []*attributeValue
	add := func(attribute string) {
		for _, value := range a.values(attribute) {
			if v := p.internValue(attribute, value); !slices.Contains(values, v) {
				values = append(values, v)
			}
		}
	}
	add(hostAttribute)
	for _, attribute := range slices.Sorted(maps.Keys(a.Attributes)) {
		if attribute != hostAttribute {
			add(attribute)
		}
	}
	return values
}

func (p *OfferPool) internValue(attribute, value string) *attributeValue {
	key := [2]string{attribute, value}
	if p.attributes[key] == nil {
		p.attributes[key] = &attributeValue{attribute: attribute, value: value}
	}
	return p.attributes[key]
}

// valuesOf returns the agent's values for one attribute.
func (a *agent) valuesOf(attribute string) iter.Seq[*attributeValue] {
	return filterAttribute(a.attributes, attribute)
}

func filterAttribute(attributes []*attributeValue, attribute string) iter.Seq[*attributeValue] {
	return func(yield func(*attributeValue) bool) {
		for _, v := range attributes {
			if v.attribute == attribute && !yield(v) {
				return
			}
		}
	}
}

// group tracks where the tasks of one job are placed.
type group struct {
	name         string
	tasks        int
	tasksByValue map[*attributeValue]int // number of tasks on agents with a value
	requests     []*request              // the newest first
}

func (p *OfferPool) groupFor(name string) *group {
	if p.groups[name] == nil {
		p.groups[name] = &group{name: name, tasksByValue: map[*attributeValue]int{}}
	}
	return p.groups[name]
}

// adjustCount adds n to a group's task count on an agent and on each of the agent's attribute
// values.
func (p *OfferPool) adjustCount(g *group, a *agent, n int) {
	g.tasks += n
	a.tasks[g] += n
	if n < 0 && a.tasks[g] == 0 {
		delete(a.tasks, g)
	}
	for _, v := range a.attributes {
		g.tasksByValue[v] += n
		if n < 0 && g.tasksByValue[v] == 0 {
			delete(g.tasksByValue, v)
		}
	}
}

// maxTasks returns the group's highest task count over the given values of one attribute.
func (g *group) maxTasks(attributes []*attributeValue, attribute string) int {
	n := 0
	for _, v := range attributes {
		if v.attribute == attribute {
			n = max(n, g.tasksByValue[v])
		}
	}
	return n
}

// AddTask records that a task of the group, using the given number of GPUs, runs on an agent. The
// attributes in info are ignored if the pool already knows the agent, because those from offers are
// newer.
func (p *OfferPool) AddTask(group string, info Agent, gpus int) {
	a := p.agents[info.ID]
	if a == nil {
		a = p.upsertAgent(info)
	}
	p.adjustCount(p.groupFor(group), a, 1)
	p.observeGPUs(a, gpus)
}

// observeGPUs marks an agent as having GPUs if it offered some or a task uses them. An agent
// whose GPUs are all in use offers none.
func (p *OfferPool) observeGPUs(a *agent, gpus int) {
	if gpus == 0 || a.hasGPUs {
		return
	}
	a.hasGPUs = true
	for _, r := range a.capacities {
		p.enterBucket(r)
	}
}

// RemoveTask removes a task of the group from the agent. It does nothing if there is none.
func (p *OfferPool) RemoveTask(group, agent string) {
	g, a := p.groups[group], p.agents[agent]
	if g != nil && a != nil && a.tasks[g] > 0 {
		p.adjustCount(g, a, -1)
	}
}
