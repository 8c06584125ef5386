package supervisor

import (
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/unkillable"
)

// bundleFile returns the content of a file in an evidence bundle.
func (f *fixture) bundleFile(id task.RunID, reason, name string) string {
	f.Helper()
	text, err := os.ReadFile(filepath.Join(string(f.dir), id.EvidenceDir(reason), name))
	if err != nil {
		f.Error(err)
	}
	return string(text)
}

// waitForEvidence waits for the record of a bundle.
func (f *fixture) waitForEvidence(process, reason string) (g machine.EvidenceCollected) {
	f.Helper()
	f.waitForRecord("evidence is collected", func(r machine.Record) bool {
		is, ok := r.(machine.EvidenceCollected)
		if ok = ok && is.Process == process && is.For == reason; ok {
			g = is
		}
		return ok
	})
	return g
}

// unstoppableProcess returns a process that survives its stop signal.
func unstoppableProcess(name, cmdline string) task.Process {
	p := shellProcess(name, cmdline)
	p.StopTimeout = task.Duration(200 * time.Millisecond)
	return p
}

// If a process hangs while stopping, the evidence shows where it hung and which files it had
// open.
func TestEvidenceOnStopTimeout(t *testing.T) {
	f := newFixture(t, taskOf(unstoppableProcess("a", "exec 7>witness; echo hello; trap '' TERM; while :; do kill -STOP $$; done")))
	f.start()
	f.waitStarted("a")
	id := task.RunID{Process: "a"}
	pid := f.lastRun("a").Pid
	f.waitFor("the process is stopped", func() bool { return strings.Contains(procStatus(pid), "T (stopped)") })
	requested := now().Boot
	f.request("/v1/kill", `{"grace":"20s"}`, http.StatusOK)
	s := f.waitFinished()
	if s.State != machine.Killed || f.lastRun("a").Signal != int(unix.SIGKILL) {
		t.Errorf("got %s, %+v; want KILLED by SIGKILL", s.State, f.lastRun("a"))
	}
	procs := f.bundleFile(id, "stop-timeout", "procs.txt")
	for _, want := range []string{"do_signal_stop", "fd 7 -> " + f.sandbox("witness")} {
		if !strings.Contains(procs, want) {
			t.Errorf("procs.txt lacks %q:\n%s", want, procs)
		}
	}
	if got := f.bundleFile(id, "stop-timeout", "stdout.tail"); got != "hello\n" {
		t.Errorf("stdout.tail: %q", got)
	}
	// The timeout counts from the decision, which precedes its record.
	stop := f.lastRun("a").Stop
	timeout := time.Duration(stop.Deadline - stop.At.Boot).Round(10 * time.Millisecond)
	if sinceRequest := time.Duration(stop.Deadline - requested); timeout > 200*time.Millisecond || sinceRequest < 200*time.Millisecond {
		t.Errorf("the stop times out %v after its record and %v after the request, want a timeout of 200ms", timeout, sinceRequest)
	}
	if got := f.bundleFile(id, "stop-timeout", "reason.txt"); !strings.HasPrefix(got, "run 0 of a: did not exit within "+timeout.String()+" of SIGTERM (kill) and is being killed\n") {
		t.Errorf("reason.txt: %q", got)
	}
	f.checkReasons("a", "saved in the task directory under runs/a/0/evidence/stop-timeout")
}

// ignoreTermScript ignores TERM. It creates the file "up" once it has started.
const ignoreTermScript = "trap '' TERM; touch up; while :; do sleep 0.02; done"

// waitUp waits until ignoreTermScript has started.
func (f *fixture) waitUp() {
	f.Helper()
	f.waitFor("the process is up", func() bool { return os.Remove(f.sandbox("up")) == nil })
}

// supervisorCount returns how many supervisors have attached to the task.
func (f *fixture) supervisorCount() (n int) {
	for _, e := range f.entries() {
		if _, ok := e.Record.(machine.Attached); ok {
			n++
		}
	}
	return n
}

// procStatus returns the kernel's status of a process.
func procStatus(pid int) string {
	text, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/status")
	if err != nil {
		return ""
	}
	return string(text)
}

// An OOM kill produces evidence whether or not the run survives.
func TestEvidenceOnOOMKill(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	requireCgroups(t, "memory")
	p := shellProcess("a", survivingParentScript)
	p.Resources = &task.Resources{RAM: 32 << 20}
	q := shellProcess("b", load.ShellMemoryHog)
	q.Resources = p.Resources
	spec := taskOf(p, q)
	spec.MaxFailures = 2
	f := newFixture(t, spec)
	f.start()
	f.waitStarted("a")
	f.write(f.sandbox("go"), "")
	f.waitForEvidence("a", "oom")
	if got := f.bundleFile(task.RunID{Process: "a"}, "oom", "reason.txt"); !strings.Contains(got, "the run is still running, but one of its processes was killed: out of memory: process limit of 32MB reached") {
		t.Errorf("reason.txt of a running process: %s", got)
	}
	if got := f.bundleFile(task.RunID{Process: "a"}, "oom", "procs.txt"); !strings.Contains(got, "== process ") {
		t.Errorf("procs.txt of a running process: %s", got)
	}
	f.write(f.sandbox("over"), "")
	f.waitFinished()
	if got := f.bundleFile(task.RunID{Process: "b"}, "oom", "groups.txt"); !strings.Contains(got, "/p-b\n") || !strings.Contains(got, "memory.") {
		t.Errorf("groups.txt: %s", got)
	}
}

// After a core dump, the evidence gives its location, even if the crash finishes the task.
func TestEvidenceOnCoreDump(t *testing.T) {
	f := newFixture(t, taskOf(shellProcess("a", "ulimit -c unlimited && echo alas >&2 && kill -SEGV $$")))
	f.start()
	f.waitFinished()
	run := f.lastRun("a")
	if !run.Core {
		t.Skipf("%sa kernel and an rlimit that allow core dumps: %+v", needs.Prefix, run)
	}
	id := task.RunID{Process: "a"}
	if got := f.bundleFile(id, "core", "reason.txt"); !strings.Contains(got, "killed by SIGSEGV; the core") || !strings.Contains(got, "kernel.core_pattern") {
		t.Errorf("reason.txt: %s", got)
	}
	if got := f.bundleFile(id, "core", "stderr.tail"); got != "alas\n" {
		t.Errorf("stderr.tail: %q", got)
	}
}

// Only the last three bundles of each process stay on disk. They are deleted with their runs.
func TestEvidenceRetention(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	p := unstoppableProcess("a", ignoreTermScript)
	f := newFixture(t, taskOf(p))
	f.start()
	for run := range 5 {
		f.waitUp()
		f.request(control.PathRestart, `{"process":"a"}`, http.StatusOK)
		f.waitForExit(task.RunID{Process: "a", Run: run})
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	bundles, err := filepath.Glob(string(f.dir) + "/runs/a/*/evidence/*")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{}
	for _, n := range []string{"2", "3", "4"} {
		want = append(want, string(f.dir)+"/runs/a/"+n+"/evidence/stop-timeout")
	}
	if !slices.Equal(bundles, want) {
		t.Errorf("bundles on disk: %q", bundles)
	}
}

// A kill without a grace period does not wait for evidence.
func TestNoEvidenceOnImmediateKill(t *testing.T) {
	f := newFixture(t, taskOf(unstoppableProcess("a", ignoreTermScript)))
	f.start()
	f.waitUp()
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	if bundles, err := filepath.Glob(string(f.dir) + "/runs/a/*/evidence/*"); err != nil || len(bundles) > 0 {
		t.Errorf("evidence was collected anyway: %q, %v", bundles, err)
	}
}

// If there is no time to collect evidence, that is recorded.
func TestEvidenceSkippedAtDeadline(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	f := newFixture(t, taskOf(shellProcess("a", ignoreTermScript)))
	f.start()
	f.waitUp()
	f.request("/v1/kill", `{"grace":"3s"}`, http.StatusOK) // long enough for it to get its signal
	f.waitFinished()
	f.checkReasons("a", "not collected for a/0 (stop-timeout): no time was left to collect it")
}

// If many runs are killed at once, evidence is collected from some and recorded as missing for
// the rest.
func TestEvidenceForManyRuns(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	var all []task.Process
	for i := range 12 {
		all = append(all, unstoppableProcess("p"+strconv.Itoa(i), "trap '' TERM; touch up$DEWAR_PROCESS; while :; do sleep 1; done"))
	}
	f := newFixture(t, taskOf(all...))
	f.start()
	for _, p := range all {
		f.waitFor(p.Name+" is up", func() bool { return fileExists(f.sandbox("up" + p.Name)) })
	}
	f.request("/v1/kill", `{"grace":"20s"}`, http.StatusOK)
	f.waitFinished()
	for _, p := range all {
		if len(f.lastRun(p.Name).Evidence) != 1 {
			t.Errorf("evidence for %s: %+v", p.Name, f.lastRun(p.Name).Evidence)
		}
	}
}

// An exited run's leftover processes are signaled even while its evidence is being collected.
func TestEvidenceDoesNotDelayLeftovers(t *testing.T) {
	p := shellProcess("a", `setsid sh -c "trap 'touch told; exit' TERM; touch up; while :; do sleep 0.01; done" & wait`)
	p.StopTimeout = task.Duration(4 * time.Second)
	p.Checks = []task.Check{failOnFileCheck(task.FailTask, "kill -KILL $DEWAR_PID; exec sleep 1000")}
	f := newFixture(t, taskOf(p))
	f.start()
	f.waitUp()
	f.write(f.sandbox("sick"), "")
	if s := f.waitFinished(); s.State != machine.Failed || !fileExists(f.sandbox("told")) {
		t.Errorf("%s, and the leftover process was not signaled: %s", s.State, s.Reason)
	}
}

// If a run exits between its stop timeout and the kill, the kill still reaches its daemons. The
// many processes prolong the collection of evidence, during which the run exits.
func TestExitDuringEvidenceLeavesNoDaemon(t *testing.T) {
	needs.Time(t)
	f := newFixture(t, taskOf(unstoppableProcess("a", `trap '' TERM
setsid sh -c 'for i in $(seq 200); do sleep 1000 & done; touch up; wait' &
shopt -s nullglob
until set -- ../`+task.RunID{Process: "a"}.EvidenceDir("stop-timeout")+`*; test $# != 0; do :; done`)))
	f.start()
	f.waitUp()
	f.request("/v1/process/stop", `{"process":"a"}`, http.StatusOK)
	f.waitForExit(task.RunID{Process: "a"})
	f.waitFor("the daemons are gone", func() bool { return len(f.machine().Orphans()) == 0 })
}

// If the supervisor dies while collecting evidence, the next one collects it again before
// killing.
func TestEvidenceSupervisorKilled(t *testing.T) {
	f := newFixture(t, taskOf(unstoppableProcess("a", ignoreTermScript)), "CRASH_BEFORE=gathering evidence", "CRASHED="+filepath.Join(t.TempDir(), "crashed"))
	f.start()
	f.waitUp()
	f.request("/v1/kill", `{"grace":"20s"}`, http.StatusOK)
	if s := f.waitFinished(); s.State != machine.Killed || f.supervisorCount() < 2 {
		t.Errorf("%s, with %d supervisors", s.State, f.supervisorCount())
	}
	f.bundleFile(task.RunID{Process: "a"}, "stop-timeout", "procs.txt")
}

// On a full disk, evidence is recorded as missing and the kill is not delayed.
func TestEvidenceFullDisk(t *testing.T) {
	dir, inside := smallFS(t, "tmpfs")
	if !inside {
		return
	}
	f := newFixtureIn(t, dir, taskOf(unstoppableProcess("a", ignoreTermScript)))
	f.start()
	f.waitUp()
	f.request("/v1/kill", `{"grace":"20s"}`, http.StatusOK)
	f.waitFinished()
	f.checkReasons("a", "not collected for a/0 (stop-timeout): collect evidence for a/0: the disk is full")
}

// Reading this process's command line blocks on an unresponsive file system. The process is
// killed when the evidence timeout expires, and the bundle contains everything else.
func TestEvidenceForBlockedProcess(t *testing.T) {
	needs.Root(t)
	fs := unkillable.Mount(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	p := unstoppableProcess("a", "")
	p.Cmdline, p.Argv = "", []string{self, "payload", "snare", fs.Dir + "/file"}
	p.StopSignal = "URG" // the process survives this
	f := newFixture(t, taskOf(p))
	release := sync.OnceFunc(func() { fs.Close(t) })
	t.Cleanup(release) // programs that list the host's processes block on that
	f.start()
	fs.ServeOpen(t)
	fs.WaitForRequest(t)
	f.write(f.sandbox("go"), "")
	f.waitStarted("a")
	pid := f.lastRun("a").Pid
	f.waitFor("a process is blocked on the memory lock", func() bool { return isBlockingMemory(pid) })
	f.request(control.PathKill, `{"grace":"30s"}`, http.StatusOK)
	f.waitForEvidence("a", "stop-timeout")
	_, err = os.Stat(f.sandbox(lockWasFree))
	readersWait := err != nil
	if elapsed := evidenceDelay(f, "a"); readersWait && elapsed < 2*time.Second || elapsed > 10*time.Second {
		t.Errorf("the kill was delayed by %s", elapsed)
	}
	release()
	if s := f.waitFinished(); s.State != machine.Killed || f.supervisorCount() != 1 {
		t.Errorf("%s, with %d supervisors", s.State, f.supervisorCount())
	}
	id := task.RunID{Process: "a"}
	if got := f.bundleFile(id, "stop-timeout", "reason.txt"); readersWait && !strings.Contains(got, "missing: some process and log data: timed out") {
		t.Errorf("reason.txt: %s", got)
	}
	if got := f.bundleFile(id, "stop-timeout", "procs.txt"); !strings.Contains(got, "fd 0 -> /dev/null") || readersWait && !strings.Contains(got, "mmap") {
		t.Errorf("procs.txt: %s", got)
	}
}

// evidenceDelay returns the time from a process's stop timeout to the record of its evidence.
func evidenceDelay(f *fixture, process string) (elapsed time.Duration) {
	for _, e := range f.entries() {
		if g, ok := e.Record.(machine.EvidenceCollected); ok && g.Process == process {
			elapsed = time.Duration(e.At.Boot - f.lastRun(process).Stop.Deadline)
		}
	}
	return elapsed
}

// A process blocked on an unresponsive file system delays its kill by at most the evidence
// timeout.
func TestEvidenceForUnkillableProcess(t *testing.T) {
	needs.Root(t)
	requireCgroups(t)
	fs := unkillable.Mount(t)
	f := newFixture(t, taskOf(unstoppableProcess("a", "exec cat "+fs.Dir+"/file")))
	f.start()
	f.waitStarted("a")
	fs.WaitForRequest(t)
	f.request("/v1/kill", `{"grace":"20s"}`, http.StatusOK)
	f.waitForEvidence("a", "stop-timeout")
	if procs := f.bundleFile(task.RunID{Process: "a"}, "stop-timeout", "procs.txt"); !strings.Contains(procs, "fuse") && !strings.Contains(procs, "request_wait_answer") {
		t.Errorf("the wait channel is missing:\n%s", procs)
	}
	fs.Close(t)
	f.waitFinished()
}

// failOnFileCheck returns a check that passes until the sandbox has a file named "sick".
func failOnFileCheck(action task.Action, capture string) task.Check {
	return task.Check{
		Name: "alive", Role: task.Liveness, Action: action, Shell: "test ! -e sick", Capture: capture,
		Interval: task.Duration(20 * time.Millisecond), Timeout: task.Duration(10 * time.Second),
		MinConsecutiveSuccesses: 1, MaxInconclusive: 10, InconclusiveFor: task.Duration(time.Minute),
	}
}

// Before an unhealthy run is restarted, the evidence captures its check results, its live
// state, and the output caused by the capture command. Only then is the run signaled.
func TestEvidenceOnHealthRestart(t *testing.T) {
	t.Parallel()
	p := shellProcess("a", "trap 'echo dumped; touch dumped' USR1; trap 'rm sick; exit 0' TERM; touch up; while :; do sleep 0.01; done")
	p.MaxFailures = 2
	p.Checks = []task.Check{failOnFileCheck(task.Restart, `kill -USR1 $DEWAR_PID; until [ -e dumped ]; do sleep 0.01; done; echo captured`)}
	f := newFixture(t, taskOf(p))
	f.start()
	f.waitUp()
	f.write(f.sandbox("sick"), "")
	f.waitForStart(task.RunID{Process: "a", Run: 1})
	f.request(control.PathKill, `{"grace":"10s"}`, http.StatusOK)
	f.waitFinished()
	id := task.RunID{Process: "a"}
	for name, want := range map[string]string{
		"reason.txt":   "run 0 of a: check a/alive is unhealthy: 1 failure, none allowed",
		"answers.json": `"outcome": "fail"`,
		"procs.txt":    "(bash)",
		"stdout.tail":  "dumped\n",
		"capture.txt":  "captured\n",
	} {
		if got := f.bundleFile(id, "health", name); !strings.Contains(got, want) {
			t.Errorf("%s lacks %q: %s", name, want, got)
		}
	}
	order := ""
	for _, e := range f.entries() {
		switch r := e.Record.(type) {
		case machine.Stopping:
			if r.RunID == id {
				order += "stopping "
			}
		case machine.EvidenceCollected:
			order += "gathered "
		case machine.Ended:
			if r.RunID == id {
				order += string(r.State)
			}
		}
	}
	if order != "stopping gathered FAILED" {
		t.Errorf("the run is %s", order)
	}
}

// The same applies if a check fails the task: evidence is collected from the checked run, or
// from all runs for a task-level check. Stops of other runs do not wait.
func TestEvidenceForUnhealthyTask(t *testing.T) {
	for _, whole := range []bool{false, true} {
		t.Run(strconv.FormatBool(whole), func(t *testing.T) {
			a, b := shellProcess("a", "touch up; exec sleep 1000"), shellProcess("b", "exec sleep 1000")
			spec := taskOf(a, b)
			if check := failOnFileCheck(task.FailTask, ""); whole {
				spec.Check = &check
			} else {
				spec.Processes[0].Checks = []task.Check{check}
			}
			f := newFixture(t, spec)
			f.start()
			f.waitUp()
			f.waitStarted("b")
			f.write(f.sandbox("sick"), "")
			if s := f.waitFinished(); s.State != machine.Failed || !strings.Contains(s.Reason, "alive is unhealthy") {
				t.Errorf("got %s: %s; want FAILED because of the health check", s.State, s.Reason)
			}
			bundles, err := filepath.Glob(string(f.dir) + "/runs/*/0/evidence/health/procs.txt")
			if want := map[bool]int{false: 1, true: 2}[whole]; err != nil || len(bundles) != want {
				t.Errorf("collected bundles: %q, %v", bundles, err)
			}
		})
	}
}

// A hanging capture command delays a stop by at most half of the stop timeout.
func TestEvidenceCaptureHangs(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	p := shellProcess("a", "trap 'rm sick; exit 0' TERM; touch up; while :; do sleep 0.01; done")
	p.MaxFailures, p.StopTimeout = 2, task.Duration(6*time.Second)
	p.Checks = []task.Check{failOnFileCheck(task.Restart, "echo begun; sleep 1000")}
	f := newFixture(t, taskOf(p))
	f.start()
	f.waitUp()
	f.write(f.sandbox("sick"), "")
	e := f.waitForExit(task.RunID{Process: "a"})
	if e.State != machine.RunFailed {
		t.Errorf("State = %v, want %v", e.State, machine.RunFailed)
	}
	if e.Signal != 0 {
		t.Errorf("Signal = %v, want 0", e.Signal)
	}
	if e.Exit == nil {
		t.Fatalf("got %+v, want the run to exit within its stop timeout", e)
	}
	if *e.Exit != 0 {
		t.Errorf("Exit = %v, want 0", *e.Exit)
	}
	f.request(control.PathKill, `{"grace":"10s"}`, http.StatusOK)
	f.waitFinished()
	id := task.RunID{Process: "a"}
	if got := f.bundleFile(id, "health", "reason.txt"); !strings.Contains(got, "missing: the capture command: timed out") {
		t.Errorf("reason.txt: %s", got)
	}
	if got := f.bundleFile(id, "health", "capture.txt"); got != "begun\n" {
		t.Errorf("capture.txt: %q", got)
	}
}

// During an upgrade, the supervisor kills a capture command and waits for it to exit before
// handing over.
func TestEvidenceCaptureUpgrade(t *testing.T) {
	t.Parallel()
	p := shellProcess("a", "touch up; exec sleep 1000")
	p.Checks = []task.Check{failOnFileCheck(task.Restart, "touch begun; sleep 2; touch late")}
	f := newFixture(t, taskOf(p), "SUCCESSOR=next")
	f.start()
	f.waitUp()
	f.write(f.sandbox("sick"), "")
	f.waitFor("the command runs", func() bool { return fileExists(f.sandbox("begun")) })
	f.request(control.PathUpgrade, `{}`, http.StatusOK)
	f.waitFor("the next supervisor attaches", func() bool { return len(f.supervisorPids()) == 2 })
	if fileExists(f.sandbox("late")) {
		t.Error("the next supervisor had to wait for the capture command")
	}
	f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
	f.waitFinished()
}

// A user can repeatedly request evidence from a hung process that has no check. The process
// keeps running.
func TestEvidenceOnRequest(t *testing.T) {
	f := newFixture(t, taskOf(shellProcess("a", "exec 7>witness; echo hello; exec sleep 1000")))
	f.start()
	f.waitStarted("a")
	pid := f.lastRun("a").Pid
	dir := filepath.Join(string(f.dir), task.RunID{Process: "a"}.EvidenceDir("asked"))
	for range 2 {
		f.waitFor("the process prints hello", func() bool { return f.readFile(".logs/a/0/stdout") == "hello\n" })
		if got, want := f.request(control.PathEvidence, `{"process":"a"}`, http.StatusOK), `{"directory":"`+dir+`"}`; strings.TrimSpace(got) != want {
			t.Errorf("got response %s, want %s", got, want)
		}
		if procs := f.bundleFile(task.RunID{Process: "a"}, "asked", "procs.txt"); !strings.Contains(procs, "fd 7 -> "+f.sandbox("witness")) {
			t.Errorf("procs.txt:\n%s", procs)
		}
	}
	f.request(control.PathEvidence, `{"process":"b"}`, http.StatusConflict)
	if last := f.lastRun("a"); last.Pid != pid || !last.Live() {
		t.Errorf("the run is %+v", last)
	}
	f.request(control.PathKill, `{"grace":"0s"}`, http.StatusOK)
	f.waitFinished()
}
