package supervisor

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/healthcheck"
	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The server sees the checked process's user as its peer, not the supervisor's.
func TestCheckUnixSocketAsProcessUser(t *testing.T) {
	needs.Root(t)
	parent, err := os.MkdirTemp("", "as-") // other users cannot enter the directories of a test
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(parent) })
	if err := os.Chmod(parent, 0o755); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(parent, "socket")
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := os.Chmod(path, 0o666); err != nil {
		t.Fatal(err)
	}
	c := task.DefaultCheck()
	c.Name, c.TCP, c.Interval = "live", &task.TCPCheck{Socket: path}, 100e6
	spec := taskOf(sleeperWithChecks(c))
	spec.User = "nobody"
	f := newFixtureIn(t, parent, spec)
	f.start()
	l.SetDeadline(time.Now().Add(testTimeout))
	conn, err := l.AcceptUnix()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	raw, err := conn.SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	var peer *unix.Ucred // as the kernel noted it when the connection was made
	err = errors.Join(raw.Control(func(fd uintptr) { peer, err = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) }), err)
	nobody, unknown := sandbox.LookupUser("nobody")
	if err != nil || unknown != nil || int(peer.Uid) != nobody.UID || int(peer.Gid) != nobody.GID {
		t.Errorf("the server saw %+v, want %+v: %v, %v", peer, nobody, err, unknown)
	}
	f.waitForVerdict("live", judge.Healthy)
	f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
	f.waitFinished()
}

// An unresponsive resolver does not get a process killed.
func TestCheckBlackHole(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	unshare := needs.Program(t, "unshare")
	const resolver = "127.77.0.1"
	hole, err := net.ListenPacket("udp4", resolver+":53")
	if err != nil {
		t.Skipf(needs.Prefix+"a free port 53: %v", err)
	}
	defer hole.Close()
	c := task.DefaultCheck()
	c.Name, c.TCP = "live", &task.TCPCheck{Host: "name.test", Port: "80"}
	c.Interval, c.Timeout, c.InitialInterval, c.MaxConsecutiveFailures = 100e6, 200e6, 0, 0
	f := newFixture(t, taskOf(sleeperWithChecks(c)))
	dir := t.TempDir()
	f.write(filepath.Join(dir, "resolv.conf"), "nameserver "+resolver+"\n")
	script := fmt.Sprintf("#!/bin/sh\nexec %s -m sh -c 'mount --bind %s/resolv.conf /etc/resolv.conf && exec %s \"$0\"' \"$1\"\n", unshare, dir, f.supervisorBinary)
	f.supervisorBinary = filepath.Join(dir, "supervisor")
	if err := os.WriteFile(f.supervisorBinary, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	f.start()
	f.waitFor("a probe fails", func() bool {
		s := f.state()
		return f.isFinished() || len(s.Processes) > 0 && len(s.Processes[0].Checks) > 0 && s.Processes[0].Checks[0].Counts.Inconclusive >= 10
	})
	s := f.state().Processes[0]
	for _, a := range s.Checks[0].Results {
		if a.Outcome != judge.Inconclusive || a.Phase != string(healthcheck.Resolve) || !strings.Contains(a.Reason, "resolve name.test") {
			t.Errorf("unexpected result %+v", a)
		}
	}
	if f.isFinished() || len(s.History) != 1 {
		t.Errorf("the task finished, or its process was restarted: %+v", s.History)
	}
	f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
	f.waitFinished()
}

// The PID of an exited process is rejected even if it has been reused.
func TestProbeIgnoresRecycledPID(t *testing.T) {
	self, err := proc.ReadStat(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	process, err := openProcess(self.Pid, self.Start)
	if err != nil {
		t.Fatal(err)
	}
	process.Close()
	if process, err = openProcess(self.Pid, self.Start-1); err == nil {
		t.Errorf("the probe entered the namespaces of a process with a recycled PID: %s", process.Name())
	}
}
