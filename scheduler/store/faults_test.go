package store

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/netns"
	"github.com/dewarhq/dewar/test/soak"
)

// trio is a cluster of three nodes, each in its own process.
type trio struct {
	t     *testing.T
	nodes [3]lasting
	now   [3]*child
	past  []*child // processes that were killed
}

func newTrio(t *testing.T, nodes [3]lasting) *trio {
	c := &trio{t: t, nodes: nodes}
	for i := range nodes {
		c.start(i)
		if i == 0 {
			until(t, "the first node leads", func() bool { term, _ := c.now[0].newest(); return term > 0 })
		}
	}
	until(t, "three members", func() bool {
		members := 1
		for _, n := range c.now { // any of them may have been the leader that admitted others
			n.mu.Lock()
			members += n.members
			n.mu.Unlock()
		}
		return members == 3
	})
	return c
}

func (c *trio) start(i int) {
	if c.now[i] != nil {
		c.past = append(c.past, c.now[i])
	}
	c.now[i] = start(c.t, c.nodes[i])
}

// leader returns the node with the newest Term.
func (c *trio) leader() (at int, term uint64) {
	for i, n := range c.now {
		if newest, _ := n.newest(); newest > term {
			at, term = i, newest
		}
	}
	return at, term
}

// first returns the first time when a node with a later Term has acted; 0 if none has.
func (c *trio) first(term uint64) (at int64) {
	for _, n := range c.now {
		n.mu.Lock()
		for i := len(n.acts) - 1; i >= 0 && n.acts[i].term > term; i-- {
			if at == 0 || n.acts[i].at < at {
				at = n.acts[i].at
			}
		}
		n.mu.Unlock()
	}
	return at
}

// judge kills all nodes, and checks two things: no node acted after another one had acted
// in a later Term, and no acknowledged event is lost after a restart.
func (c *trio) judge() (acks []string) {
	for i := range c.now {
		c.now[i].kill()
	}
	all := append(c.past, c.now[:]...)
	begun := map[uint64]int64{}
	for _, n := range all {
		acks = append(acks, n.acks...)
		for _, a := range n.acts {
			if at, ok := begun[a.term]; !ok || a.at < at {
				begun[a.term] = a.at
			}
		}
	}
	late := 0
	for _, n := range all {
		for _, a := range n.acts {
			for term, at := range begun {
				if term > a.term && at < a.at {
					if late++; late < 10 {
						c.t.Errorf("term %d acted %v after term %d had begun to", a.term, time.Duration(a.at-at), term)
					}
				}
			}
		}
	}
	for i := range c.nodes {
		c.nodes[i].Proposers, c.nodes[i].Tells = 0, true
		c.start(i)
	}
	var known map[string]bool
	until(c.t, "one of three that were killed leads", func() bool {
		for _, n := range c.now {
			n.mu.Lock()
			if n.all {
				known = n.has
			}
			n.mu.Unlock()
		}
		return known != nil
	})
	missing := slices.DeleteFunc(slices.Clone(acks), func(id string) bool { return known[id] })
	if len(missing) > 0 || len(acks) == 0 {
		c.t.Errorf("of %d acknowledged events %d are lost: %.10q", len(acks), len(missing), missing)
	}
	return acks
}

// late is the limit for another leader to act. Normally it takes at most 5 s, but the
// machine may be busy.
const late = 20 * time.Second

// hurt repeatedly injects a fault into the leader, and repairs it when another leader
// acts.
func (c *trio) hurt(what string, times int, harm, mend func(i int)) {
	var waits []time.Duration
	defer func() {
		soak.Note(c.t, what, times, "another acted after "+soak.Spans(waits)+"; the old leader did nothing afterwards, and nothing acknowledged was lost")
	}()
	for range times {
		var victim int
		var term uint64
		until(c.t, "a leader acts", func() bool {
			victim, term = c.leader()
			return c.first(term-1) > 0
		})
		time.Sleep(50 * time.Millisecond) // so that some proposals are in progress
		begun := time.Now()
		harm(victim)
		until(c.t, "another leader acts", func() bool { return c.first(term) > 0 })
		took := time.Duration(c.first(term) - begun.UnixNano())
		waits = append(waits, took)
		if c.t.Logf("%s was hurt, and another acted after %v", c.nodes[victim].Name, took); took > late {
			c.t.Errorf("it took %v until another leader acted", took)
		}
		mend(victim)
		until(c.t, "the old leader follows", func() bool {
			at, _ := c.leader()
			n := c.now[victim]
			n.mu.Lock()
			defer n.mu.Unlock()
			return strings.HasPrefix(n.leader, c.nodes[at].Name+"-")
		})
	}
}

func local(t *testing.T) (nodes [3]lasting) {
	for i, c := range three(t) {
		nodes[i] = lasting{Dir: c.Dir, Name: c.Name, Bind: c.Bind, Join: c.Join, Proposers: 5}
	}
	return nodes
}

// freeze stops a process, and thaw continues it.
func freeze(t *testing.T, c *child) { signal(t, c, syscall.SIGSTOP) }
func thaw(t *testing.T, c *child)   { signal(t, c, syscall.SIGCONT) }

func signal(t *testing.T, c *child, s syscall.Signal) {
	t.Helper()
	if err := c.cmd.Process.Signal(s); err != nil {
		t.Error(err)
	}
}

func TestLeaderKilled(t *testing.T) {
	needs.Time(t)
	times := soak.Promised(t, 2, 100)
	c := newTrio(t, local(t))
	c.hurt("SIGKILL to the leader of three stores", times, func(i int) { c.now[i].kill() }, c.start)
	c.judge()
}

func TestLeaderFrozen(t *testing.T) {
	needs.Time(t)
	times := soak.Promised(t, 2, 100)
	c := newTrio(t, local(t))
	c.hurt("SIGSTOP to the leader of three stores, and SIGCONT when another leads", times, func(i int) { freeze(t, c.now[i]) }, func(i int) { thaw(t, c.now[i]) })
	c.judge()
}

// TestLeaderCutOff runs each node in its own network namespace. They are connected by a
// switch, from which the leader's cable is pulled.
func TestLeaderCutOff(t *testing.T) {
	needs.Time(t)
	times := soak.Promised(t, 2, 100)
	hub := netns.NewSwitch(t, "hub", "10.0.0")
	var nodes [3]lasting
	var cables [3]*netns.Cable
	for i := range nodes {
		name := fmt.Sprintf("n%d", i+1)
		space := netns.Space(t, name)
		cables[i] = hub.Connect(space)
		nodes[i] = lasting{Dir: t.TempDir(), Name: name, Bind: cables[i].Address + ":7000", Space: space, Proposers: 5}
		if i > 0 {
			nodes[i].Join = []string{nodes[0].Bind}
		}
	}
	c := newTrio(t, nodes)
	c.hurt("the leader of three stores cut off from the others, and back when another leads", times, func(i int) { cables[i].Pull() }, func(i int) { cables[i].Plug() })
	c.judge()
}
