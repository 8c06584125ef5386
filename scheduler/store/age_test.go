package store

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

// openWithDialFault starts three nodes. The last one is behind a link. Once this returns, it calls
// fault before it opens a connection.
func (v *virtualNet) openWithDialFault(fault func(context.Context) error) (leader, follower *Store, l *link) {
	v.t.Helper()
	configs := v.configs(3)
	leader = v.open(configs[0])
	waitForTerm(v.t, leader)
	v.open(configs[1])
	c := configs[2]
	l = v.newLink(c.Bind)
	c.Advertise = l.address
	c.Listener = v.listen(c.Bind)
	var faulty atomic.Bool
	c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if faulty.Load() {
			if err := fault(ctx); err != nil {
				return nil, err
			}
		}
		return v.Host(c.Name).Dial(ctx, network, address)
	}
	follower = mustOpen(v.t, c)
	waitForVoters(v.t, leader, 3)
	time.Sleep(time.Second) // for its first comparison
	faulty.Store(true)
	return leader, follower, l
}

func failLookup(context.Context) error { return errors.New("no such host") }

func waitUntilCurrent(t *testing.T, follower *Store) {
	t.Helper()
	waitFor(t, "the follower to be current", func() bool { return follower.Age() < time.Second })
}

// expectCurrent checks the age of a follower throughout 15 seconds of changes.
func expectCurrent(t *testing.T, leader, follower *Store, maxAge time.Duration) {
	t.Helper()
	for i := range 50 {
		if _, err := leader.Propose(t.Context(), newEvent(fmt.Sprint("change", i))); err != nil {
			t.Fatal(err)
		}
		time.Sleep(300 * time.Millisecond)
		if age := follower.Age(); age > maxAge {
			t.Fatalf("the follower's age is %v after %d changes, want at most %v", age, i+1, maxAge)
		}
	}
}

func TestAgeWithoutDNS(t *testing.T) {
	needs.Time(t)
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		leader, follower, _ := v.openWithDialFault(failLookup)
		expectCurrent(t, leader, follower, time.Second)

		heal := v.Partition("n3", "link")
		for outage := time.Second; outage <= 8*time.Second; outage += time.Second {
			time.Sleep(time.Second)
			if age := follower.Age(); age < outage {
				t.Fatalf("the follower's age is %v after %v without contact", age, outage)
			}
		}
		heal()
		waitUntilCurrent(t, follower)
	})
}

func TestAgeOnSlowLink(t *testing.T) {
	needs.Time(t)
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		const roundTrip = 400 * time.Millisecond
		leader, follower, _ := v.openWithDialFault(func(ctx context.Context) error {
			time.Sleep(2 * roundTrip) // the handshakes of TCP and TLS
			return ctx.Err()
		})
		v.Delay("n3", "", roundTrip/2)
		expectCurrent(t, leader, follower, time.Second)

		heal := v.Partition("n3", "")
		time.Sleep(3 * time.Second)
		heal()
		waitUntilCurrent(t, follower)
	})
}

// A follower that receives its backlog batch by batch is not current before the end.
func TestAgeDuringBacklog(t *testing.T) {
	needs.Time(t)
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		leader, follower, link := v.openWithDialFault(failLookup)
		link.rate.Store(minLinkRate)
		const count = 8
		start := time.Now()
		proposeLarge(t, leader, count, 300_000)
		for eventCount(follower) < count {
			if behind, age := time.Since(start), follower.Age(); behind > 9*time.Second && age < time.Second {
				t.Fatalf("the follower's age is %v, but it has been behind for %v", age, behind)
			}
			time.Sleep(100 * time.Millisecond)
		}
		waitUntilCurrent(t, follower)
	})
}
