package cluster

import (
	"cmp"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos/master"
	"github.com/dewarhq/dewar/local/minimesos/wire"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/bubble"
	"github.com/dewarhq/dewar/test/support/memnet"
	"github.com/dewarhq/dewar/test/support/mesostest"
)

// Config describes a cluster. The zero value is one scheduler node and three hosts.
type Config struct {
	Nodes int      // scheduler nodes, named node1 and so on; three cost ten times the CPU time of one
	Hosts int      // named host1 and so on
	CPUs  float64  // of each host; default 4
	Flags []string // of dewar-scheduler, for every node

	SnapshotEntries int  // number of log entries after which a node takes a snapshot; default as in production
	SlowRaft        bool // the nodes exchange fewer messages while idle, which saves most of their CPU time

	EditStatus func(*mesos.TaskStatus) // if not nil, changes each update of an executor on its way to the agent
}

// Cluster is a running cluster. Call its methods from the test's goroutine.
type Cluster struct {
	Nodes  []*Node
	Hosts  []*Host
	Client *client.Client  // knows the URLs of all nodes
	HTTP   *http.Client    // for other requests to the nodes and to MasterURL
	Net    *memnet.Network // has the hosts "client", "master", "coordinator" and the nodes
	Mesos  *wire.Server    // injects faults into the calls and events between scheduler and master
	Dir    string          // for temporary files

	t      testing.TB
	config Config
	master *master.Master // nil while it is stopped

	mu          sync.Mutex // guards the fields below, and all hosts and tasks
	tasks       []*Task    // all that were ever launched, oldest first
	changes     int        // counts the changes of hosts and tasks
	coordinator coordinator
	log         []string
}

// MasterURL is the base URL of the Mesos master.
const MasterURL = "http://" + masterAddress

const (
	masterAddress = "master:5050"
	latency       = time.Millisecond // between the nodes and the master, and from the master to the agents
	waitTimeout   = time.Hour
	maxLogLines   = 300 // printed after a failure
)

// Run calls test with a cluster whose leader is connected to Mesos, in a new synctest bubble.
func Run(t *testing.T, config Config, test func(*testing.T, *Cluster)) {
	t.Helper()
	// The CLI catches signals. The runtime's goroutine for that must start outside the bubble.
	_, stop := signal.NotifyContext(t.Context(), os.Interrupt)
	stop()
	bubble.Test(t, func(t *testing.T) {
		c := &Cluster{t: t, config: config, Net: &memnet.Network{}, Dir: tempDir(t)}
		defer c.close()
		c.start()
		test(t, c)
	})
}

// tempDir prefers a file system in memory, because the nodes sync every write.
func tempDir(t testing.TB) string {
	dir, err := os.MkdirTemp("/dev/shm", "dewar-cluster")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func (c *Cluster) start() {
	dial := c.Net.Host("client").Dial
	c.Client = &client.Client{User: "tester", Dial: dial}
	c.HTTP = &http.Client{Transport: &http.Transport{DialContext: dial, DisableCompression: true}, Timeout: 10 * time.Second}
	c.Net.Delay("master", "", latency)
	c.Mesos = wire.NewServer(5050, func() (net.Listener, error) { return c.Net.Host("master").Listen(masterAddress) })
	c.StartMaster()
	c.startCoordinator()
	for range cmp.Or(c.config.Hosts, 3) {
		c.AddHost()
	}
	for range cmp.Or(c.config.Nodes, 1) {
		c.AddNode()
	}
	c.Until("the cluster to form", func() bool {
		status, err := c.Client.ClusterStatus(c.t.Context())
		if err != nil {
			return false
		}
		voters := 0
		for _, p := range status.Peers {
			if p.Voter {
				voters++
			}
		}
		return status.Framework != "" && voters == len(c.Nodes)
	})
}

func (c *Cluster) close() {
	if c.t.Failed() {
		lines := c.Log()
		c.t.Logf("the end of the cluster's log:\n%s", strings.Join(lines[max(0, len(lines)-maxLogLines):], "\n"))
	}
	for _, n := range c.Nodes {
		n.Kill()
	}
	c.StopMaster()
	for _, h := range c.Hosts {
		h.Crash()
	}
	c.coordinator.server.Close()
	c.Net.Reset("client", "")
	time.Sleep(time.Hour) // a bubble cannot end while goroutines wait for timeouts
}

// StopMaster stops the Mesos master as a crash would.
func (c *Cluster) StopMaster() {
	if c.master != nil {
		c.must(c.master.Close())
		c.master = nil
	}
}

// StartMaster starts a new master with the registry of the previous one, which it stops first.
func (c *Cluster) StartMaster() {
	c.StopMaster()
	m, err := master.Start(master.Config{Server: c.Mesos, Registry: filepath.Join(c.Dir, "registry")})
	c.must(err)
	c.master = m
	for _, h := range c.Hosts {
		h.Reconnect()
	}
}

// SetQuota replaces the limits of a Mesos role, such as {"cpus": 4.04, "mem": 512}. Nil removes them.
// The scheduler has the role "dewar".
func (c *Cluster) SetQuota(role string, limits map[string]float64) {
	c.t.Helper()
	mesostest.SetQuota(c.t, c.HTTP, MasterURL, role, limits)
}

// Until advances the time until cond is true. The test fails if that takes an hour.
func (c *Cluster) Until(what string, cond func() bool) {
	c.t.Helper()
	for start := time.Now(); !cond(); {
		elapsed := time.Since(start)
		if elapsed > waitTimeout {
			c.t.Fatalf("timed out after %v waiting for %s", waitTimeout, what)
		}
		time.Sleep(max(50*time.Millisecond, elapsed/20))
	}
}

// Logf adds a line to the log, which is printed if the test fails.
func (c *Cluster) Logf(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.logLocked(format, args...)
}

func (c *Cluster) logLocked(format string, args ...any) {
	c.log = append(c.log, time.Now().UTC().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
}

// Log returns what the nodes have logged, and what has happened to hosts and tasks.
func (c *Cluster) Log() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.log)
}

func (c *Cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}
