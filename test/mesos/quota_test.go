package mesos

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/scheduler/calls"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/test/support/mesostest"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// Offers, reservations, tasks and executors count toward a role's quota, and /slaves and /roles
// report them. On a real Mesos, this test checks what minimesos imitates.
func TestQuotaAndEndpoints(t *testing.T) {
	needs.AnyUser(t)
	config := minimesos.Config{Dir: t.TempDir(), Agents: 2}
	config.Master.AllocationInterval = 20 * time.Millisecond
	config.Agent.Resources = []mesos.Resource{scalar("cpus", 4), scalar("mem", 1024), scalar("disk", 512), portRange(31000, 31009)}
	config.Agent.Attributes = []mesos.Attribute{{Name: "rack", Type: mesos.TEXT, Text: &mesos.Value_Text{Value: "r1"}}}
	cluster := mesostest.Start(t, config)
	t.Cleanup(func() {
		if err := cluster.Close(); err != nil {
			t.Error(err)
		}
	})
	url := "http://" + cluster.Master()
	mesostest.SetQuota(t, http.DefaultClient, url, "shop", map[string]float64{"cpus": 3})

	// One agent offers the whole limit, and the other only its resources without a limit.
	f := subscribeAs(t, cluster.Master(), "shop")
	offer := f.waitForOfferedCPUs(3)
	agent := offer.AgentID.Value
	slave := func() any { return findInEndpoint(t, url+"/slaves", "slaves", "id", agent) }
	role := func() any { return findInEndpoint(t, url+"/master/roles", "roles", "name", "shop") }
	waitForJSON(t, slave, `{"active": true, "deactivated": false, "drain_info": null, "attributes": {"rack": "r1"},
		"resources": {"cpus": 4, "mem": 1024, "disk": 512, "gpus": 0, "ports": "[31000-31009]"},
		"offered_resources": {"cpus": 3, "mem": 1024}, "used_resources": {"cpus": 0, "ports": null}}`)
	waitForJSON(t, role, `{"quota": {"limit": {"cpus": 3, "mem": null}, "consumed": {"cpus": null}}}`)

	// The executor never subscribes, so its task keeps its resources.
	reserved := scalar("cpus", 0.5)
	reserved.Role = new("shop")
	reserved.Reservation = &mesos.Resource_ReservationInfo{}
	task := mesos.TaskInfo{
		Name: "web", TaskID: mesos.TaskID{Value: "web"}, AgentID: offer.AgentID,
		Resources: []mesos.Resource{scalar("cpus", 1), scalar("mem", 64), portRange(31003, 31004)},
		Executor: &mesos.ExecutorInfo{
			Type: mesos.ExecutorInfo_CUSTOM, ExecutorID: mesos.ExecutorID{Value: "web"}, FrameworkID: &offer.FrameworkID,
			Command:   &mesos.CommandInfo{Value: new("exec sleep 120")},
			Resources: []mesos.Resource{scalar("cpus", 0.25), scalar("mem", 32)},
		},
	}
	operations := calls.OfferOperations{calls.OpReserve(reserved), calls.OpLaunch(task)}
	f.forgetOffer(offer)
	f.call(calls.Accept(operations.WithOffers(offer.ID)).With(calls.RefuseSeconds(refuseInterval)))
	waitForJSON(t, slave, `{"used_resources": {"cpus": 1.25, "mem": 96, "ports": "[31003-31004]"},
		"reserved_resources": {"shop": {"cpus": 0.5, "mem": 0}}, "unreserved_resources": {"cpus": 3.5, "mem": 1024},
		"reserved_resources_full": {"shop": [
			{"name": "cpus", "scalar": {"value": 0.5}, "role": "shop", "reservations": [{"type": "DYNAMIC", "role": "shop"}]}]},
		"used_resources_full": [{"name": "cpus", "scalar": {"value": 1.25}, "role": "*", "allocation_info": {"role": "shop"}}]}`)
	waitForJSON(t, role, `{"quota": {"consumed": {"cpus": 1.75, "mem": 96}}}`)
	f.waitForOfferedCPUs(1.25 + 0.5) // the rest of the limit, and the reservation

	// A lower limit rescinds offers, but stops no task.
	mesostest.SetQuota(t, http.DefaultClient, url, "shop", map[string]float64{"cpus": 1})
	f.waitForOfferedCPUs(0.5)
	waitForJSON(t, role, `{"quota": {"limit": {"cpus": 1}, "consumed": {"cpus": 1.75}}}`)
	mesostest.SetQuota(t, http.DefaultClient, url, "shop", nil)
	f.waitForOfferedCPUs(2*4 - 1.25)

	drain := fmt.Sprintf(`{"type": "DRAIN_AGENT", "drain_agent": {"agent_id": {"value": %q}}}`, agent)
	resp, err := http.Post(url+"/api/v1", "application/json", strings.NewReader(drain))
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	waitForJSON(t, slave, `{"active": false, "deactivated": true, "drain_info": {"config": {}}}`)
}

func portRange(first, last uint64) mesos.Resource {
	ranges := &mesos.Value_Ranges{Range: []mesos.Value_Range{{Begin: first, End: last}}}
	return mesos.Resource{Name: "ports", Type: mesos.RANGES.Enum(), Ranges: ranges}
}

// waitForOfferedCPUs waits until the framework holds offers of two agents with want CPUs in total.
// It returns the last one that has CPUs.
func (f *framework) waitForOfferedCPUs(want float64) (last mesos.Offer) {
	f.t.Helper()
	f.waitForEvent(fmt.Sprintf("offers of %v CPUs", want), wait.DefaultTimeout, func() bool {
		total := 0.0
		agents := map[string]bool{}
		for _, offer := range f.offers {
			agents[offer.AgentID.Value] = true
			for _, r := range offer.Resources {
				if r.Name == "cpus" {
					total += amount(r)
					last = offer
				}
			}
		}
		return len(agents) == 2 && math.Abs(total-want) < 1e-6
	})
	return last
}

// forgetOffer removes an offer from those that the framework holds.
func (f *framework) forgetOffer(offer mesos.Offer) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.offers = slices.DeleteFunc(f.offers, func(held mesos.Offer) bool { return held.ID == offer.ID })
}

// findInEndpoint returns the element of an endpoint's list whose key has a value, or nil.
func findInEndpoint(t *testing.T, url, list, key, value string) any {
	t.Helper()
	resp, err := http.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	var lists map[string][]map[string]any
	if err := json.Unmarshal(body, &lists); err != nil {
		t.Fatalf("GET %s: %s: %v: %s", url, resp.Status, err, body)
	}
	for _, element := range lists[list] {
		if element[key] == value {
			return element
		}
	}
	return nil
}

// waitForJSON waits until the result of get contains the JSON value want.
func waitForJSON(t *testing.T, get func() any, want string) {
	t.Helper()
	var wanted any
	if err := json.Unmarshal([]byte(want), &wanted); err != nil {
		t.Fatal(err)
	}
	if !wait.Poll(wait.DefaultTimeout, func() bool { return containsJSON(get(), wanted) }) {
		t.Fatalf("got %v, want at least %s", get(), want)
	}
}

// containsJSON reports whether got has the keys and list elements of want. Null matches an absent key.
func containsJSON(got, want any) bool {
	switch want := want.(type) {
	case map[string]any:
		object, isObject := got.(map[string]any)
		for key, value := range want {
			if !containsJSON(object[key], value) {
				return false
			}
		}
		return isObject
	case []any:
		list, isList := got.([]any)
		for _, value := range want {
			if !slices.ContainsFunc(list, func(element any) bool { return containsJSON(element, value) }) {
				return false
			}
		}
		return isList
	}
	return got == want
}
