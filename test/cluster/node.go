package cluster

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/daemon"
	"github.com/dewarhq/dewar/scheduler/store"
)

// Node is a scheduler node.
type Node struct {
	Name  string
	URL   string   // of its API
	Dir   string   // its store
	Flags []string // for the next Start

	cluster *Cluster
	cancel  context.CancelFunc // nil while it is stopped
	exited  chan struct{}
	resumed atomic.Pointer[chan struct{}] // closed when the disk works again; nil unless it hangs
}

// AddFramework starts a scheduler that registers as another framework, with a role of the same name. Client
// does not know its URL.
func (c *Cluster) AddFramework(name string) *Node {
	n := c.newNode()
	n.Flags[slices.Index(n.Flags, "--role")+1] = name
	n.Flags = append(n.Flags, "--framework", name)
	c.Nodes = append(c.Nodes, n)
	n.Start()
	return n
}

// AddNode starts another node. Its join list has all nodes if Config.Nodes is enough to found a
// cluster that way, and otherwise the earlier ones.
func (c *Cluster) AddNode() *Node {
	n := c.newNode()
	listed := len(c.Nodes)
	if c.config.Nodes >= 3 {
		listed = max(listed, c.config.Nodes)
	}
	for i := range listed {
		n.Flags = append(n.Flags, "--join", fmt.Sprintf("node%d:8082", i+1))
	}
	c.Nodes = append(c.Nodes, n)
	c.Client.URLs = append(c.Client.URLs, n.URL)
	n.Start()
	return n
}

// AddScheduler starts a node that is a scheduler of its own, and returns a client of it.
func (c *Cluster) AddScheduler() *client.Client {
	n := c.newNode()
	c.Nodes = append(c.Nodes, n)
	n.Start()
	return &client.Client{URLs: []string{n.URL}, User: c.Client.User, Dial: c.Client.Dial}
}

func (c *Cluster) newNode() *Node {
	name := fmt.Sprint("node", len(c.Nodes)+1)
	n := &Node{Name: name, URL: "http://" + name + ":8081", Dir: filepath.Join(c.Dir, name), cluster: c}
	n.Flags = []string{
		"--name", name, "--dir", n.Dir, "--insecure", "--listen", name + ":8081", "--peers", n.PeerAddress(), "--dns-listen", name + ":53",
		"--master", masterAddress, "--role", "dewar", "--coordinators", coordinatorAddress,
	}
	n.Flags = append(n.Flags, c.config.Flags...)
	return n
}

// PeerAddress returns the address at which other nodes reach n.
func (n *Node) PeerAddress() string { return n.Name + ":8082" }

// Start starts the node unless it is running. The test fails if the node exits with an error.
func (n *Node) Start() {
	if n.cancel != nil {
		return
	}
	c, flags := n.cluster, slices.Clone(n.Flags)
	ctx, cancel := context.WithCancel(context.Background())
	n.cancel = cancel
	n.exited = make(chan struct{})
	go func() {
		defer close(n.exited)
		logf := func(format string, args ...any) { c.Logf(n.Name+": "+format, args...) }
		if err := daemon.Run(ctx, flags, c.Net.Host(n.Name), n.configureStore, logf); err != nil {
			c.t.Errorf("%s exited: %v", n.Name, err)
		}
	}()
}

// slowCommitInterval is the store.Config.CommitInterval of a cluster with SlowRaft.
const slowCommitInterval = time.Second

func (n *Node) configureStore(c *store.Config) {
	c.BeforeWrite = n.awaitDisk
	c.SnapshotEntries = uint64(n.cluster.config.SnapshotEntries)
	if n.cluster.config.SlowRaft {
		c.RaftMultiplier = 5
		c.CommitInterval = slowCommitInterval
	}
}

// Stop stops the node as SIGTERM does, so a leader hands over first. A disk that hangs resumes.
func (n *Node) Stop() {
	n.ResumeDisk()
	if n.cancel != nil {
		n.cancel()
		<-n.exited
		n.cancel = nil
	}
}

// Kill stops the node as SIGKILL does: its connections break, and it sends nothing more.
func (n *Node) Kill() {
	network := n.cluster.Net
	heal := network.Partition(n.Name, "")
	network.Reset(n.Name, "")
	n.Stop()
	heal()
}

// Empty kills the node, and removes its directory.
func (n *Node) Empty() {
	n.Kill()
	n.cluster.must(os.RemoveAll(n.Dir))
}

// HangDisk blocks the node's writes until ResumeDisk.
func (n *Node) HangDisk() { n.resumed.CompareAndSwap(nil, new(make(chan struct{}))) }

// ResumeDisk completes the writes that HangDisk has blocked.
func (n *Node) ResumeDisk() {
	if resumed := n.resumed.Swap(nil); resumed != nil {
		close(*resumed)
	}
}

func (n *Node) awaitDisk() {
	if resumed := n.resumed.Load(); resumed != nil {
		<-*resumed
	}
}

// Leader returns a node that reports that it leads, or nil.
func (c *Cluster) Leader() *Node {
	for _, n := range c.Nodes {
		if n.cancel == nil {
			continue
		}
		if status, _ := c.Get(n.URL + "/leader"); status == http.StatusOK {
			return n
		}
	}
	return nil
}
