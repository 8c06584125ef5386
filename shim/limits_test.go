package shim_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/test/support/needs"
)

// TestAttributesRejected checks that a run does not start if an explicit attribute cannot be
// set, and that defaults are clamped instead.
func TestAttributesRejected(t *testing.T) {
	needs.User(t)
	f := start(t)
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		t.Fatal(err)
	}
	more := int(files.Max) + 1
	for name, c := range map[string]struct {
		change func(*protocol.Spec)
		want   string
	}{
		"limit":    {func(s *protocol.Spec) { s.Rlimits = []protocol.Rlimit{{Resource: 7, Soft: 10, Hard: more}} }, "set the nofile limit: "},
		"priority": {func(s *protocol.Spec) { s.Nice, s.NiceExplicit = -5, true }, "set the nice value to -5: "},
		"oom":      {func(s *protocol.Spec) { s.OOMAdj, s.OOMAdjExplicit = -900, true }, "set oom_score_adj to -900: "},
	} {
		output := ""
		id := run(name, 0)
		if err := f.trySpawn(id, "true", c.change); err != nil {
			output = err.Error()
		} else if s := f.waitEnded(id); s.Exit == -1 {
			output = s.Error
		}
		if !strings.Contains(output, c.want) {
			t.Errorf("%s: got %q, want %q", name, output, c.want)
		}
	}
	id := f.spawn("capped", "ulimit -Hn; nice; cat /proc/self/oom_score_adj", func(s *protocol.Spec) {
		s.Rlimits, s.Capped, s.Nice, s.OOMAdj = []protocol.Rlimit{{Resource: 7, Soft: 10, Hard: more}}, []int{7}, -5, -900
	})
	if s := f.waitEnded(id); s.Exit != 0 || !strings.HasPrefix(f.log(id, "stdout"), strconv.Itoa(int(files.Max))+"\n") {
		t.Errorf("status %+v, %q", s, f.log(id, "stdout"))
	}
}

// TestRootRaisesDefaultLimit checks that a default is not clamped if the shim may raise it.
func TestRootRaisesDefaultLimit(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	needs.Root(t)
	if exec.Command("bash", "-c", "ulimit -e 0 && ulimit -e 25").Run() != nil {
		t.Skip(needs.ReasonKernel + "CAP_SYS_RESOURCE for root")
	}
	var nice syscall.Rlimit
	if err := syscall.Getrlimit(unix.RLIMIT_NICE, &nice); err != nil {
		t.Fatal(err)
	}
	f := start(t)
	higher := int(nice.Max) + 1
	id := f.spawn("p", "grep 'nice priority' /proc/self/limits", func(s *protocol.Spec) {
		s.Rlimits = []protocol.Rlimit{{Resource: unix.RLIMIT_NICE, Soft: higher, Hard: higher}}
		s.Capped = []int{unix.RLIMIT_NICE}
	})
	status := f.waitEnded(id)
	got := strings.Join(strings.Fields(f.log(id, "stdout")), " ")
	if want := fmt.Sprintf("Max nice priority %d %[1]d", higher); got != want {
		t.Errorf("status %+v, output %q; want %q", status, got, want)
	}
}

// TestLimitsInUserNamespace checks that root in a user namespace, which cannot raise a hard limit
// despite its capabilities, gets the defaults clamped, and an error for an explicit limit.
func TestLimitsInUserNamespace(t *testing.T) {
	needs.Root(t)
	inUserNamespace := func(c *exec.Cmd) {
		identity := []syscall.SysProcIDMap{{ContainerID: 0, HostID: 0, Size: 65536}}
		c.SysProcAttr.Cloneflags = syscall.CLONE_NEWUSER
		c.SysProcAttr.UidMappings = identity
		c.SysProcAttr.GidMappings = identity
		c.SysProcAttr.GidMappingsEnableSetgroups = true
	}
	probe := exec.Command("true")
	probe.SysProcAttr = &syscall.SysProcAttr{}
	inUserNamespace(probe)
	if err := probe.Run(); err != nil {
		t.Skip(needs.ReasonKernel + "user namespaces")
	}
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		t.Fatal(err)
	}
	tooHigh := []protocol.Rlimit{{Resource: syscall.RLIMIT_NOFILE, Soft: 100, Hard: int(files.Max) + 1}}
	f := start(t, inUserNamespace)

	id := f.spawn("default", "ulimit -Sn; ulimit -Hn", func(s *protocol.Spec) {
		s.Rlimits = tooHigh
		s.Capped = []int{syscall.RLIMIT_NOFILE}
	})
	want := fmt.Sprintf("100\n%d\n", files.Max)
	if s := f.waitEnded(id); s.Exit != 0 || f.log(id, "stdout") != want {
		t.Errorf("default limit: status %+v, output %q; want %q", s, f.log(id, "stdout"), want)
	}

	id = run("explicit", 0)
	var failure string
	if err := f.trySpawn(id, "true", func(s *protocol.Spec) { s.Rlimits = tooHigh }); err != nil {
		failure = err.Error()
	} else {
		failure = f.waitEnded(id).Error
	}
	if !strings.Contains(failure, "set the nofile limit: operation not permitted") {
		t.Errorf("explicit limit: got %q, want a failure to set it", failure)
	}
}

// TestNoCapabilities checks that a non-root run has no capabilities, whatever the shim has.
func TestNoCapabilities(t *testing.T) {
	needs.Root(t)
	f := start(t)
	id := f.spawn("p", "grep -E '^Cap(Inh|Prm|Eff|Amb)' /proc/self/status", func(s *protocol.Spec) { s.UID, s.GID, s.Groups = 65534, 65534, nil })
	if s := f.waitEnded(id); s.Exit != 0 {
		t.Fatalf("status %+v", s)
	}
	if out := f.log(id, "stdout"); strings.Count(out, "0000000000000000") != 4 {
		t.Error(out)
	}
}

// TestStartsInCgroup checks that a run is in its cgroups from its first instruction.
func TestStartsInCgroup(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	f := start(t)
	place, err := host.Locate(string(f.dir))
	if err != nil {
		t.Skip(needs.Prefix + "cgroups: " + host.Reason)
	}
	tree := cgroup.Open(place)
	t.Cleanup(func() {
		if err := tree.MoveOutOfCtl(f.cmd.Process.Pid, os.Getpid()); err != nil {
			t.Log(err)
		}
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		if err := tree.Task().Remove(ctx); err != nil {
			t.Error(err)
		}
		if err := tree.Remove(ctx); err != nil && host.Mode != cgroup.V2 {
			t.Error(err)
		}
	})
	pids := []int{f.cmd.Process.Pid, os.Getpid()}
	others, err := host.ForeignProcs(pids...) // for example its supervisor
	if err != nil {
		t.Fatal(err)
	}
	if err := tree.Create(append(pids, others...)...); err != nil {
		t.Fatal(err)
	}
	leaf := tree.Process("p")
	if err := leaf.Create(); err != nil {
		t.Fatal(err)
	}
	if _, err := leaf.Limit(cgroup.Limits{Pids: 10}); err != nil {
		t.Fatal(err)
	}
	entry := func(s *protocol.Spec) { s.Group, s.Joins = leaf.Entry() }
	id := f.spawn("p", "cat /proc/self/cgroup", entry)
	if s := f.waitEnded(id); s.Exit != 0 {
		t.Fatalf("status %+v", s)
	}
	group, joins := leaf.Entry()
	want := len(joins)
	if group != "" {
		want++
	}
	if got := strings.Count(f.log(id, "stdout"), filepath.Base(leaf.String())); got != want {
		t.Errorf("want the run in %d cgroups, got %d:\n%s", want, got, f.log(id, "stdout"))
	}
	plain := filepath.Join(t.TempDir(), "plain")
	if err := os.WriteFile(plain, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if s := f.waitEnded(f.spawn("denied", "", withArgs(plain), entry)); !strings.HasSuffix(s.Error, plain+`": permission denied`) {
		t.Errorf("status %+v", s)
	}
	testPidsLimit(t, f, leaf, entry)
	testMissingCgroup(t, f)
}

// testPidsLimit checks that under a limit of one process a run either starts or reports an
// error. It must never have an exit status that its command did not return.
func testPidsLimit(t *testing.T, f *fixture, leaf cgroup.Group, entry func(*protocol.Spec)) {
	if _, err := leaf.Limit(cgroup.Limits{Pids: 1}); err != nil {
		t.Fatal(err)
	}
	for n := range 10 {
		id := run("crowded", n)
		if err := f.trySpawn(id, "exec /bin/true", entry); err != nil {
			if !strings.Contains(err.Error(), "fork: ") {
				t.Errorf("rejected: %v", err)
			}
			continue
		}
		if s := f.waitEnded(id); s.Exit != 0 && s.Error == "" {
			t.Errorf("status %+v", s)
		}
		if output := f.log(id, "stderr"); strings.Contains(output, "runtime") || strings.Contains(output, "goroutine") {
			t.Errorf("the user's log contains a Go stack trace: %q", output)
		}
	}
}

// testMissingCgroup checks that the error names a cgroup that does not exist.
func testMissingCgroup(t *testing.T, f *fixture) {
	for i, change := range []func(*protocol.Spec){
		func(s *protocol.Spec) { s.Group = "/no/such/group" },
		func(s *protocol.Spec) { s.Joins = []string{"/no/such/group/cgroup.procs"} },
	} {
		err := f.trySpawn(run(fmt.Sprintf("astray%d", i), 0), "true", change)
		if err == nil || !strings.Contains(err.Error(), "/no/such/group") {
			t.Errorf("got %v, want an error that names the cgroup", err)
		}
	}
}
