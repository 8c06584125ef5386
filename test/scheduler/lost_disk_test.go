package scheduler

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/internal/mtls"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
)

// threeNodes is a scheduler of three nodes that runs a service.
type threeNodes struct {
	*haCluster
	peers []string
	live  []string // IDs of the tasks that must keep running
}

// newThreeNodes starts nodes with the same join list, or else a first node without one.
func newThreeNodes(t *testing.T, sameList bool) *threeNodes {
	t.Helper()
	c := &threeNodes{haCluster: newStableHACluster(t), peers: []string{ports.Address(t), ports.Address(t), ports.Address(t)}}
	for i, peer := range c.peers {
		n := c.newNode()
		n.options = append(n.options, "--name", fmt.Sprint("n", i+1), "--peers", peer)
		if sameList {
			n.options = append(n.options, "--join", strings.Join(c.peers, ","))
		} else if i > 0 {
			n.options = append(n.options, "--join", c.peers[0])
		}
		c.startNode(n)
	}
	c.waitForMembers()
	c.deploy("web")
	return c
}

// deploy starts another service, and waits until every node has it.
func (c *threeNodes) deploy(name string) {
	c.Helper()
	job := c.create(name, 2, "serve")
	for _, n := range c.nodes {
		c.waitFor("the tasks", func() bool {
			var status v1.JobStatus
			return n.get(job, &status) == nil && status.Health.Ready == 2
		})
	}
	live := c.liveTaskIDs()
	if len(live) != len(c.live)+2 || slices.ContainsFunc(c.live, func(id string) bool { return !slices.Contains(live, id) }) {
		c.Fatalf("live tasks = %q, want %q and two more", live, c.live)
	}
	c.live = live
}

// waitForMembers waits until each node sees three voters and no other member. It fails if a node
// belongs to another framework than the others meanwhile, as it would in a second cluster.
func (c *threeNodes) waitForMembers() {
	c.Helper()
	c.waitFor("three members", func() bool {
		complete := true
		var frameworks []string
		for _, n := range c.nodes {
			var status v1.Cluster
			err := n.get("/v1/cluster", &status)
			missing := slices.ContainsFunc(status.Peers, func(p v1.Peer) bool { return !p.Voter || p.Trouble != "" })
			complete = complete && err == nil && status.Leader != "" && len(status.Peers) == 3 && !missing
			if status.Framework != "" {
				frameworks = append(frameworks, status.Framework)
			}
		}
		if len(slices.Compact(frameworks)) > 1 {
			c.Fatalf("the nodes have different frameworks: %q", frameworks)
		}
		return complete
	})
}

// get makes one request to the node.
func (n *node) get(path string, result any) error {
	one := client.Client{URLs: []string{n.url}, RetryTimeout: time.Nanosecond}
	return one.Do(n.t.Context(), http.MethodGet, path, nil, result)
}

func (n *node) dir() string { return n.options[slices.Index(n.options, "--dir")+1] }

// loseDisk kills the node, and removes its directory.
func (n *node) loseDisk() {
	n.t.Helper()
	n.kill()
	if err := os.RemoveAll(n.dir()); err != nil {
		n.t.Fatal(err)
	}
}

// runProgram runs a program that must succeed and print each of the texts.
func (c *threeNodes) runProgram(command []string, texts ...string) {
	c.Helper()
	cmd := exec.Command(programs.Path(c, command[0]), command[1:]...)
	cmd.Env = append(os.Environ(), "DEWAR_SCHEDULER="+strings.Join(c.URLs, ","))
	out, err := cmd.CombinedOutput()
	c.Logf("%s:\n%s", strings.Join(command, " "), out)
	if err != nil || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(string(out), text) }) {
		c.Fatalf("got error %v, want none and %q", err, texts)
	}
}

// waitForWarning waits until a node explains why it has no leader.
func (c *threeNodes) waitForWarning(n *node, text string) {
	c.Helper()
	c.waitFor("the warning "+text, func() bool {
		var status v1.Cluster
		return n.get("/v1/cluster", &status) == nil && slices.ContainsFunc(status.Warnings, func(w v1.Cause) bool { return strings.Contains(w.Message, text) })
	})
}

// Each of three nodes loses its disk in turn. The first one does so while another node is down.
func TestLostDisks(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	for _, sameList := range []bool{true, false} {
		t.Run(fmt.Sprint("sameList=", sameList), func(t *testing.T) {
			t.Parallel()
			c := newThreeNodes(t, sameList)
			first := c.nodes[0]
			for _, n := range c.nodes[1:] {
				n.loseDisk()
				n.start()
				c.waitForMembers()
			}
			for _, down := range []*node{nil, c.nodes[1]} {
				if down != nil {
					down.kill()
				}
				first.loseDisk()
				options := first.options
				first.start()
				if !sameList {
					if status := first.exitStatus(); status != 100 {
						t.Fatalf("the emptied founder exited with status %d, want 100", status)
					}
					first.options = append(slices.Clone(options), "--join", strings.Join(c.peers, ","))
					first.start()
					first.options = options
				}
				if down != nil {
					c.waitForWarning(first, c.peers[1])
					if leader := c.leader(nil); leader != nil {
						t.Fatalf("%s leads without a majority", leader.url)
					}
					down.start()
				}
				c.waitForMembers()
			}
			c.deploy("late")
			if frameworks := c.queryMaster("GET_FRAMEWORKS").GetFrameworks; len(frameworks.Frameworks)+len(frameworks.CompletedFrameworks) != 1 {
				t.Errorf("the master has seen more than one scheduler: %v", frameworks)
			}
		})
	}
}

// The operator follows "After losing a majority" in docs/operations/high-availability.md.
func TestRecoverFromLostMajority(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	for _, restarted := range []bool{false, true} {
		t.Run(fmt.Sprint("restarted=", restarted), func(t *testing.T) {
			t.Parallel()
			c := newThreeNodes(t, true)
			survivor, backup := c.nodes[1], filepath.Join(t.TempDir(), "state.jsonl")
			c.nodes[0].loseDisk()
			c.nodes[2].loseDisk()
			if restarted {
				survivor.kill()
				survivor.start()
				c.waitForWarning(survivor, "2 of 3 nodes")
				c.runProgram([]string{"dewar", "cluster", "status"}, c.peers[0], c.peers[2], "dewar-scheduler recover --dir")
				survivor.stop()
				c.runProgram([]string{"dewar-scheduler", "recover", "--dir", survivor.dir(), backup}, "1 job and 2 tasks; the last entry")
			} else {
				c.waitForWarning(survivor, "2 of 3 nodes")
				c.runProgram([]string{"dewar", "cluster", "status"}, c.peers[0], c.peers[2], "dewar cluster backup --scheduler "+survivor.url)
				c.runProgram([]string{"dewar", "cluster", "backup", "--scheduler", survivor.url, backup}, "1 job and 2 tasks; the last entry")
				survivor.stop()
			}
			if err := os.Rename(survivor.dir(), survivor.dir()+".old"); err != nil {
				t.Fatal(err)
			}
			for _, n := range c.nodes {
				n.start()
			}
			c.waitForMembers()
			c.runProgram([]string{"dewar", "cluster", "restore", "--dry-run", backup}, "cannot tell")
			c.runProgram([]string{"dewar", "cluster", "restore", backup}, "restored")
			c.deploy("late")
		})
	}
}

// With TLS, only a caller with a certificate can stop a founder.
func TestOnlyAuthenticatedCallStopsFounder(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	files, _ := certificates(t)
	f := newCluster(t, 1, true)
	f.CAFile = files.CAFile
	n, peer := f.newNode(), ports.Address(t)
	n.url = strings.Replace(n.url, "http:", "https:", 1)
	n.options = append(n.options, "--peers", peer, "--cert", files.Cert, "--key", files.Key, "--ca-file", files.CAFile)
	f.nodes = []*node{n}
	n.start()
	defer func() { _ = n.process.Process.Kill() }() // normally it has exited
	authenticated, err := (&mtls.Loader{Files: files}).Config()
	if err != nil {
		t.Fatal(err)
	}
	authenticated.ServerName = "127.0.0.1"
	anonymous := authenticated.Clone()
	anonymous.Certificates = nil
	call := func(config *tls.Config) {
		conn, err := net.Dial("tcp", peer)
		if err != nil {
			return
		}
		defer conn.Close()
		if config != nil {
			conn = tls.Client(conn, config)
		}
		if _, err := io.WriteString(conn, "dewar-raft abcdefghijklmnop\n"); err == nil {
			_, _ = io.Copy(io.Discard, conn) // until the node has rejected the call
		}
	}
	f.waitFor("a leader despite the calls", func() bool {
		call(nil)
		call(anonymous)
		return f.leader(nil) != nil
	})
	call(authenticated)
	if status := n.exitStatus(); status != 100 {
		t.Errorf("exit status = %d, want 100", status)
	}
	n.start()
	if status := n.exitStatus(); status != 100 {
		t.Errorf("exit status after a restart = %d, want 100", status)
	}
}
