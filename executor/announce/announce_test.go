package announce

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/zookeeper"
)

func TestMain(m *testing.M) {
	code := m.Run()
	zookeeper.End()
	os.Exit(code)
}

// stage is a ServerSet of its own for one test, with a separate client to read it.
type stage struct {
	*testing.T
	server *zookeeper.Server
	zk     *zk.Conn
	config Config
	launch *task.Launch
	file   string
	said   *lines
}

func newStage(t *testing.T) *stage {
	server := zookeeper.Shared(t)
	leaks := goleak.IgnoreCurrent()
	t.Cleanup(func() {
		goleak.VerifyNone(t, leaks, goleak.IgnoreAnyFunction("github.com/dewarhq/dewar/test/zookeeper.begin.func1"))
	})
	s := &stage{T: t, server: server, zk: client(t, server.Addr), said: &lines{t: t}}
	s.config = Config{Ensemble: server.Addr, Root: fmt.Sprintf("/%s-%d", strings.ToLower(t.Name()), time.Now().UnixNano()), Hostname: "shop.example", Timeout: 5 * time.Second, Log: s.said.log}
	s.file = filepath.Join(t.TempDir(), "announced")
	s.launch = &task.Launch{
		Job: task.JobKey{Cluster: "west", Role: "www", Environment: "prod", Name: "shop"}, Ports: map[string]int{"http": 8080, "health": 8081}, Instance: 3, Hostname: "agent",
		Task: task.Task{Announce: &task.Announce{PrimaryPort: "http", PortMap: map[string]task.Port{"aurora": "http", "static": "80"}}},
	}
	return s
}

func client(t *testing.T, addr string) *zk.Conn {
	c, events, err := zk.Connect([]string{addr}, 5*time.Second, zk.WithLogInfo(false), zk.WithLogger(noLog{}))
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

// stopServer kills the server, and closes the stage's client: a server that is starting may
// accept its connection and never answer, for which the library waits half a minute.
func (s *stage) stopServer() {
	s.zk.Close()
	s.server.Stop()
}

func (s *stage) startServer() {
	s.Helper()
	if err := s.server.Start(); err != nil {
		s.Fatal(err)
	}
	s.zk = client(s.T, s.server.Addr)
}

func (s *stage) open() *Member {
	s.Helper()
	m, err := Open(s.config, s.launch, s.file)
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(m.Close)
	return m
}

// members returns the nodes of the ServerSet, oldest first.
func (s *stage) members() []string {
	s.Helper()
	nodes, _, err := s.zk.Children(s.config.Root + "/www/prod/shop")
	if err != nil && err != zk.ErrNoNode {
		s.Fatal(err)
	}
	return nodes
}

// await waits until there are n members.
func (s *stage) await(n int) []string {
	s.Helper()
	var nodes []string
	s.until(fmt.Sprintf("%d members", n), func() bool { nodes = s.members(); return len(nodes) == n })
	return nodes
}

func (s *stage) until(what string, so func() bool) {
	s.Helper()
	for begun := time.Now(); !so(); time.Sleep(5 * time.Millisecond) {
		if time.Since(begun) > 30*time.Second {
			s.Fatalf("after 30 s there is still no %s; members %v", what, s.members())
		}
	}
}

func TestMember(t *testing.T) {
	needs.Time(t)
	s := newStage(t)
	m := s.open()
	m.Set(true)
	node := s.await(1)[0]
	data, stat, err := s.zk.Get(s.config.Root + "/www/prod/shop/" + node)
	if err != nil || stat.EphemeralOwner == 0 || !strings.HasPrefix(node, "member_00") {
		t.Errorf("node %s of session %x: %v", node, stat.EphemeralOwner, err)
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
		t.Errorf("the node says (-want +got):\n%s", diff)
	}

	m.Set(false)
	s.await(0)
	m.Set(true)
	s.await(1)
	if err := m.Leave(context.Background()); err != nil || len(s.members()) != 0 {
		t.Errorf("after leaving there are %v: %v", s.members(), err)
	}
	m.Set(true) // has no effect after Leave
}
