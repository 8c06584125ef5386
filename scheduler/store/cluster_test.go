package store

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/ports"
)

// threeNodeConfigs returns the configurations of a cluster of three nodes.
func threeNodeConfigs(t testing.TB) []Config {
	t.Helper()
	nodes := make([]Config, 3)
	for i := range nodes {
		nodes[i] = Config{Dir: t.TempDir(), Name: fmt.Sprintf("n%d", i+1), Bind: ports.Address(t)}
		if i > 0 {
			nodes[i].Join = []string{nodes[0].Bind}
		}
	}
	return nodes
}

// waitTimeout allows for a busy host that reads a large state.
const waitTimeout = 2 * time.Minute

func waitFor(t testing.TB, description string, cond func() bool) {
	t.Helper()
	for startedAt := time.Now(); !cond(); time.Sleep(5 * time.Millisecond) {
		if time.Since(startedAt) > waitTimeout {
			t.Fatalf("timed out after %v waiting for %s", waitTimeout, description)
		}
	}
}

// waitForVoters waits until the leader has committed a configuration with n voters. Until then,
// it accepts no other membership change.
func waitForVoters(t testing.TB, leader *Store, n int) {
	t.Helper()
	waitFor(t, fmt.Sprint(n, " voters"), func() bool { return leader.servers().voterCount() == n })
	index := leader.raft.LastIndex()
	waitFor(t, "the configuration to be committed", func() bool { return leader.raft.CommitIndex() >= index })
}

func eventCount(s *Store) (n int) {
	s.View(func(state *fsm.State) { n = len(state.Requests) })
	return n
}

func TestThreeNodes(t *testing.T) {
	var nodes []*Store
	for _, c := range threeNodeConfigs(t) {
		c.Version = "version of " + c.Bind
		nodes = append(nodes, openStable(t, c))
	}
	term := waitForTerm(t, nodes[0])
	waitFor(t, "three voters", func() bool { return nodes[0].servers().voterCount() == 3 })
	for i := range 10 {
		if _, err := term.Propose(context.Background(), newEvent(fmt.Sprint(i))); err != nil {
			t.Fatal(err)
		}
	}
	for _, s := range nodes {
		waitFor(t, "ten events everywhere", func() bool { return eventCount(s) == 10 })
	}
	if _, err := nodes[1].Propose(context.Background(), newEvent("x")); !errors.Is(err, ErrNotLeading) {
		t.Errorf("a follower accepts: %v", err)
	} else {
		t.Log(err)
	}
	for _, p := range nodes[2].Peers(context.Background()) {
		if p.Trouble == "" && p.Version != "version of "+p.Address {
			t.Errorf("wrong version: %+v", p)
		}
	}
	startedAt := time.Now()
	if err := nodes[0].Close(); err != nil {
		t.Fatal(err)
	}
	select {
	case <-term.Done():
	default:
		t.Error("the term did not end")
	}
	next := nodes[1]
	select {
	case term = <-nodes[1].Leading():
	case term = <-nodes[2].Leading():
		next = nodes[2]
	case <-time.After(waitTimeout):
		t.Fatal("nobody leads")
	}
	t.Logf("handed over in %v", time.Since(startedAt))
	if _, err := term.Propose(context.Background(), newEvent("y")); err != nil || eventCount(next) != 11 {
		t.Error(eventCount(next), err)
	}
}
