package announce

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/zookeeper"
)

// proxy is a proxy to the server that can be closed.
type proxy struct {
	net.Listener
	to string

	mu    sync.Mutex
	shut  bool
	conns []net.Conn
}

func (f *fixture) newProxy() *proxy {
	f.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		f.Fatal(err)
	}
	g := &proxy{Listener: l, to: f.server.Addr}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for g.forward() {
		}
	}()
	f.Cleanup(func() {
		l.Close()
		<-done
		g.setBlocked(true)
	})
	f.config.Ensemble = l.Addr().String()
	return g
}

func (p *proxy) forward() bool {
	in, err := p.Accept()
	if err != nil {
		return false
	}
	out, err := net.Dial("tcp", p.to)
	p.mu.Lock()
	defer p.mu.Unlock()
	if err != nil || p.shut {
		in.Close()
		if err == nil {
			out.Close()
		}
		return true
	}
	p.conns = append(p.conns, in, out)
	copyStream := func(to, from net.Conn) {
		io.Copy(to, from)
		to.Close()
	}
	go copyStream(in, out)
	go copyStream(out, in)
	return true
}

func (p *proxy) setBlocked(blocked bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.shut = blocked
	for _, c := range p.conns {
		c.Close()
	}
	p.conns = nil
}

// When a session is lost, it expires: the node is removed, and made again in the next session.
func TestSessionLost(t *testing.T) {
	needs.Time(t)
	s := newFixture(t)
	s.config.Timeout = zookeeper.MinSessionTimeout
	g := s.newProxy()
	m := s.open()
	m.Set(true)
	first := s.waitForMembers(1)
	g.setBlocked(true)
	s.waitForMembers(0)
	s.waitFor("log line about the outage", func() bool { return m.DisconnectedFor() > 0 && s.logs.find("cannot be reached") != "" })
	g.setBlocked(false)
	if again := s.waitForMembers(1); slices.Equal(first, again) {
		t.Errorf("node %v survived the expiry of its session", again)
	}
	s.waitFor("log line about the recovery", func() bool { return m.DisconnectedFor() == 0 && s.logs.find("is reachable again") != "" })
}

// A restarted server still knows our session, and the client resumes it.
func TestServerRestart(t *testing.T) {
	needs.Time(t)
	s := newFixture(t)
	s.config.Timeout = time.Minute
	m := s.open()
	m.Set(true)
	first := s.waitForMembers(1)
	s.stopServer()
	s.waitFor("notice", func() bool { return m.DisconnectedFor() > 0 })
	s.startServer()
	s.waitFor("new connection", func() bool { return m.DisconnectedFor() == 0 })
	if now := s.waitForMembers(1); !slices.Equal(first, now) {
		t.Errorf("members changed from %v to %v", first, now)
	}
}

// A server that restarts without its data is behind the client. The task is announced
// there again within one session timeout, and until then the file does not list it as
// announced.
func TestServerLosesData(t *testing.T) {
	needs.Time(t)
	s := newFixture(t)
	m := s.open()
	m.Set(true)
	nodeFile := func() string { data, _ := os.ReadFile(s.file); return strings.TrimSpace(string(data)) }
	set := s.config.Root + "/www/prod/shop/"
	node := set + s.waitForMembers(1)[0]
	s.waitFor("trace", func() bool { return nodeFile() == node })
	s.stopServer()
	if err := s.server.DeleteData(); err != nil {
		t.Fatal(err)
	}
	s.waitFor("doubt", func() bool { return nodeFile() == set })
	s.startServer()
	again := set + s.waitForMembers(1)[0]
	s.waitFor("trace", func() bool { return nodeFile() == again })
}

// An executor that replaces a dead one replaces its node, so that readers always see exactly one,
// even if the dead one had not yet stored the node's path.
func TestTakeover(t *testing.T) {
	for name, forgets := range map[string]bool{"written down": false, "not yet": true} {
		t.Run(name, func(t *testing.T) {
			s := newFixture(t)
			s.config.Timeout = time.Minute
			s.config.Root = "/takenover"
			first := s.open()
			first.Set(true)
			before := s.waitForMembers(1)
			s.waitFor("trace", func() bool { data, _ := os.ReadFile(s.file); return strings.Contains(string(data), before[0]) })
			first.Close()
			if forgets {
				if err := os.WriteFile(s.file, []byte("/takenover/www/prod/shop/\n"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			second := s.open()
			if now := s.members(); !slices.Equal(now, before) {
				t.Errorf("before the first Set, got members %v", now)
			}
			second.Set(true)
			s.waitFor("new node", func() bool {
				now := s.members()
				if len(now) != 1 {
					t.Fatalf("got members %v, want one", now)
				}
				return !slices.Equal(now, before)
			})
			if err := second.Leave(context.Background()); err != nil {
				t.Error(err)
			}
			s.waitForMembers(0)
		})
	}
}

// An executor that only has to leave removes the announcement of an earlier one.
func TestLeaveRemovesPredecessorNode(t *testing.T) {
	s := newFixture(t)
	s.config.Timeout = time.Minute
	first := s.open()
	first.Set(true)
	s.waitForMembers(1)
	s.waitFor("trace", func() bool { data, _ := os.ReadFile(s.file); return strings.Contains(string(data), "member_") })
	first.Close()
	if err := s.open().Leave(context.Background()); err != nil || len(s.members()) > 0 {
		t.Errorf("got members %v and error %v, want neither", s.members(), err)
	}
	if _, err := os.Stat(s.file); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the node file was not removed: %v", err)
	}
}

// A client without write permission logs that once, and joins when it gets the permission.
func TestPermissionDenied(t *testing.T) {
	s := newFixture(t)
	s.config.AuthFile = filepath.Join(t.TempDir(), "auth.json")
	text := `{"auth": [{"scheme": "digest", "credential": "us:secret"}],
		"acl": [{"scheme": "digest", "credential": "us:secret", "permissions": {"read": true, "write": true, "create": true, "delete": true}},
			{"scheme": "world", "credential": "anyone", "permissions": {"read": true}}]}`
	if err := os.WriteFile(s.config.AuthFile, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := s.zk.Create(s.config.Root, nil, 0, zk.DigestACL(zk.PermAll, "they", "else")); err != nil {
		t.Fatal(err)
	}
	m := s.open()
	m.Set(true)
	s.waitFor("log line about the failure", func() bool { return strings.Contains(s.logs.find("keeps running"), "not authenticated") })
	if err := s.zk.AddAuth("digest", []byte("they:else")); err != nil {
		t.Fatal(err)
	}
	if _, err := s.zk.SetACL(s.config.Root, zk.WorldACL(zk.PermAll), -1); err != nil {
		t.Fatal(err)
	}
	node := s.config.Root + "/www/prod/shop/" + s.waitForMembers(1)[0]
	if err := s.zk.Delete(node, -1); err != zk.ErrNoAuth {
		t.Errorf("deleting the node as another client: got %v, want a rejection", err)
	}
	if m.Set(false); len(s.waitForMembers(0)) != 0 {
		t.Error("the member could not delete its own node")
	}
}

// With unknown names, servers that are not ZooKeeper, and silent ones in the list, the working
// server is found. Without a working one, nothing blocks.
func TestBadServers(t *testing.T) {
	needs.Time(t)
	s := newFixture(t)
	garbage := listen(t, func(c net.Conn) { io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n"); c.Close() })
	silent := listen(t, func(net.Conn) {})
	s.config.Timeout = time.Second
	s.config.Ensemble = "nosuch.invalid:2181, " + garbage + "," + silent + "," + s.server.Addr
	s.open().Set(true)
	s.waitForMembers(1)

	s.config.Ensemble, s.file = "nosuch.invalid,"+garbage, s.file+"2"
	m := s.open()
	m.Set(true)
	s.waitFor("log line about the outage", func() bool { return s.logs.find("cannot be reached") != "" })
	if err := m.Leave(context.Background()); err != nil { // nothing was announced
		t.Error(err)
	}
	s.config.Ensemble = garbage
	if err := os.WriteFile(s.file, []byte(s.config.Root+"/www/prod/shop/member_0000000009\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	if err := s.open().Leave(ctx); err == nil || !strings.Contains(err.Error(), "did not respond in time") {
		t.Errorf("leaving a ServerSet that cannot be reached: %v", err)
	}
}

// listen returns the address of a server that calls serve for each connection.
func listen(t *testing.T, serve func(net.Conn)) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		var all []net.Conn
		for {
			c, err := l.Accept()
			if err != nil {
				break
			}
			all = append(all, c)
			serve(c)
		}
		for _, c := range all {
			c.Close()
		}
	}()
	t.Cleanup(func() { l.Close(); <-done })
	return l.Addr().String()
}

// If the content of our node was changed, it is still ours, and is removed when we leave.
func TestNodeRewritten(t *testing.T) {
	s := newFixture(t)
	m := s.open()
	m.Set(true)
	node := s.config.Root + "/www/prod/shop/" + s.waitForMembers(1)[0]
	if _, err := s.zk.Set(node, []byte("{}"), -1); err != nil {
		t.Fatal(err)
	}
	if err := m.Leave(context.Background()); err != nil || len(s.members()) > 0 {
		t.Errorf("after Leave, got members %v and error %v", s.members(), err)
	}
}

// A failed attempt does not delay the next one when the task has to leave, because its processes
// wait for that.
func TestLeaveAfterFailure(t *testing.T) {
	s := newFixture(t)
	if _, err := s.zk.Create(s.config.Root, nil, 0, zk.DigestACL(zk.PermAll, "they", "else")); err != nil {
		t.Fatal(err)
	}
	m := s.open()
	m.failures = 4 // the next failure is followed by maxBackoff; unused until the first Set
	m.Set(true)
	s.waitFor("log line about the failure", func() bool { return s.logs.find("keeps running") != "" })
	ctx, cancel := context.WithTimeout(context.Background(), maxBackoff/2)
	defer cancel()
	if err := m.Leave(ctx); err != nil {
		t.Error(err)
	}
}
