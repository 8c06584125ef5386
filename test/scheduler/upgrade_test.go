package scheduler

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// tree is the node.bin of the present programs.
const tree = ""

// skippedRelease is the newest release whose schedulers must all be stopped for an upgrade.
var skippedRelease = programs.Version(15)

// upgradeCluster has three nodes and three services. Two of those are in an update that waits for a host.
type upgradeCluster struct {
	*haCluster
	released    string // the directory of the release's programs
	web         string // the path of the service that is not being updated
	webTasks    map[int]v1.Task
	held        waitingService
	overlapping waitingService
	log         string // the file with the stderr of all nodes
}

// startUpgradeCluster starts the schedulers of a release. The agents have been upgraded already.
// configure adjusts each node before it starts, and may be nil.
func startUpgradeCluster(t *testing.T, release programs.Release, configure func(*fixture, *node)) *upgradeCluster {
	t.Helper()
	c := &upgradeCluster{released: release.Dir(t), log: filepath.Join(t.TempDir(), "stderr")}
	c.haCluster = &haCluster{workload: workload{fixture: newCluster(t, 1, false)}, doors: map[*node]*masterProxy{}}
	c.cli = filepath.Join(c.released, "dewar")
	stderr, err := os.Create(c.log)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		stderr.Close()
		t.Log(c.readLog())
	})
	for range 3 {
		n := c.newNode()
		n.bin = c.released
		n.stderr = stderr
		if configure != nil {
			configure(c.fixture, n)
		}
		c.addLocalNode(n)
	}
	c.waitFor("three nodes", func() bool { return c.voters() == 3 })
	c.web = c.create("web", 2, "exec sleep 1000")
	c.held = c.holdService("held")
	c.overlapping = c.overlapService("overlapping")
	c.waitFor("a service", func() bool { return len(c.running(c.web)) == 2 })
	c.webTasks = c.running(c.web)
	return c
}

// Three schedulers follow docs/operations/upgrading.md from the last release, return to it, and are then
// upgraded for good. A leader of either version works with followers of both.
func TestRollingUpgrade(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	t.Run("with tokens", func(t *testing.T) {
		t.Parallel()
		token, line := client.NewToken("alice", v1.RoleAdmin)
		tokens := filepath.Join(t.TempDir(), "tokens")
		if err := os.WriteFile(tokens, []byte(line), 0o600); err != nil {
			t.Fatal(err)
		}
		c := startUpgradeCluster(t, programs.LastRelease(), func(f *fixture, n *node) {
			f.Token = token
			n.requireToken()
			n.options = append(n.options, "--tokens", tokens)
		})
		c.upgradeAndReturn()
		for _, n := range c.nodes {
			if adminTokenIn(n.dir()) != "" {
				t.Errorf("the node at %s has created an admin token", n.url)
			}
		}
	})
	t.Run("without tokens", func(t *testing.T) {
		t.Parallel()
		startUpgradeCluster(t, programs.LastRelease(), (*fixture).reachAsRoot).upgradeAndReturn()
	})
}

// reachAsRoot gives a node the default access rules, and puts a proxy before it that adds the node's admin
// token, as dewar does for root on the node's host.
func (f *fixture) reachAsRoot(n *node) {
	f.Helper()
	target, err := url.Parse(n.url)
	f.must(err)
	dir := n.dir()
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Header.Set("Authorization", "Bearer "+adminTokenIn(dir))
		},
		ErrorLog: log.New(io.Discard, "", 0), // nodes are down at times
	})
	f.Cleanup(proxy.Close)
	n.url = proxy.URL
	n.requireToken()
	n.options = append(n.options, "--url", n.url)
}

// upgradeAndReturn takes the steps of TestRollingUpgrade.
func (c *upgradeCluster) upgradeAndReturn() {
	restartAs := func(n *node, bin string) {
		c.restartAs(n, bin)
		const want = http.StatusUnauthorized
		address := n.options[slices.Index(n.options, "--listen")+1]
		if status, _ := c.sendWithToken(http.MethodGet, "http://"+address+"/v1/cluster/backup", "", ""); status != want {
			c.Errorf("a backup without a token from the program in %q has status %d, want %d", bin, status, want)
		}
	}
	page, err := os.ReadFile("../../docs/operations/upgrading.md")
	if err != nil {
		c.Fatal(err)
	}
	variable := regexp.MustCompile(`Environment=(\w+)=FORMAT`).FindSubmatch(page)
	if variable == nil {
		c.Fatal("the page sets no environment variable")
	}
	for i, n := range c.nodes {
		n.wrapper = []string{"env", fmt.Sprintf("%s=%d", variable[1], fsm.LastReleaseFormat)}
		restartAs(n, tree)
		c.checkWorks()
		if i == 1 {
			for _, bin := range []string{c.released, tree} {
				c.forceLeader(bin)
				c.checkWorks()
			}
		}
	}
	c.expectLogFormat(fsm.LastReleaseFormat)

	for _, bin := range []string{c.released, tree} {
		for _, n := range c.nodes {
			n.wrapper = nil
			restartAs(n, bin)
		}
		c.checkWorks()
	}
	c.expectLogFormat(fsm.Format)
	c.checkOldTasksAreReplaced()
}

// The schedulers of an earlier release are all stopped, and then upgraded. The leader does not wait for the
// third node. That one is at first started with the old program by mistake.
func TestUpgradeWithAllNodesStopped(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	c := startUpgradeCluster(t, skippedRelease, nil)
	for _, n := range c.nodes {
		n.stop()
	}
	for _, n := range c.nodes[:2] {
		n.bin = tree
		n.start()
	}
	c.expectLogFormat(fsm.LastReleaseFormat)
	c.checkWorks()

	forgotten := c.nodes[2]
	forgotten.start()
	c.expectExit(forgotten, "this version supports only formats up to 11; use a newer release")
	c.checkWorks()
	forgotten.bin = tree
	forgotten.start()
	c.waitForAllNodes()
	c.expectLogFormat(fsm.Format)
	c.checkWorks()
	c.checkOldTasksAreReplaced()
}

// The schedulers of an earlier release are upgraded one by one, as that release's manual says. The new ones
// name the node that is left, and let it lead. The log keeps its format until that node is stopped.
func TestRollingUpgradeFromEarlierRelease(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	c := startUpgradeCluster(t, skippedRelease, nil)
	first, last := c.nodes[0], c.nodes[2]
	c.stop(first)
	first.bin = tree
	first.start(fmt.Sprint("DEWAR_MAX_LOG_FORMAT=", skippedRelease.LogFormat))
	c.expectExit(first, "invalid --max-log-format 11: this release cannot write formats before")
	first.start()
	c.waitForAllNodes()

	// The old nodes are restarted until the new one has won an election.
	refusal := regexp.MustCompile(`cannot lead with log format 11: .* n[23]\S* supports only format 11 \(upgrade it`)
	c.waitFor("an error that names an old node", func() bool {
		if leader := c.leader(first); leader != nil {
			c.restartAs(leader, c.released)
		}
		return refusal.MatchString(c.readLog())
	})
	c.restartAs(c.nodes[1], tree)
	c.waitFor("the old node to lead", func() bool { return c.leader(nil) == last })
	c.checkWorks()
	c.expectLogFormat(skippedRelease.LogFormat)

	c.restartAs(last, tree)
	c.expectLogFormat(fsm.Format)
	c.checkWorks()
}

// checkWorks checks that the leader can start and stop a task, and that no other task has been restarted.
func (c *upgradeCluster) checkWorks() {
	c.Helper()
	for _, size := range []int{len(c.webTasks) + 1, len(c.webTasks)} {
		c.mustDo(http.MethodPost, c.web+"/scale", v1.Scale{Instances: size}, nil)
		c.waitFor("another size", func() bool { return len(c.running(c.web)) == size })
	}
	running := c.running(c.web)
	for instance, task := range c.webTasks {
		if running[instance].ID != task.ID {
			c.Fatalf("instance %d runs task %s, want %s", instance, running[instance].ID, task.ID)
		}
	}
	for _, s := range []waitingService{c.held, c.overlapping} {
		s.expectStarts(1)
		s.expectUpdateWaits()
	}
}

// checkOldTasksAreReplaced checks that today's rules apply to the updates that the release has begun.
func (c *upgradeCluster) checkOldTasksAreReplaced() {
	c.Helper()
	for _, s := range []waitingService{c.held, c.overlapping} {
		s.crash() // which only a live process can do
		s.waitForOldTask(2)
	}
}

func (c *upgradeCluster) readLog() string {
	c.Helper()
	data, err := os.ReadFile(c.log)
	if err != nil {
		c.Fatal(err)
	}
	return string(data)
}

// expectExit checks that a node fails with a message.
func (c *upgradeCluster) expectExit(n *node, message string) {
	c.Helper()
	select {
	case err := <-n.exited:
		if err == nil || !strings.Contains(c.readLog(), message) {
			c.Fatalf("the node has exited with the error %v, want a failure with %q", err, message)
		}
	case <-time.After(waitTimeout):
		c.Fatalf("the node keeps running, want a failure with %q", message)
	}
}

// restartAs restarts a node with the programs in bin.
func (c *haCluster) restartAs(n *node, bin string) {
	c.Helper()
	n.stop()
	n.bin = bin
	n.start()
	c.waitForAllNodes()
}

func (c *haCluster) waitForAllNodes() {
	c.Helper()
	c.waitFor("three nodes and a leader", func() bool { return c.voters() == 3 && c.agreeOnLeader() })
}

// expectLogFormat waits until a node of this version reports a format.
func (c *haCluster) expectLogFormat(format int) {
	c.Helper()
	n := c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return n.bin == tree })]
	one := client.Client{URLs: []string{n.url}, Token: c.Token}
	c.waitFor(fmt.Sprint("log format ", format), func() bool {
		status, err := one.ClusterStatus(c.Context())
		return err == nil && status.LogFormat == format
	})
}

// stop stops a node and ignores its exit status, which depends on its version.
func (f *fixture) stop(n *node) {
	f.Helper()
	n.kill()
	f.waitFor("a leader", func() bool { return f.leader(n) != nil })
}

// forceLeader kills the leader until it is one of a version.
func (c *haCluster) forceLeader(bin string) {
	c.Helper()
	for {
		c.waitFor("a leader", c.agreeOnLeader)
		n := c.leader(nil)
		if n != nil && n.bin == bin {
			return
		}
		if n != nil {
			c.stop(n)
			n.start()
		}
	}
}
