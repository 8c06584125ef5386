package place

import (
	"slices"
	"testing"
	"time"
)

func TestFindForReservation(t *testing.T) {
	all := Resources{CPU: 4, RAM: 4 << 30}
	for name, tc := range map[string]struct {
		offer Offer
		fits  int
	}{
		"unreserved":          {Offer{Role: "dewar", Resources: all}, 3},
		"default role":        {Offer{Role: "*", Resources: all}, 0},
		"statically reserved": {Offer{Role: "dewar", Resources: all, Static: Resources{CPU: 2}}, 1},
		"reserved for others": {Offer{Role: "dewar", Reservations: []Reservation{{Owner: Owner{Job: "other"}, Resources: all}}}, 0},
	} {
		pool, now := New(Config{}), time.Unix(1, 0)
		tc.offer.ID, tc.offer.Agent = "o", Agent{ID: "a", Host: "h"}
		pool.Add(now, tc.offer)
		need, fits := Need{Group: "db", Resources: Resources{CPU: 1, RAM: 1 << 20}, Reserve: true}, 0
		for _, ok := pool.Find(now, need); ok; _, ok = pool.Find(now, need) {
			fits++
		}
		if vetoes := pool.Explain(now, need); fits != tc.fits || vetoes.Fit != 0 {
			t.Errorf("%s: %d tasks fit, and then %v; want %d", name, fits, vetoes, tc.fits)
		}
	}
}

func TestAllocate(t *testing.T) {
	pool, now := New(Config{}), time.Unix(1, 0)
	pool.Add(now, Offer{ID: "o", Role: "dewar", Agent: Agent{ID: "a"}, Resources: Resources{CPU: 1}})
	h := &pool.OffersByRole("a")[0]
	if fit, lacks := pool.Allocate(now, h, Need{Resources: Resources{CPU: 1}}); lacks != nil || !slices.Equal(fit.Offers, []string{"o"}) {
		t.Errorf("Allocate() = %v, %q; want the offer, without overhead", fit, lacks)
	}
	if _, lacks := pool.Allocate(now, h, Need{Resources: Resources{CPU: 0.5}}); !slices.Equal(lacks, []string{"CPUs: 0.5 needed, 0 free"}) {
		t.Errorf("the second Allocate lacks %q, want CPUs", lacks)
	}
	if pool.Commit(); len(pool.OffersByRole("a")) != 0 {
		t.Error("the offer is still held after Commit")
	}
}
