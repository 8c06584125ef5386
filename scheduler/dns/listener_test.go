package dns

import (
	"context"
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/wait"
)

func dial(t *testing.T, addr string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(wait.DefaultTimeout)); err != nil {
		t.Fatal(err)
	}
	return conn
}

func TestPipelinedQueries(t *testing.T) {
	const queries = 200
	conn := dns.Conn{Conn: dial(t, newFixture(t).addr)}
	for range queries {
		if err := conn.WriteMsg(new(dns.Msg).SetQuestion(web, dns.TypeA)); err != nil {
			t.Fatal(err)
		}
	}
	for i := range queries {
		if _, err := conn.ReadMsg(); err != nil {
			t.Fatalf("response %d: %v", i, err)
		}
	}
}

// No server reads from these connections, so none of them times out.
func TestIdleConnectionsMakeRoom(t *testing.T) {
	needs.Time(t)
	server, err := Listen(nil, Config{Listen: ports.Address(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer server.udp.Close()
	defer server.tcp.Close()
	defer time.AfterFunc(wait.DefaultTimeout, func() { server.tcp.Close() }).Stop()
	var clients []net.Conn
	for i := range maxConnections + 1 {
		clients = append(clients, dial(t, server.Addr()))
		conn, err := server.tcp.Accept()
		if err != nil {
			t.Fatalf("accept connection %d: %v", i, err)
		}
		defer conn.Close()
	}
	if _, err := clients[0].Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("read from the oldest connection: %v, want EOF", err)
	}
}

// exhaustedListener fails as in a process without file descriptors, until it is released.
type exhaustedListener struct {
	net.Listener
	released atomic.Bool
	attempts atomic.Int64
}

func (l *exhaustedListener) Accept() (net.Conn, error) {
	if l.released.Load() {
		return l.Listener.Accept()
	}
	l.attempts.Add(1)
	return nil, &net.OpError{Op: "accept", Err: os.NewSyscallError("accept4", syscall.EMFILE)}
}

func TestServerWaitsForDescriptors(t *testing.T) {
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l := &exhaustedListener{Listener: socket}
	server, err := Listen(newFixture(t), Config{Listener: l})
	if err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- server.Serve(ctx) }()

	wait.Until(t, "a third attempt", func() bool { return l.attempts.Load() >= 3 })
	if attempts, elapsed := l.attempts.Load(), time.Since(start); attempts > 1+int64(elapsed/(50*time.Millisecond)) {
		t.Errorf("%d attempts to accept in %v", attempts, elapsed)
	}
	l.released.Store(true)
	client := dns.Client{Net: "tcp", Timeout: wait.DefaultTimeout}
	if _, _, err := client.Exchange(new(dns.Msg).SetQuestion(web, dns.TypeA), server.Addr()); err != nil {
		t.Errorf("query after descriptors became available: %v", err)
	}
	cancel()
	if err := <-done; err != nil {
		t.Error(err)
	}
}
