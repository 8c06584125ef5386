package store

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/test/support/needs"
)

// link is a proxy in front of a node. Its limits apply to the bytes sent to the node.
type link struct {
	address  string
	rate     atomic.Int64 // bytes per second and connection; 0: unlimited
	maxBytes atomic.Int64 // a connection breaks after this many bytes; 0: never
	stalled  atomic.Bool  // discard everything
}

func (v *virtualNet) newLink(target string) *link {
	t, listener := v.t, v.listen("link-"+target)
	l := &link{address: listener.Addr().String()}
	var wg sync.WaitGroup
	t.Cleanup(func() { listener.Close(); wg.Wait() })
	wg.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			server, err := v.Host("link").Dial(t.Context(), "tcp", target)
			if err != nil {
				client.Close()
				continue
			}
			wg.Go(func() { io.Copy(client, server); client.Close() })
			wg.Go(func() { l.forward(server, client); server.Close() })
		}
	})
	return l
}

func (l *link) forward(to io.Writer, from io.Reader) {
	buf := make([]byte, 64<<10)
	for total := int64(0); l.maxBytes.Load() == 0 || total < l.maxBytes.Load(); {
		n, err := from.Read(buf)
		if err != nil {
			return
		}
		if l.stalled.Load() {
			continue
		}
		if rate := l.rate.Load(); rate > 0 {
			time.Sleep(time.Duration(n) * time.Second / time.Duration(rate)) // the transmission time
		}
		if _, err := to.Write(buf[:n]); err != nil {
			return
		}
		total += int64(n)
	}
}

// openBehindLink starts three nodes, and returns the leader and a follower behind a link. The
// leader's first Term has been received.
func (v *virtualNet) openBehindLink() (leader, follower *Store, l *link) {
	v.t.Helper()
	configs := v.configs(3)
	l = v.newLink(configs[2].Bind)
	configs[2].Advertise = l.address
	nodes, _ := v.openCluster(configs)
	waitFor(v.t, "three voters", func() bool { return nodes[2].servers().voterCount() == 3 })
	return nodes[0], nodes[2], l
}

// proposeLarge records count events of about size bytes each.
func proposeLarge(t *testing.T, s *Store, count, size int) {
	t.Helper()
	for i := range count {
		if _, err := s.Propose(t.Context(), newEvent(fmt.Sprint(i, strings.Repeat("x", size/2)))); err != nil { // the id occurs twice
			t.Fatal(err)
		}
	}
}

func lagOf(t *testing.T, observer, node *Store) (lag uint64, known bool) {
	for _, p := range observer.Peers(t.Context()) {
		if p.ID == node.node.ID {
			return p.Lag, p.Trouble == ""
		}
	}
	return 0, false
}

// A follower catches up although no connection lasts for its whole backlog.
func TestBatchesAreBoundedInBytes(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		leader, follower, link := v.openBehindLink()
		link.maxBytes.Store(50_000) // enough for heartbeats and status requests, but for no entry
		const count = 30
		proposeLarge(t, leader, count, 200_000)
		waitFor(t, "the lag to be reported", func() bool {
			lag, known := lagOf(t, leader, follower)
			return known && lag >= count
		})
		link.maxBytes.Store(3 * maxBatchBytes)
		waitFor(t, "the follower to have all events", func() bool { return eventCount(follower) == count })
		waitFor(t, "no lag", func() bool {
			lag, known := lagOf(t, follower, follower)
			return known && lag == 0
		})
	})
}

// Raft must count only the entries that were sent as replicated, or it would commit too early.
func TestShortenedBatchIsNotAcknowledgedWhole(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		configs := v.configs(3)
		link := v.newLink(configs[1].Bind)
		configs[1].Advertise = link.address
		leader := v.open(configs[0])
		waitForTerm(t, leader)
		follower := v.open(configs[1])
		waitFor(t, "two voters", func() bool { return follower.servers().voterCount() == 2 })
		link.rate.Store(10 << 20)
		var futures []raft.ApplyFuture
		data, err := entry{Leads: &Node{ID: strings.Repeat("x", 300_000)}}.encode()
		if err != nil {
			t.Fatal(err)
		}
		for range 8 {
			futures = append(futures, leader.raft.Apply(data, 0))
		}
		for _, f := range futures {
			if f.Error() == nil && follower.raft.LastIndex() < f.Index() {
				t.Fatalf("entry %d is committed, but the follower's log ends at %d", f.Index(), follower.raft.LastIndex())
			}
		}
	})
}

const tenMbit = 1_250_000 // bytes per second

// Sending the entry takes longer than rpcTimeout.
func TestLargeEntryPassesSlowLink(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		leader, follower, link := v.openBehindLink()
		link.rate.Store(tenMbit / 4)
		proposeLarge(t, leader, 1, 2<<20)
		// A request that times out still drains from the link, so the first event may
		// arrive regardless. The second does only if the leader has seen a response.
		if _, err := leader.Propose(t.Context(), newEvent("next")); err != nil {
			t.Fatal(err)
		}
		waitFor(t, "the follower to have both events", func() bool { return eventCount(follower) == 2 })
	})
}

func TestSnapshotPassesSlowLink(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		configs := v.configs(3)
		leader := v.open(configs[0])
		waitForTerm(t, leader)
		const count = 10
		proposeLarge(t, leader, count, 400_000)
		if err := leader.reloadConfig(func(c *raft.ReloadableConfig) { c.TrailingLogs = 0 }); err != nil {
			t.Fatal(err)
		}
		if err := leader.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		link := v.newLink(configs[1].Bind)
		link.rate.Store(leader.files.snapshots.latestSize() / 6) // longer than rpcTimeout
		configs[1].Advertise = link.address
		follower := v.open(configs[1])
		waitFor(t, "the follower to become a voter", func() bool { return follower.servers().voterCount() == 2 })
		if eventCount(follower) != count || follower.files.snapshots.latestSize() == 0 {
			t.Errorf("the follower has %d events, and a snapshot of %d bytes", eventCount(follower), follower.files.snapshots.latestSize())
		}
	})
}
