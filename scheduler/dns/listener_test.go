package dns

import (
	"io"
	"net"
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
