package announce

import (
	"context"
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

	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/zookeeper"
)

// gate is a proxy to the server that can be closed.
type gate struct {
	net.Listener
	to string

	mu    sync.Mutex
	shut  bool
	conns []net.Conn
}

func (s *stage) gate() *gate {
	s.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		s.Fatal(err)
	}
	g := &gate{Listener: l, to: s.server.Addr}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for g.pass() {
		}
	}()
	s.Cleanup(func() {
		l.Close()
		<-done
		g.set(true)
	})
	s.config.Ensemble = l.Addr().String()
	return g
}

func (g *gate) pass() bool {
	in, err := g.Accept()
	if err != nil {
		return false
	}
	out, err := net.Dial("tcp", g.to)
	g.mu.Lock()
	defer g.mu.Unlock()
	if err != nil || g.shut {
		in.Close()
		if err == nil {
			out.Close()
		}
		return true
	}
	g.conns = append(g.conns, in, out)
	carry := func(to, from net.Conn) {
		io.Copy(to, from)
		to.Close()
	}
	go carry(in, out)
	go carry(out, in)
	return true
}

func (g *gate) set(shut bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shut = shut
	for _, c := range g.conns {
		c.Close()
	}
	g.conns = nil
}

// When a session is lost, it expires: the node is removed, and made again in the next session.
func TestSessionLost(t *testing.T) {
	s := newStage(t)
	s.config.Timeout = zookeeper.Shortest
	g := s.gate()
	m := s.open()
	m.Set(true)
	first := s.await(1)
	g.set(true)
	s.await(0)
	s.until("word of the trouble", func() bool { return m.Away() > 0 && s.said.with("cannot be reached") != "" })
	g.set(false)
	if again := s.await(1); slices.Equal(first, again) {
		t.Errorf("the node is %v again, and the session that had it is over", again)
	}
	s.until("word that it is over", func() bool { return m.Away() == 0 && s.said.with("answers again") != "" })
}

// A restarted server still knows our session, and the client resumes it.
func TestServerRestart(t *testing.T) {
	needs.Time(t)
	s := newStage(t)
	s.config.Timeout = time.Minute
	m := s.open()
	m.Set(true)
	first := s.await(1)
	s.stopServer()
	s.until("notice", func() bool { return m.Away() > 0 })
	s.startServer()
	s.until("new connection", func() bool { return m.Away() == 0 })
	if now := s.await(1); !slices.Equal(first, now) {
		t.Errorf("%v became %v", first, now)
	}
}

// However long ZooKeeper was away, the pause before the next attempt is short.
func TestPause(t *testing.T) {
	l := &hostProvider{patience: 10 * time.Second, since: time.Now().Add(-time.Hour)}
	for rounds := range 50 {
		if p := l.pause(rounds + 1); p < l.patience/40 || p > l.patience/2 {
			t.Errorf("after %d rounds comes a pause of %s", rounds+1, p)
		}
	}
	l.since = time.Now().Add(100*time.Millisecond - l.patience)
	if p := l.pause(9); p > 100*time.Millisecond {
		t.Errorf("a session that is over in 100ms is asked for once more only after %s", p)
	}
}

// A server that comes back without its data has seen less than the client. The task is announced
// there again within one session timeout, and until then the file does not say that it is
// announced.
func TestServerEmptied(t *testing.T) {
	needs.Time(t)
	s := newStage(t)
	m := s.open()
	m.Set(true)
	trace := func() string { data, _ := os.ReadFile(s.file); return strings.TrimSpace(string(data)) }
	set := s.config.Root + "/www/prod/shop/"
	node := set + s.await(1)[0]
	s.until("trace", func() bool { return trace() == node })
	s.stopServer()
	if err := s.server.Forget(); err != nil {
		t.Fatal(err)
	}
	s.until("doubt", func() bool { return trace() == set })
	s.startServer()
	again := set + s.await(1)[0]
	s.until("trace", func() bool { return trace() == again })
}

// An executor that replaces a dead one replaces its node, so that readers always see exactly one,
// even if the dead one had not yet stored the node's path.
func TestTakenOver(t *testing.T) {
	for name, forgets := range map[string]bool{"written down": false, "not yet": true} {
		t.Run(name, func(t *testing.T) {
			s := newStage(t)
			s.config.Timeout = time.Minute
			s.config.Root = "/takenover"
			first := s.open()
			first.Set(true)
			before := s.await(1)
			s.until("trace", func() bool { data, _ := os.ReadFile(s.file); return strings.Contains(string(data), before[0]) })
			first.Close()
			if forgets {
				if err := os.WriteFile(s.file, []byte("/takenover/www/prod/shop/\n"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			second := s.open()
			if now := s.members(); !slices.Equal(now, before) {
				t.Errorf("before anybody says how the task stands there are %v", now)
			}
			second.Set(true)
			s.until("new node", func() bool {
				now := s.members()
				if len(now) != 1 {
					t.Fatalf("there are %v", now)
				}
				return !slices.Equal(now, before)
			})
			if err := second.Leave(context.Background()); err != nil {
				t.Error(err)
			}
			s.await(0)
		})
	}
}

// An executor that only has to leave removes the announcement of an earlier one.
func TestLeaveForTheDead(t *testing.T) {
	s := newStage(t)
	s.config.Timeout = time.Minute
	first := s.open()
	first.Set(true)
	s.await(1)
	s.until("trace", func() bool { data, _ := os.ReadFile(s.file); return strings.Contains(string(data), "member_") })
	first.Close()
	if err := s.open().Leave(context.Background()); err != nil || len(s.members()) > 0 {
		t.Errorf("there are %v: %v", s.members(), err)
	}
	if _, err := os.Stat(s.file); !os.IsNotExist(err) {
		t.Errorf("the trace is still there: %v", err)
	}
}

// A client without write permission logs that once, and joins when it gets the permission.
func TestNotAllowed(t *testing.T) {
	s := newStage(t)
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
	s.until("word of it", func() bool { return strings.Contains(s.said.with("goes on"), "not authenticated") })
	if err := s.zk.AddAuth("digest", []byte("they:else")); err != nil {
		t.Fatal(err)
	}
	if _, err := s.zk.SetACL(s.config.Root, zk.WorldACL(zk.PermAll), -1); err != nil {
		t.Fatal(err)
	}
	node := s.config.Root + "/www/prod/shop/" + s.await(1)[0]
	if err := s.zk.Delete(node, -1); err != zk.ErrNoAuth {
		t.Errorf("another client deletes our node: %v", err)
	}
	if m.Set(false); len(s.await(0)) != 0 {
		t.Error("we cannot delete our own node")
	}
}

// With unknown names, servers that are not ZooKeeper, and silent ones in the list, the working
// server is found. Without a working one, nothing blocks.
func TestBadServers(t *testing.T) {
	s := newStage(t)
	garbage := listen(t, func(c net.Conn) { io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n"); c.Close() })
	silent := listen(t, func(net.Conn) {})
	s.config.Timeout = time.Second
	s.config.Ensemble = "nosuch.invalid:2181, " + garbage + "," + silent + "," + s.server.Addr
	s.open().Set(true)
	s.await(1)

	s.config.Ensemble, s.file = "nosuch.invalid,"+garbage, s.file+"2"
	m := s.open()
	m.Set(true)
	s.until("word of the trouble", func() bool { return s.said.with("cannot be reached") != "" })
	if err := m.Leave(context.Background()); err != nil { // nothing was announced
		t.Error(err)
	}
	s.config.Ensemble = garbage
	if err := os.WriteFile(s.file, []byte(s.config.Root+"/www/prod/shop/member_0000000009\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
	defer cancel()
	if err := s.open().Leave(ctx); err == nil || !strings.Contains(err.Error(), "does not answer in time") {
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
	s := newStage(t)
	m := s.open()
	m.Set(true)
	node := s.config.Root + "/www/prod/shop/" + s.await(1)[0]
	if _, err := s.zk.Set(node, []byte("{}"), -1); err != nil {
		t.Fatal(err)
	}
	if err := m.Leave(context.Background()); err != nil || len(s.members()) > 0 {
		t.Errorf("after leaving there are %v: %v", s.members(), err)
	}
}

// A failed attempt does not delay the next one when the task has to leave, because its processes
// wait for that.
func TestLeaveAfterFailure(t *testing.T) {
	s := newStage(t)
	if _, err := s.zk.Create(s.config.Root, nil, 0, zk.DigestACL(zk.PermAll, "they", "else")); err != nil {
		t.Fatal(err)
	}
	m := s.open()
	m.Set(true)
	s.until("word of it", func() bool { return s.said.with("goes on") != "" })
	ctx, cancel := context.WithTimeout(context.Background(), 500*time.Millisecond)
	defer cancel()
	if err := m.Leave(ctx); err != nil {
		t.Error(err)
	}
}
