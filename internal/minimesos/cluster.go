package minimesos

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/dewarhq/dewar/internal/minimesos/agent"
	"github.com/dewarhq/dewar/internal/minimesos/faults"
	"github.com/dewarhq/dewar/internal/minimesos/link"
	"github.com/dewarhq/dewar/internal/minimesos/master"
	"github.com/dewarhq/dewar/internal/minimesos/wire"
)

// Config configures a cluster. The zero value of each field means Mesos' default.
type Config struct {
	// Dir contains the master's registry, and the agents' work directories agent-0 and so
	// on. It is required. If a cluster used it before, the new one continues with its
	// state and ports.
	Dir string

	Agents int           // number of agents; default 1
	Master master.Config // without Server and Registry, which the Cluster sets
	Agent  agent.Config  // for all agents; without Server and WorkDir, which the Cluster sets

	// Each changes the configuration of individual agents; may be nil.
	Each func(agent int, config *agent.Config)

	// Socket makes executors connect to a Unix socket in their agent's directory, instead
	// of its port.
	Socket bool

	Seed uint64 // for the random decisions of fault rules
}

// Cluster is a running master with its agents. Use it from one goroutine at a time,
// except for Inject and the functions that Inject returns.
type Cluster struct {
	config Config
	server *wire.Server // server of the master
	master *master.Master
	nodes  []*node
	lines  sync.WaitGroup
}

// Start starts a cluster. It returns when the master can be reached. The agents register
// after that.
func Start(config Config) (*Cluster, error) {
	if config.Dir == "" {
		return nil, errors.New("start a cluster: it needs a directory")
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
	if c.server, err = listen(c.config.Dir, ""); err != nil {
		return err
	}
	seed(c.config.Seed, &c.server.Calls, &c.server.Events)
	if err := c.StartMaster(); err != nil {
		return err
	}
	for i := range max(1, c.config.Agents) {
		n, err := newNode(c.config, i)
		if err != nil {
			return err
		}
		c.nodes = append(c.nodes, n)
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

// StopMaster ends the master like SIGKILL. StartMaster starts a new one with the registry
// of the last.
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

// StopAgent ends an agent like SIGKILL; its executors keep running. StartAgent starts a
// new agent in the same directory, which finds the executors again.
func (c *Cluster) StopAgent(i int) error {
	n := c.nodes[i]
	if n.agent == nil {
		return nil
	}
	err := n.agent.Stop()
	n.dead, n.agent = n.agent, nil
	return err
}

func (c *Cluster) StartAgent(i int) (err error) {
	if err := c.StopAgent(i); err != nil {
		return err
	}
	n := c.nodes[i]
	config := c.config.Agent
	if c.config.Each != nil {
		c.config.Each(i, &config)
	}
	config.Server, config.WorkDir = n.server, n.dir
	if n.agent, err = agent.Start(config); err != nil {
		return err
	}
	c.connect(n)
	return nil
}

// LoseMachine ends an agent and everything that it has started, like a power failure. A
// later StartAgent starts an agent there without any tasks.
func (c *Cluster) LoseMachine(i int) error {
	n := c.nodes[i]
	if err := n.end(); err != nil {
		return err
	}
	n.agent, n.dead = nil, nil
	return nil
}

// connect connects a node's agent to the master, again after each loss of the connection,
// until one of the two ends.
func (c *Cluster) connect(n *node) {
	m, a := c.master, n.agent
	if m == nil || a == nil {
		return
	}
	c.lines.Go(func() {
		for {
			up, down := link.Pipe()
			n.line.Store(up)
			up.Inject(&n.up)
			down.Inject(&n.down)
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

// Close ends the cluster and everything that it has started, and waits until all of it
// has ended. The directory remains.
func (c *Cluster) Close() error {
	var errs []error
	for _, n := range c.nodes {
		errs = append(errs, n.close())
	}
	errs = append(errs, c.StopMaster())
	c.lines.Wait()
	if c.server != nil {
		c.server.Close()
	}
	return errors.Join(errs...)
}

// node is a machine of the cluster. It holds what remains when its agent is replaced.
type node struct {
	dir    string
	server *wire.Server
	agent  *agent.Agent              // nil if none is running
	dead   *agent.Agent              // the last one that was stopped; its executors may still run
	line   atomic.Pointer[link.Conn] // the latest connection
	up     faults.Rules              // for messages to the master
	down   faults.Rules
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
	server, err := listen(n.dir, socket)
	if err != nil {
		return nil, err
	}
	n.server = server
	seed(config.Seed+uint64(i)+1, &server.Calls, &server.Events, &n.up, &n.down)
	return n, nil
}

// listen listens on the port that is stored in dir. If none is stored, it chooses one and
// stores it.
func listen(dir, socket string) (*wire.Server, error) {
	path, port := filepath.Join(dir, "port"), 0
	if text, err := os.ReadFile(path); err == nil {
		if port, err = strconv.Atoi(string(text)); err != nil {
			return nil, fmt.Errorf("read %s: %w", path, err)
		}
	}
	server, err := wire.Listen(port, socket)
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
	err := n.end()
	n.server.Close()
	return err
}

// end ends the agent, and everything that it or its predecessor has started.
func (n *node) end() error {
	if n.agent != nil {
		return n.agent.Close()
	}
	if n.dead != nil {
		return n.dead.Close()
	}
	return nil
}

func seed(with uint64, all ...*faults.Rules) {
	for _, rules := range all {
		rules.Seed(with)
	}
}
