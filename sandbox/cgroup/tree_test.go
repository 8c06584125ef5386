package cgroup

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

// testHost returns the host for a test's cgroups, which are created below the cgroup of this
// process. Tests that could leave this process in a new cgroup must not use it.
func testHost(t testing.TB) Host {
	t.Helper()
	h, err := Detect()
	if err != nil {
		t.Fatal(err)
	}
	if os.Getenv(v1Env) != "" {
		mounts, err := readMounts()
		if err != nil {
			t.Fatal(err)
		}
		own, err := readMembership("/proc/self/cgroup")
		if err != nil {
			t.Fatal(err)
		}
		delete(own, "")
		boot := h.Boot
		h = newHost(distinctHierarchies(mounts), own)
		h.Boot = boot
	}
	if h.Mode == None {
		t.Skip(needs.Prefix + "cgroups: " + h.Reason)
	}
	return h
}

// v1Env makes testHost omit the unified hierarchy.
const v1Env = "DEWAR_TEST_V1"

// On a hybrid host all tests run again without the unified hierarchy.
func TestV1Only(t *testing.T) {
	needs.Root(t)
	if os.Getenv(v1Env) != "" || testHost(t).Mode != Hybrid {
		t.Skip(needs.Prefix + "a hybrid cgroup host")
	}
	cmd := exec.Command("/proc/self/exe", "-test.timeout=5m", "-test.v")
	cmd.Env = append(os.Environ(), v1Env+"=1", "DEWAR_SOAK=")
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS: TestKill ") {
		t.Errorf("%v\n%s", err, out)
	}
}

var (
	leaveOnce sync.Once

	// returnToOwnCgroup undoes leaveOwnCgroup.
	returnToOwnCgroup = func() error { return nil }
)

// leaveOwnCgroup moves this process out of a v2 cgroup that must enable controllers, for the
// rest of the tests.
func leaveOwnCgroup(t testing.TB) {
	t.Helper()
	h := testHost(t)
	if h.Mode != V2 || isRoot(h.Own[UnifiedKey]) {
		return
	}
	loc, err := h.Locate("the tests")
	if err == nil {
		err = Open(loc).Create(os.Getpid())
	}
	if err != nil {
		t.Fatal(err)
	}
	returnToOwnCgroup = func() error {
		err := writeFile(h.Own[UnifiedKey]+"/cgroup.procs", "0")
		if errors.Is(err, syscall.EBUSY) {
			return nil // it has enabled controllers; the program that created it removes the subtree
		}
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		return Open(loc).Remove(ctx)
	}
}

// newTestTree creates a task's cgroups and removes them when the test ends.
func newTestTree(t testing.TB) *Tree {
	t.Helper()
	leaveOnce.Do(func() { leaveOwnCgroup(t) })
	loc, err := testHost(t).Locate(t.Name() + strconv.Itoa(os.Getpid()))
	if err != nil {
		t.Fatal(err)
	}
	tr := Open(loc)
	t.Cleanup(func() { removeTree(t, tr) })
	if err := tr.Create(); err != nil {
		t.Fatal(err)
	}
	return tr
}

// removeTree kills and removes a task's groups.
func removeTree(t testing.TB, tr *Tree) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := tr.All().Thaw(); err != nil {
		t.Error(err)
	}
	if err := tr.All().Kill(ctx); err != nil {
		t.Error(err)
	}
	if err := tr.Remove(ctx); err != nil {
		t.Error(err)
	}
	if tr.All().Exists() {
		t.Errorf("%v still exists", tr.All().existingDirs())
	}
}

func timeoutContext(t testing.TB, limit time.Duration) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	t.Cleanup(cancel)
	return ctx
}

func TestMakeIsIdempotentAndRemoveLeavesNothing(t *testing.T) {
	needs.Repeat(t, needs.InOtherGuests)
	tr := newTestTree(t)
	leaf := tr.Process("web")
	for range 2 {
		if err := tr.Create(); err != nil {
			t.Fatal(err)
		}
		if err := leaf.Create(); err != nil {
			t.Fatal(err)
		}
	}
	for _, g := range []Group{tr.Task(), leaf} {
		if got := len(g.existingDirs()); got == 0 {
			t.Errorf("%s was not created", g)
		}
		if populated, err := g.Populated(); populated || err != nil {
			t.Errorf("%s is populated: %v, %v", g, populated, err)
		}
	}
	if err := tr.Remove(timeoutContext(t, time.Minute)); err != nil {
		t.Fatal(err)
	}
	if tr.All().Exists() || leaf.Exists() {
		t.Error("cgroups are left after Remove")
	}
	if err := leaf.Kill(timeoutContext(t, time.Minute)); err != nil {
		t.Errorf("Kill of a missing cgroup: %v", err)
	}
	if err := tr.Remove(timeoutContext(t, time.Minute)); err != nil {
		t.Errorf("Remove of a missing cgroup: %v", err)
	}
}

// Every process is started in its group, in every hierarchy that Entry names.
func TestUnusualProcessNames(t *testing.T) {
	tr := newTestTree(t)
	names := []string{"tasks", "cgroup.procs", "checks", "ctl", "p-web", "web server", "100%", "%2F", "ünïcödé 日本語", strings.Repeat("é", 100), strings.Repeat("%", 200), "a\\b", "a:b,c"}
	for _, name := range names {
		g := tr.Process(name)
		if err := g.Create(); err != nil {
			t.Fatalf("%q: %v", name, err)
		}
		s := startPayload(t, g, "sleep")
		unified, v1 := g.Entry()
		files := v1
		if unified != "" {
			files = append(files, unified+"/cgroup.procs")
		}
		for _, file := range files {
			if text, err := readFile(file); err != nil || text != strconv.Itoa(s.Process.Pid) {
				t.Errorf("%q: %s has %q (%v), not %d", name, file, text, err, s.Process.Pid)
			}
		}
		if err := g.Kill(timeoutContext(t, time.Minute)); err != nil {
			t.Errorf("%q: %v", name, err)
		}
		s.waitKilled(t)
		if err := g.Remove(timeoutContext(t, time.Minute)); err != nil {
			t.Errorf("%q: %v", name, err)
		}
	}
	if left, err := tr.Task().Procs(); len(left) > 0 || err != nil {
		t.Errorf("left: %v, %v", left, err)
	}
}

func TestRemoveReportsLiveProcesses(t *testing.T) {
	tr := newTestTree(t)
	g := tr.Process("web")
	if err := g.Create(); err != nil {
		t.Fatal(err)
	}
	s := startPayload(t, g, "sleep")
	err := tr.Remove(timeoutContext(t, 10*time.Second))
	if err == nil {
		t.Fatal("Remove succeeded, want an error about the live process")
	}
	for _, want := range []string{strconv.Itoa(s.Process.Pid), "p-web"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("error = %q, want it to contain %q", err, want)
		}
	}
	if !g.Exists() {
		t.Error("a cgroup with a live process was removed")
	}
	if err := tr.Task().Kill(timeoutContext(t, time.Minute)); err != nil {
		t.Error(err)
	}
	s.waitKilled(t)
}

func TestMoveToCtlAndBack(t *testing.T) {
	tr := newTestTree(t)
	g := tr.Checks()
	s := startPayload(t, g, "sleep") // any process of ours
	if err := tr.MoveToCtl(s.Process.Pid); err != nil {
		t.Fatal(err)
	}
	got, err := tr.Ctl().Procs()
	if err != nil || !slices.Equal(got, []int{s.Process.Pid}) {
		t.Errorf("in ctl: %v, %v", got, err)
	}
	for _, dir := range tr.Ctl().existingDirs() {
		if text, err := readFile(path.Join(dir, "cgroup.procs")); err != nil || text == "" {
			t.Errorf("%s: got %q, %v; want at least one process", dir, text, err)
		}
	}
	if own := testHost(t).Own[UnifiedKey]; os.Geteuid() == 0 && (testHost(t).Mode != V2 || isRoot(own)) { // other v2 cgroups cannot have both controllers and processes
		if err := tr.moveToParent(s.Process.Pid); err != nil {
			t.Fatal(err)
		}
		if got, err := tr.Ctl().Procs(); len(got) > 0 || err != nil {
			t.Errorf("in ctl: %v, %v", got, err)
		}
	}
	if err := s.Process.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	s.waitKilled(t)
	// For example the shell that started us, if it ends just now.
	if err := tr.MoveToCtl(s.Process.Pid); err != nil {
		t.Errorf("MoveToCtl of an exited process: %v", err)
	}
}

// On hybrid, a scope that no longer exists was not in every hierarchy.
func TestParentGone(t *testing.T) {
	root := t.TempDir()
	loc := Location{Mode: Hybrid, Unified: root + "/gone.scope/dewar-1", V1: map[string]string{"cpuset": root + "/dewar-1"}}
	if !Open(loc).ParentGone() {
		t.Error("ParentGone = false for a removed scope")
	}
	loc.Unified = root + "/dewar-1"
	if Open(loc).ParentGone() {
		t.Error("ParentGone = true for an existing parent")
	}
}
