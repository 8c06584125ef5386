package minimesos

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/local/minimesos/agent"
	"github.com/dewarhq/dewar/local/minimesos/faults"
	"github.com/dewarhq/dewar/local/minimesos/link"
	"github.com/dewarhq/dewar/local/minimesos/master"
	"github.com/dewarhq/dewar/local/minimesos/wire"
)

// Config configures a cluster. The zero value of each field means Mesos' default.
type Config struct {
	// Dir contains the master's registry and the agents' work directories (agent-0 and so on).
	// It is required. If an earlier cluster used it, the new one reuses that cluster's state
	// and ports.
	Dir string

	Agents int           // number of agents; default 1
	Master master.Config // without Server and Registry, which the Cluster sets
	Agent  agent.Config  // for all agents; without Server and WorkDir, which the Cluster sets

	// ConfigureAgent adjusts the configuration of individual agents. It may be nil.
	ConfigureAgent func(agent int, config *agent.Config)

	// AgentIPs are the loopback addresses of the agents. If it is nil, all have 127.0.0.1.
	AgentIPs []netip.Addr

	// UsedPorts are never offered, like the ports of the master and the agents.
	UsedPorts []int

	// Socket makes executors connect to a Unix socket in their agent's directory, instead
	// of its port.
	Socket bool

	Seed uint64 // for the random decisions of fault rules
}

// Cluster is a running master with its agents. It is not safe for concurrent use, except for
// Inject and the functions that Inject returns.
type Cluster struct {
	config Config
	server *wire.Server // the master's server
	master *master.Master
	nodes  []*node
	connWG sync.WaitGroup
}

// Start starts a cluster. It returns when the master is reachable. The agents register
// afterward.
func Start(config Config) (*Cluster, error) {
	if config.Dir == "" {
		return nil, errors.New("start a cluster: Dir is required")
	}
	c := &Cluster{config: config}
	if err := c.start(); err != nil {
		return nil, errors.Join(fmt.Errorf("start a cluster: %w", err), c.Close())
	}
	return c, nil
}

func (c *Cluster) start() (err error) {
	if err := os.MkdirAll(c.config.Dir, 0o755); err != nil {
		return err
	}
	if c.server, err = listen(wire.Localhost, c.config.Dir, ""); err != nil {
		return err
	}
	seedRules(c.config.Seed, &c.server.Calls, &c.server.Events)
	if err := c.StartMaster(); err != nil {
		return err
	}
	for i := range max(1, c.config.Agents) {
		n, err := newNode(c.config, i)
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes, n)
	}
	for i := range c.nodes {
		if err := c.StartAgent(i); err != nil {
			return err
		}
	}
	return nil
}

// Master returns the host:port of the master.
func (c *Cluster) Master() string { return c.server.Address() }

// Agent returns the host:port of an agent, and WorkDir returns its directory.
func (c *Cluster) Agent(i int) string   { return c.nodes[i].server.Address() }
func (c *Cluster) WorkDir(i int) string { return c.nodes[i].dir }

// StopMaster stops the master as SIGKILL would. StartMaster starts a new one with the previous
// master's registry.
func (c *Cluster) StopMaster() error {
	if c.master == nil {
		return nil
	}
	err := c.master.Close()
	c.master = nil
	return err
}

func (c *Cluster) StartMaster() (err error) {
	if err := c.StopMaster(); err != nil {
		return err
	}
	config := c.config.Master
	config.Server, config.Registry = c.server, filepath.Join(c.config.Dir, "registry")
	if c.master, err = master.Start(config); err != nil {
		return err
	}
	for _, n := range c.nodes {
		c.connect(n)
	}
	return nil
}

// StopAgent stops an agent as SIGKILL would; its executors keep running. StartAgent starts a
// new agent in the same directory, which recovers the executors.
func (c *Cluster) StopAgent(i int) error {
	n := c.nodes[i]
	if n.agent == nil {
		return nil
	}
	err := n.agent.Stop()
	n.stopped, n.agent = n.agent, nil
	return err
}

func (c *Cluster) StartAgent(i int) (err error) {
	if err := c.StopAgent(i); err != nil {
		return err
	}
	n := c.nodes[i]
	config := c.config.Agent
	if c.config.ConfigureAgent != nil {
		c.config.ConfigureAgent(i, &config)
	}
	config.Server, config.WorkDir = n.server, n.dir
	config.Resources = c.withoutOwnPorts(config.Resources)
	if n.agent, err = agent.Start(config); err != nil {
		return err
	}
	c.connect(n)
	return nil
}

// withoutOwnPorts returns an agent's resources without the ports that the cluster listens on.
func (c *Cluster) withoutOwnPorts(offered []mesos.Resource) []mesos.Resource {
	used := append([]int{c.server.Port}, c.config.UsedPorts...)
	for _, n := range c.nodes {
		used = append(used, n.server.Port)
	}
	offered = slices.Clone(offered)
	for i, r := range offered {
		if r.Name != "ports" || r.Ranges == nil {
			continue
		}
		ranges := mesos.Ranges(r.Ranges.Range).Clone()
		for _, port := range used {
			ranges = ranges.Remove(mesos.Value_Range{Begin: uint64(port), End: uint64(port)})
		}
		offered[i].Ranges = &mesos.Value_Ranges{Range: ranges}
	}
	return offered
}

// KillHost kills an agent and everything that it started, like a power failure. A later
// StartAgent starts an agent without any tasks.
func (c *Cluster) KillHost(i int) error {
	n := c.nodes[i]
	if err := n.kill(); err != nil {
		return err
	}
	n.agent, n.stopped = nil, nil
	return nil
}

// RenewAgentID kills a host and starts its agent under a new ID. The agent keeps its
// reservations and persistent volumes.
func (c *Cluster) RenewAgentID(i int) error {
	if err := c.KillHost(i); err != nil {
		return err
	}
	return c.RestartWithNewID(i)
}

// RestartWithNewID is like RenewAgentID without the reboot. Containers without cgroups keep
// running, although the new agent does not know them.
func (c *Cluster) RestartWithNewID(i int) error {
	if err := c.StopAgent(i); err != nil {
		return err
	}
	if err := agent.ForgetID(c.nodes[i].dir); err != nil {
		return err
	}
	return c.StartAgent(i)
}

// connect connects a node's agent to the master, and reconnects whenever the connection is
// lost, until either of them stops.
func (c *Cluster) connect(n *node) {
	m, a := c.master, n.agent
	if m == nil || a == nil {
		return
	}
	c.connWG.Go(func() {
		for {
			up, down := link.Pipe()
			n.conn.Store(up)
			up.Inject(&n.upRules)
			down.Inject(&n.downRules)
			m.Connect(up)
			a.Connect(down)
			<-up.Done()
			select {
			case <-m.Done():
				return
			case <-a.Done():
				return
			default:
			}
		}
	})
}

// Close kills the cluster and everything that it started, and waits for all of it to exit. It
// does not remove the directory.
func (c *Cluster) Close() error {
	var errs []error
	for _, n := range c.nodes {
		errs = append(errs, n.close())
	}
	errs = append(errs, c.StopMaster())
	c.connWG.Wait()
	if c.server != nil {
		c.server.Close()
	}
	return errors.Join(errs...)
}

// node is a host of the cluster. It holds the state that outlives its agent.
type node struct {
	dir       string
	server    *wire.Server
	agent     *agent.Agent              // nil if none is running
	stopped   *agent.Agent              // the last agent that was stopped; its executors may still be running
	conn      atomic.Pointer[link.Conn] // the latest connection
	upRules   faults.Rules              // for messages to the master
	downRules faults.Rules
}

func newNode(config Config, i int) (*node, error) {
	n := &node{dir: filepath.Join(config.Dir, fmt.Sprintf("agent-%d", i))}
	if err := os.MkdirAll(n.dir, 0o755); err != nil {
		return nil, err
	}
	socket := ""
	if config.Socket {
		socket = filepath.Join(n.dir, "socket")
	}
	ip := wire.Localhost
	if config.AgentIPs != nil {
		ip = config.AgentIPs[i]
	}
	server, err := listen(ip, n.dir, socket)
	if err != nil {
		return nil, err
	}
	n.server = server
	seedRules(config.Seed+uint64(i)+1, &server.Calls, &server.Events, &n.upRules, &n.downRules)
	return n, nil
}

// listen listens on the port that is stored in dir. If none is stored, it chooses one and
// stores it.
func listen(ip netip.Addr, dir, socket string) (*wire.Server, error) {
	path, port := filepath.Join(dir, "port"), 0
	if text, err := os.ReadFile(path); err == nil {
		if port, err = strconv.Atoi(string(text)); err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
	}
	server, err := wire.ListenOn(ip, port, socket)
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(path, []byte(strconv.Itoa(server.Port)), 0o644); err != nil {
		server.Close()
		return nil, err
	}
	return server, nil
}

func (n *node) close() error {
	err := n.kill()
	n.server.Close()
	return err
}

// kill kills the agent and everything that it or its predecessor started.
func (n *node) kill() error {
	if n.agent != nil {
		return n.agent.Close()
	}
	if n.stopped != nil {
		return n.stopped.Close()
	}
	return nil
}

func seedRules(seed uint64, ruleSets ...*faults.Rules) {
	for _, rules := range ruleSets {
		rules.Seed(seed)
	}
}
