package socket_test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/healthcheck/socket"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// recordPeers accepts the connections of a listener, and reports who made them.
func recordPeers(l net.Listener, describe func(net.Conn) string) <-chan string {
	seen := make(chan string, 100)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			seen <- describe(c)
			c.Close()
		}
	}()
	return seen
}

// peerCredentials returns the ids that the kernel recorded when a client connected to a Unix socket.
func peerCredentials(c net.Conn) string {
	raw, err := c.(*net.UnixConn).SyscallConn()
	if err != nil {
		return err.Error()
	}
	var cred *unix.Ucred
	err = errors.Join(raw.Control(func(fd uintptr) { cred, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) }), err)
	return fmt.Sprint(cred, err)
}

// senderCredentials returns the ids of the sender of the first message on a Unix socket.
func senderCredentials(c net.Conn) string {
	data, oob := make([]byte, 1), make([]byte, 100)
	_, n, _, _, err := c.(*net.UnixConn).ReadMsgUnix(data, oob)
	if err != nil {
		return err.Error()
	}
	messages, err := unix.ParseSocketControlMessage(oob[:n])
	if err != nil || len(messages) != 1 {
		return fmt.Sprint(messages, err)
	}
	return fmt.Sprint(unix.ParseUnixCredentials(&messages[0]))
}

// socketOwner returns the uid that opened the other end of a local connection, as a firewall would see
// it.
func socketOwner(c net.Conn) string {
	table, err := os.ReadFile("/proc/net/tcp")
	if err != nil {
		return err.Error()
	}
	port := func(result net.Addr) int { return result.(*net.TCPAddr).Port }
	for line := range strings.Lines(string(table)) {
		f := strings.Fields(line)
		if strings.HasSuffix(f[1], fmt.Sprintf(":%04X", port(c.RemoteAddr()))) && strings.HasSuffix(f[2], fmt.Sprintf(":%04X", port(c.LocalAddr()))) {
			return f[7]
		}
	}
	return "unknown"
}

// A server sees the IDs of the checked process, and a check cannot reach what that process
// cannot, isolated or not.
func TestProbeCredentials(t *testing.T) {
	needs.Root(t)
	sandbox, err := os.MkdirTemp("", "ids-") // others cannot enter the directories of a test
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(sandbox) })
	if err := errors.Join(os.Chmod(sandbox, 0o755), os.Mkdir(filepath.Join(sandbox, "closed"), 0o700)); err != nil {
		t.Fatal(err)
	}
	seen := make(map[string]<-chan string)
	for path, mode := range map[string]os.FileMode{"open": 0o666, "root's": 0o660, "closed/socket": 0o666} {
		seen[path] = recordPeers(listen(t, "unix", filepath.Join(sandbox, path)), peerCredentials)
		if err := os.Chmod(filepath.Join(sandbox, path), mode); err != nil {
			t.Fatal(err)
		}
	}
	signed := listen(t, "unix", filepath.Join(sandbox, "signed"))
	raw, err := signed.(*net.UnixListener).SyscallConn()
	err = errors.Join(err, raw.Control(func(fd uintptr) { err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_PASSCRED, 1) }), err)
	if err := errors.Join(err, os.Chmod(filepath.Join(sandbox, "signed"), 0o666)); err != nil {
		t.Fatal(err)
	}
	seen["signed"] = recordPeers(signed, senderCredentials)
	touch(t, filepath.Join(sandbox, "closed/beat"), 0)
	l := listen(t, "tcp4", "127.0.0.1:0")
	connections := recordPeers(l, socketOwner)
	tcp := tcpCheck(l.Addr().String())
	tcp.TCP.Expect = "ok" // otherwise the connection may be closed before its owner is looked up
	as := func() (socket.IDs, error) { return socket.IDs{UID: 65534, GID: 65533, Groups: []int{7}}, nil }
	for name, place := range map[string]socket.ProcessContext{
		"not isolated": {Sandbox: sandbox, ResolveIDs: as}, "isolated": {Sandbox: sandbox, ResolveIDs: as, ProcDir: procDirOf(os.Getpid())},
	} {
		to := func(path string) *task.Check { return &task.Check{TCP: &task.TCPCheck{Socket: path}} }
		expect(t, probeIn(t, to("open"), place, 10*time.Second), judge.OK, healthcheck.Connect, "")
		if got, want := <-seen["open"], fmt.Sprintf("&{%d 65534 65533} <nil>", os.Getpid()); got != want {
			t.Errorf("%s: got peer credentials %s, want %s", name, got, want)
		}
		send := to("signed")
		send.TCP.Send = "x"
		probeIn(t, send, place, 10*time.Second)
		if got, want := <-seen["signed"], fmt.Sprintf("&{%d 65534 65533} <nil>", os.Getpid()); got != want {
			t.Errorf("%s: got sender credentials %s, want %s", name, got, want)
		}
		expect(t, probeIn(t, to("root's"), place, 10*time.Second), judge.Fail, healthcheck.Connect, "permission denied")
		expect(t, probeIn(t, to("closed/socket"), place, 10*time.Second), judge.Fail, healthcheck.Connect, "permission denied")
		beat := &task.Check{File: &task.FileCheck{Path: "closed/beat", MaxAge: task.Duration(time.Hour)}}
		expect(t, probeIn(t, beat, place, 10*time.Second), judge.Fail, healthcheck.Exec, "permission denied")
		withCA := tlsCheck(l.Addr().String(), &task.TLS{CA: filepath.Join(sandbox, "closed/beat")})
		expect(t, probeIn(t, withCA, place, 10*time.Second), judge.Inconclusive, healthcheck.TLS, "permission denied")
		probeIn(t, tcp, place, 10*time.Second)
		if got := <-connections; got != "65534" {
			t.Errorf("%s: got connection owner %s, want 65534", name, got)
		}
	}
	threads, err := filepath.Glob("/proc/self/task/*/status")
	if err != nil || len(threads) == 0 {
		t.Fatalf("got %v, %v; want at least one thread", threads, err)
	}
	for _, path := range threads {
		status, err := os.ReadFile(path)
		describe := regexp.MustCompile(`(?m)^[UG]id:.*|^Groups:.*`).FindAllString(string(status), -1)
		if err == nil && strings.Contains(strings.Join(describe, "\n"), "6553") {
			t.Errorf("a thread is still another user: %q", describe)
		}
	}
}
