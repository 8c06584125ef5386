package place

import (
	"math"
	"reflect"
	"testing"
	"time"

	"github.com/dewarhq/dewar/task"
)

// TestExplain has one agent for each possible reason.
func TestExplain(t *testing.T) {
	now := time.Unix(1e9, 0)
	capacity := Resources{CPU: 4, RAM: 8 << 30, Disk: 1 << 40}
	small := Resources{CPU: 1.5, RAM: 1 << 30, Disk: 1 << 40}
	pool := New(Config{})
	offer := func(id string, r Resources, unavailableAt time.Time, attributes map[string][]string) Agent {
		a := Agent{ID: id, Host: "host-" + id, Attributes: attributes}
		pool.Add(now, Offer{ID: "of " + id, Agent: a, Resources: r, Ports: []Range{{31000, 31001}}, Unavailable: unavailableAt})
		return a
	}
	r1, r2 := map[string][]string{"rack": {"r1"}, "zone": {"z1"}}, map[string][]string{"rack": {"r2"}, "zone": {"z2"}}
	offer("small", small, time.Time{}, r1)
	offer("other", capacity, time.Time{}, map[string][]string{"rack": {"r3"}, "zone": {"z2"}})
	offer("plain", capacity, time.Time{}, nil)
	offer("theirs", capacity, time.Time{}, map[string][]string{"rack": {"r1"}, "zone": {"z1"}, "dedicated": {"ads/web"}})
	offer("closing", capacity, now.Add(5*time.Minute), r1)
	offer("hated", capacity, time.Time{}, r1)
	pool.AddTask("web", offer("crowded", capacity, time.Time{}, r2), 0)
	pool.AddTask("web", Agent{ID: "silent"}, 0) // has never made an offer
	offer("taken", capacity, time.Time{}, r1)
	pool.Rescind("of taken")

	constraints, err := Constraints(&task.Job{Constraints: map[string]string{"rack": "r1,r2", "zone": "limit:1"}})
	if err != nil {
		t.Fatal(err)
	}
	need := Need{
		Group: "web", Role: "www", Resources: Resources{CPU: 2, RAM: 2 << 30}, Ports: []string{"http"},
		Constraints: constraints, Avoid: map[string]string{"hated": "its tasks keep failing"},
	}
	want := Vetoes{
		Agents: 8,
		Reasons: []Veto{
			{2, "rack is not r1 or r2", "constraint"},
			{1, "dedicated to other jobs", "dedicated"},
			{1, "its tasks keep failing", "excluded"},
			{1, "limit:1 reached for this zone", "limit"},
			{1, "maintenance is scheduled", "maintenance"},
			{1, "no current offer", "no_offer"},
			{1, "not enough memory: 2.04GB needed", "resources"},
		},
		Nearest: &Nearest{"taken", "host-taken", []string{"no current offer"}},

		Unsuitable: map[string]bool{"other": true, "plain": true, "theirs": true, "closing": true, "hated": true, "crowded": true, "silent": true},
	}
	if got := pool.Explain(now, need); !reflect.DeepEqual(got, want) {
		t.Errorf("Explain = %+v, nearest %+v; want %+v, nearest %+v", got, got.Nearest, want, want.Nearest)
	}
	later := now.Add(recentOfferAge)
	pool.Return(later)
	if got := pool.Explain(later, need); got.Agents != 0 {
		t.Errorf("after 10 minutes without offers, Explain = %+v", got)
	}

	pool = New(Config{})
	offer("small", small, time.Time{}, r1)
	shortages := []string{"memory: 2.04GB needed, 1GB free", "CPUs: 2.01 needed, 1.5 free"}
	if got := pool.Explain(now, need); got.Nearest == nil || !reflect.DeepEqual(got.Nearest.Lacks, shortages) {
		t.Errorf("Explain = %+v, nearest %+v; want that it lacks %q", got, got.Nearest, shortages)
	}
}

func TestFormatSize(t *testing.T) {
	for _, c := range []struct {
		bytes        int64
		needed, free string
	}{
		{0, "0B", "0B"},
		{160 << 20, "160MB", "160MB"},
		{1 << 30, "1GB", "1GB"},
		{6176 << 20, "6.04GB", "6.03GB"},
		{524320 << 20, "512.04GB", "512.03GB"},
		{2<<40 + 1<<20, "2.01TB", "2TB"},
	} {
		needed, free := formatSize(c.bytes, math.Ceil), formatSize(c.bytes, math.Floor)
		if needed != c.needed || free != c.free {
			t.Errorf("formatSize(%d) = %s rounded up and %s rounded down, want %s and %s", c.bytes, needed, free, c.needed, c.free)
		}
	}
}
