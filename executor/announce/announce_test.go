package announce

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
	"github.com/dewarhq/dewar/test/support/zookeeper"
)

func TestMain(m *testing.M) {
	code := m.Run()
	zookeeper.StopShared()
	os.Exit(code)
}

// fixture is a ServerSet of its own for one test, with a separate client to read it.
type fixture struct {
	*testing.T
	server *zookeeper.Server
	zk     *zk.Conn
	config Config
	launch *task.Launch
	file   string
	logs   *logRecorder
}

func newFixture(t *testing.T) *fixture {
	server := zookeeper.Shared(t)
	leaks := goleak.IgnoreCurrent()
	t.Cleanup(func() {
		goleak.VerifyNone(t, leaks, goleak.IgnoreAnyFunction("github.com/dewarhq/dewar/test/support/zookeeper.startProcess.func1"))
	})
	s := &fixture{T: t, server: server, zk: client(t, server.Addr), logs: &logRecorder{t: t}}
	s.config = Config{Ensemble: server.Addr, Root: fmt.Sprintf("/%s-%d", strings.ToLower(t.Name()), time.Now().UnixNano()), Hostname: "shop.example", Timeout: 5 * time.Second, Log: s.logs.log}
	s.file = filepath.Join(t.TempDir(), "announced")
	s.launch = &task.Launch{
		Job: task.JobKey{Cluster: "west", Role: "www", Environment: "prod", Name: "shop"}, Ports: map[string]int{"http": 8080, "health": 8081}, Instance: 3, Hostname: "agent",
		Task: task.Task{Announce: &task.Announce{PrimaryPort: "http", PortMap: map[string]task.Port{"aurora": "http", "static": "80"}}},
	}
	return s
}

func client(t *testing.T, addr string) *zk.Conn {
	c, events, err := zk.Connect([]string{addr}, 30*time.Second, zk.WithLogInfo(false), zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Close()
		for range events {
		}
	})
	return c
}

// stopServer kills the server, and closes the fixture's client: a server that is starting may
// accept its connection and never respond, which blocks the library for 30 seconds.
func (f *fixture) stopServer() {
	f.zk.Close()
	f.server.Stop()
}

func (f *fixture) startServer() {
	f.Helper()
	if err := f.server.Start(); err != nil {
		f.Fatal(err)
	}
	f.zk = client(f.T, f.server.Addr)
}

func (f *fixture) open() *Member {
	f.Helper()
	m, err := Open(f.config, f.launch, f.file)
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(m.Close)
	return m
}

// members returns the nodes of the ServerSet, oldest first.
func (f *fixture) members() []string {
	f.Helper()
	nodes, _, err := f.zk.Children(f.config.Root + "/www/prod/shop")
	if err != nil && err != zk.ErrNoNode {
		f.Fatal(err)
	}
	return nodes
}

// waitForMembers waits until there are n members.
func (f *fixture) waitForMembers(n int) []string {
	f.Helper()
	var nodes []string
	f.waitFor(fmt.Sprintf("%d members", n), func() bool { nodes = f.members(); return len(nodes) == n })
	return nodes
}

func (f *fixture) waitFor(what string, cond func() bool) {
	f.Helper()
	if !wait.Poll(30*time.Second, cond) {
		f.Fatalf("timed out waiting for %s; members: %v", what, f.members())
	}
}

func TestMember(t *testing.T) {
	needs.Time(t)
	s := newFixture(t)
	m := s.open()
	m.Set(true)
	node := s.waitForMembers(1)[0]
	data, stat, err := s.zk.Get(s.config.Root + "/www/prod/shop/" + node)
	if err != nil {
		t.Fatalf("get node %s: %v", node, err)
	}
	if stat.EphemeralOwner == 0 {
		t.Errorf("node %s is persistent, want an ephemeral node", node)
	}
	if !strings.HasPrefix(node, "member_00") {
		t.Errorf(`node = %q, want prefix "member_00"`, node)
	}
	var got any
	if err := json.Unmarshal(data, &got); err != nil {
		t.Fatal(err)
	}
	at := func(port float64) any { return map[string]any{"host": "shop.example", "port": port} }
	want := map[string]any{
		"serviceEndpoint":     at(8080),
		"additionalEndpoints": map[string]any{"http": at(8080), "health": at(8081), "aurora": at(8080), "static": at(80)},
		"status":              "ALIVE", "shard": 3.0,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("node content mismatch (-want +got):\n%s", diff)
	}

	m.Set(false)
	s.waitForMembers(0)
	m.Set(true)
	s.waitForMembers(1)
	if err := m.Leave(context.Background()); err != nil || len(s.members()) != 0 {
		t.Errorf("after Leave, got members %v and error %v", s.members(), err)
	}
	m.Set(true) // has no effect after Leave
}
