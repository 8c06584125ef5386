package announce

import (
	"cmp"
	"encoding/json"

	"github.com/dewarhq/dewar/mesos/serverset"
	"github.com/dewarhq/dewar/task"
)

// marshalEntry returns the node's content. As in Aurora, it lists every port of the launch
// under each of its names, including the primary port. A primary port that the launch does not
// have is 0.
func (c *Config) marshalEntry(l *task.Launch) ([]byte, error) {
	host := cmp.Or(c.Hostname, l.Hostname)
	ports := l.Task.Announce.Ports(l.Ports)
	e := serverset.Member{
		Additional: make(map[string]serverset.Endpoint, len(ports)),
		Service:    serverset.Endpoint{Host: host, Port: l.Task.Announce.PrimaryPort.Number(ports)},
		Shard:      new(l.Instance),
		Status:     serverset.Alive,
	}
	for name, port := range ports {
		e.Additional[name] = serverset.Endpoint{Host: host, Port: port}
	}
	return json.Marshal(e)
}
