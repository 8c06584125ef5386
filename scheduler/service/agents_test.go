package service

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/leader"
	"github.com/dewarhq/dewar/scheduler/place"
)

func TestAgentsListEachHostOnce(t *testing.T) {
	f := newRoleFixture(t)
	f.must(f.create("db", "instances: 1", withStorage))
	f.addVolume("db")
	f.mustDo(fsm.Event{Killed: &fsm.Killed{Job: teamKey("db")}})
	f.must(f.create("web", "instances: 3", oneCPU))
	for i, agent := range []place.Agent{{ID: "old", Host: "h1"}, {ID: "older", Host: "h2"}, {ID: "newer", Host: "h2"}} {
		var id string
		f.store.View(func(s *fsm.State) { id = s.Instances[fsm.Slot{Job: teamKey("web"), Instance: i}].Task })
		_, err := f.store.Propose(t.Context(),
			fsm.Event{At: time.Now(), Assigned: &fsm.Assigned{Task: id, Agent: agent.ID, Host: agent.Host}},
			fsm.Event{At: time.Now(), Reported: &fsm.Reported{Task: id, Status: fsm.TaskLost}})
		f.must(err)
	}
	offered := func(id, host string) leader.KnownAgent {
		agent := place.Agent{ID: id, Host: host, Attributes: map[string][]string{"zone": {"a", "b"}, "rack": {"r1"}}}
		return leader.KnownAgent{Offered: time.Now(), Offer: place.Offer{Agent: agent, Resources: place.Resources{CPU: 3, Disk: 9 << 30}}}
	}
	f.config.Loop.Agents = func() []leader.KnownAgent {
		return []leader.KnownAgent{offered("a1", "h1"), offered("first", "shared"), offered("second", "shared")}
	}

	agents, err := f.Agents(caller(Read).Principal)
	f.must(err)
	var got []string
	for _, a := range agents.Agents {
		got = append(got, fmt.Sprintf("%s %s %v: free %s, reserved %s", a.Host, a.ID, a.Attributes, describeResources(a.Free), describeResources(a.Reserved)))
	}
	want := []string{
		"h1 a1 rack:r1;zone:a,b: free 3 CPUs and 9GB, reserved 1.01 CPUs and 1GB",
		"h2 newer : free none, reserved none",
		"shared first rack:r1;zone:a,b: free 3 CPUs and 9GB, reserved none",
		"shared second rack:r1;zone:a,b: free 3 CPUs and 9GB, reserved none",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}
