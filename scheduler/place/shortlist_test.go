package place

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// After any changes, a search with a shortlist finds a placement if and only if one without it does.
func TestShortlistChangesNoResult(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := &fixture{OfferPool: New(Config{Seed: 1}), now: time.Unix(1e9, 0), model: naive{taken: map[offerKey][]Need{}}}
		f.bucketSize = rapid.SampledFrom([]int{1, 64}).Draw(t, "capacity")
		agents := rapid.SliceOfN(rapid.Custom(drawAgent), 2, 6).Draw(t, "agents")
		always, sometimes := map[string][]*Need{}, map[string][]*Need{}
		for i := range agents {
			agents[i].ID = fmt.Sprint("a", i)
			always[agents[i].ID] = []*Need{{Resources: Resources{CPU: 6}}}
			f.offer(t, agents[i])
		}
		anyAgent := rapid.SampledFrom(agents)
		anyEarmarks := rapid.SampledFrom([][]*Need{nil, {{Resources: Resources{CPU: 2}}}, {{Resources: Resources{CPU: 50}}}})

		need := drawNeed(t)
		need.Earmarked = func(agent string) []*Need { return slices.Concat(always[agent], sometimes[agent]) }
		var shortlist Shortlist
		t.Repeat(map[string]func(*rapid.T){
			"offer": func(t *rapid.T) { f.offer(t, anyAgent.Draw(t, "agent")) },
			"new attributes": func(t *rapid.T) {
				changed := drawAgent(t)
				changed.ID = anyAgent.Draw(t, "agent").ID
				f.offer(t, changed)
			},
			"always": func(t *rapid.T) {
				agent := anyAgent.Draw(t, "agent").ID
				always[agent] = anyEarmarks.Draw(t, "earmarks")
				f.EarmarksChanged(agent)
			},
			"sometimes": func(t *rapid.T) { sometimes[anyAgent.Draw(t, "agent").ID] = anyEarmarks.Draw(t, "earmarks") },
			"avoid":     func(t *rapid.T) { need.Avoid = map[string]string{anyAgent.Draw(t, "agent").ID: "it is drained"} },
			"placed":    func(t *rapid.T) { f.AddTask(need.Group, anyAgent.Draw(t, "agent"), 0) },
			"gone":      func(t *rapid.T) { f.RemoveTask(need.Group, anyAgent.Draw(t, "agent").ID) },
			"expiry": func(*rapid.T) {
				f.now = f.now.Add(recentOfferAge)
				f.Return(f.now)
			},
			"": func(t *rapid.T) {
				want := f.Fits(f.now, need)
				listed := need
				listed.Shortlist = &shortlist
				listed.AlwaysEarmarked = func(agent string) []*Need { return always[agent] }
				if _, got := f.Find(f.now, listed); got != want {
					t.Fatalf("the task fits with the shortlist: %v; without it: %v", got, want)
				}
			},
		})
	})
}

func TestShortlistSkipsEarmarkedAgents(t *testing.T) {
	const agents = 500
	now := time.Unix(1e9, 0)
	pool := New(Config{Seed: 1})
	earmarks := map[string][]*Need{}
	for i := range agents {
		id := fmt.Sprint("a", i)
		pool.Add(now, Offer{ID: id, Agent: Agent{ID: id, Host: id}, Resources: Resources{CPU: 2, RAM: 1 << 30}})
		earmarks[id] = []*Need{{Resources: Resources{CPU: 1.5}}}
	}
	lookups := 0
	lookUp := func(agent string) []*Need {
		lookups++
		return earmarks[agent]
	}
	need := Need{Group: "batch", Resources: Resources{CPU: 1}, Earmarked: lookUp, AlwaysEarmarked: lookUp, Shortlist: &Shortlist{}}
	pool.Find(now, need)

	lookups = 0
	if fit, ok := pool.Find(now, need); ok {
		t.Fatalf("got %+v, although every agent is earmarked", fit)
	}
	delete(earmarks, "a7")
	pool.EarmarksChanged("a7")
	if fit, _ := pool.Find(now, need); fit.Agent.ID != "a7" {
		t.Errorf("got %+v, want the agent without an earmark", fit)
	}
	if lookups > 10 {
		t.Errorf("two searches among %d agents have looked up earmarks %d times", agents, lookups)
	}
}
