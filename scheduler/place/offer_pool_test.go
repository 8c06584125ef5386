package place

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/task"
	"pgregory.net/rapid"
)

// world is an OfferPool with a simple model of it.
type world struct {
	*OfferPool
	model  naive
	now    time.Time
	offers int
	ports  map[place][]Range // ports that fits have used; each may be used only once
}

// TestOfferPoolAgainstNaive makes random calls. The OfferPool must find a place exactly if there is
// one. If it examines all buckets, that place must be among the best.
func TestOfferPoolAgainstNaive(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := &world{OfferPool: New(Config{Seed: 1, ShareGPUs: rapid.Bool().Draw(t, "share")}), now: time.Unix(1e9, 0), ports: map[place][]Range{}}
		w.few = rapid.SampledFrom([]int{1, 1000}).Draw(t, "few")
		w.capacity = rapid.SampledFrom([]int{1, 2, 64}).Draw(t, "capacity")
		w.model = naive{gpus: func(agent string) bool { return w.agents[agent].gpus }, share: w.config.ShareGPUs, overhead: DefaultOverhead, taken: map[place][]Need{}, tasks: map[string][]Agent{}}
		agents := rapid.SliceOfN(rapid.Custom(someAgent), 1, 8).Draw(t, "agents")
		for i := range agents {
			agents[i].ID = fmt.Sprintf("a%d", i)
		}
		needs := rapid.SliceOfN(rapid.Custom(someNeed), 1, 4).Draw(t, "needs")
		one := rapid.Custom(func(t *rapid.T) Agent { return agents[rapid.IntRange(0, len(agents)-1).Draw(t, "agent")] })
		groups := rapid.SampledFrom([]string{"web", "db"})
		t.Repeat(map[string]func(*rapid.T){
			"offer":  func(t *rapid.T) { w.offer(t, one.Draw(t, "agent")) },
			"offers": func(t *rapid.T) { w.offer(t, one.Draw(t, "agent")) },
			"changed": func(t *rapid.T) {
				i := rapid.IntRange(0, len(agents)-1).Draw(t, "agent")
				id := agents[i].ID
				agents[i] = someAgent(t)
				agents[i].ID = id
				w.offer(t, agents[i])
				w.model.changed(agents[i])
			},
			"find": func(t *rapid.T) { w.find(t, rapid.SampledFrom(needs).Draw(t, "need")) },
			"finds": func(t *rapid.T) {
				need := rapid.SampledFrom(needs).Draw(t, "need")
				for range 5 {
					w.find(t, need)
				}
			},
			"avoid": func(t *rapid.T) {
				need := rapid.SampledFrom(needs).Draw(t, "need")
				need.Avoid = map[string]string{one.Draw(t, "agent").ID: "it is on fire"}
				w.find(t, need)
			},
			"placed": func(t *rapid.T) {
				g, a := groups.Draw(t, "group"), one.Draw(t, "agent")
				w.Placed(g, a, max(0, rapid.IntRange(-5, 1).Draw(t, "gpus")))
				w.model.tasks[g] = append(w.model.tasks[g], a)
			},
			"gone": func(t *rapid.T) {
				g, a := groups.Draw(t, "group"), one.Draw(t, "agent").ID
				w.Gone(g, a)
				w.model.gone(g, a)
			},
			"spend":   func(*rapid.T) { w.spend() },
			"rescind": func(t *rapid.T) { w.rescind(t) },
			"time":    func(t *rapid.T) { w.pass(t, time.Duration(rapid.IntRange(1, 300).Draw(t, "seconds"))*time.Second) },
		})
	})
}

func someAgent(t *rapid.T) Agent {
	a := Agent{Host: rapid.SampledFrom([]string{"h1", "h2", "h3", "h4", "h5", "h6"}).Draw(t, "host"), Attributes: map[string][]string{}}
	for _, values := range [][]string{{"rack", "r1", "r2", "r3"}, {"zone", "z1", "z2"}, {"dedicated", "ads/web", "*/db"}} {
		attribute := values[0]
		if odds := rapid.IntRange(0, 5).Draw(t, attribute); attribute == "dedicated" && odds > 0 || odds == 0 {
			continue
		}
		a.Attributes[attribute] = rapid.SliceOfNDistinct(rapid.SampledFrom(values[1:]), 1, 2, rapid.ID).Draw(t, attribute)
	}
	return a
}

func someNeed(t *rapid.T) Need {
	constraints := map[string]string{}
	for _, texts := range [][]string{
		{"host", "limit:1", "limit:2", "h1,h2", "!h1"}, {"rack", "limit:1", "limit:3", "r1", "!r1,r2"}, {"zone", "limit:2", "z1", "!z2"}, {"dedicated", "ads/web", "*/db"},
	} {
		attribute := texts[0]
		if rapid.IntRange(0, 3).Draw(t, attribute) == 0 {
			constraints[attribute] = rapid.SampledFrom(texts[1:]).Draw(t, attribute)
		}
	}
	read, err := Constraints(constraints)
	if err != nil {
		t.Fatal(err)
	}
	return Need{
		Group: rapid.SampledFrom([]string{"web", "db"}).Draw(t, "group"),
		Role:  rapid.SampledFrom([]string{"ads", "data"}).Draw(t, "role"),
		Room: Room{
			CPU:  float64(rapid.IntRange(0, 20).Draw(t, "cpu")) / 10,
			RAM:  task.Size(rapid.IntRange(0, 4).Draw(t, "ram")) << 28,
			Disk: task.Size(rapid.IntRange(0, 2).Draw(t, "disk")) << 30,
			GPU:  max(0, rapid.IntRange(-5, 1).Draw(t, "gpu")),
		},
		Ports:       []string{"http", "health", "admin"}[:rapid.IntRange(0, 3).Draw(t, "ports")],
		Constraints: read,
		Pack:        rapid.Bool().Draw(t, "pack"),
	}
}

func (w *world) offer(t *rapid.T, a Agent) {
	w.offers++
	o := Offer{
		ID: fmt.Sprint("o", w.offers), Agent: a, Role: rapid.SampledFrom([]string{"*", "*", "*", "ads"}).Draw(t, "role"),
		Room: Room{
			CPU:  float64(rapid.IntRange(1, 60).Draw(t, "cpu")) / 10,
			RAM:  task.Size(rapid.IntRange(1, 16).Draw(t, "ram")) << 28,
			Disk: task.Size(rapid.IntRange(1, 8).Draw(t, "disk")) << 30,
			GPU:  max(0, rapid.IntRange(-5, 2).Draw(t, "gpu")),
		},
	}
	for range rapid.IntRange(0, 2).Draw(t, "ranges") {
		o.Ports = append(o.Ports, Range{w.offers * 100, w.offers*100 + rapid.IntRange(0, 4).Draw(t, "ports")})
		w.offers++
	}
	if rapid.IntRange(0, 4).Draw(t, "maintained") == 0 {
		o.Unavailable = w.now.Add(time.Duration(rapid.IntRange(0, 20).Draw(t, "minutes")) * time.Minute)
	}
	w.spend()
	w.Add(w.now, o)
	w.model.offers = append(w.model.offers, o)
}

func (w *world) find(t *rapid.T, need Need) {
	t.Helper()
	best := w.model.best(w.now, need)
	w.why(t, need, len(best) > 0)
	fit, ok := w.Find(w.now, need)
	if ok != (len(best) > 0) {
		t.Fatalf("Find(%+v) = %+v, %v; the model has %v", need, fit, ok, best)
	}
	if !ok {
		return
	}
	var offered []string
	var ports []Range
	at := place{agent: fit.Agent.ID}
	for _, o := range w.model.offers {
		if o.ID == fit.Offers[0] {
			at = o.place()
		}
	}
	for _, o := range w.model.offers {
		if o.place() == at {
			offered, ports = append(offered, o.ID), append(ports, o.Ports...)
		}
	}
	if w.few == 1 { // it examines only a sample, so any possible place is accepted
		best = w.model.good(w.now, need)
	}
	if !slices.Contains(best, at) {
		t.Fatalf("Find(%+v) has chosen %v, which costs %v; the model has %v", need, at, w.model.cost(need, at), best)
	}
	if slices.Sort(offered); !slices.Equal(slices.Sorted(slices.Values(fit.Offers)), offered) {
		t.Fatalf("fit %+v: its offers are not %v", fit, offered)
	}
	if len(fit.Ports) != len(need.Ports) {
		t.Fatalf("fit %+v: not one port for each of %v", fit, need.Ports)
	}
	for name, port := range fit.Ports {
		again := slices.ContainsFunc(w.ports[at], func(r Range) bool { return r.First == port })
		if !slices.Contains(need.Ports, name) || again || !slices.ContainsFunc(ports, func(r Range) bool { return r.First <= port && port <= r.Last }) {
			t.Fatalf("fit %+v: port %s=%d is given twice, or was not offered: %v", fit, name, port, ports)
		}
		w.ports[at] = append(w.ports[at], Range{port, port})
	}
	w.model.taken[at] = append(w.model.taken[at], need)
	w.model.tasks[need.Group] = append(w.model.tasks[need.Group], fit.Agent)
}

// why checks that each agent is counted once, and that there are reasons exactly if
// nothing fits.
func (w *world) why(t *rapid.T, need Need, fits bool) {
	v := w.Why(w.now, need)
	sum := v.Fit
	for _, r := range v.Reasons {
		sum += r.Agents
	}
	if sum != v.Agents || fits != (v.Fit > 0) || (v.Nearest != nil) != (v.Agents > 0 && !fits) {
		t.Fatalf("Why(%+v) = %+v; it is %v that one fits", need, v, fits)
	}
}

func (w *world) spend() {
	w.Spend()
	w.model.spend()
	clear(w.ports)
}

func (w *world) rescind(t *rapid.T) {
	w.spend()
	if len(w.model.offers) > 0 {
		i := rapid.IntRange(0, len(w.model.offers)-1).Draw(t, "offer")
		w.Rescind(w.model.offers[i].ID)
		w.model.offers = slices.Delete(w.model.offers, i, i+1)
	}
}

// pass advances the time, and checks that no offer is held for too long.
func (w *world) pass(t *rapid.T, d time.Duration) {
	w.now = w.now.Add(d)
	w.spend()
	for _, back := range w.Return(w.now) {
		i := slices.IndexFunc(w.model.offers, func(o Offer) bool { return o.ID == back.Offer })
		if i < 0 {
			t.Fatalf("returned %v, which is not there", back)
		}
		w.model.offers = slices.Delete(w.model.offers, i, i+1)
	}
	if next := w.Wake(); next.IsZero() != (len(w.model.offers) == 0) || !next.IsZero() && !next.After(w.now) {
		t.Fatalf("with %d offers, Wake at %v is %v", len(w.model.offers), w.now, next)
	}
}

// An agent whose GPUs are all in use offers none, and is still kept for tasks that need
// some.
func TestGPUsInUse(t *testing.T) {
	now, on := time.Unix(1e9, 0), Agent{ID: "a1", Host: "h1"}
	b := New(Config{})
	b.Placed("trains", on, 2)
	b.Add(now, Offer{ID: "o1", Agent: on, Room: Room{CPU: 4, RAM: 8 << 30}})
	if fit, ok := b.Find(now, Need{Group: "serves", Room: Room{CPU: 1}}); ok {
		t.Errorf("a task without GPUs is placed: %+v", fit)
	}
}
