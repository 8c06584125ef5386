package scheduler

import (
	"fmt"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/mesostest"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/soak"
)

// haCluster is a scheduler with three nodes, each of which reaches the master through its own
// proxy.
type haCluster struct {
	workload
	doors map[*node]*masterProxy
	first string // the address of the first node for the others
}

func newHACluster(t *testing.T) *haCluster {
	t.Helper()
	return &haCluster{workload: workload{fixture: newClusterOf(t, quickAgentLoss(3), true), jobs: map[string]*wanted{}}, doors: map[*node]*masterProxy{}}
}

// add starts a node. peers is its peer address, and master is its address for the master.
func (c *haCluster) add(n *node, peers string, master net.Listener) {
	c.Helper()
	c.doors[n] = newEndpoint(c.T, master, c.Master())
	n.options = append(n.options, "--name", fmt.Sprintf("n%d", len(c.nodes)+1), "--peers", peers, "--master", master.Addr().String())
	if c.node == nil {
		c.node, c.first = n, peers
	} else {
		n.options = append(n.options, "--join", c.first)
	}
	c.startNode(n)
}

// addLocalNode starts a node that shares the host's network.
func (c *haCluster) addLocalNode(n *node) {
	c.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		c.Fatal(err)
	}
	c.add(n, ports.Address(c.T), l)
}

// The leader of three nodes is killed, or frozen until another node takes over.
func TestLeaderIsLost(t *testing.T) {
	needs.AnyUser(t)
	mesostest.RequireMinimesos(t)
	t.Parallel()
	want := soak.Promised(t, 2, 100)
	c := newHACluster(t)
	for range 3 {
		c.addLocalNode(c.newNode())
	}
	c.survive("loss of the leader of three schedulers, killed or frozen, while jobs change and agents are lost", want, func(i int, lost *node) (clearFault func()) {
		if i%2 == 0 {
			lost.kill()
			return func() { lost.start() }
		}
		lost.signal(syscall.SIGSTOP)
		return func() { lost.signal(syscall.SIGCONT) }
	})
}

// maxFailover allows for a busy host. Normally another node takes over within 5 s.
const maxFailover = 20 * time.Second

// survive repeatedly injects a fault into the leader while clients make requests and agents fail.
// Another node must take over soon, and from then on the master must accept nothing from the old
// leader. When the fault is cleared, the old leader becomes a follower, no request is lost, and
// every instance gets exactly one live task.
func (c *haCluster) survive(what string, times int, inject func(i int, lost *node) (clearFault func())) {
	c.Helper()
	var waits []time.Duration
	defer func() {
		soak.Record(c, what, times, "another acted after "+soak.Summarize(waits)+", and the old one did nothing more; nothing forgotten, every instance with exactly one living task")
	}()
	c.waitFor("three nodes", func() bool { return c.voters() == 3 })
	for i := range times {
		var lost *node
		c.waitFor("a leader", func() bool {
			if !c.agreeOnLeader() {
				return false
			}
			lost = c.leader(nil) // nil if it has just lost its lease
			return lost != nil
		})
		c.tryLast(lost) // it may be frozen
		done := c.startChanges(4)
		c.failAgent()
		time.Sleep(c.rng.Duration(300 * time.Millisecond))
		start := time.Now()
		clearFault := inject(i, lost)
		var takeoverAt time.Time
		c.waitFor("another leader to act", func() bool { takeoverAt = c.successor(lost, start); return !takeoverAt.IsZero() })
		waits = append(waits, takeoverAt.Sub(start))
		if c.Logf("another acts after %v", waits[i]); waits[i] > maxFailover {
			c.Errorf("failover took %v", waits[i])
		}
		<-done
		if c.rng.IntN(2) == 0 {
			c.waitReplaced()
		}
		clearedAt := time.Now()
		clearFault()
		c.restoreAgent()
		c.waitConverged()
		c.waitFor("three nodes and a leader", func() bool { return c.voters() == 3 && c.agreeOnLeader() })
		c.checkOldLeaderIgnored(lost, takeoverAt, clearedAt)
	}
}

// successor returns when the master accepted the subscription of another node; zero:
// not yet.
func (c *haCluster) successor(lost *node, since time.Time) (at time.Time) {
	for n, d := range c.doors {
		for _, one := range d.callsSince(since) {
			if n != lost && one.kind == scheduler.Call_SUBSCRIBE && (at.IsZero() || one.answered.Before(at)) {
				at = one.answered
			}
		}
	}
	return at
}

// checkOldLeaderIgnored checks that the master accepted no call from a node after another one took
// over. Once the fault is cleared the node may be reelected; it then subscribes first.
func (c *haCluster) checkOldLeaderIgnored(lost *node, since, clearedAt time.Time) {
	c.Helper()
	for _, one := range c.doors[lost].callsSince(since) {
		if one.kind == scheduler.Call_SUBSCRIBE && one.asked.After(clearedAt) {
			return
		}
		c.Errorf("%v after the failover, the master accepted a call from the old leader: %v", one.asked.Sub(since), one.kind)
	}
}

// agreeOnLeader reports whether there is one leader with which all other nodes had recent contact.
func (f *fixture) agreeOnLeader() bool {
	leaders := 0
	for _, n := range f.nodes {
		var is v1.Health
		one := client.Client{URLs: []string{n.url}, RetryTimeout: time.Nanosecond}
		if one.Do(f.Context(), http.MethodGet, "/health", nil, &is) != nil || is.Age > 1 {
			return false
		}
		if is.Leader {
			leaders++
		}
	}
	return leaders == 1
}

// tryLast makes clients try the other nodes first.
func (f *fixture) tryLast(lost *node) {
	f.URLs = nil
	for _, n := range f.nodes {
		if n != lost {
			f.URLs = append(f.URLs, n.url)
		}
	}
	f.URLs = append(f.URLs, lost.url)
}

func (n *node) signal(s syscall.Signal) {
	n.t.Helper()
	if err := n.process.Process.Signal(s); err != nil {
		n.t.Fatal(err)
	}
}

// voters returns the number of voting nodes that can be reached.
func (f *fixture) voters() (n int) {
	var c v1.Cluster
	f.mustDo(http.MethodGet, "/v1/cluster", nil, &c)
	for _, p := range c.Peers {
		if p.Voter && p.Trouble == "" {
			n++
		}
	}
	return n
}

// leader returns the leading node other than one, or nil.
func (f *fixture) leader(other *node) *node {
	for _, n := range f.nodes {
		one := client.Client{URLs: []string{n.url}, CAFile: f.CAFile, RetryTimeout: time.Nanosecond}
		if n != other && one.Do(f.Context(), http.MethodGet, "/leader", nil, nil) == nil {
			return n
		}
	}
	return nil
}
