package shares

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// allocate returns a command that briefly uses that much memory.
func allocate(megabytes int) string {
	return fmt.Sprintf("dd if=/dev/zero of=/dev/null count=1 iflag=fullblock bs=%dM", megabytes)
}

// metric returns a metric of a process, or of the task if process is "". It is -1 if there is none.
func (f *fixture) metric(id, name, process string) float64 {
	f.t.Helper()
	m := regexp.MustCompile(name + `\{.*process="` + process + `".* (\S+)`).FindStringSubmatch(f.dewar("metrics", id))
	if m == nil {
		return -1
	}
	value, err := strconv.ParseFloat(m[1], 64)
	if err != nil {
		f.t.Fatal(err)
	}
	return value
}

// requireNode returns the path of a Node.js that finds its own cgroup.
func requireNode(t *testing.T) string {
	t.Helper()
	node := needs.Program(t, "node")
	if version, err := exec.Command(node, "--version").Output(); err != nil || string(version) < "v20" {
		t.Skipf("%sNode.js 20 or later: %s, %v", needs.Prefix, version, err)
	}
	return node
}

// Each program keeps 60 MB alive, and allocates more than twice the task's ram.
const (
	nodeGarbage = `const live = [];
for (let i = 0; i < 80000; i++) live[i % 7500] = new Array(1000).fill(i);`
	javaGarbage = `class Garbage {
	public static void main(String[] args) {
		var live = new long[7500][];
		for (int i = 0; i < 80000; i++) live[i % live.length] = new long[1000];
	}
}`
)

func TestGarbageFitsIntoTask(t *testing.T) {
	requireCPUController(t)
	node, java := requireNode(t), needs.Program(t, "java")
	f := newFixture(t)
	for _, argv := range []string{node + ", garbage.js", java + `, "-XX:MaxRAMPercentage=50", Garbage.java`} {
		f.dewar("run", "--logs", "--isolation", "cgroup", f.writeTask(fmt.Sprintf(`{resources: {ram: 256MB}, processes: [{name: p, argv: [%s]}],
  files: [{path: garbage.js, content: %q}, {path: Garbage.java, content: %q}]}`, argv, nodeGarbage, javaGarbage)))
	}
}

func TestRuntimesSeeTaskLimits(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	requireCPUController(t)
	requireTwoCPUs(t)
	f := newFixture(t)
	out := f.dewar("run", "--logs", "--isolation", "cgroup", f.writeTask(fmt.Sprintf(`{resources: {ram: 256MB, cpu_hard: 1}, processes: [
  {name: node, argv: [%s, -p, "'limit ' + process.constrainedMemory()"]},
  {name: java, argv: [%s, "-Xlog:gc+init", -version]}]}`, requireNode(t), needs.Program(t, "java"))))
	checkContains(t, out, "limit 268435456", "Memory: 256M", " total, 1 available")
}

// The setting hides the limits, which still apply. A task keeps that under a supervisor without the
// setting, as does one that an earlier release has started.
func TestHideTaskLimits(t *testing.T) {
	requireCPUController(t)
	f := newFixture(t)
	f.env = []string{"DEWAR_HIDE_TASK_LIMITS=true"}
	f.run("t", `{resources: {ram: 96MB}, processes: [{name: p, argv: [sleep, "600"]}]}`)
	f.env = nil
	f.dewar("stop", "t")
	f.dewar("start", "t")
	f.dewar("resize", "t", "--ram", "128MB")
	checkContains(t, f.dewar("exec", "t", "--", requireNode(t), "-p", "process.constrainedMemory() == 128<<20"), "false")
	if _, err := f.try("exec", "t", "--", "sh", "-c", allocate(160)); err == nil {
		t.Error("the process exceeded the task's ram")
	}
}

// The limits that a process inherits follow a resize in both directions, and are reported only for
// the task.
func TestResizeInheritedLimits(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	requireCPUController(t)
	f := newFixture(t)
	f.run("t", `{resources: {ram: 32MB, cpu_hard: 0.5}, processes: [{name: p, cmdline: "sleep 600 & : >forked; sleep 600"}]}`)
	wait.Until(t, "the second process", func() bool {
		_, err := os.Stat(f.root + "/t/sandbox/forked")
		return err == nil
	})
	supervisor, err := filelock.Holder(task.Dir(filepath.Join(f.root, "t")).Lock())
	if err != nil || supervisor == 0 {
		t.Fatalf("no supervisor: %v", err)
	}
	if err := syscall.Kill(supervisor, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	wait.Until(t, "the next supervisor to resize the task", func() bool {
		_, err := f.try("resize", "t", "--ram", "96MB", "--cpu-hard", "2")
		return err == nil
	})
	if out, err := f.try("resize", "t", "--ram", "32MB", "--cpu-hard", "0.01", "--pids", "1"); err == nil {
		t.Fatalf("a resize below the number of processes succeeded: %s", out)
	}
	f.dewar("exec", "t", "--", "sh", "-c", allocate(48))
	const printQuota = `cd /sys/fs/cgroup; cat .$(sed -n s/^0:://p /proc/self/cgroup)/cpu.max || cat cpu$(sed -nE 's/.*:cpu(,cpuacct)?://p' /proc/self/cgroup)/cpu.cfs_quota_us`
	checkContains(t, f.dewar("exec", "t", "--", "sh", "-c", printQuota), "200000")

	f.dewar("resize", "t", "--ram", "24MB", "--cpu-hard", "0.5")
	if _, err := f.try("exec", "t", "--", "sh", "-c", allocate(48)); err == nil {
		t.Error("the process exceeded the task's ram")
	}
	wait.Until(t, "the kill to be attributed to the task", func() bool {
		out, _ := f.try("why", "t")
		return strings.Contains(out, "task limit")
	})
	if limit := f.metric("t", "dewar_memory_limit_bytes", "p"); limit != -1 {
		t.Errorf("the process reports a limit of %v", limit)
	}
}

// Throttling is reported once, although the process has a copy of the task's quota.
func TestThrottlingIsCountedForTask(t *testing.T) {
	requireCPUController(t)
	f := newFixture(t)
	f.run("t", `{resources: {cpu_hard: 0.1}, processes: [{LOOP(p)}]}`)
	defer f.Run("p")()
	const name = "dewar_cpu_throttled_periods_total"
	wait.Until(t, "the task to be throttled", func() bool { return f.metric("t", name, "") >= 5 })
	if n := f.metric("t", name, "p"); n != 0 {
		t.Errorf("the process was throttled in %v periods", n)
	}
}

// The names of missing files fill the kernel's directory cache, which is reclaimable.
func TestDirectoryCacheIsReclaimable(t *testing.T) {
	requireCPUController(t)
	needs.Program(t, "perl")
	f := newFixture(t)
	const script = `-e "missing-$_" for 1..150000; vec($used, 8<<20, 8) = 1; mkdir "done"; sleep 600`
	f.run("t", fmt.Sprintf(`{resources: {ram: 64MB}, processes: [{name: p, argv: [perl, -e, %q]}]}`, script))
	wait.Until(t, "the lookups", func() bool {
		_, err := os.Stat(f.root + "/t/sandbox/done")
		return err == nil
	})
	var used float64
	wait.Until(t, "the kernel to update its statistics", func() bool {
		used = f.metric("t", "dewar_memory_unreclaimable_bytes", "")
		return used >= 4<<20
	})
	if used > 20<<20 {
		t.Errorf("%v bytes are unreclaimable, want about 8 MB", used)
	}
}
