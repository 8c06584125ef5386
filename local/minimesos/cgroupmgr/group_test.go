package cgroupmgr

import (
	"context"
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

// newRoot creates a child of the test's own cgroup, and checks that it can be removed.
func newRoot(t *testing.T) Group {
	t.Helper()
	own, err := Own()
	if err != nil {
		t.Fatal(err)
	}
	if own.IsZero() {
		t.Skip(needs.ReasonKernel + "a cgroup that can delegate cpu, memory and pids")
	}
	before, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		t.Fatal(err)
	}
	root := own.Child("dewar-test-" + rand.Text())
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := root.RemoveRoot(ctx); err != nil {
			t.Error(err)
		}
		if after, _ := os.ReadFile("/proc/self/cgroup"); string(after) != string(before) {
			t.Errorf("the test is in cgroups\n%s\nwant\n%s", after, before)
		}
		checkRemoved(t, root)
	})
	if err := root.CreateRoot(); err != nil {
		t.Fatal(err)
	}
	return root
}

func checkRemoved(t *testing.T, g Group) {
	t.Helper()
	for _, dir := range []string{g.Unified, g.V1["cpu"], g.V1["memory"], g.V1["pids"], g.V1["freezer"]} {
		if exists(dir) {
			t.Errorf("%s was not removed", dir)
		}
	}
}

func TestLifeCycle(t *testing.T) {
	needs.Root(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	parent := newRoot(t).Child("parent")
	child := parent.Child("child")
	if err := parent.Create(Limits{CPUs: 0.5, Memory: 64 << 20}); err != nil {
		t.Fatal(err)
	}
	if err := child.Create(Limits{}); err != nil {
		t.Fatal(err)
	}
	got := slices.Concat(readFields(parent.V1["cpu"], "cpu.shares"), readFields(parent.V1["memory"], "memory.limit_in_bytes"),
		readFields(parent.Unified, "cpu.weight"), readFields(parent.Unified, "memory.max"))
	if len(got) != 2 || got[0] != "512" && got[0] != "50" || got[1] != "67108864" {
		t.Errorf("got CPU weight and memory limit %q, want 512 (v1) or 50 (v2), and 67108864", got)
	}

	cmd := startFrozen(t, child)
	if err := parent.Kill(ctx); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); cmd.ProcessState.Sys().(syscall.WaitStatus).Signal() != syscall.SIGKILL {
		t.Errorf("got exit %v, want SIGKILL", err)
	}
	for range 2 { // the second time, the cgroup does not exist
		if err := parent.Remove(ctx); err != nil {
			t.Fatal(err)
		}
		if err := parent.Kill(ctx); err != nil {
			t.Fatal(err)
		}
	}
	checkRemoved(t, parent)
}

// startFrozen starts a process in g and freezes g, as pausing a task does.
func startFrozen(t *testing.T, g Group) *exec.Cmd {
	t.Helper()
	cmd := exec.Command("sleep", "120")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	write := func(dir, name, value string) {
		if dir == "" {
			return
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte(value), 0); err != nil {
			t.Error(err)
		}
	}
	for _, dir := range g.V1 {
		write(dir, "cgroup.procs", strconv.Itoa(cmd.Process.Pid))
	}
	write(g.Unified, "cgroup.procs", strconv.Itoa(cmd.Process.Pid))
	write(g.Unified, "cgroup.freeze", "1")
	write(g.V1["freezer"], "freezer.state", "FROZEN")
	return cmd
}
