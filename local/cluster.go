package local

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"
	"github.com/mesos/mesos-go/api/v1/lib/resources"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/local/minimesos/agent"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/userns"
)

// Config configures a Cluster. All fields are required, except Dir, SwitchUser, AgentIPs, the DNS
// settings and OnChange.
type Config struct {
	Dir    string // state directory; "" means a temporary directory, which Close removes
	Agents int
	Listen string // host:port of the scheduler's API; if the port is in use, a free one is chosen

	SwitchUser bool // run each job as its role instead of as the current user; requires root
	AgentIPs   bool // give each agent its own loopback address, and the fixed ports

	DNSListen, DNSDomain string // the scheduler's flags; empty means its default

	Scheduler, Shim, Executor string // paths of the Dewar binaries

	OnChange func(message string, agents []Agent) // called after each change, one call at a time; may be nil
	Warn     func(format string, args ...any)     // called, concurrently, for files that an agent cannot remove; may be nil
}

// Agent describes an agent of the cluster.
type Agent struct {
	Number int // starts at 1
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

// Cluster is a running cluster. It is safe for concurrent use.
type Cluster struct {
	config    Config
	tempDir   string // the temporary directory that Close removes; "" if there is none
	lock      *dirLock
	user      string // user that runs the tasks
	address   string // host:port of the API
	ports     portBlocks
	control   net.Listener
	controlWG sync.WaitGroup         // goroutines that serve the control socket
	token     atomic.Pointer[string] // the token that the scheduler requires for changes
	secret    string                 // authenticates the scheduler to the Mesos master

	mu      sync.Mutex // guards all fields below
	cgroups cgroups
	mesos   *minimesos.Cluster
	node    *node
	agents  []Agent
	thaw    map[int]func() // functions that unfreeze the frozen agents, by agent index
	ready   bool           // whether the cluster has started and is not closed, so it accepts commands
}

// MaxAgents is the maximum number of agents. Each agent requires its own port range.
const MaxAgents = totalPorts / portsPerAgent

// The resources of each agent, modeled on a small host.
const (
	agentCPUs = 4
	agentRAM  = 4096 // MB
	agentDisk = 16384
	numRacks  = 2
)

// Start starts a cluster and returns when its scheduler responds or ctx is done.
func Start(ctx context.Context, config Config) (*Cluster, error) {
	c := &Cluster{config: config, thaw: map[int]func(){}}
	if c.config.OnChange == nil {
		c.config.OnChange = func(string, []Agent) {}
	}
	if err := c.start(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("start a local cluster: %w", err), c.Close())
	}
	return c, nil
}

func (c *Cluster) start(ctx context.Context) (err error) {
	if c.config.Dir != "" { // a killed temporary cluster that the user resumes is no longer temporary
		_ = os.Remove(filepath.Join(c.config.Dir, tempMarkerName)) // prepareDir reports an unusable directory
	}
	removeDeadClusters(func(message string) { c.config.OnChange(message, nil) })
	if err := c.prepareDir(); err != nil {
		return err
	}
	if c.address, err = freeAddress(c.config.Listen); err != nil {
		return err
	}
	c.ports = lockPortBlocks(c.address, c.config.Agents)
	current, err := sandbox.LookupUser("")
	if err != nil {
		return fmt.Errorf("look up the current user: %w", err)
	}
	c.user = current.Name
	if err := errors.Join(c.newSecret(), c.renewToken()); err != nil {
		return err
	}
	if err := c.listenControl(); err != nil { // before the scheduler starts, so clients can always get its token
		return err
	}
	if c.cgroups, err = createCgroups(c.config.Dir, c.config.Agents); err != nil {
		return err
	}
	for i := range c.config.Agents {
		a := Agent{Number: i + 1, Host: "agent" + strconv.Itoa(i+1), Rack: "r" + strconv.Itoa(i%numRacks+1), State: Up, Since: time.Now()}
		c.agents = append(c.agents, a)
		// Users look for a host's directory by the host's name.
		err := os.Symlink(filepath.Join("mesos", "agent-"+strconv.Itoa(i)), filepath.Join(c.config.Dir, a.Host))
		if err != nil && !errors.Is(err, os.ErrExist) {
			return err
		}
	}
	if c.mesos, err = minimesos.Start(c.mesosConfig()); err != nil {
		return err
	}
	if c.node, err = c.startNode(); err != nil {
		return err
	}
	if err := c.node.waitReady(ctx, c.URL()); err != nil && ctx.Err() == nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ready = true
	return nil
}

// prepareDir creates and locks the cluster's directory.
func (c *Cluster) prepareDir() (err error) {
	if c.config.SwitchUser { // as for an agent that systemd starts: other users must reach their sandboxes and cgroups
		syscall.Umask(0o022)
	}
	if c.config.Dir == "" {
		c.tempDir, c.lock, err = makeTempDir()
		c.config.Dir = c.tempDir
		if err == nil && c.config.SwitchUser { // other users must reach their sandboxes
			err = os.Chmod(c.tempDir, 0o711)
		}
		return err
	}
	if c.config.Dir, err = filepath.Abs(c.config.Dir); err != nil {
		return err
	}
	if err := os.MkdirAll(c.config.Dir, 0o755); err != nil {
		return err
	}
	c.lock, err = lockDir(c.config.Dir)
	return err
}

// freeAddress returns address if its port is free, and otherwise the same host with a free
// port.
func freeAddress(address string) (string, error) {
	l, err := net.Listen("tcp", address)
	if err != nil {
		host, _, splitErr := net.SplitHostPort(address)
		if splitErr != nil {
			return "", splitErr
		}
		if l, err = net.Listen("tcp", net.JoinHostPort(host, "0")); err != nil {
			return "", err
		}
	}
	return l.Addr().String(), l.Close()
}

// mesosConfig returns the Mesos configuration. An unreachable agent is considered lost after
// seconds instead of minutes, because the cluster is used interactively.
func (c *Cluster) mesosConfig() minimesos.Config {
	config := minimesos.Config{Dir: filepath.Join(c.config.Dir, "mesos"), Agents: c.config.Agents}
	config.Master.AllocationInterval = 200 * time.Millisecond
	config.Master.PingTimeout, config.Master.MaxPingTimeouts = time.Second, 3
	config.Master.Principal, config.Master.Secret = principal, c.secret
	config.Agent.Token = c.secret
	config.Agent.RetryMin = time.Second
	config.Agent.RecoveryTimeout = 10 * time.Second // if this process is killed, the executors exit after this timeout
	config.Agent.Environment = executorEnv()
	config.Agent.Warn = c.config.Warn
	config.UsedPorts = []int{portOf(c.address), portOf(c.config.DNSListen)}
	if c.config.AgentIPs {
		for i := range c.agents {
			config.AgentIPs = append(config.AgentIPs, c.ports.address(i))
		}
	}
	config.ConfigureAgent = func(i int, agentConfig *agent.Config) {
		agentConfig.Hostname = c.agents[i].Host
		agentConfig.Resources = []mesos.Resource{
			resources.NewCPUs(agentCPUs).Resource, resources.NewMemory(agentRAM).Resource, resources.NewDisk(agentDisk).Resource,
			c.ports.resource(i, i == 0 || c.config.AgentIPs),
		}
		agentConfig.Attributes = []mesos.Attribute{{Name: "rack", Type: mesos.TEXT, Text: &mesos.Value_Text{Value: c.agents[i].Rack}}}
		agentConfig.Cgroup = c.cgroups.forAgent(i)
	}
	return config
}

// URL returns the base URL of the scheduler's API.
func (c *Cluster) URL() string { return "http://" + c.address }
func (c *Cluster) Dir() string { return c.config.Dir }

// Agents returns the state of all agents, ordered by their numbers.
func (c *Cluster) Agents() []Agent {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.agents)
}

// Close kills the cluster and all of its processes, and waits for them to exit.
func (c *Cluster) Close() error {
	var errs []error
	if c.control != nil {
		errs = append(errs, c.control.Close())
		c.controlWG.Wait()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ready = false
	if c.node != nil {
		errs = append(errs, c.node.kill())
	}
	if c.mesos != nil {
		errs = append(errs, c.mesos.Close(), removeSockets(c.config.Dir))
	}
	errs = append(errs, c.cgroups.remove())
	c.ports.unlock()
	if c.tempDir != "" {
		errs = append(errs, userns.RemoveAll(c.tempDir))
	}
	if c.lock != nil {
		errs = append(errs, c.lock.Close())
	}
	return errors.Join(errs...)
}

// executorEnv returns the environment variables that give executors the same images, secrets and
// registry credentials as the user's own commands.
func executorEnv() map[string]string {
	env := map[string]string{}
	for _, name := range []string{"DEWAR_IMAGES", "DEWAR_REGISTRIES", "DOCKER_CONFIG", "HOME", "XDG_DATA_HOME", "XDG_STATE_HOME"} {
		if value := os.Getenv(name); value != "" {
			env[name] = value
		}
	}
	if dir := os.Getenv("DEWAR_SECRETS"); dir != "" {
		if absolute, err := filepath.Abs(dir); err == nil { // executors run in their sandboxes
			dir = absolute
		}
		env["DEWAR_SECRETS"] = dir
	}
	return env
}
