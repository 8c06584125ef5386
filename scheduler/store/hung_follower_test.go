package store

import (
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/dewarhq/dewar/test/support/needs"
)

// countingListener counts the connections that it has accepted, and that are still open.
type countingListener struct {
	net.Listener
	open atomic.Int64
}

func (l *countingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	l.open.Add(1)
	return countedConn{Conn: conn, release: sync.OnceFunc(func() { l.open.Add(-1) })}, nil
}

type countedConn struct {
	net.Conn
	release func()
}

func (c countedConn) Close() error {
	c.release()
	return c.Conn.Close()
}

// The leader abandons each request that the follower does not complete, and retries on a new connection.
func TestHungFollowerKeepsNoRequests(t *testing.T) {
	needs.Time(t)
	for name, changesLeader := range map[string]bool{"entries": false, "heartbeats of a new term": true} {
		t.Run(name, func(t *testing.T) {
			runVirtual(t, func(t *testing.T, v *virtualNet) {
				c := v.configs(3)
				for i := range c {
					c[i].RaftMultiplier = 2
					c[i].CommitInterval = time.Second
				}
				nodes, term := v.openCluster(c[:2])
				disk := newSlowDisk(&c[2])
				listener := &countingListener{Listener: v.listen(c[2].Bind)}
				c[2].Listener = listener
				c[2].Dial = v.Host(c[2].Name).Dial
				follower := mustOpen(t, c[2])
				waitForVoters(t, nodes[0], 3)

				resume := disk.hang()
				defer resume()
				proposeEvents(t, term, "a", 1)
				if changesLeader {
					next := nodes[1].node
					if err := nodes[0].raft.LeadershipTransferToServer(raft.ServerID(next.ID), raft.ServerAddress(next.Address)).Error(); err != nil {
						t.Fatal(err)
					}
				}
				time.Sleep(time.Minute)
				before := listener.open.Load()
				time.Sleep(4 * time.Minute)
				if after := listener.open.Load(); after > before+2 {
					t.Errorf("the follower has %d connections, and had %d four minutes earlier", after, before)
				}

				resume()
				waitFor(t, "the follower to catch up", func() bool { return eventCount(follower) == 1 && follower.StallError() == nil })
			})
		})
	}
}
