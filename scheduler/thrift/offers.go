package thrift

import (
	"maps"
	"slices"

	"github.com/dewarhq/dewar/scheduler/place"
)

// serveOffers responds with one Mesos Offer for each agent. Aurora holds offers, so clients add
// them up to learn the free capacity. Dewar declines them, and reports what each agent last
// offered.
func (c *call) serveOffers() {
	offers := []object{}
	for _, agent := range c.reader.KnownAgents() {
		if agent.Lost.IsZero() {
			offers = append(offers, exportOffer(agent.Offer))
		}
	}
	c.writeJSON(offers, c.svc.Node().RequireLeader())
}

func exportOffer(o place.Offer) object {
	resources := []object{} // Mesos omits empty ones
	addScalar := func(name string, value float64) {
		if value > 0 {
			resources = append(resources, object{"name": name, "type": "SCALAR", "scalar": object{"value": value}})
		}
	}
	addScalar("cpus", o.CPU)
	addScalar("mem", float64(megabytes(o.RAM)))
	addScalar("disk", float64(megabytes(o.Disk)))
	addScalar("gpus", float64(o.GPU))
	ports, attributes := []object{}, []object{}
	for _, r := range o.Ports {
		ports = append(ports, object{"begin": r.First, "end": r.Last})
	}
	if len(ports) > 0 {
		resources = append(resources, object{"name": "ports", "type": "RANGES", "ranges": object{"range": ports}})
	}
	for _, name := range slices.Sorted(maps.Keys(o.Agent.Attributes)) {
		for _, value := range o.Agent.Attributes[name] {
			attributes = append(attributes, object{"name": name, "type": "TEXT", "text": object{"value": value}})
		}
	}
	return object{
		"id": object{"value": o.ID}, "agent_id": object{"value": o.Agent.ID}, "hostname": o.Agent.Host, "attributes": attributes,
		"resources": resources,
	}
}
