package master_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/master"
	"github.com/dewarhq/dewar/scheduler/place"
)

// The agent has 8 CPUs. One is reserved for another role, two for Dewar's role, and one for an instance with storage.
// A role that Dewar may not view uses 1.5 and a port, so only the summary has those.
const slavesResponse = `{"slaves": [{
	"id": "S0", "hostname": "agent1", "active": true, "deactivated": false,
	"attributes": {"rack": "a", "rack": "b", "slot": 3.0, "vlans": "[1-2, 5-5]"},
	"resources": {"disk": 0.0, "mem": 0.0, "gpus": 0.0, "cpus": 8.0, "ports": "[100-103]"},
	"used_resources": {"disk": 0.0, "mem": 0.0, "gpus": 0.0, "cpus": 3.0, "ports": "[101-101]"},
	"unreserved_resources_full": [
		{"name": "cpus", "type": "SCALAR", "scalar": {"value": 4.0}, "role": "*"},
		{"name": "ports", "type": "RANGES", "ranges": {"range": [{"begin": 100, "end": 103}]}, "role": "*"}],
	"reserved_resources_full": {
		"other": [{"name": "cpus", "type": "SCALAR", "scalar": {"value": 1.0}, "role": "other", "reservations": [{"type": "STATIC", "role": "other"}]}],
		"dewar": [
			{"name": "cpus", "type": "SCALAR", "scalar": {"value": 2.0}, "role": "dewar", "reservations": [{"type": "STATIC", "role": "dewar"}]},
			{"name": "cpus", "type": "SCALAR", "scalar": {"value": 1.0}, "role": "dewar",
				"reservations": [{"type": "DYNAMIC", "role": "dewar", "labels": {"labels": [{"key": "dewar.job", "value": "a/b/c"}]}}]}]},
	"used_resources_full": [
		{"name": "cpus", "type": "SCALAR", "scalar": {"value": 1.0}, "role": "*", "allocation_info": {"role": "dewar"}},
		{"name": "cpus", "type": "SCALAR", "scalar": {"value": 0.5}, "role": "dewar", "reservations": [{"type": "STATIC", "role": "dewar"}]}]
}]}`

const rolesResponse = `{"roles": [{"name": "dewar", "quota": {"limit": {"cpus": 6.0}, "consumed": {"cpus": 4.0, "ports": 2.0}}}]}`

// readInventory returns the inventory of a role at a master that has the given /slaves, and rolesResponse.
func readInventory(t *testing.T, slaves, role string) (place.Inventory, error) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, map[string]string{"/slaves": slaves, "/roles": rolesResponse}[r.URL.Path])
	}))
	defer server.Close()
	address := server.Listener.Addr().String()
	return open(t, master.Config{Masters: address, Roles: []string{role}}).ReadInventory(t.Context(), address)
}

func TestReadInventory(t *testing.T) {
	got, err := readInventory(t, slavesResponse, "dewar/prod")
	if err != nil {
		t.Fatal(err)
	}
	want := []place.Supply{{
		Agent:     place.Agent{ID: "S0", Host: "agent1", Attributes: map[string][]string{"rack": {"a", "b"}, "slot": {"3"}, "vlans": {"1-2", "5-5"}}},
		Size:      place.Resources{CPU: 7},
		Ports:     []place.Range{{First: 100, Last: 103}},
		Free:      place.Resources{CPU: 3},
		FreePorts: []place.Range{{First: 100, Last: 100}, {First: 102, Last: 103}},
		Reserved:  place.Resources{CPU: 1.5},
		QuotaUse:  place.Resources{CPU: 1},
	}}
	if !reflect.DeepEqual(got.Agents, want) {
		t.Errorf("got the agents\n%+v, want\n%+v", got.Agents, want)
	}
	if len(got.Quotas) != 1 || got.Quotas[0].Left.CPU != 2 || got.Quotas[0].Left.RAM != place.NoLimit.RAM {
		t.Errorf("got the quotas %+v, want one with 2 CPUs left and no other limit", got.Quotas)
	}
	if _, err := readInventory(t, slavesResponse, "hidden"); err == nil || !strings.Contains(err.Error(), "view_roles") {
		t.Errorf("got the error %v for a role that the master omits, want one that names the permission", err)
	}
}

// Of the agent's 12 CPUs, 8 are reserved for a role that Dewar may not view, which is the only one to use any.
func TestInventoryBesideHiddenReservation(t *testing.T) {
	const slaves = `{"slaves": [{
		"id": "S0", "hostname": "agent1", "active": true, "resources": {"cpus": 12.0}, "used_resources": {"cpus": %v},
		"unreserved_resources_full": [{"name": "cpus", "type": "SCALAR", "scalar": {"value": 4.0}, "role": "*"}]
	}]}`
	for used, want := range map[float64]float64{6: 4, 9: 3, 12: 0} {
		got, err := readInventory(t, fmt.Sprintf(slaves, used), "dewar")
		if err != nil {
			t.Fatal(err)
		}
		if free := got.Agents[0].Free.CPU; free != want {
			t.Errorf("with %v CPUs in use, %v are free, want %v", used, free, want)
		}
	}
}
