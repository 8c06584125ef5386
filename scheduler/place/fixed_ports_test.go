package place

import (
	"reflect"
	"testing"
	"time"
)

func TestFixedPorts(t *testing.T) {
	now := time.Unix(1e9, 0)
	pool := New(Config{})
	offer := func(id string, ports ...Range) {
		pool.Add(now, Offer{ID: id, Agent: Agent{ID: id, Host: id}, Resources: Resources{CPU: 100, RAM: 1 << 40}, Ports: ports})
	}
	offer("plain", Range{31000, 31099})
	offer("wide", Range{1024, 31099})
	small := Resources{CPU: 1, RAM: 1 << 20}

	for range 50 {
		fit, ok := pool.Find(now, Need{Group: "web", Resources: small, Ports: []string{"http"}})
		if !ok || fit.Ports["http"] < 31000 {
			t.Fatalf("Find() = %+v, %v; want a port from 31000 up", fit, ok)
		}
	}

	db := Need{Group: "db", Resources: small, Ports: []string{"admin"}, FixedPorts: map[string]int{"db": 5432}}
	fit, ok := pool.Find(now, db)
	if !ok || fit.Agent.ID != "wide" || fit.Ports["db"] != 5432 || fit.Ports["admin"] < 31000 {
		t.Fatalf("Find() = %+v, %v; want port 5432 and another one on the agent wide", fit, ok)
	}
	if fit, ok := pool.Find(now, db); ok {
		t.Fatalf("port 5432 was allocated twice: %+v", fit)
	}

	pool.Commit()
	db.PortInUse = func(agent string, port int) bool { return agent == "wide" && port == 5432 }
	want := []Veto{{1, "port 5432 is in use", "fixed_port"}, {1, "port 5432 is not in the agent's port range", "fixed_port"}}
	if got := pool.Explain(now, db); !reflect.DeepEqual(got.Reasons, want) {
		t.Errorf("Explain() = %+v, want %+v", got.Reasons, want)
	}
}

// Nothing is preempted on an agent that would still lack the port.
func TestVacateWithFixedPort(t *testing.T) {
	now := time.Unix(1e9, 0)
	pool := New(Config{})
	for id, ports := range map[string]Range{"a": {31000, 32000}, "b": {5432, 5432}} {
		pool.Add(now, Offer{ID: id, Agent: Agent{ID: id, Host: id}, Resources: Resources{CPU: 0.1, RAM: 1 << 30}, Ports: []Range{ports}})
	}
	need := Need{Group: "db", Resources: Resources{CPU: 1, RAM: 1 << 20}, FixedPorts: map[string]int{"db": 5432}}
	got := pool.Vacate(now, need, 2, func(agent string) []Victim {
		return []Victim{{Task: "on " + agent, Resources: Resources{CPU: 2, RAM: 1 << 20}}}
	})
	if len(got) != 1 || got[0].Agent != "b" {
		t.Errorf("Vacate() = %+v, want one vacancy on b", got)
	}
}
