package cluster

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"

	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/daemon"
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
}

// AddNode starts another node, which joins through the first one.
func (c *Cluster) AddNode() *Node {
	n := c.newNode()
	for _, other := range c.Nodes {
		n.Flags = append(n.Flags, "--join", other.PeerAddress())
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
		if err := daemon.Run(ctx, flags, c.Net.Host(n.Name), logf); err != nil {
			c.t.Errorf("%s exited: %v", n.Name, err)
		}
	}()
}

// Stop stops the node as SIGTERM does, so a leader hands over first.
func (n *Node) Stop() {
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
