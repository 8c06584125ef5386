package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/logging"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/needs"
)

// listConfigs is like configs, but every node has the same join list of all nodes.
func (v *virtualNet) listConfigs(size int) []Config {
	nodes := v.configs(size)
	for i := range nodes {
		nodes[i].Join = nil
		for j := range nodes {
			nodes[i].Join = append(nodes[i].Join, nodes[(i+j)%size].Bind) // the order does not matter
		}
	}
	return nodes
}

func (v *virtualNet) openAll(configs []Config) (nodes []*Store) {
	for _, c := range configs {
		nodes = append(nodes, v.open(c))
	}
	return nodes
}

// empty closes a node, and removes its directory.
func empty(t *testing.T, s *Store) {
	t.Helper()
	if err := errors.Join(s.Close(), os.RemoveAll(s.files.dir)); err != nil {
		t.Fatal(err)
	}
}

// waitForCluster waits until the nodes, and no others, are the voters of one cluster. It returns the leader.
func waitForCluster(t *testing.T, nodes ...*Store) (leader *Store) {
	t.Helper()
	waitFor(t, "one cluster of all nodes", func() bool {
		leader = nil
		for _, s := range nodes {
			if len(s.servers()) != len(nodes) || slices.ContainsFunc(nodes, func(other *Store) bool { return !s.servers().hasVoter(other.node) }) {
				return false
			}
			if s.HasTerm() {
				leader = s
			}
		}
		return leader != nil
	})
	return leader
}

// requireWaiting checks that a node stays empty, and gives a reason.
func requireWaiting(t *testing.T, s *Store, reason string) {
	t.Helper()
	time.Sleep(time.Minute)
	if err := s.Outage(); s.raft.LastIndex() != 0 || err == nil || !strings.Contains(err.Error(), reason) {
		t.Errorf("%s has %d log entries and reports %v, want none and %q", s.node.ID, s.raft.LastIndex(), err, reason)
	}
}

func TestListFoundsOneCluster(t *testing.T) {
	needs.Time(t)
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprint("nodes=", size), func(t *testing.T) {
			runVirtual(t, func(t *testing.T, v *virtualNet) {
				c := v.listConfigs(size)
				nodes := v.openAll(c[:size-1])
				for _, s := range nodes {
					requireWaiting(t, s, c[size-1].Bind+" does not respond")
				}
				nodes = append(nodes, v.open(c[size-1]))
				mustPropose(t, waitForCluster(t, nodes...), newEvent("a"))
				for i := range nodes {
					empty(t, nodes[i])
					nodes[i] = v.open(c[i])
					waitForCluster(t, nodes...)
					waitFor(t, "the state", func() bool { return eventCount(nodes[i]) == 1 })
				}
			})
		})
	}
}

func TestListDoesNotFound(t *testing.T) {
	for name, test := range map[string]struct {
		join   [3]string
		reason string
	}{
		"two nodes":       {[3]string{"n1 n2", "n1 n2", "n1 n2"}, "n2:7000 has no state either"},
		"a repeated node": {[3]string{"n1 n2 n2", "n1 n2 n2", "n1 n2 n2"}, "n2:7000 has no state either"},
		"different lists": {[3]string{"n1 n2 n3", "n1 n2 n3", "n1 n2"}, "n3:7000 has a different join list (n1:7000, n2:7000)"},
		"only the first":  {[3]string{"n1", "n1", "n1"}, "names only this node"},
		"only the others": {[3]string{"n2 n3", "n1 n3", "n1 n2"}, "n3:7000 has no state either"},
	} {
		t.Run(name, func(t *testing.T) {
			runVirtual(t, func(t *testing.T, v *virtualNet) {
				c := v.configs(3)
				for i := range c {
					c[i].Join = strings.Fields(strings.ReplaceAll(test.join[i]+" ", " ", ":7000 "))
				}
				nodes := v.openAll(c)
				requireWaiting(t, nodes[0], test.reason)
				requireWaiting(t, nodes[1], "")
				requireWaiting(t, nodes[2], "")
			})
		})
	}
}

// An older node does not report whether it has state.
func TestListWithOlderNode(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		c := v.listConfigs(3)
		older := v.listen(c[2].Bind)
		defer older.Close()
		go func() {
			for conn, err := older.Accept(); err == nil; conn, err = older.Accept() {
				var req peerRequest
				_, _ = io.CopyN(io.Discard, conn, int64(greetingSize))
				if _ = json.NewDecoder(conn).Decode(&req); req.Join == nil {
					_, _ = io.WriteString(conn, `{"id":"n3-abcdef","address":"n3:7000","applied":0,"format":4}`)
				} else {
					_, _ = io.WriteString(conn, `{"id":"n3-abcdef","address":"n3:7000","applied":0,"error":"the cluster has no leader"}`)
				}
				conn.Close()
			}
		}()
		requireWaiting(t, v.openAll(c[:2])[0], "n3:7000: the cluster has no leader")
	})
}

// Two emptied nodes must not outvote the one that has the state, whether it runs or not.
func TestListWaitsForSurvivor(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		c := v.listConfigs(3)
		nodes := v.openAll(c)
		waitForCluster(t, nodes...)
		mustClose(t, nodes[2])
		empty(t, nodes[0])
		empty(t, nodes[1])
		first := v.openAll(c[:2])[0]
		requireWaiting(t, first, "n3:7000 does not respond")
		survivor := v.open(c[2])
		requireWaiting(t, first, "n3:7000: the cluster has no leader")
		for _, p := range survivor.Peers(t.Context()) {
			if p.ID != survivor.node.ID && !strings.Contains(p.Trouble, "another node") {
				t.Errorf("an emptied node counts as the member that it was: %+v", p)
			}
		}
	})
}

// The list names three of five nodes, and those three lose their directories.
func TestListWaitsForUnlistedMembers(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		c := v.listConfigs(5)
		for i := range c {
			c[i].Join = []string{"n1:7000", "n2:7000", "n3:7000"}
		}
		nodes := v.openAll(c)
		waitForCluster(t, nodes...)
		heal := v.Partition("n4", "")
		mustClose(t, nodes[4])
		for _, s := range nodes[:3] {
			empty(t, s)
		}
		heal()
		requireWaiting(t, v.openAll(c[:3])[0], "an existing cluster")
	})
}

// requireSuperseded checks that a node stops, does not start again, and joins after it was emptied.
func (v *virtualNet) requireSuperseded(s *Store, c Config, others ...*Store) {
	t := v.t
	t.Helper()
	waitFor(t, "the node to stop", func() bool { return s.Err() != nil })
	if err := s.Err(); !errors.Is(err, ErrOtherCluster) || !strings.Contains(err.Error(), "empty "+c.Dir+" and set join") || s.HasTerm() {
		t.Errorf("Err = %v, HasTerm = %v", err, s.HasTerm())
	}
	mustClose(t, s)
	if _, err := Open(c); !errors.Is(err, ErrOtherCluster) {
		t.Errorf("Open = %v, want ErrOtherCluster", err)
	}
	empty(t, s)
	c.Join = []string{"n1:7000", "n2:7000", "n3:7000"}
	waitForCluster(t, append(others, v.open(c))...)
}

func TestEmptiedFounderStops(t *testing.T) {
	needs.Time(t)
	for _, multiplier := range []int{1, maxRaftMultiplier} {
		for _, call := range []string{"heartbeat", "vote request"} {
			t.Run(fmt.Sprintf("%s with multiplier %d", call, multiplier), func(t *testing.T) {
				runVirtual(t, func(t *testing.T, v *virtualNet) {
					c := v.configs(3)
					for i := range c {
						c[i].RaftMultiplier = multiplier
					}
					nodes, _ := v.openCluster(c)
					heal := func() {}
					if call == "vote request" {
						heal = v.Partition("n3", "")
					}
					empty(t, nodes[0])
					time.Sleep(time.Minute)
					s := v.open(c[0])
					time.Sleep(time.Minute)
					if got := s.raft.LastIndex(); got != 0 {
						t.Errorf("LastIndex() = %d, want 0: the node founded a second cluster", got)
					}
					heal()
					v.requireSuperseded(s, c[0], nodes[1:]...)
				})
			})
		}
	}
}

// The other nodes are unreachable while the emptied first one founds a cluster.
func TestLateCallStopsOnlyUnusedFounder(t *testing.T) {
	needs.Time(t)
	for name, test := range map[string]struct {
		act   func(*testing.T, *Store, *Term)
		stops bool
	}{
		"the scheduler's own events": {stops: true, act: func(t *testing.T, s *Store, term *Term) {
			proposeEvents(t, term, "a", 1)
			if err := s.UpgradeFormat(t.Context()); err != nil {
				t.Fatal(err)
			}
		}},
		"a rejected change": {stops: true, act: func(t *testing.T, s *Store, _ *Term) {
			outcomes, err := s.Propose(t.Context(), fsm.Event{At: time.Now(), Killed: &fsm.Killed{Job: "no/such/job"}})
			if err != nil || outcomes[0].Rejection == nil {
				t.Fatal(outcomes, err)
			}
		}},
		"a change": {act: func(t *testing.T, s *Store, _ *Term) { mustPropose(t, s, newEvent("a")) }},
		"a change in a snapshot": {act: func(t *testing.T, s *Store, _ *Term) {
			mustPropose(t, s, newEvent("a"))
			if err := s.Snapshot(); err != nil {
				t.Fatal(err)
			}
		}},
		"a restore": {act: func(t *testing.T, s *Store, _ *Term) {
			var backup bytes.Buffer
			if err := errors.Join(s.Backup(&backup), s.Restore(t.Context(), &backup)); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		for _, restart := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				runVirtual(t, func(t *testing.T, v *virtualNet) {
					c := v.configs(3)
					nodes, _ := v.openCluster(c)
					heal := v.Partition("n1", "")
					empty(t, nodes[0])
					s := v.open(c[0])
					test.act(t, s, waitForTerm(t, s))
					if restart {
						mustClose(t, s)
						s = v.open(c[0])
					}
					heal()
					if test.stops {
						v.requireSuperseded(s, c[0], nodes[1:]...)
						return
					}
					time.Sleep(time.Minute)
					if time.Since(*s.quietSince.Load()) > 10*time.Second {
						t.Fatal("the other cluster does not call")
					}
					if s.Err() != nil || !s.HasTerm() {
						t.Errorf("a cluster that is in use has stopped: %v", s.Err())
					}
				})
			})
		}
	}
}

// A node that has stopped before it founded a cluster only lacks the setting.
func TestStoredSupersededIdentity(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		c := v.configs(2)
		data, err := os.ReadFile("testdata/superseded-node.json")
		if err == nil {
			err = os.WriteFile(filepath.Join(c[1].Dir, "node"), data, 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Open(Config{Dir: c[1].Dir}); !errors.Is(err, ErrOtherCluster) {
			t.Errorf("Open without Join = %v, want ErrOtherCluster", err)
		}
		nodes := v.openAll(c)
		waitForCluster(t, nodes...)
		mustClose(t, nodes[1])
		waitForCluster(t, nodes[0], v.open(c[1]))
	})
}

// Nodes that first started without a join list remain separate clusters, until the warning is followed.
func TestLateJoinListIsReported(t *testing.T) {
	runVirtual(t, func(t *testing.T, v *virtualNet) {
		var warnings atomic.Int32
		configs := v.listConfigs(3)
		for i, c := range configs {
			c.Join = nil
			s := v.open(c)
			waitForTerm(t, s)
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			configs[i].Log = logging.NewFunc(func(format string, args ...any) {
				if strings.Contains(fmt.Sprintf(format, args...), "join is ignored") {
					warnings.Add(1)
				}
			})
		}
		nodes := v.openAll(configs)
		empty(t, nodes[1])
		empty(t, nodes[2])
		waitForCluster(t, nodes[0], v.open(configs[1]), v.open(configs[2]))
		if err := nodes[0].Close(); err != nil {
			t.Fatal(err)
		}
		v.open(configs[0])
		if got := warnings.Load(); got != 3 {
			t.Errorf("got %d warnings, want one from each separate node", got)
		}
	})
}
