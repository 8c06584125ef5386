package zk

import (
	"context"
	"errors"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
	"github.com/dewarhq/dewar/test/support/zookeeper"
)

func TestMain(m *testing.M) {
	code := m.Run()
	zookeeper.StopShared()
	os.Exit(code)
}

// connect connects to hosts, all on the port of the test server.
func connect(t *testing.T, lookup lookupFunc, hosts ...string) *Conn {
	t.Helper()
	needs.Time(t)
	_, port, err := net.SplitHostPort(zookeeper.Shared(t).Addr)
	if err != nil {
		t.Fatal(err)
	}
	c := Config{SessionTimeout: 10 * time.Second, lookupHost: lookup}
	for _, host := range hosts {
		c.Servers = append(c.Servers, net.JoinHostPort(host, port))
	}
	conn, err := Connect(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn
}

func notFound(host string) error {
	return &net.DNSError{Name: host, Err: "no such host", IsNotFound: true}
}

func TestUnresolvableNamesAreSkipped(t *testing.T) {
	lookup := func(_ context.Context, host string) ([]string, error) {
		switch host {
		case "live":
			return []string{"127.0.0.1"}, nil
		case "gone":
			return nil, notFound(host)
		}
		<-t.Context().Done() // a lookup that hangs
		return nil, t.Context().Err()
	}
	conn := connect(t, lookup, "gone", "hangs1", "hangs2", "live", "live", "hangs3")
	if _, _, err := conn.Children("/"); err != nil {
		t.Error(err)
	}
}

func TestUnresolvableNameIsRetried(t *testing.T) {
	var registered atomic.Bool
	conn := connect(t, func(_ context.Context, host string) ([]string, error) {
		if !registered.Load() {
			return nil, notFound(host)
		}
		return []string{"127.0.0.1"}, nil
	}, "late")
	_, _, err := conn.Children("/")
	if err = conn.WrapError(err); !errors.Is(err, zk.ErrNoServer) || !strings.Contains(err.Error(), "lookup late: no such host") {
		t.Errorf("before the name resolves: %v", err)
	}
	registered.Store(true)
	for timeout := time.After(time.Minute); conn.State() != zk.StateHasSession; {
		select {
		case <-conn.Events:
		case <-timeout:
			t.Fatal("no session after the name resolves")
		}
	}
}

// The only usable name resolves after the other one has failed in several rounds. The request
// must not fail meanwhile.
func TestRequestWaitsForSlowName(t *testing.T) {
	var failures atomic.Int32
	resolved := make(chan struct{})
	conn := connect(t, func(ctx context.Context, host string) ([]string, error) {
		if host == "gone" {
			if failures.Add(1) == 2 {
				close(resolved)
			}
			return nil, notFound(host)
		}
		select {
		case <-resolved:
			return []string{"127.0.0.1"}, nil
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}, "gone", "slow")
	if _, _, err := conn.Children("/"); err != nil {
		t.Error(err)
	}
}

func TestCloseDuringLookup(t *testing.T) {
	started := make(chan struct{}, 1)
	conn := connect(t, func(ctx context.Context, _ string) ([]string, error) {
		select {
		case started <- struct{}{}:
		default:
		}
		<-ctx.Done()
		return nil, ctx.Err()
	}, "hangs")
	<-started
	conn.Detach()
	for open, timeout := true, time.After(time.Minute); open; {
		select {
		case _, open = <-conn.Events:
		case <-timeout:
			t.Fatal("the connection loop did not stop")
		}
	}
}

// Detach races with requests, so the test repeats it.
func TestDetachDuringRequests(t *testing.T) {
	lookup := func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil }
	var running sync.WaitGroup
	for range 300 {
		conn := connect(t, lookup, "live")
		if _, _, err := conn.Exists("/"); err != nil {
			t.Fatal(err)
		}
		running.Go(func() {
			for range conn.Events {
			}
		})
		running.Go(conn.Detach)
		for range 8 {
			running.Go(func() {
				for range 4 {
					conn.Exists("/") // fails after Detach
				}
			})
		}
	}
	stopped := make(chan struct{})
	go func() {
		running.Wait()
		close(stopped)
	}()
	select {
	case <-stopped:
	case <-time.After(time.Minute):
		t.Fatal("a request or the connection loop did not stop")
	}
}

// The first message of a resumed session repeats the credentials. Here its write fails.
func TestReconnectAfterFailedWrite(t *testing.T) {
	needs.Time(t)
	hosts := newHostProvider(Config{
		Servers:        []string{zookeeper.Shared(t).Addr},
		SessionTimeout: 10 * time.Second,
		Log:            discardLogger{}.Printf,
		lookupHost:     net.DefaultResolver.LookupHost,
	})
	defer hosts.cancel()
	var socket atomic.Pointer[net.TCPConn]
	dial := func(network, address string, timeout time.Duration) (net.Conn, error) {
		conn, err := hosts.dial(network, address, timeout)
		if err == nil {
			socket.Store(conn.(*serverConn).Conn.(*net.TCPConn))
		}
		return conn, err
	}
	var sessions atomic.Int32
	breakSecondSession := func(e zk.Event) {
		if e.State == zk.StateHasSession && sessions.Add(1) == 2 {
			socket.Load().CloseWrite()
		}
	}
	conn, _, err := zk.Connect(hosts.Servers, hosts.SessionTimeout, zk.WithHostProvider(hosts),
		zk.WithDialer(dial), zk.WithEventCallback(breakSecondSession), zk.WithLogger(discardLogger{}))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.AddAuth("digest", []byte("user:password")); err != nil {
		t.Fatal(err)
	}

	socket.Load().Close()
	if !wait.Poll(time.Minute, func() bool { return sessions.Load() > 2 }) {
		t.Fatal("the client did not reconnect")
	}
	if _, _, err := conn.Exists("/"); err != nil {
		t.Error(err)
	}
}

// However long ZooKeeper was away, the delay before the next attempt is short.
func TestRetryDelay(t *testing.T) {
	const timeout = 10 * time.Second
	h := &hostProvider{Config: Config{SessionTimeout: timeout}, since: time.Now().Add(-time.Hour)}
	for rounds := 1; rounds <= 50; rounds++ {
		if delay := h.retryDelay(rounds); delay < timeout/40 || delay > timeout/2 {
			t.Errorf("delay after %d rounds is %s", rounds, delay)
		}
	}
	h.since = time.Now().Add(100*time.Millisecond - timeout)
	if delay := h.retryDelay(9); delay > 100*time.Millisecond {
		t.Errorf("delay is %s for a session that expires in 100ms", delay)
	}
}
