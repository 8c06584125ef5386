package socket_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/healthcheck/socket"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
)

// localhost means both address families, and a literal address only itself.
func TestAddressFamilies(t *testing.T) {
	if _, err := os.Stat("/proc/net/if_inet6"); err != nil {
		t.Skip("needs: IPv6")
	}
	// An ephemeral port of one family may be in use by another program in the other family.
	four, six := listen(t, "tcp4", ports.Address(t)), listen(t, "tcp6", fmt.Sprintf("[::1]:%d", ports.Port(t)))
	for _, l := range []net.Listener{four, six} {
		go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") }))
	}
	port := func(l net.Listener) string { return strconv.Itoa(l.Addr().(*net.TCPAddr).Port) }
	for _, c := range []struct {
		host, port string
		want       judge.Outcome
	}{
		{"localhost", port(four), judge.OK}, {"localhost", port(six), judge.OK}, {"", port(six), judge.OK},
		{"127.0.0.1", port(four), judge.OK}, {"127.0.0.1", port(six), judge.Fail},
		{"::1", port(four), judge.Fail}, {"::1", port(six), judge.OK},
		{"localhost", "1", judge.Fail},
	} {
		for kind, check := range map[string]*task.Check{
			"http": httpCheck(net.JoinHostPort(c.host, c.port)), "tcp": tcpCheck(net.JoinHostPort(c.host, c.port)),
		} {
			if result := probeOnce(t, check, 5*time.Second); result.Outcome != c.want {
				t.Errorf("%s of %q port %s: %+v, want %s", kind, c.host, c.port, result, c.want)
			}
		}
	}
}

// fullBacklogPort returns a port whose backlog is full, so that it accepts no connection.
func fullBacklogPort(t testing.TB) (port int) {
	t.Helper()
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Close(fd) })
	if err := errors.Join(unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}), unix.Listen(fd, 0)); err != nil {
		t.Fatal(err)
	}
	name, err := unix.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	port = name.(*unix.SockaddrInet4).Port
	for err == nil { // until it is full
		var c net.Conn
		if c, err = net.DialTimeout("tcp4", fmt.Sprintf("127.0.0.1:%d", port), 100*time.Millisecond); err == nil {
			t.Cleanup(func() { c.Close() })
		}
	}
	return port
}

// If one address of localhost accepts no connection, the other is still tried.
func TestFallbackToOtherFamily(t *testing.T) {
	needs.Time(t)
	port := fullBacklogPort(t)
	reachable, err := net.Listen("tcp6", fmt.Sprintf("[::1]:%d", port))
	if err != nil {
		t.Skipf("needs: ::1: %v", err)
	}
	t.Cleanup(func() { reachable.Close() })
	go http.Serve(reachable, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "ok") }))
	prober, err := socket.New(httpCheck(fmt.Sprintf("localhost:%d", port)), socket.ProcessContext{})
	if err != nil {
		t.Fatal(err)
	}
	defer prober.Close()
	const half = time.Second
	expect(t, prober.Probe(time.Now().Add(2*half)), judge.OK, "", "")
	result := prober.Probe(time.Now().Add(20 * half)) // the address that last accepted is tried first
	expect(t, result, judge.OK, "", "")
	if result.Latency > 9*half {
		t.Errorf("the second probe waited %v for the unreachable address", result.Latency)
	}
}

// A probe waits for a Unix socket with a full backlog, too.
func TestUnixBacklogFull(t *testing.T) {
	path := filepath.Join(t.TempDir(), "s")
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Close(fd) })
	if err := errors.Join(unix.Bind(fd, &unix.SockaddrUnix{Name: path}), unix.Listen(fd, 0)); err != nil {
		t.Fatal(err)
	}
	for err == nil {
		var c net.Conn
		if c, err = net.Dial("unix", path); err == nil {
			t.Cleanup(func() { c.Close() })
		}
	}
	check := &task.Check{TCP: &task.TCPCheck{Socket: path}}
	result := probeOnce(t, check, 500*time.Millisecond)
	expect(t, result, judge.Fail, healthcheck.Connect, "timed out waiting for a connection")
	if result.Latency < 50*time.Millisecond {
		t.Errorf("the probe gave up after %v", result.Latency)
	}
	time.AfterFunc(100*time.Millisecond, func() {
		if c, _, err := unix.Accept(fd); err == nil {
			unix.Close(c)
		}
	})
	expect(t, probeOnce(t, check, 20*time.Second), judge.OK, healthcheck.Connect, "")
}

// A slow target gets one request, at one of its addresses.
func TestRequestIsSentOnce(t *testing.T) {
	l, err := net.Listen("tcp", ":0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	var received atomic.Int32
	go http.Serve(l, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		received.Add(1)
		<-r.Context().Done()
	}))
	check := httpCheck(fmt.Sprintf("localhost:%d", l.Addr().(*net.TCPAddr).Port))
	check.HTTP.Method = http.MethodPost
	prober, err := socket.New(check, socket.ProcessContext{})
	if err != nil {
		t.Fatal(err)
	}
	defer prober.Close()
	result := prober.Probe(time.Now().Add(500 * time.Millisecond))
	if result.Outcome != judge.Fail || received.Load() > 1 {
		t.Errorf("got %d requests and %+v, want at most 1 and a failure", received.Load(), result)
	}
}
