// Package mesostest starts a Mesos cluster on loopback for a test.
//
// The cluster is local/minimesos, unless DEWAR_TEST_MESOS names the prefix of a Mesos installation.
// Then it consists of that installation's mesos-master and mesos-agent, with the posix launcher unless
// the test sets Isolators. Tests that require minimesos are skipped.
//
// Of an agent's settings, the suite imitates both launchers, cgroups/cpu, cgroups/mem,
// --cgroups_enable_cfs and namespaces/pid, and its tests for them also run on a real Mesos. It does not
// cover the other settings that docs/reference/platforms.md lists as working.
package mesostest

import (
	"os"
	"testing"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
)

// PrefixEnv is the environment variable that names a Mesos installation.
const PrefixEnv = "DEWAR_TEST_MESOS"

// Daemons is what both kinds of cluster can do; see minimesos.Cluster.
type Daemons interface {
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
	Daemons
	t testing.TB
}

// Start returns when the master is reachable. The agents register afterward.
func Start(t testing.TB, config minimesos.Config) *Cluster {
	t.Helper()
	if prefix := os.Getenv(PrefixEnv); prefix != "" {
		if !config.Agent.Cgroup.IsZero() && !config.Agent.Isolators {
			RequireMinimesos(t)
		}
		daemons, err := StartInstalled(prefix, config, t.Output(), func() int { return ports.Port(t) })
		if err != nil {
			t.Fatal(err)
		}
		return &Cluster{daemons, t}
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
	return c.Daemons.(*minimesos.Cluster)
}

// RequireMinimesos skips t on a real Mesos.
func RequireMinimesos(t testing.TB) {
	t.Helper()
	if os.Getenv(PrefixEnv) != "" {
		t.Skip(needs.Prefix + "minimesos")
	}
}
