package place

import (
	"fmt"
	"slices"
	"testing"

	"github.com/dewarhq/dewar/task"
	"pgregory.net/rapid"
)

// cpus returns that many CPUs, with ample memory and disk.
func cpus(n int) Resources { return Resources{CPU: float64(n), RAM: 1 << 40, Disk: 1 << 40} }

func supplyOf(a Agent, size, free int) Supply {
	return Supply{Agent: a, Size: cpus(size), Free: cpus(free), QuotaUse: Resources{CPU: float64(size - free)}}
}

// quotaOf returns a quota that limits only CPUs.
func quotaOf(left int) Quota {
	q := Quota{Role: "web", Limit: NoLimit, Left: NoLimit}
	q.Left.CPU = float64(left)
	return q
}

// A search that has followed the changes of its Forecast must have the same results as a new one.
func TestRoomSearchFollowsForecast(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var inventory Inventory
		claims := map[string][]Claim{}
		oneCPU := Claim{Resources: Resources{CPU: 1}}
		for i, a := range rapid.SliceOfN(rapid.Custom(drawAgent), 1, 8).Draw(t, "agents") {
			a.ID = fmt.Sprint("a", i)
			used := rapid.IntRange(0, 3).Draw(t, "used")
			inventory.Agents = append(inventory.Agents, supplyOf(a, 4, 4-used))
			claims[a.ID] = slices.Repeat([]Claim{oneCPU}, used)
		}
		if rapid.Bool().Draw(t, "hasQuota") {
			inventory.Quotas = []Quota{quotaOf(rapid.IntRange(0, 3).Draw(t, "left"))}
		}
		claimsOn := func(agent string) []Claim { return claims[agent] }
		room := New(Config{Seed: 1}).NewRoom(inventory, claimsOn)
		need := drawNeed(t)
		need.GPU = 0
		need.Ports = nil
		forecast := room.NewForecast(claimsOn)
		search := forecast.NewSearch(need)
		siblings := map[string]int{}
		drawID := func(t *rapid.T) string { return rapid.SampledFrom(inventory.Agents).Draw(t, "agent").ID }

		t.Repeat(map[string]func(*rapid.T){
			"update": func(t *rapid.T) {
				agent, n := drawID(t), rapid.IntRange(-1, 1).Draw(t, "siblings")
				claims[agent] = slices.Repeat([]Claim{oneCPU}, rapid.IntRange(0, 4).Draw(t, "used"))
				siblings[agent] += n
				forecast.Update(agent, n)
			},
			"find": func(t *rapid.T) {
				home := Home{Agent: drawID(t)}
				home.Owned.CPU = float64(rapid.IntRange(0, 1).Draw(t, "owned"))
				fresh := room.NewForecast(claimsOn)
				for agent, n := range siblings {
					fresh.Update(agent, n)
				}
				wantAgent, wantReason := fresh.NewSearch(need).Find(home)
				if agent, reason := search.Find(home); agent != wantAgent || reason != wantReason {
					t.Fatalf("Find = %q, %q, want %q, %q", agent, reason, wantAgent, wantReason)
				}
			},
		})
	})
}

// Each instance of a batch frees what it has on its own agent, and finds no room.
func TestRoomSearchIsLinear(t *testing.T) {
	const agents = 200
	onePerHost := []Constraint{{Attribute: "host", AttributeConstraint: task.AttributeConstraint{Limit: 1}}}
	for _, tt := range []struct {
		name        string
		size        int
		quotas      []Quota
		constraints []Constraint
		want        string
	}{
		{name: "full", size: 3, constraints: onePerHost, want: "not enough CPUs: 2.01 needed"},
		{name: "quota", size: 8, quotas: []Quota{quotaOf(0)}, want: "not enough CPUs: 2.01 needed within the Mesos quota of role web"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inventory := Inventory{Quotas: tt.quotas}
			for i := range agents {
				id := fmt.Sprint("a", i)
				inventory.Agents = append(inventory.Agents, supplyOf(Agent{ID: id, Host: id}, tt.size, tt.size-3))
			}
			var exited string
			calls := 0
			claimsOn := func(agent string) []Claim {
				calls++
				if agent == exited {
					return nil
				}
				return []Claim{{Resources: Resources{CPU: 1}}}
			}
			forecast := New(Config{Seed: 1}).NewRoom(inventory, claimsOn).NewForecast(claimsOn)
			search := forecast.NewSearch(Need{Group: "web", Resources: Resources{CPU: 2}, Constraints: tt.constraints})
			for _, a := range inventory.Agents {
				exited = a.ID
				forecast.Update(a.ID, -1)
				if agent, reason := search.Find(Home{Agent: a.ID}); agent != "" || reason != tt.want {
					t.Fatalf("Find = %q, %q, want no agent and %q", agent, reason, tt.want)
				}
				exited = ""
				forecast.Update(a.ID, 1)
			}
			if calls > 10*agents {
				t.Errorf("the claims of %d agents were read %d times", agents, calls)
			}
		})
	}
}
