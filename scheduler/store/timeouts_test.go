package store

import (
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// openStable is mustOpen for a node that neither steps down nor campaigns on a busy host. With the
// default timeouts, a leader steps down if the test process stalls for half a second.
func openStable(t testing.TB, c Config) *Store {
	t.Helper()
	c.RaftMultiplier = maxRaftMultiplier
	return mustOpen(t, c)
}

// openPatientFollower is mustOpen for a node that does not campaign on a busy host until
// setElectionTimeout is called.
func openPatientFollower(t testing.TB, c Config) *Store {
	t.Helper()
	s := mustOpen(t, c)
	setElectionTimeout(t, maxRaftMultiplier*baseElectionTimeout, s)
	return s
}

func setElectionTimeout(t testing.TB, timeout time.Duration, nodes ...*Store) {
	t.Helper()
	for _, s := range nodes {
		err := s.reloadConfig(func(c *raft.ReloadableConfig) { c.HeartbeatTimeout, c.ElectionTimeout = timeout, timeout })
		if err != nil {
			t.Fatal(err)
		}
	}
}

func TestRaftMultiplier(t *testing.T) {
	s := mustOpen(t, Config{Dir: t.TempDir(), RaftMultiplier: 4})
	c := s.raftConfig(nil)
	if c.HeartbeatTimeout.Round(time.Second) != 4*time.Second || c.ElectionTimeout != c.HeartbeatTimeout || c.LeaderLeaseTimeout != 2*time.Second {
		t.Errorf("heartbeat %v, election %v, lease %v", c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout)
	}
	for _, n := range []int{-1, 11} {
		if err := (Config{Dir: "d", RaftMultiplier: n}).Validate(); err == nil || !strings.Contains(err.Error(), "expected 1 to 10") {
			t.Errorf("multiplier %d: %v", n, err)
		}
	}
}
