package scheduler

import (
	"fmt"
	"math/rand/v2"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/mesos/mesos-go/api/v1/lib/scheduler"

	"github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/soak"
)

// trio is a scheduler with three nodes, each of which reaches the master through its
// own door.
type trio struct {
	people
	doors map[*node]*masterProxy
	first string // the address of the first node for the others
}

func newTrio(t *testing.T) *trio {
	t.Helper()
	return &trio{people: people{world: newCluster(t, 3, true), jobs: map[string]*wanted{}}, doors: map[*node]*masterProxy{}}
}

// add starts a node. peers is its address for the others, and master the one at which
// it reaches the master.
func (c *trio) add(n *node, peers string, master net.Listener) {
	c.Helper()
	c.doors[n] = newEndpoint(c.T, master, c.Master())
	n.options = append(n.options, "--name", fmt.Sprintf("n%d", len(c.nodes)+1), "--peers", peers, "--master", master.Addr().String())
	if c.node == nil {
		c.node, c.first = n, peers
	} else {
		n.options = append(n.options, "--join", c.first)
	}
	c.begin(n)
}

// addHere starts a node that shares the machine's network.
func (c *trio) addHere(n *node) {
	c.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		c.Fatal(err)
	}
	c.add(n, free(c.T), l)
}

// The leader of three nodes is killed, or frozen until another one leads.
func TestLeaderIsLost(t *testing.T) {
	want := soak.Promised(t, 4, 100)
	c := newTrio(t)
	for range 3 {
		c.addHere(c.newNode())
	}
	c.outlive("loss of the leader of three schedulers, killed or frozen, while jobs change and agents are lost", want, func(i int, lost *node) (mend func()) {
		if i%2 == 0 {
			lost.kill()
			return func() { lost.start() }
		}
		lost.signal(syscall.SIGSTOP)
		return func() { lost.signal(syscall.SIGCONT) }
	})
}

// soon is when another node should take over, and late is when the test fails, because
// the machine may be busy.
const soon, late = 5 * time.Second, 20 * time.Second

// outlive repeatedly disturbs the leader while clients make requests and agents fail.
// Another node must take over soon, and from then on the master must accept nothing
// from the old leader. When the disturbance ends, the old leader becomes a follower,
// no request is forgotten, and every instance gets exactly one live task.
func (c *trio) outlive(what string, times int, harm func(i int, lost *node) (mend func())) {
	c.Helper()
	var waits []time.Duration
	defer func() {
		soak.Note(c, what, times, "another acted after "+soak.Spans(waits)+", and the old one did nothing more; nothing forgotten, every instance with exactly one living task")
	}()
	c.await("three nodes", func() bool { return c.voters() == 3 })
	for i := range times {
		c.await("one that leads", c.agreed)
		lost := c.leader(nil)
		c.askLast(lost) // it may be frozen
		done := c.busy(4)
		c.hurt()
		time.Sleep(rand.N(300 * time.Millisecond))
		begun := time.Now()
		mend := harm(i, lost)
		var acts time.Time
		c.await("another that acts", func() bool { acts = c.successor(lost, begun); return !acts.IsZero() })
		waits = append(waits, acts.Sub(begun))
		if c.Logf("another acts after %v", waits[i]); waits[i] > late {
			c.Errorf("it took %v until another acted", waits[i])
		}
		<-done
		if rand.N(2) == 0 {
			c.replaced()
		}
		mended := time.Now()
		mend()
		c.heal()
		c.content()
		c.await("three nodes, of which one leads", func() bool { return c.voters() == 3 && c.agreed() })
		c.checkOldLeaderIgnored(lost, acts, mended)
	}
}

// successor returns when the master accepted the subscription of another node; zero:
// not yet.
func (c *trio) successor(lost *node, since time.Time) (at time.Time) {
	for n, d := range c.doors {
		for _, one := range d.since(since) {
			if n != lost && one.kind == scheduler.Call_SUBSCRIBE && (at.IsZero() || one.answered.Before(at)) {
				at = one.answered
			}
		}
	}
	return at
}

// checkOldLeaderIgnored checks that the master has accepted no call of a node since another one
// took over. After the end of the disturbance the node may be elected again; it then
// subscribes first.
func (c *trio) checkOldLeaderIgnored(lost *node, since, mended time.Time) {
	c.Helper()
	for _, one := range c.doors[lost].since(since) {
		if one.kind == scheduler.Call_SUBSCRIBE && one.asked.After(mended) {
			return
		}
		c.Errorf("%v after another had begun to act, the master did what the old leader said: %v", one.asked.Sub(since), one.kind)
	}
}

// agreed reports whether there is one leader from which all other nodes have just
// heard.
func (w *world) agreed() bool {
	leaders := 0
	for _, n := range w.nodes {
		var is v1.Health
		one := client.Client{URLs: []string{n.url}, Patience: time.Nanosecond}
		if one.Do(w.Context(), "GET", "/health", nil, &is) != nil || is.Age > 1 {
			return false
		}
		if is.Leader {
			leaders++
		}
	}
	return leaders == 1
}

// askLast makes clients try the other nodes first.
func (w *world) askLast(lost *node) {
	w.URLs = nil
	for _, n := range w.nodes {
		if n != lost {
			w.URLs = append(w.URLs, n.url)
		}
	}
	w.URLs = append(w.URLs, lost.url)
}

func (n *node) signal(s syscall.Signal) {
	n.t.Helper()
	if err := n.process.Process.Signal(s); err != nil {
		n.t.Fatal(err)
	}
}

// voters returns the number of voting nodes that can be reached.
func (w *world) voters() (n int) {
	var c v1.Cluster
	w.do("GET", "/v1/cluster", nil, &c)
	for _, p := range c.Peers {
		if p.Voter && p.Trouble == "" {
			n++
		}
	}
	return n
}

// leader returns the leading node other than one, or nil.
func (w *world) leader(other *node) *node {
	for _, n := range w.nodes {
		one := client.Client{URLs: []string{n.url}, Patience: time.Nanosecond}
		if n != other && one.Do(w.Context(), "GET", "/leader", nil, nil) == nil {
			return n
		}
	}
	return nil
}
