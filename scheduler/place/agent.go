package place

import (
	"iter"
	"maps"
	"slices"
	"time"
)

// agent is a machine that runs tasks or has made offers recently.
type agent struct {
	Agent
	attributes []*attributeValue
	hosts      []*attributeValue // those of the attribute host; usually one
	alike      string            // the relevant attributes as text; agents with the same text belong to one class
	rack       string
	rooms      []*capacity // one for each Mesos role
	tasks      map[*group]int
	seen       time.Time // time of its last offer
	gpus       bool      // whether it has GPUs, because it has offered some or a task uses them
}

// attributeValue is one value of one attribute. Agents with the same value share it.
type attributeValue struct {
	attribute, value string
	agents           []*agent // only for the attribute host
}

const (
	host = "host"
	rack = "rack"
)

// values returns the values of an attribute. The host name counts as the attribute
// "host".
func (a *Agent) values(attribute string) []string {
	if v := a.Attributes[attribute]; len(v) > 0 || attribute != host || a.Host == "" {
		return v
	}
	return []string{a.Host}
}

func (a *Agent) equals(b *Agent) bool {
	return a.Host == b.Host && maps.EqualFunc(a.Attributes, b.Attributes, slices.Equal)
}

// agent returns the record of an agent, makes it if necessary, and updates its
// attributes.
func (b *OfferPool) agent(is Agent) *agent {
	a := b.agents[is.ID]
	switch {
	case a == nil:
		a = &agent{tasks: map[*group]int{}}
		b.agents[is.ID] = a
	case a.equals(&is):
		return a
	}
	tasks := maps.Clone(a.tasks)
	for g, n := range tasks { // count its tasks for the new attributes instead of the old ones
		b.count(g, a, -n)
	}
	b.forgetHosts(a)
	a.Agent, a.attributes = is, b.attributesOf(&is)
	a.hosts = slices.Collect(a.of(host))
	b.describe(a)
	for g, n := range tasks {
		b.count(g, a, n)
	}
	for t := range a.of(host) {
		t.agents = append(t.agents, a)
	}
	for _, r := range a.rooms {
		b.enterBucket(r)
	}
	return a
}

func (b *OfferPool) forgetHosts(a *agent) {
	for t := range a.of(host) {
		t.agents = slices.DeleteFunc(t.agents, func(is *agent) bool { return is == a })
	}
}

func (b *OfferPool) attributesOf(a *Agent) []*attributeValue {
	var all []*attributeValue
	add := func(attribute string) {
		for _, value := range a.values(attribute) {
			if t := b.attributeValue(attribute, value); !slices.Contains(all, t) {
				all = append(all, t)
			}
		}
	}
	add(host)
	for _, attribute := range slices.Sorted(maps.Keys(a.Attributes)) {
		if attribute != host {
			add(attribute)
		}
	}
	return all
}

func (b *OfferPool) attributeValue(attribute, value string) *attributeValue {
	key := [2]string{attribute, value}
	if b.attributes[key] == nil {
		b.attributes[key] = &attributeValue{attribute: attribute, value: value}
	}
	return b.attributes[key]
}

// of returns the agent's values of one attribute.
func (a *agent) of(attribute string) iter.Seq[*attributeValue] { return of(a.attributes, attribute) }

func of(attributes []*attributeValue, attribute string) iter.Seq[*attributeValue] {
	return func(yield func(*attributeValue) bool) {
		for _, t := range attributes {
			if t.attribute == attribute && !yield(t) {
				return
			}
		}
	}
}

// group is a job. It counts where the job's tasks are.
type group struct {
	name     string
	tasks    int
	at       map[*attributeValue]int // number of tasks on agents with a value
	requests []*request              // the newest first
}

func (b *OfferPool) group(name string) *group {
	if b.groups[name] == nil {
		b.groups[name] = &group{name: name, at: map[*attributeValue]int{}}
	}
	return b.groups[name]
}

// count changes the number of a group's tasks on an agent, and for each of the agent's
// attributes.
func (b *OfferPool) count(g *group, a *agent, n int) {
	g.tasks += n
	if a.tasks[g] += n; a.tasks[g] == 0 {
		delete(a.tasks, g)
	}
	for _, t := range a.attributes {
		if g.at[t] += n; g.at[t] == 0 {
			delete(g.at, t)
		}
	}
}

// most returns the highest number of the group's tasks for any of the given values of one
// attribute.
func (g *group) most(attributes []*attributeValue, attribute string) int {
	n := 0
	for _, t := range attributes {
		if t.attribute == attribute {
			n = max(n, g.at[t])
		}
	}
	return n
}

// Placed adds a task of the group, which uses this many GPUs, to the agent. The
// attributes of on are ignored if the OfferPool knows the agent, because those of an offer are
// newer.
func (b *OfferPool) Placed(group string, on Agent, gpus int) {
	a := b.agents[on.ID]
	if a == nil {
		a = b.agent(on)
	}
	b.count(b.group(group), a, 1)
	b.showGPUs(a, gpus)
}

// showGPUs notes that an agent has GPUs, if it has offered some or a task uses them. An
// agent whose GPUs are all in use offers none.
func (b *OfferPool) showGPUs(a *agent, gpus int) {
	if gpus == 0 || a.gpus {
		return
	}
	a.gpus = true
	for _, r := range a.rooms {
		b.enterBucket(r)
	}
}

// Gone removes a task of the group from the agent. It does nothing if there is none.
func (b *OfferPool) Gone(group, agent string) {
	g, a := b.groups[group], b.agents[agent]
	if g != nil && a != nil && a.tasks[g] > 0 {
		b.count(g, a, -1)
	}
}
