// Package mesostest starts a Mesos cluster on loopback for a test.
//
// The cluster is local/minimesos, unless DEWAR_TEST_MESOS names the prefix of a Mesos installation.
// Then it consists of that installation's mesos-master and mesos-agent, with the posix launcher, and
// tests that require minimesos are skipped.
package mesostest

import (
	"os"
	"testing"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/test/needs"
)

const prefixEnv = "DEWAR_TEST_MESOS"

// daemons is what both kinds of cluster can do; see minimesos.Cluster.
type daemons interface {
	Master() string
	WorkDir(agent int) string
	StopMaster() error
	StartMaster() error
	StopAgent(agent int) error
	StartAgent(agent int) error
	Close() error
}

// Cluster is a master with its agents. The caller must close it.
type Cluster struct {
	daemons
	t testing.TB
}

// Start returns when the master is reachable. The agents register afterward.
func Start(t testing.TB, config minimesos.Config) *Cluster {
	t.Helper()
	if prefix := os.Getenv(prefixEnv); prefix != "" {
		return &Cluster{startInstalled(t, prefix, config), t}
	}
	simulated, err := minimesos.Start(config)
	if err != nil {
		t.Fatal(err)
	}
	return &Cluster{simulated, t}
}

// Minimesos returns the cluster for injecting faults. It skips the test on a real Mesos.
func (c *Cluster) Minimesos() *minimesos.Cluster {
	c.t.Helper()
	RequireMinimesos(c.t)
	return c.daemons.(*minimesos.Cluster)
}

// RequireMinimesos skips t on a real Mesos.
func RequireMinimesos(t testing.TB) {
	t.Helper()
	if os.Getenv(prefixEnv) != "" {
		t.Skip(needs.Prefix + "minimesos")
	}
}
