package store

import (
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/bubble"
	"github.com/dewarhq/dewar/test/support/memnet"
)

// virtualNet opens nodes in virtual time, on an in-memory network.
type virtualNet struct {
	memnet.Network
	t *testing.T
}

// runVirtual calls test in a synctest bubble. The clock stops while a goroutine waits for a mutex,
// so a test that sleeps during a View cannot run there.
func runVirtual(t *testing.T, test func(*testing.T, *virtualNet)) {
	bubble.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Hour) }) // a bubble cannot end while goroutines wait for timeouts
		test(t, &virtualNet{t: t})
	})
}

// configs returns the configurations of a cluster whose nodes and hosts are named n1, n2 and so on.
func (v *virtualNet) configs(size int) []Config {
	nodes := make([]Config, size)
	for i := range nodes {
		name := fmt.Sprint("n", i+1)
		nodes[i] = Config{Dir: v.t.TempDir(), Name: name, Bind: name + ":7000", Insecure: true}
		if i > 0 {
			nodes[i].Join = []string{nodes[0].Bind}
		}
	}
	return nodes
}

func (v *virtualNet) listen(address string) net.Listener {
	v.t.Helper()
	listener, err := v.Host("").Listen(address)
	if err != nil {
		v.t.Fatal(err)
	}
	return listener
}

func (v *virtualNet) open(c Config) *Store {
	v.t.Helper()
	c.Listener = v.listen(c.Bind)
	c.Dial = v.Host(c.Name).Dial
	return mustOpen(v.t, c)
}

// openCluster starts nodes. The first one is the leader.
func (v *virtualNet) openCluster(c []Config) (nodes []*Store, term *Term) {
	v.t.Helper()
	for i := range c {
		nodes = append(nodes, v.open(c[i]))
		if i == 0 {
			term = waitForTerm(v.t, nodes[0])
		}
	}
	waitForVoters(v.t, nodes[0], len(c))
	return nodes, term
}
