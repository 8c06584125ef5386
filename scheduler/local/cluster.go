package local

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/resources"

	"github.com/dewarhq/dewar/internal/minimesos"
	"github.com/dewarhq/dewar/internal/minimesos/agent"
	"github.com/dewarhq/dewar/sandbox/userns"
)

// Config configures a Cluster. All fields are required, except Dir and OnChange.
type Config struct {
	Dir    string // where the state is kept; "" means a temporary directory, which Close removes
	Agents int
	Listen string // host:port of the scheduler's API; if the port is in use, another one is taken

	Scheduler, Shim, Executor string // paths of Dewar's programs

	OnChange func(said string, agents []Agent) // called after each change, one call at a time; may be nil
}

// Agent describes an agent of the cluster.
type Agent struct {
	Number int // from 1
	Host   string
	Rack   string
	State  string // Up, Killed or Frozen
	Since  time.Time
}

// The values of Agent.State.
const (
	Up     = "up"
	Killed = "killed"
	Frozen = "frozen"
)

// Cluster is a running cluster. Its methods may be called from any goroutine.
type Cluster struct {
	c         Config
	temporary string // the temporary directory that Close removes; "" if there is none
	lock      *os.File
	user      string // whose processes the tasks are
	address   string // host:port of the API
	control   net.Listener
	asked     sync.WaitGroup         // the goroutines that serve control
	token     atomic.Pointer[string] // the token that the scheduler requires for changes
	secret    string                 // with which the scheduler authenticates at the Mesos master

	mu     sync.Mutex // guards all fields below
	groups groups
	mesos  *minimesos.Cluster
	node   *node
	agents []Agent
	thaw   map[int]func() // by index, the functions that unfreeze frozen agents
	ready  bool           // the cluster has started and is not closed, so it carries out orders
}

// MostAgents is the maximum number of agents. Each of them needs its own ports.
const MostAgents = allPorts / ports

// The resources of each agent, as if it were a small machine.
const (
	cpus  = 4
	ram   = 4096 // MB
	disk  = 16384
	racks = 2

	firstPort, allPorts = 31000, 1700 // below the ports that the kernel gives to clients
	ports               = 50
)

// Start starts a cluster, and returns when its scheduler answers or ctx ends.
func Start(ctx context.Context, config Config) (*Cluster, error) {
	c := &Cluster{c: config, thaw: map[int]func(){}}
	if c.c.OnChange == nil {
		c.c.OnChange = func(string, []Agent) {}
	}
	if err := c.start(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("start a cluster on this machine: %w", err), c.Close())
	}
	return c, nil
}

func (c *Cluster) start(ctx context.Context) (err error) {
	clearAway(func(said string) { c.c.OnChange(said, nil) })
	if err := c.prepareDir(); err != nil {
		return err
	}
	if c.address, err = free(c.c.Listen); err != nil {
		return err
	}
	me, err := user.Current()
	if err != nil {
		return fmt.Errorf("look up the current user: %w", err)
	}
	c.user = me.Username
	if err := errors.Join(c.newSecret(), c.renewToken()); err != nil {
		return err
	}
	if err := c.listen(); err != nil { // before the scheduler answers, so that its token is always found
		return err
	}
	if c.groups, err = makeGroups(c.c.Dir, c.c.Agents); err != nil {
		return err
	}
	for i := range c.c.Agents {
		a := Agent{Number: i + 1, Host: "agent" + strconv.Itoa(i+1), Rack: "r" + strconv.Itoa(i%racks+1), State: Up, Since: time.Now()}
		c.agents = append(c.agents, a)
		// Users look for a host's directory by the host's name.
		err := os.Symlink(filepath.Join("mesos", "agent-"+strconv.Itoa(i)), filepath.Join(c.c.Dir, a.Host))
		if err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
	}
	if c.mesos, err = minimesos.Start(c.cluster()); err != nil {
		return err
	}
	if c.node, err = c.startNode(); err != nil {
		return err
	}
	if err := c.node.ready(ctx, c.URL()); err != nil && ctx.Err() == nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ready = true
	return nil
}

// prepareDir creates and locks the cluster's directory.
func (c *Cluster) prepareDir() (err error) {
	if c.c.Dir == "" {
		c.temporary, c.lock, err = temporary()
		c.c.Dir = c.temporary
		return err
	}
	if c.c.Dir, err = filepath.Abs(c.c.Dir); err != nil {
		return err
	}
	if err := os.MkdirAll(c.c.Dir, 0o755); err != nil {
		return err
	}
	c.lock, err = lockDir(c.c.Dir)
	return err
}

// free returns the address if its port is free, and otherwise the same host with another
// port.
func free(address string) (string, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		host, _, wrong := net.SplitHostPort(address)
		if wrong != nil {
			return "", wrong
		}
		if l, err = net.Listen("tcp", net.JoinHostPort(host, "0")); err != nil {
			return "", err
		}
	}
	return l.Addr().String(), l.Close()
}

// cluster returns the configuration of Mesos. An unreachable agent is considered lost
// after seconds, not minutes, because people are watching.
func (c *Cluster) cluster() minimesos.Config {
	config := minimesos.Config{Dir: filepath.Join(c.c.Dir, "mesos"), Agents: c.c.Agents}
	config.Master.AllocationInterval = 200 * time.Millisecond
	config.Master.PingTimeout, config.Master.MaxPingTimeouts = time.Second, 3
	config.Master.Principal, config.Master.Secret = principal, c.secret
	config.Agent.Token = c.secret
	config.Agent.RetryMin = time.Second
	config.Agent.RecoveryTimeout = 10 * time.Second // if this process is killed, the executors end by themselves after this time
	config.Agent.Environment = imageSettings()
	config.Each = func(i int, its *agent.Config) {
		from := c.ports() + uint64(i*ports)
		its.Hostname = c.agents[i].Host
		its.Resources = []mesos.Resource{
			resources.NewCPUs(cpus).Resource, resources.NewMemory(ram).Resource, resources.NewDisk(disk).Resource,
			resources.Build().Name(resources.NamePorts).Ranges(resources.BuildRanges().Span(from, from+ports-1).Ranges).Resource,
		}
		its.Attributes = []mesos.Attribute{{Name: "rack", Type: mesos.TEXT, Text: &mesos.Value_Text{Value: c.agents[i].Rack}}}
		its.Groups = c.groups.of(i)
	}
	return config
}

// ports returns the first port of the agents. It depends on the scheduler's port, so that
// clusters that run at the same time rarely share ports.
func (c *Cluster) ports() uint64 {
	_, text, _ := net.SplitHostPort(c.address)
	port, _ := strconv.Atoi(text) // cannot fail: free has returned this address
	all := c.c.Agents * ports
	return uint64(firstPort + port%(allPorts/all)*all)
}

// URL returns the base URL of the scheduler's API.
func (c *Cluster) URL() string { return "http://" + c.address }
func (c *Cluster) Dir() string { return c.c.Dir }

// Agents returns the state of all agents, ordered by their numbers.
func (c *Cluster) Agents() []Agent {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.agents)
}

// Close ends the cluster and all of its processes, and returns when they have ended.
func (c *Cluster) Close() error {
	var errs []error
	if c.control != nil {
		errs = append(errs, c.control.Close())
		c.asked.Wait()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ready = false
	if c.node != nil {
		errs = append(errs, c.node.kill())
	}
	if c.mesos != nil {
		errs = append(errs, c.mesos.Close(), removeSockets(c.c.Dir))
	}
	errs = append(errs, c.groups.remove())
	if c.temporary != "" {
		errs = append(errs, userns.RemoveAll(c.temporary))
	}
	if c.lock != nil {
		errs = append(errs, c.lock.Close())
	}
	return errors.Join(errs...)
}

// imageSettings returns the variables by which executors find the same images and logins as the
// user's own commands.
func imageSettings() map[string]string {
	env := map[string]string{}
	for _, name := range []string{"DEWAR_IMAGES", "DOCKER_CONFIG", "HOME", "XDG_DATA_HOME", "XDG_STATE_HOME"} {
		if value := os.Getenv(name); value != "" {
			env[name] = value
		}
	}
	return env
}
