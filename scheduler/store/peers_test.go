package store

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/test/needs"
)

// members starts three nodes. The first one leads.
func members(t *testing.T, c []Config) (nodes []*Store, term *Term) {
	t.Helper()
	for i := range c {
		nodes = append(nodes, open(t, c[i]))
		if i == 0 {
			term = leads(t, nodes[0])
		}
	}
	until(t, "all vote", func() bool { return nodes[0].voters() == len(c) })
	return nodes, term
}

func fillWith(t *testing.T, term *Term, prefix string, n int) {
	t.Helper()
	for i := range n {
		if _, err := term.Propose(context.Background(), event(fmt.Sprint(prefix, i))); err != nil {
			t.Fatal(err)
		}
	}
}

// TestAway keeps a node away until the logs of the others no longer contain what it has
// missed. Then the node comes back with an even older copy of its directory.
func TestAway(t *testing.T) {
	needs.Time(t)
	c := three(t)
	nodes, term := members(t, c)
	fillWith(t, term, "a", 20)
	until(t, "the third has all", func() bool { return events(nodes[2]) == 20 })
	if err := nodes[2].Close(); err != nil {
		t.Fatal(err)
	}
	old := t.TempDir()
	if err := os.CopyFS(old, os.DirFS(c[2].Dir)); err != nil {
		t.Fatal(err)
	}
	for i, prefix := range []string{"b", "c"} {
		fillWith(t, term, prefix, 200)
		short := nodes[0].raft.ReloadableConfig()
		short.TrailingLogs = 5
		if err := nodes[0].raft.ReloadConfig(short); err != nil {
			t.Fatal(err)
		}
		if err := nodes[0].raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		s := open(t, c[2])
		until(t, "it has what it has missed", func() bool { return events(s) == 20+200*(i+1) && s.Ready() })
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(os.RemoveAll(c[2].Dir), os.CopyFS(c[2].Dir, os.DirFS(old))); err != nil {
			t.Fatal(err)
		}
	}
}

// A node that has got a snapshot in place of the entries that it has missed has a gap in its log,
// which is no damage.
func TestGapInLog(t *testing.T) {
	needs.Time(t)
	c := three(t)
	nodes, term := members(t, c)
	fillWith(t, term, "a", 1)
	until(t, "the third has all", func() bool { return events(nodes[2]) == 1 })
	if err := nodes[2].Close(); err != nil {
		t.Fatal(err)
	}
	fillWith(t, term, "b", 20)
	if err := errors.Join(nodes[0].adjust(func(c *raft.ReloadableConfig) { c.TrailingLogs = 5 }), nodes[0].raft.Snapshot().Error()); err != nil {
		t.Fatal(err)
	}
	fillWith(t, term, "c", 1)
	for range 2 {
		s := open(t, c[2])
		until(t, "it has what it has missed", func() bool { return events(s) == 22 })
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

// TestQuiet restarts a follower whose snapshot is up to date, while there are no new
// events.
func TestQuiet(t *testing.T) {
	c := three(t)
	nodes, term := members(t, c)
	fillWith(t, term, "a", 20)
	until(t, "the third has all", func() bool { return events(nodes[2]) == 20 })
	if err := nodes[2].raft.Snapshot().Error(); err != nil {
		t.Fatal(err)
	}
	if err := nodes[2].Close(); err != nil {
		t.Fatal(err)
	}
	s := open(t, c[2])
	until(t, "it is ready though nothing happens", s.Ready)
	if events(s) != 20 {
		t.Errorf("it is ready and knows %d of 20 events", events(s))
	}
}

// TestRemoved removes a running node, and starts it again.
func TestRemoved(t *testing.T) {
	c := three(t)
	nodes, term := members(t, c)
	ctx := context.Background()
	if err := nodes[0].RemovePeer(ctx, "nobody"); err == nil {
		t.Error("a node that there is not was removed")
	}
	if err := nodes[0].RemovePeer(ctx, nodes[2].node.ID); err != nil {
		t.Fatal(err)
	}
	until(t, "it has noted that it was a member", func() bool {
		me, err := nodes[2].files.identity("", false)
		return err == nil && me.Member
	})
	if err := nodes[2].Close(); err != nil {
		t.Fatal(err)
	}
	s := open(t, c[2])
	fillWith(t, term, "a", 10)
	time.Sleep(500 * time.Millisecond) // enough time for it to join again by mistake
	if n := len(nodes[0].Peers(ctx)); n != 2 {
		t.Errorf("there are %d nodes: the one that was taken out has come back by itself", n)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.RemoveAll(c[2].Dir); err != nil {
		t.Fatal(err)
	}
	s = open(t, c[2])
	until(t, "with an empty directory it is a member again", func() bool { return nodes[0].voters() == 3 && events(s) == 10 })
}

// TestCopied starts a copy of a node's directory while the original runs.
func TestCopied(t *testing.T) {
	c := three(t)
	nodes, _ := members(t, c)
	if err := nodes[2].Close(); err != nil {
		t.Fatal(err)
	}
	copied := c[2]
	copied.Dir, copied.Bind = t.TempDir(), address(t)
	if err := os.CopyFS(copied.Dir, os.DirFS(c[2].Dir)); err != nil {
		t.Fatal(err)
	}
	original := open(t, c[2])
	until(t, "the original is back", func() bool { _, ok := original.Leader(); return ok })
	open(t, copied)
	time.Sleep(500 * time.Millisecond) // enough time for it to replace the original by mistake
	for _, server := range nodes[0].servers() {
		if string(server.Address) == copied.Bind {
			t.Error("a copy has taken its original's place, and both vote")
		}
	}
}

// TestMoved changes the address of a node.
func TestMoved(t *testing.T) {
	c := three(t)
	nodes, _ := members(t, c)
	if err := nodes[2].Close(); err != nil {
		t.Fatal(err)
	}
	c[2].Bind = address(t)
	open(t, c[2])
	until(t, "the others know the new address", func() bool {
		return slices.ContainsFunc(nodes[1].Peers(context.Background()), func(p Peer) bool { return p.Address == c[2].Bind && p.Trouble == "" })
	})
}

// TestJoinPastFrozen starts a node whose first address to join never answers.
func TestJoinPastFrozen(t *testing.T) {
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	c := three(t)[:2]
	first := open(t, c[0])
	leads(t, first)
	c[1].Join = append([]string{frozen.Addr().String()}, c[1].Join...)
	open(t, c[1])
	until(t, "two voters", func() bool { return first.voters() == 2 })
}

// TestTwo checks that one of two remaining nodes cannot be removed while the other does
// not answer.
func TestTwo(t *testing.T) {
	c := three(t)
	nodes, _ := members(t, c)
	if err := nodes[1].Close(); err != nil {
		t.Fatal(err)
	}
	err := nodes[0].RemovePeer(context.Background(), nodes[2].node.ID)
	if err == nil || !strings.Contains(err.Error(), "too few") {
		t.Errorf("the only follower that answers was removed: %v", err)
	}
	if err := nodes[0].RemovePeer(context.Background(), nodes[1].node.ID); err != nil {
		t.Errorf("the dead one cannot be removed: %v", err)
	}
}

// TestAdded admits a node that cannot find the others by itself. It is added under
// another address than the one that it advertises.
func TestAdded(t *testing.T) {
	c := three(t)[:2]
	first := open(t, c[0])
	fillWith(t, leads(t, first), "a", 10)
	c[1].Join = []string{address(t)} // no node listens there
	second := open(t, c[1])
	_, port, err := net.SplitHostPort(c[1].Bind)
	if err != nil {
		t.Fatal(err)
	}
	if err := first.AddPeer(context.Background(), "localhost:"+port); err != nil {
		t.Fatal(err)
	}
	until(t, "it has the state", func() bool { return events(second) == 10 })
	for _, p := range first.Peers(context.Background()) {
		if !p.Voter || p.Trouble != "" || p.ID == second.node.ID && p.Address != c[1].Bind {
			t.Errorf("%+v", p)
		}
	}
	if err := second.AddPeer(context.Background(), c[0].Bind); !errors.Is(err, ErrNotLeading) {
		t.Errorf("a follower lets others in: %v", err)
	}
	if err := first.AddPeer(context.Background(), address(t)); err == nil {
		t.Error("a node was let in where there is none")
	}
}

// TestAllKnowWhoVotes freezes one of three nodes while a fourth is admitted. The fourth
// is called a member only when all nodes know that it votes. Otherwise, if the leader
// failed, the node that does not know would refuse its vote to the fourth, and could not
// lead itself.
func TestAllKnowWhoVotes(t *testing.T) {
	c := append(three(t), Config{Dir: t.TempDir(), Name: "n4", Bind: address(t)})
	c[3].Join = c[2].Join
	var frozen atomic.Bool
	let := make(chan bool, 3) // receives a value for each admission: whether the slow node was frozen then
	c[0].Log = func(format string, _ ...any) {
		if strings.Contains(format, " is a member now;") {
			let <- frozen.Load()
		}
	}
	s := open(t, c[0])
	leads(t, s)
	open(t, c[1])
	slow := start(t, lasting{Dir: c[2].Dir, Name: c[2].Name, Bind: c[2].Bind, Join: c[2].Join})
	<-let
	<-let
	frozen.Store(true)
	freeze(t, slow)
	open(t, c[3])
	until(t, "four voters", func() bool { return s.voters() == 4 })
	time.Sleep(answerWithin / 4)
	frozen.Store(false)
	thaw(t, slow)
	if <-let {
		t.Error("a node is called a member, and not all others know that it votes")
	}
}
