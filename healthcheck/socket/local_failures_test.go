package socket_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/healthcheck/socket"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// TestLocalFailures probes from a process with its own network and mount namespaces: with a
// resolver that does not respond, with all local ports in use, and from a port for which the
// listener's kernel still has an old connection. None of these says anything about the target.
func TestLocalFailures(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	resolver := filepath.Join(t.TempDir(), "resolv.conf")
	if err := os.WriteFile(resolver, []byte("nameserver 127.0.0.1\noptions timeout:60\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("/proc/self/exe")
	cmd.Env = append(os.Environ(), roleEnv+"=alone", "RESOLVER="+resolver)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Unshareflags: syscall.CLONE_NEWNS}
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	var results map[string]healthcheck.Result
	if err := json.Unmarshal(out, &results); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	expect(t, results["black hole"], judge.Inconclusive, healthcheck.Resolve, "resolve name.test")
	if elapsed := results["black hole"].Latency; elapsed > time.Second+slack {
		t.Errorf("the probe with an unresponsive resolver took %v", elapsed)
	}
	expect(t, results["no ports"], judge.Inconclusive, healthcheck.Connect, "assign requested address")
	expect(t, results["no ports, localhost"], judge.Inconclusive, healthcheck.Connect, "assign requested address")
	expect(t, results["remnant"], judge.OK, healthcheck.Connect, "")
	expect(t, results["no ::1"], judge.Fail, healthcheck.Connect, "no server is listening")
}

// isolatedMain is the main function of that process.
func isolatedMain() {
	results, err := probeIsolated()
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(results)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func probeIsolated() (map[string]healthcheck.Result, error) {
	if err := raiseLoopback(); err != nil {
		return nil, err
	}
	if err := unix.Mount(os.Getenv("RESOLVER"), "/etc/resolv.conf", "", unix.MS_BIND, ""); err != nil {
		return nil, err
	}
	resolver, err := net.ListenPacket("udp4", "127.0.0.1:53")
	if err != nil {
		return nil, err
	}
	defer resolver.Close()
	l, err := net.Listen("tcp4", "127.0.0.1:9000")
	if err != nil {
		return nil, err
	}
	go http.Serve(l, http.NotFoundHandler())
	results := map[string]healthcheck.Result{}
	once := func(name string, check *task.Check) error {
		prober, err := socket.New(check, socket.ProcessContext{})
		if err == nil {
			results[name] = prober.Probe(time.Now().Add(time.Second))
			err = prober.Close()
		}
		return err
	}
	if err := once("black hole", httpCheck("name.test:80")); err != nil {
		return nil, err
	}
	if err := closeResolving(resolver); err != nil {
		return nil, err
	}
	const path = "40000 40000"
	if err := os.WriteFile("/proc/sys/net/ipv4/ip_local_port_range", []byte(path), 0o644); err != nil {
		return nil, err
	}
	held, err := net.Dial("tcp4", "127.0.0.1:9000")
	if err != nil {
		return nil, err
	}
	defer held.Close()
	for name, address := range map[string]string{"no ports": "127.0.0.1:9000", "no ports, localhost": "localhost:9000"} {
		if err := once(name, httpCheck(address)); err != nil {
			return nil, err
		}
	}
	held.Close()
	for port := 9010; port < 9030; port++ { // it is refused only within some milliseconds
		if err := probeAfterStaleConn(port, once); err != nil {
			return nil, err
		}
		if results["remnant"].Outcome != judge.OK {
			break
		}
	}
	if err := os.WriteFile("/proc/sys/net/ipv6/conf/lo/disable_ipv6", []byte("1"), 0o644); err != nil {
		return nil, err
	}
	return results, once("no ::1", httpCheck("localhost:9001"))
}

// closeResolving closes a prober while it waits for a resolver.
func closeResolving(resolver net.PacketConn) error {
	prober, err := socket.New(httpCheck("other.test:80"), socket.ProcessContext{})
	if err != nil {
		return err
	}
	received := make(chan struct{})
	go func() {
		for query := make([]byte, 512); !bytes.Contains(query, []byte("other")); {
			if _, _, err := resolver.ReadFrom(query); err != nil {
				break
			}
		}
		close(received)
	}()
	return closeDuringProbe(prober, received)
}

// probeAfterStaleConn probes its own listener from a port for which the kernel still has an old
// connection.
func probeAfterStaleConn(port int, once func(string, *task.Check) error) error {
	l, err := net.Listen("tcp4", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		return err
	}
	defer l.Close()
	return errors.Join(leaveStaleConn(l), once("remnant", tcpCheck(l.Addr().String())))
}

// leaveStaleConn makes a listener close a connection whose other end disappears silently, so that the
// kernel keeps one half of it for a minute.
func leaveStaleConn(l net.Listener) error {
	gone, err := net.Dial("tcp4", l.Addr().String())
	if err != nil {
		return err
	}
	c, err := l.Accept()
	if err != nil {
		return err
	}
	if err := c.Close(); err != nil {
		return err
	}
	if _, err := gone.Read(make([]byte, 1)); err != io.EOF {
		return fmt.Errorf("read from the closed connection: %w", err)
	}
	raw, err := gone.(*net.TCPConn).SyscallConn()
	if err != nil {
		return err
	}
	err = errors.Join(raw.Control(func(fd uintptr) {
		err = errors.Join(
			unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK, 1), // the last packet
			unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_REPAIR, 1))
	}), err)
	return errors.Join(err, gone.Close())
}
