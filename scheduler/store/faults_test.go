package store

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/netns"
	"github.com/dewarhq/dewar/test/support/soak"
)

// processCluster is a cluster of three nodes, each in its own process.
type processCluster struct {
	t       *testing.T
	nodes   [3]childConfig
	running [3]*child
	killed  []*child // processes that were killed
}

func newProcessCluster(t *testing.T, nodes [3]childConfig) *processCluster {
	c := &processCluster{t: t, nodes: nodes}
	for i := range nodes {
		c.start(i)
		if i == 0 {
			waitFor(t, "the first node to lead", func() bool { term, _ := c.running[0].progress(); return term > 0 })
		}
	}
	for _, n := range c.running {
		waitFor(t, "each node to know of three voters", func() bool {
			n.mu.Lock()
			defer n.mu.Unlock()
			return n.joined
		})
	}
	return c
}

func (c *processCluster) start(i int) {
	if c.running[i] != nil {
		c.killed = append(c.killed, c.running[i])
	}
	c.running[i] = startChild(c.t, c.nodes[i])
}

// leader returns the node with the newest Term.
func (c *processCluster) leader() (index int, term uint64) {
	for i, n := range c.running {
		if newest, _ := n.progress(); newest > term {
			index, term = i, newest
		}
	}
	return index, term
}

// firstActionAfter returns the first time when a node with a later Term acted; 0 if none has.
func (c *processCluster) firstActionAfter(term uint64) (at int64) {
	for _, n := range c.running {
		n.mu.Lock()
		for i := len(n.actions) - 1; i >= 0 && n.actions[i].term > term; i-- {
			if at == 0 || n.actions[i].at < at {
				at = n.actions[i].at
			}
		}
		n.mu.Unlock()
	}
	return at
}

// verify kills all nodes, and checks two things: no node acted after another one had acted
// in a later Term, and no acknowledged event is lost after a restart.
func (c *processCluster) verify() (acks []string) {
	for i := range c.running {
		c.running[i].kill()
	}
	children := append(c.killed, c.running[:]...)
	startedAt := map[uint64]int64{}
	for _, n := range children {
		acks = append(acks, n.acks...)
		for _, a := range n.actions {
			if at, ok := startedAt[a.term]; !ok || a.at < at {
				startedAt[a.term] = a.at
			}
		}
	}
	late := 0
	for _, n := range children {
		for _, a := range n.actions {
			for term, at := range startedAt {
				if term > a.term && at < a.at {
					late++
					if late < 10 {
						c.t.Errorf("term %d acted %v after the first action of term %d", a.term, time.Duration(a.at-at), term)
					}
				}
			}
		}
	}
	for i := range c.nodes {
		c.nodes[i].Proposers, c.nodes[i].PrintEvents = 0, true
		c.start(i)
	}
	var known map[string]bool
	waitFor(c.t, "one of three that were killed leads", func() bool {
		for _, n := range c.running {
			n.mu.Lock()
			if n.eventsComplete {
				known = n.events
			}
			n.mu.Unlock()
		}
		return known != nil
	})
	missing := slices.DeleteFunc(slices.Clone(acks), func(id string) bool { return known[id] })
	if len(missing) > 0 || len(acks) == 0 {
		c.t.Errorf("acknowledged %d events, lost %d: %.10q", len(acks), len(missing), missing)
	}
	return acks
}

// failoverTimeout is the limit for another leader to act. Normally that takes at most 5 s, but
// the host may be busy.
const failoverTimeout = 20 * time.Second

// injectFaults repeatedly injects a fault into the leader, and repairs it when another leader
// acts.
func (c *processCluster) injectFaults(description string, times int, inject, repair func(i int)) {
	var waits []time.Duration
	defer func() {
		soak.Record(c.t, description, times, "another acted after "+soak.Summarize(waits)+"; the old leader did nothing afterwards, and nothing acknowledged was lost")
	}()
	for range times {
		var victim int
		var term uint64
		waitFor(c.t, "a leader acts", func() bool {
			victim, term = c.leader()
			return c.firstActionAfter(term-1) > 0
		})
		time.Sleep(50 * time.Millisecond) // so that some proposals are in progress
		startedAt := time.Now()
		inject(victim)
		waitFor(c.t, "another leader acts", func() bool { return c.firstActionAfter(term) > 0 })
		took := time.Duration(c.firstActionAfter(term) - startedAt.UnixNano())
		waits = append(waits, took)
		c.t.Logf("%s was hurt, and another acted after %v", c.nodes[victim].Name, took)
		if took > failoverTimeout {
			c.t.Errorf("the next leader acted only after %v", took)
		}
		repair(victim)
		waitFor(c.t, "the old leader follows", func() bool {
			leader, _ := c.leader()
			n := c.running[victim]
			n.mu.Lock()
			defer n.mu.Unlock()
			return strings.HasPrefix(n.leader, c.nodes[leader].Name+"-")
		})
	}
}

func loopbackConfigs(t *testing.T) (nodes [3]childConfig) {
	for i, c := range threeNodeConfigs(t) {
		nodes[i] = childConfig{Dir: c.Dir, Name: c.Name, Bind: c.Bind, Join: c.Join, Proposers: 5}
	}
	return nodes
}

// freeze stops a process, and waits until all of its threads have stopped.
func freeze(t *testing.T, c *child) {
	t.Helper()
	signal(t, c, syscall.SIGSTOP)
	waitFor(t, "the node to stop", func() bool {
		var info unix.Siginfo
		err := unix.Waitid(unix.P_PID, c.cmd.Process.Pid, &info, unix.WSTOPPED|unix.WNOHANG, nil)
		return err == nil && info.Signo != 0
	})
}

func thaw(t *testing.T, c *child) { signal(t, c, syscall.SIGCONT) }

func signal(t *testing.T, c *child, s syscall.Signal) {
	t.Helper()
	if err := c.cmd.Process.Signal(s); err != nil {
		t.Error(err)
	}
}

func TestLeaderKilled(t *testing.T) {
	needs.Time(t)
	times := soak.Promised(t, 2, 100)
	c := newProcessCluster(t, loopbackConfigs(t))
	c.injectFaults("SIGKILL to the leader of three stores", times, func(i int) { c.running[i].kill() }, c.start)
	c.verify()
}

func TestLeaderFrozen(t *testing.T) {
	needs.Time(t)
	times := soak.Promised(t, 2, 100)
	c := newProcessCluster(t, loopbackConfigs(t))
	c.injectFaults("SIGSTOP to the leader of three stores, and SIGCONT when another leads", times, func(i int) { freeze(t, c.running[i]) }, func(i int) { thaw(t, c.running[i]) })
	c.verify()
}

// TestLeaderCutOff runs each node in its own network namespace. They are connected by a
// switch, from which the leader's cable is pulled.
func TestLeaderCutOff(t *testing.T) {
	needs.Time(t)
	times := soak.Promised(t, 2, 100)
	hub := netns.NewSwitch(t, "hub", "10.0.0")
	var nodes [3]childConfig
	var cables [3]*netns.Cable
	for i := range nodes {
		name := fmt.Sprintf("n%d", i+1)
		space := netns.New(t, name)
		cables[i] = hub.Connect(space)
		nodes[i] = childConfig{Dir: t.TempDir(), Name: name, Bind: cables[i].Address + ":7000", Namespace: space, Proposers: 5}
		if i > 0 {
			nodes[i].Join = []string{nodes[0].Bind}
		}
	}
	c := newProcessCluster(t, nodes)
	c.injectFaults("the leader of three stores cut off from the others, and back when another leads", times, func(i int) { cables[i].Unplug() }, func(i int) { cables[i].Plug() })
	c.verify()
}
