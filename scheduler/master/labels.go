package master

import (
	"cmp"
	"maps"
	"slices"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/mesos/aurora/codec"
	"github.com/dewarhq/dewar/mesos/aurora/wire"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/task"
)

// Label keys and DiscoveryInfo follow Aurora's, so that tools that read them from Mesos keep working.
const (
	tierLabel           = "org.apache.aurora.tier"
	metadataLabelPrefix = "org.apache.aurora.metadata."
	sourceLabel         = "source" // of an executor: role.environment.name.instance
)

// taskLabels returns the labels of a task: its job's tier and metadata.
func taskLabels(c *fsm.Config) *mesos.Labels {
	labels := []mesos.Label{{Key: tierLabel, Value: new(cmp.Or(string(c.Job.Tier), "preemptible"))}}
	for _, m := range metadata(c) {
		labels = append(labels, mesos.Label{Key: metadataLabelPrefix + m.Key, Value: &m.Value})
	}
	return &mesos.Labels{Labels: labels}
}

// metadata returns a job's metadata. That of an Aurora client may repeat keys, and is kept only as
// it was sent.
func metadata(c *fsm.Config) []wire.Metadata {
	var sent wire.TaskConfig
	if c.Origin != nil && codec.Unmarshal(c.Origin.Sent, &sent) == nil {
		return sent.Metadata
	}
	var list []wire.Metadata
	for _, key := range slices.Sorted(maps.Keys(c.Job.Metadata)) {
		value, _ := task.Bindings{}.Expand(c.Job.Metadata[key]) // unescapes {{&x}}
		list = append(list, wire.Metadata{Key: key, Value: value})
	}
	return list
}

// discoveryInfo describes a task for service discovery systems such as Mesos-DNS. As under Aurora, it
// has the name NAME.ENVIRONMENT.ROLE, the environment, the cluster as the location, and the ports.
func discoveryInfo(l leader.Launched) *mesos.DiscoveryInfo {
	role, environment, name := l.Task.Job.Parts()
	info := &mesos.DiscoveryInfo{
		Visibility: mesos.CLUSTER, Name: new(name + "." + environment + "." + role),
		Environment: &environment, Location: new(l.Config.Job.Cluster),
	}
	for _, port := range slices.Sorted(maps.Keys(l.Task.Ports)) {
		info.Ports = &mesos.Ports{Ports: append(info.Ports.GetPorts(), mesos.Port{Name: &port, Number: uint32(l.Task.Ports[port]), Protocol: new("TCP")})}
	}
	return info
}
