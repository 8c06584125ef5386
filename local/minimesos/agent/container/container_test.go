package container

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/local/minimesos/cgroupmgr"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func start(t *testing.T, s Spec) Process {
	t.Helper()
	if s.Dir == "" {
		s.Dir = t.TempDir()
	}
	p, err := Start(s)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := Destroy(context.Background(), p); err != nil {
			t.Error(err)
		}
	})
	return p
}

func sh(command string) Spec { return Spec{Path: "/bin/sh", Args: []string{"sh", "-c", command}} }

// A canceled Wait changes nothing, and a later one gets the status.
func TestWaitCanceled(t *testing.T) {
	dir := t.TempDir()
	s := sh("until [ -e end ]; do sleep 0.01; done; exit 3")
	s.Dir = dir
	p := start(t, s)
	ctx, cancel := context.WithCancel(t.Context())
	time.AfterFunc(10*time.Millisecond, cancel)
	if _, err := p.Wait(ctx); !errors.Is(err, context.Canceled) {
		t.Fatalf("Wait = %v, want context.Canceled", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "end"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if status, err := p.Wait(t.Context()); status != 3<<8 || err != nil {
		t.Errorf("Wait = %d, %v, want exit status 3", status, err)
	}
}

// After a restart, the agent is not the parent of the processes that it finds.
func TestWaitForNonChild(t *testing.T) {
	out, err := exec.Command("sh", "-c", "setsid sleep 1000 >/dev/null 2>&1 & echo $!").Output()
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(out)))
	if err != nil {
		t.Fatal(err)
	}
	stat, err := proc.ReadStat(pid)
	if err != nil {
		t.Fatal(err)
	}
	p := Process{Pid: pid, Start: stat.Start}
	killed := make(chan error, 1)
	time.AfterFunc(10*time.Millisecond, func() { killed <- Kill(context.Background(), p) })
	if status, err := p.Wait(t.Context()); status != UnknownStatus || err != nil {
		t.Errorf("Wait = %d, %v, want UnknownStatus", status, err)
	}
	if err := <-killed; err != nil {
		t.Error(err)
	}
}

// A process that reuses the PID is not killed.
func TestSparesForeignProcs(t *testing.T) {
	unrelated := start(t, sh("exec sleep 1000"))
	old := Process{Pid: unrelated.Pid, Start: unrelated.Start - 1}
	if status, err := old.Wait(t.Context()); status != UnknownStatus || err != nil {
		t.Errorf("Wait for a reused PID = %d, %v, want UnknownStatus", status, err)
	}
	if err := Destroy(t.Context(), old, Process{}); err != nil {
		t.Error(err)
	}
	if !proc.Alive(unrelated.Pid, unrelated.Start) {
		t.Error("the unrelated process was killed")
	}
}

func TestOtherUser(t *testing.T) {
	needs.Root(t)
	dir, err := os.MkdirTemp("/tmp", "container")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	s := sh("id -u; echo >made")
	s.Dir, s.User = dir, "nobody"
	s.Env = []string{"PATH=/usr/bin:/bin"}
	if status, err := start(t, s).Wait(t.Context()); status != 0 || err != nil {
		t.Errorf("Wait = %d, %v, want 0", status, err)
	}
	out, err := os.ReadFile(filepath.Join(dir, "stdout"))
	if err != nil || string(out) == fmt.Sprintln(os.Getuid()) {
		t.Errorf("got UID %s, %v, want that of nobody", out, err)
	}
}

// v1Cgroup returns a new child of the test's v1 cgroups.
func v1Cgroup(t *testing.T) cgroupmgr.Group {
	t.Helper()
	needs.Root(t)
	dirs := needs.CgroupV1(t, "memory", "pids")
	return cgroupmgr.Group{V1: map[string]string{"memory": dirs[0], "pids": dirs[1], "unsupported": t.TempDir()}}.Child("dewar-test-" + rand.Text())
}

// The program starts inside its cgroups, and cannot use the descriptors that moved it there.
func TestStartInV1(t *testing.T) {
	s := sh("cat /proc/self/cgroup; ls -l /proc/self/fd")
	s.Cgroup = v1Cgroup(t)
	s.Dir = t.TempDir()
	s.User = "nobody"
	if err := os.Chmod(filepath.Dir(s.Dir), 0o711); err != nil {
		t.Fatal(err)
	}
	if status, err := start(t, s).Wait(t.Context()); status != 0 || err != nil {
		t.Errorf("Wait = %d, %v, want 0", status, err)
	}
	out, err := os.ReadFile(filepath.Join(s.Dir, "stdout"))
	name := filepath.Base(s.Cgroup.V1["pids"])
	if err != nil || strings.Count(string(out), name+"\n") != 2 || strings.Contains(string(out), "/tasks") {
		t.Errorf("got %s, %v; want two cgroups named %s and no open tasks file", out, err, name)
	}
}

func TestKillBeforeEnteringV1(t *testing.T) {
	group := v1Cgroup(t)
	p := start(t, sh("exec sleep 1000"))
	p.Cgroup = group
	if err := Kill(t.Context(), p); err != nil {
		t.Fatal(err)
	}
	if proc.Alive(p.Pid, p.Start) {
		t.Error("the first process is still running")
	}
}
