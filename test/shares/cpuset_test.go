package shares

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// twoCPUs returns two CPUs on which the test may run.
func twoCPUs(t *testing.T) (a, b string) {
	t.Helper()
	requireTwoCPUs(t)
	var allowed unix.CPUSet
	if err := unix.SchedGetaffinity(0, &allowed); err != nil {
		t.Fatal(err)
	}
	var cpus []string
	for cpu := 0; len(cpus) < 2; cpu++ {
		if allowed.IsSet(cpu) {
			cpus = append(cpus, strconv.Itoa(cpu))
		}
	}
	return cpus[0], cpus[1]
}

// sleeper returns the name and cmdline fields of a process whose child writes its pid and sleeps.
func (l ioLoads) sleeper(name string) string {
	return fmt.Sprintf("name: %s, cmdline: 'sleep 600 & echo $! >%s; wait'", name, filepath.Join(l.dir, name))
}

var allowedCPUs = regexp.MustCompile(`Cpus_allowed_list:\s*(\S+)`)

// checkCPUs checks on which CPUs the kernel runs the named processes.
func (l ioLoads) checkCPUs(want string, names ...string) {
	l.t.Helper()
	for _, name := range names {
		if got := allowedCPUs.FindStringSubmatch(l.readProc(name, "status"))[1]; got != want {
			l.t.Errorf("%s runs on CPUs %s, want %s", name, got, want)
		}
	}
}

// cpuset confines a task and a process. A resize moves the running processes, also if it sets the
// first cpuset, and a resize that fails leaves no trace.
func TestCPUSet(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest|needs.InOtherGuests)
	requireController(t, "cpuset")
	a, b := twoCPUs(t)
	f := newFixture(t)
	l := newIOLoads(t)
	f.run("set", fmt.Sprintf(`{resources: {cpuset: "%s"}, processes: [{%s}]}`, b, l.sleeper("inTask")))
	f.run("open", fmt.Sprintf(`{processes: [{%s}, {%s}, {%s, resources: {cpuset: "%s"}}]}`, l.sleeper("early"), l.sleeper("resized"), l.sleeper("own"), a))
	l.checkCPUs(b, "inTask")
	l.checkCPUs(a, "own")
	all := allowedCPUs.FindStringSubmatch(l.readProc("early", "status"))[1]
	l.checkCPUs(all, "resized")

	f.dewar("resize", "set", "--cpuset", a)
	l.checkCPUs(a, "inTask")

	if out, err := f.try("resize", "open", "early", "--cpuset", b, "--pids", "1"); err == nil {
		t.Fatalf("a resize below the number of processes succeeded: %s", out)
	}
	l.checkCPUs(all, "early")

	f.dewar("resize", "open", "resized", "--cpuset", a)
	l.checkCPUs(a, "resized")
	l.checkCPUs(all, "early")

	f.dewar("resize", "open", "--cpuset", a)
	l.checkCPUs(a, "early", "resized", "own")
}

// The caller is pinned to one CPU, as all units are with CPUAffinity in systemd's system.conf. Only a process
// without a cpuset inherits that.
func TestCPUSetReplacesAffinity(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	taskset := needs.Program(t, "taskset")
	requireController(t, "cpuset")
	a, b := twoCPUs(t)
	f := newFixture(t)
	l := newIOLoads(t)
	both := fmt.Sprintf(`resources: {cpuset: "%s,%s"}`, a, b)
	f.run("unpinned", fmt.Sprintf(`{%s, processes: [{%s}]}`, both, l.sleeper("unpinned")))
	for id, text := range map[string]string{
		"task":    fmt.Sprintf(`{%s, processes: [{%s}]}`, both, l.sleeper("inTask")),
		"process": fmt.Sprintf(`{processes: [{%s, %s}, {%s}]}`, l.sleeper("own"), both, l.sleeper("without")),
	} {
		cmd := exec.Command(taskset, "-c", a, programs.Path(t, "dewar"), "--root", f.root, "run", "--detach", "--task-id", id, f.writeTask(text))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("dewar run: %v: %s", err, out)
		}
		t.Cleanup(func() { f.dewar("kill", "--now", id) })
	}
	l.checkCPUs(allowedCPUs.FindStringSubmatch(l.readProc("unpinned", "status"))[1], "inTask", "own")
	if joiningKeepsAffinity(t) {
		l.checkCPUs(a, "without")
	}
}

// joiningKeepsAffinity reports whether a process keeps its affinity when it enters a cgroup, as since Linux 6.2.
func joiningKeepsAffinity(t *testing.T) bool {
	t.Helper()
	release, err := os.ReadFile("/proc/sys/kernel/osrelease")
	if err != nil {
		t.Fatal(err)
	}
	var major, minor int
	if _, err := fmt.Sscanf(string(release), "%d.%d", &major, &minor); err != nil {
		t.Fatal(err)
	}
	return major > 6 || (major == 6 && minor >= 2)
}

// v2 replaces a cpuset that the enclosing cgroup does not allow. The task starts with a warning,
// and a resize to such a set warns.
func TestCPUSetOutsideParent(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	if requireController(t, "cpuset") != cgroup.V2 {
		t.Skip(needs.ReasonKernel + "the cpuset controller of cgroup v2")
	}
	a, b := twoCPUs(t)
	f := newFixture(t)
	l := newIOLoads(t)
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	writeKernelFile(t, filepath.Join(host.Own[cgroup.UnifiedKey], "cgroup.subtree_control"), "+cpuset")
	parent := cgroup.Open(cgroup.Location{Mode: cgroup.V2, Unified: filepath.Join(host.Own[cgroup.UnifiedKey], "confined")})
	if err := parent.All().CreateIfMissing(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		wait.Until(t, "the cgroup to be removed", func() bool { return parent.Remove(context.Background()) == nil })
	})
	writeKernelFile(t, filepath.Join(parent.Location().Unified, "cpuset.cpus"), a)
	dir, err := os.Open(parent.Location().Unified)
	if err != nil {
		t.Fatal(err)
	}
	defer dir.Close()

	file := f.writeTask(fmt.Sprintf(`{resources: {cpuset: "%s"}, processes: [{%s}]}`, b, l.sleeper("p")))
	cmd := exec.Command(programs.Path(t, "dewar"), "--root", f.root, "run", "--detach", "--task-id", "t", file)
	cmd.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(dir.Fd())}
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("dewar run: %v: %s", err, out)
	}
	t.Cleanup(func() { f.dewar("kill", "--now", "t") })
	reason := b + " was requested, but the enclosing cgroup allows only " + a
	l.checkCPUs(a, "p")
	checkContains(t, string(out), "warning: not applied: cpuset: "+reason)
	checkContains(t, f.dewar("status", "t"), "not applied", "cpuset: "+reason)

	f.dewar("resize", "t", "--cpuset", a)
	checkContains(t, f.dewar("resize", "t", "--cpuset", b), "warning: not applied: cpuset: "+reason)
	l.checkCPUs(a, "p")
}
