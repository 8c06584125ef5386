package minimesos_test

import (
	"encoding/json"
	"net/netip"
	"slices"
	"testing"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/master"
	"github.com/mesos/mesos-go/api/v1/lib/resources"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/test/support/wait"
)

func TestOwnPortsAreNotOffered(t *testing.T) {
	const first, last, used = 1024, 32000, 8081
	config := minimesos.Config{Dir: t.TempDir(), Agents: 2, UsedPorts: []int{used}}
	config.Agent.Resources = []mesos.Resource{resources.Build().Name(resources.NamePorts).Ranges(resources.BuildRanges().Span(first, last).Ranges).Resource}
	c, err := minimesos.Start(config)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	own := []uint16{used}
	for _, address := range []string{c.Master(), c.Agent(0), c.Agent(1)} {
		own = append(own, netip.MustParseAddrPort(address).Port())
	}
	slices.Sort(own)

	operator := newClient(t, "http://"+c.Master()+"/api/v1")
	var response master.Response
	wait.Until(t, "the agents to register", func() bool {
		_, body, err := operator.send(map[string]any{"type": "GET_AGENTS"}, nil)
		return err == nil && json.Unmarshal([]byte(body), &response) == nil && len(response.GetGetAgents().GetAgents()) == 2
	})
	for _, a := range response.GetAgents.Agents {
		var missing []uint16
		for port := uint16(first); port <= last; port++ {
			if mesos.Ranges(a.TotalResources[0].Ranges.Range).Search(uint64(port)) < 0 {
				missing = append(missing, port)
			}
		}
		if !slices.Equal(missing, own) {
			t.Errorf("an agent offers all ports but %v, want all but %v", missing, own)
		}
	}
}
