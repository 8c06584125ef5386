package test

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// Each workload is a shell script that prints what happened to it.
const (
	// use24MB prints "resident", "swapped" or "killed". dd fills its buffer before it writes.
	//
	// The kernel can kill a second process if one allocates memory while dd is dying. So dd waits
	// until its reader is running, and the reader starts no program before it has the result.
	use24MB = `mkfifo reading
	sh -c 'echo $$ >pid; read line <reading; exec dd if=/dev/zero bs=24M count=1 iflag=fullblock status=none' | {
		echo >reading
		read -d '' || { echo killed; exit; }
		awk '/^VmSwap/ { print ($2 > 4096 ? "swapped" : "resident") }' /proc/$(cat pid)/status; }`

	// fork30 prints "forked" or "refused".
	fork30 = `sh -c 'for i in $(seq 30); do sleep 1000 & done' && echo forked || echo refused`
)

// limitCase is a task with a process p, which waits for the resize and then runs the workload.
type limitCase struct {
	task, process string // fields in YAML
	resize        string // arguments of dewar resize after the task
	workload      string
	want          string
}

func checkLimits(t *testing.T, cases []limitCase) {
	for _, c := range cases {
		t.Run(strings.Join(strings.Fields(fmt.Sprint(c.task, " ", c.process, " ", c.resize, " ", c.want)), " "), func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			const file = `{processes: [{name: p, cmdline: %q, %s}], %s}`
			if c.resize == "" {
				f.dewar(0, "run", "--task-id", "t", f.writeTask(file, c.workload, c.process, c.task))
			} else {
				f.start(file, "mkfifo go; read <go\n"+c.workload, c.process, c.task)
				wait.Until(t, "the process to start", func() bool { return exists(f.sandbox("t", "go")) })
				f.dewar(0, "resize", append([]string{"t"}, strings.Fields(c.resize)...)...)
				must(t, os.WriteFile(f.sandbox("t", "go"), []byte("\n"), 0))
				f.dewar(0, "wait", "t")
			}
			checkEqual(t, "the result\n"+f.read("t", ".logs/p/0/stderr"), c.want+"\n", f.read("t", ".logs/p/0/stdout"))
		})
	}
}

// start starts the task t. It is killed if the test fails before it has finished.
func (f *fixture) start(format string, args ...any) {
	f.dewar(0, "run", "--detach", "--task-id", "t", f.writeTask(format, args...))
	f.t.Cleanup(func() {
		if f.t.Failed() {
			f.dewar(0, "kill", "--now", "t")
		}
	})
}

// requireController skips t unless tasks can use the controller, and returns its cgroup version.
// On v2 it moves the test out of the tasks' parent cgroup, which must have no processes.
func requireController(t *testing.T, name string) cgroup.Mode {
	host, err := cgroup.Detect()
	must(t, err)
	controller := host.Controllers[name]
	if !controller.Usable {
		t.Skipf("%sthe %s controller: %s", needs.ReasonKernel, name, controller.Reason)
	}
	if others, err := host.ForeignProcs(os.Getpid()); err != nil || len(others) > 0 {
		t.Skipf("%sa cgroup without other processes: %v, %v", needs.Prefix, others, err)
	}
	if inParent, _ := host.ForeignProcs(); len(inParent) > 0 {
		location, err := host.Locate("the tests")
		must(t, err)
		must(t, cgroup.Open(location).Create(os.Getpid()))
	}
	return controller.Hierarchy
}

// TestOOMKill and TestLimitsWithoutSupervisor cover ram and pids without a resize.
func TestLimitEffects(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest|needs.InOtherGuests)
	needs.Root(t)
	requireController(t, "memory")
	requireController(t, "pids")
	const both = use24MB + "\n" + fork30
	checkLimits(t, []limitCase{
		{task: "resources: {ram: 16MB, pids: 20}", resize: "--ram 64MB --pids 60", workload: both, want: "resident\nforked"},
		{task: "resources: {ram: 64MB}", resize: "--ram 16MB --pids 20", workload: both, want: "killed\nrefused"},
		{resize: "p --ram 16MB --pids 20", workload: both, want: "killed\nrefused"},
		{
			process:  "rlimits: {cpu: {soft: 1, hard: 5}}",
			workload: `trap 'echo signaled; exit 0' XCPU; while ((SECONDS < 100)); do :; done`,
			want:     "signaled",
		},
	})
}

func TestSwapEffects(t *testing.T) {
	needs.Repeat(t, needs.InV1Guest|needs.InV2Guest|needs.InOtherGuests)
	version := requireController(t, "memory")
	needs.Swap(t)
	cases := []limitCase{
		{task: "resources: {ram: 16MB}", workload: use24MB, want: "killed"},
		{task: "resources: {ram: 16MB, swap: 2MB}", workload: use24MB, want: "killed"},
		{process: "resources: {ram: 16MB, swap: 64MB}", workload: use24MB, want: "swapped"},
		{task: "resources: {ram: 16MB}", resize: "--swap 64MB", workload: use24MB, want: "swapped"},
	}
	if version == cgroup.V2 { // v1 applies ram_soft only when the whole host is short of memory
		cases = append(cases,
			limitCase{task: "resources: {ram_soft: 16MB}", workload: use24MB, want: "swapped"},
			limitCase{resize: "p --ram-soft 16MB", workload: use24MB, want: "swapped"},
		)
	}
	checkLimits(t, cases)
}

// The kernel kills the larger of two processes, unless the smaller has a higher oom_score_adj.
func TestOOMScoreEffect(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest|needs.InOtherGuests)
	needs.Root(t)
	requireController(t, "memory")
	const hold10MB = `dd if=/dev/zero bs=10M count=1 iflag=fullblock status=none | { head -c 1 >held; exec sleep 1000; }`
	for adjustment, want := range map[int]string{100: "killed\n", 1000: "resident\n"} {
		t.Run(fmt.Sprint("oom_score_adj=", adjustment), func(t *testing.T) {
			f := newFixture(t)
			f.dewar(0, "run", "--task-id", "t", f.writeTask(`{resources: {ram: 33MB}, processes: [{name: p, cmdline: %q},
			{name: small, cmdline: %q, ephemeral: true, oom_score_adj: %d}]}`, "until [ -s held ]; do sleep 0.05; done\n"+use24MB, hold10MB, adjustment))
			checkEqual(t, "output of the larger process", want, f.read("t", ".logs/p/0/stdout"))
		})
	}
}

// A setting that does not have its effect on this host is reported.
func TestIneffectiveSettingsAreReported(t *testing.T) {
	needs.Root(t)
	version := requireController(t, "memory")
	chrt := needs.Program(t, "chrt")
	mayUseRealTime := exec.Command(chrt, "-f", "1", "true").Run() == nil || exists("/sys/fs/cgroup/cpu/cpu.rt_runtime_us")
	f := newFixture(t)
	f.dewar(0, "run", "--task-id", "t", f.writeTask(`{max_failures: 0, resources: {ram: 64MB, swap: 64MB}, processes: [
		{name: root, cmdline: "%s -f 1 echo ok"}, {name: asks, cmdline: "true", rlimits: {rtprio: 1}}]}`, chrt))
	status := f.dewar(0, "status", "t")
	hasSwap := strings.Count(text(t, "/proc/swaps"), "\n") > 1
	if strings.Contains(status, "swap: ") == hasSwap {
		t.Errorf("the host has swap: %v\n%s", hasSwap, status)
	}
	if denied := f.read("t", ".logs/root/0/stdout") == ""; mayUseRealTime && strings.Contains(status, "rlimits.rtprio") != denied {
		t.Errorf("real-time scheduling was denied: %v\n%s", denied, status)
	}

	f.dewar(0, "run", "--task-id", "u", f.writeTask(`{processes: [{name: p, cmdline: "true", resources: {ram_soft: 16MB}}], max_failures: 0}`))
	if status := f.dewar(0, "status", "u"); strings.Contains(status, "ram_soft of process p") != (version == cgroup.V1) {
		t.Errorf("ram_soft on cgroup %s:\n%s", version, status)
	}
}

// A deleted file that is still open shows in the disk usage, but does not fail the task.
func TestUnlinkedFileIsShown(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.start(`{resources: {disk: 1MB}, processes: [{name: first, cmdline: "sleep 1"}, {name: p, after: [first], cmdline: %q}]}`,
		`exec 3>$TMPDIR/file; rm $TMPDIR/file; head -c 3M /dev/zero >&3; until [ -e go ]; do sleep 0.1; done`)
	wait.Until(t, "the file to be measured", func() bool { return strings.Contains(f.dewar(0, "status", "t"), "3.0 MB of 1.0 MB") })
	for _, verb := range []string{"status", "why"} {
		checkContains(t, verb, f.dewar(0, verb, "t"), "deleted files that are still open use 3.0 MB")
	}
	must(t, os.WriteFile(f.sandbox("t", "go"), nil, 0o644))
	f.dewar(0, "wait", "t")
}
