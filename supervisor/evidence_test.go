package supervisor

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/unkillable"
	"golang.org/x/sys/unix"
)

// bundle returns a file of a bundle of evidence.
func (w *world) bundle(id task.RunID, why, name string) string {
	w.Helper()
	text, err := os.ReadFile(filepath.Join(string(w.dir), id.EvidenceDir(why), name))
	if err != nil {
		w.Error(err)
	}
	return string(text)
}

// untilGathered waits for the record of a bundle.
func (w *world) untilGathered(process, why string) (g machine.Gathered) {
	w.Helper()
	w.untilRecord("evidence is gathered", func(r machine.Record) bool {
		is, ok := r.(machine.Gathered)
		if ok = ok && is.Process == process && is.For == why; ok {
			g = is
		}
		return ok
	})
	return g
}

// stubborn is a process that a stop signal does not end.
func stubborn(name, cmdline string) task.Process {
	p := sh(name, cmdline)
	p.StopTimeout = task.Duration(200 * time.Millisecond)
	return p
}

// If a process hangs when it is to stop, the evidence shows where it hung, and which
// files it had open.
func TestEvidenceOfTimeout(t *testing.T) {
	w := newWorld(t, tasks(stubborn("a", "exec 7>witness; echo hello; trap '' TERM; while :; do kill -STOP $$; done")))
	w.start()
	w.untilStarted("a")
	id := task.RunID{Process: "a"}
	pid := w.last("a").Pid
	w.until("it stands still", func() bool { return strings.Contains(statusOf(pid), "T (stopped)") })
	w.ask("/v1/kill", `{"grace":"20s"}`, 200)
	s := w.finished()
	if s.State != machine.Killed || w.last("a").Signal != int(unix.SIGKILL) {
		t.Errorf("%s, %+v", s.State, w.last("a"))
	}
	procs := w.bundle(id, "stop-timeout", "procs.txt")
	for _, want := range []string{"do_signal_stop", "fd 7 -> " + w.sandbox("witness")} {
		if !strings.Contains(procs, want) {
			t.Errorf("procs.txt lacks %q:\n%s", want, procs)
		}
	}
	if got := w.bundle(id, "stop-timeout", "stdout.tail"); got != "hello\n" {
		t.Errorf("stdout.tail: %q", got)
	}
	if got := w.bundle(id, "stop-timeout", "reason.txt"); !strings.HasPrefix(got, "run 0 of a: it did not end within 200ms of SIGTERM (kill), and is killed\n") {
		t.Errorf("reason.txt: %q", got)
	}
	why := strings.Join(w.machine().Why(machine.Instant{}, "a"), "\n")
	if !strings.Contains(why, "evidence of run 0 of a (stop-timeout) is in the task's directory, in runs/a/0/evidence/stop-timeout") {
		t.Errorf("why: %s", why)
	}
}

// deaf is a command line that a TERM does not end. It makes the file up when it has
// started.
const deaf = "trap '' TERM; touch up; while :; do sleep 0.02; done"

// untilUp waits until deaf has started.
func (w *world) untilUp() {
	w.Helper()
	w.until("it is up", func() bool { return os.Remove(w.sandbox("up")) == nil })
}

// brains returns how many supervisors have taken the task up.
func (w *world) brains() (n int) {
	for _, e := range w.entries() {
		if _, ok := e.Record.(machine.TakenUp); ok {
			n++
		}
	}
	return n
}

// statusOf returns what the kernel says of a process.
func statusOf(pid int) string {
	text, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/status")
	if err != nil {
		return ""
	}
	return string(text)
}

// If the kernel has killed a process of a run for want of memory, there is evidence,
// whether the run lives on or not.
func TestGroupsEvidenceOfOOM(t *testing.T) {
	needGroups(t, "memory")
	p := sh("a", parent)
	p.Resources = &task.Resources{RAM: 32 << 20}
	q := sh("b", hog)
	q.Resources = p.Resources
	spec := tasks(p, q)
	spec.MaxFailures = 2
	w := newWorld(t, spec)
	w.start()
	w.untilStarted("a")
	w.write(w.sandbox("go"), "")
	w.untilGathered("a", "oom")
	if got := w.bundle(task.RunID{Process: "a"}, "oom", "reason.txt"); !strings.Contains(got, "it is running, and a process of it was killed: out of memory: the limit of the process, 32MB, was hit") {
		t.Errorf("reason.txt of one that lives: %s", got)
	}
	if got := w.bundle(task.RunID{Process: "a"}, "oom", "procs.txt"); !strings.Contains(got, "== process ") {
		t.Errorf("procs.txt of one that lives: %s", got)
	}
	w.write(w.sandbox("over"), "")
	w.finished()
	if got := w.bundle(task.RunID{Process: "b"}, "oom", "groups.txt"); !strings.Contains(got, "/p-b\n") || !strings.Contains(got, "memory.") {
		t.Errorf("groups.txt: %s", got)
	}
}

// After a crash with a core file the evidence says where the core is, also if the crash
// ends the task.
func TestEvidenceOfCore(t *testing.T) {
	w := newWorld(t, tasks(sh("a", "ulimit -c unlimited && echo alas >&2 && kill -SEGV $$")))
	w.start()
	w.finished()
	run := w.last("a")
	if !run.Core {
		t.Skipf("%sa kernel and a limit that let cores be written: %+v", needs.Prefix, run)
	}
	id := task.RunID{Process: "a"}
	if got := w.bundle(id, "core", "reason.txt"); !strings.Contains(got, "it died of SIGSEGV; its core") || !strings.Contains(got, "kernel.core_pattern") {
		t.Errorf("reason.txt: %s", got)
	}
	if got := w.bundle(id, "core", "stderr.tail"); got != "alas\n" {
		t.Errorf("stderr.tail: %q", got)
	}
}

// The last three bundles of each process are kept, and no others are on the disk. They
// are deleted with their runs.
func TestEvidenceKept(t *testing.T) {
	t.Parallel()
	p := stubborn("a", deaf)
	w := newWorld(t, tasks(p))
	w.start()
	for run := range 5 {
		w.untilUp()
		w.ask(control.PathRestart, `{"process":"a"}`, 200)
		w.ended(task.RunID{Process: "a", Run: run})
	}
	w.ask("/v1/kill", `{"grace":0}`, 200)
	w.finished()
	bundles, err := filepath.Glob(string(w.dir) + "/runs/a/*/evidence/*")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{}
	for _, n := range []string{"2", "3", "4"} {
		want = append(want, string(w.dir)+"/runs/a/"+n+"/evidence/stop-timeout")
	}
	if !slices.Equal(bundles, want) {
		t.Errorf("on the disk are %q", bundles)
	}
}

// A kill without grace does not wait for evidence.
func TestEvidenceNotOfKillAtOnce(t *testing.T) {
	w := newWorld(t, tasks(stubborn("a", deaf)))
	w.start()
	w.untilUp()
	w.ask("/v1/kill", `{"grace":0}`, 200)
	w.finished()
	if bundles, err := filepath.Glob(string(w.dir) + "/runs/a/*/evidence/*"); err != nil || len(bundles) > 0 {
		t.Errorf("gathered all the same: %q, %v", bundles, err)
	}
}

// If there was no time to gather evidence, that is recorded.
func TestEvidenceWithoutTime(t *testing.T) {
	w := newWorld(t, tasks(sh("a", deaf)))
	w.start()
	w.untilUp()
	w.ask("/v1/kill", `{"grace":"1s"}`, 200) // long enough for it to get its signal
	w.finished()
	if why := strings.Join(w.machine().Why(machine.Instant{}, "a"), "\n"); !strings.Contains(why, "evidence of run 0 of a (stop-timeout) is missing: there was no time for it") {
		t.Errorf("why: %s", why)
	}
}

// If many runs have to be killed at once, evidence of some is gathered, and it is
// recorded that there is none of the others.
func TestEvidenceOfMany(t *testing.T) {
	t.Parallel()
	var all []task.Process
	for i := range 12 {
		all = append(all, stubborn("p"+strconv.Itoa(i), "trap '' TERM; touch up$DEWAR_PROCESS; while :; do sleep 1; done"))
	}
	w := newWorld(t, tasks(all...))
	w.start()
	for _, p := range all {
		w.until(p.Name+" is up", func() bool { return fileExists(w.sandbox("up" + p.Name)) })
	}
	w.ask("/v1/kill", `{"grace":"20s"}`, 200)
	w.finished()
	for _, p := range all {
		if len(w.last(p.Name).Evidence) != 1 {
			t.Errorf("of %s there is %+v", p.Name, w.last(p.Name).Evidence)
		}
	}
}

// Processes that an ended run has left get their signal even while evidence of the run
// is still being gathered.
func TestEvidenceHoldsUpNoLeftovers(t *testing.T) {
	p := sh("a", `setsid sh -c "trap 'touch told; exit' TERM; touch up; while :; do sleep 0.01; done" & wait`)
	p.StopTimeout = task.Duration(4 * time.Second)
	p.Checks = []task.Check{sick(task.FailTask, "kill -KILL $DEWAR_PID; exec sleep 1000")}
	w := newWorld(t, tasks(p))
	w.start()
	w.untilUp()
	w.write(w.sandbox("sick"), "")
	if s := w.finished(); s.State != machine.Failed || !fileExists(w.sandbox("told")) {
		t.Errorf("%s, and what was left was not told: %s", s.State, s.Reason)
	}
}

// If the supervisor dies while evidence is gathered, the next one gathers it again, and
// then kills.
func TestEvidenceSupervisorKilled(t *testing.T) {
	w := newWorld(t, tasks(stubborn("a", deaf)), "CRASH_BEFORE=gathering evidence", "CRASHED="+filepath.Join(t.TempDir(), "crashed"))
	w.start()
	w.untilUp()
	w.ask("/v1/kill", `{"grace":"20s"}`, 200)
	if s := w.finished(); s.State != machine.Killed || w.brains() < 2 {
		t.Errorf("%s, with %d brains", s.State, w.brains())
	}
	w.bundle(task.RunID{Process: "a"}, "stop-timeout", "procs.txt")
}

// On a full disk no evidence is gathered, which is recorded, and the kill is not
// delayed.
func TestEvidenceFullDisk(t *testing.T) {
	dir, inside := small(t, "tmpfs")
	if !inside {
		return
	}
	w := newWorldIn(t, dir, tasks(stubborn("a", deaf)))
	w.start()
	w.untilUp()
	w.ask("/v1/kill", `{"grace":"20s"}`, 200)
	w.finished()
	if why := strings.Join(w.machine().Why(machine.Instant{}, "a"), "\n"); !strings.Contains(why, "evidence of run 0 of a (stop-timeout) is missing: gather evidence of a/0: the disk is full") {
		t.Errorf("why: %s", why)
	}
}

// The command line of this process cannot be read, because that waits for a file system
// that does not answer. The process is killed when the time for evidence is over, and
// the evidence has everything else.
func TestEvidenceOfSnare(t *testing.T) {
	needs.Root(t)
	fs := unkillable.Mount(t)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	p := stubborn("a", "")
	p.Cmdline, p.Argv = "", []string{self, "payload", "snare", fs.Dir + "/file"}
	p.StopSignal = "URG" // which does not end it
	w := newWorld(t, tasks(p))
	release := sync.OnceFunc(func() { fs.Close(t) })
	t.Cleanup(release) // programs that list the machine's processes wait for that
	w.start()
	fs.Opened(t)
	fs.Asked(t)
	w.write(w.sandbox("go"), "")
	pid := w.last("a").Pid
	w.until("a process waits for the memory's lock", func() bool { return isSnare(pid) })
	w.ask(control.PathKill, `{"grace":"30s"}`, 200)
	w.untilGathered("a", "stop-timeout")
	_, err = os.Stat(w.sandbox(lockWasFree))
	readersWait := err != nil
	if took := w.gatheredAfter("a"); readersWait && took < 2*time.Second || took > 10*time.Second {
		t.Errorf("the kill waited for %s", took)
	}
	release()
	if s := w.finished(); s.State != machine.Killed || w.brains() != 1 {
		t.Errorf("%s, with %d brains", s.State, w.brains())
	}
	id := task.RunID{Process: "a"}
	if got := w.bundle(id, "stop-timeout", "reason.txt"); readersWait && !strings.Contains(got, "missing: some of data of processes and logs: the time was up") {
		t.Errorf("reason.txt: %s", got)
	}
	if got := w.bundle(id, "stop-timeout", "procs.txt"); !strings.Contains(got, "fd 0 -> /dev/null") || readersWait && !strings.Contains(got, "mmap") {
		t.Errorf("procs.txt: %s", got)
	}
}

// gatheredAfter returns how long after the end of a process' stop timeout its evidence
// was recorded.
func (w *world) gatheredAfter(process string) (took time.Duration) {
	for _, e := range w.entries() {
		if g, ok := e.Record.(machine.Gathered); ok && g.Process == process {
			took = time.Duration(e.At.Boot - w.last(process).Stop.By)
		}
	}
	return took
}

// A process that waits for a file system that does not answer delays its kill by no
// more than the time for evidence.
func TestEvidenceOfUndead(t *testing.T) {
	needs.Root(t)
	needGroups(t)
	fs := unkillable.Mount(t)
	w := newWorld(t, tasks(stubborn("a", "exec cat "+fs.Dir+"/file")))
	w.start()
	w.untilStarted("a")
	fs.Asked(t)
	w.ask("/v1/kill", `{"grace":"20s"}`, 200)
	w.untilGathered("a", "stop-timeout")
	if procs := w.bundle(task.RunID{Process: "a"}, "stop-timeout", "procs.txt"); !strings.Contains(procs, "fuse") && !strings.Contains(procs, "request_wait_answer") {
		t.Errorf("where it waits is not said:\n%s", procs)
	}
	fs.Close(t)
	w.finished()
}

// sick returns a check that passes until there is a file named sick in the sandbox.
func sick(action task.Action, capture string) task.Check {
	return task.Check{
		Name: "alive", Role: task.Liveness, Action: action, Shell: "test ! -e sick", Capture: capture,
		Interval: task.Duration(20 * time.Millisecond), Timeout: task.Duration(10 * time.Second),
		MinConsecutiveSuccesses: 1, MaxInconclusive: 10, InconclusiveFor: task.Duration(time.Minute),
	}
}

// Before a run is restarted for health, the evidence gets the answers of its check, a
// picture of the run while it still lives, and what the capture command made it print.
// Only then does the run get its signal.
func TestEvidenceOfRestart(t *testing.T) {
	t.Parallel()
	p := sh("a", "trap 'echo dumped; touch dumped' USR1; trap 'rm sick; exit 0' TERM; touch up; while :; do sleep 0.01; done")
	p.MaxFailures = 2
	p.Checks = []task.Check{sick(task.Restart, `kill -USR1 $DEWAR_PID; until [ -e dumped ]; do sleep 0.01; done; echo captured`)}
	w := newWorld(t, tasks(p))
	w.start()
	w.untilUp()
	w.write(w.sandbox("sick"), "")
	w.begun(task.RunID{Process: "a", Run: 1})
	w.ask(control.PathKill, `{"grace":"10s"}`, 200)
	w.finished()
	id := task.RunID{Process: "a"}
	for name, want := range map[string]string{
		"reason.txt":   "run 0 of a: check a/alive is unhealthy: it failed, and no failure is allowed",
		"answers.json": `"outcome": "fail"`,
		"procs.txt":    "(bash)",
		"stdout.tail":  "dumped\n",
		"capture.txt":  "captured\n",
	} {
		if got := w.bundle(id, "health", name); !strings.Contains(got, want) {
			t.Errorf("%s lacks %q: %s", name, want, got)
		}
	}
	order := ""
	for _, e := range w.entries() {
		switch r := e.Record.(type) {
		case machine.Stopping:
			if r.RunID == id {
				order += "stopping "
			}
		case machine.Gathered:
			order += "gathered "
		case machine.Ended:
			if r.RunID == id {
				order += string(r.State)
			}
		}
	}
	if order != "stopping gathered FAILED" {
		t.Errorf("it was %s", order)
	}
}

// The same holds if a check fails the task: there is evidence of the run that the check
// is about, or of all runs if it is the task's own. The stops of other runs do not
// wait.
func TestEvidenceOfUnhealthyTask(t *testing.T) {
	for _, whole := range []bool{false, true} {
		t.Run(strconv.FormatBool(whole), func(t *testing.T) {
			a, b := sh("a", "touch up; exec sleep 1000"), sh("b", "exec sleep 1000")
			spec := tasks(a, b)
			if check := sick(task.FailTask, ""); whole {
				spec.Check = &check
			} else {
				spec.Processes[0].Checks = []task.Check{check}
			}
			w := newWorld(t, spec)
			w.start()
			w.untilUp()
			w.untilStarted("b")
			w.write(w.sandbox("sick"), "")
			if s := w.finished(); s.State != machine.Failed || !strings.Contains(s.Reason, "alive is unhealthy") {
				t.Errorf("%s: %s", s.State, s.Reason)
			}
			bundles, err := filepath.Glob(string(w.dir) + "/runs/*/0/evidence/health/procs.txt")
			if want := map[bool]int{false: 1, true: 2}[whole]; err != nil || len(bundles) != want {
				t.Errorf("gathered are %q, %v", bundles, err)
			}
		})
	}
}

// A capture command that does not end delays a stop by no more than half of the stop's
// time.
func TestEvidenceCaptureHangs(t *testing.T) {
	t.Parallel()
	p := sh("a", "trap 'rm sick; exit 0' TERM; touch up; while :; do sleep 0.01; done")
	p.MaxFailures, p.StopTimeout = 2, task.Duration(6*time.Second)
	p.Checks = []task.Check{sick(task.Restart, "echo begun; sleep 1000")}
	w := newWorld(t, tasks(p))
	w.start()
	w.untilUp()
	w.write(w.sandbox("sick"), "")
	e := w.ended(task.RunID{Process: "a"})
	if e.State != machine.RunFailed || e.Signal != 0 || e.Exit == nil || *e.Exit != 0 {
		t.Errorf("it was not left the time to end: %+v", e)
	}
	w.ask(control.PathKill, `{"grace":"10s"}`, 200)
	w.finished()
	id := task.RunID{Process: "a"}
	if got := w.bundle(id, "health", "reason.txt"); !strings.Contains(got, "missing: the capture command: it was killed when its time was over") {
		t.Errorf("reason.txt: %s", got)
	}
	if got := w.bundle(id, "health", "capture.txt"); got != "begun\n" {
		t.Errorf("capture.txt: %q", got)
	}
}

// A supervisor that makes room for another one kills a capture command, and does not
// leave the task alone until the command has ended.
func TestEvidenceCaptureUpgrade(t *testing.T) {
	t.Parallel()
	p := sh("a", "touch up; exec sleep 1000")
	p.Checks = []task.Check{sick(task.Restart, "touch begun; sleep 2; touch late")}
	w := newWorld(t, tasks(p), "SUCCESSOR=next")
	w.start()
	w.untilUp()
	w.write(w.sandbox("sick"), "")
	w.until("the command runs", func() bool { return fileExists(w.sandbox("begun")) })
	w.ask(control.PathUpgrade, `{}`, 200)
	w.until("the next supervisor has the task", func() bool { return len(w.takenUp()) == 2 })
	if fileExists(w.sandbox("late")) {
		t.Error("the next supervisor had to wait for the capture command")
	}
	w.ask(control.PathKill, `{"grace":0}`, 200)
	w.finished()
}

// A user can have evidence of a process that hangs without a check, as often as needed.
// The process goes on.
func TestEvidenceForAUser(t *testing.T) {
	w := newWorld(t, tasks(sh("a", "exec 7>witness; echo hello; exec sleep 1000")))
	w.start()
	w.untilStarted("a")
	pid := w.last("a").Pid
	dir := filepath.Join(string(w.dir), task.RunID{Process: "a"}.EvidenceDir("asked"))
	for range 2 {
		w.until("it has said hello", func() bool { return w.text(".logs/a/0/stdout") == "hello\n" })
		if got, want := w.ask(control.PathEvidence, `{"process":"a"}`, 200), `{"directory":"`+dir+`"}`; strings.TrimSpace(got) != want {
			t.Errorf("the answer is %s, want %s", got, want)
		}
		if procs := w.bundle(task.RunID{Process: "a"}, "asked", "procs.txt"); !strings.Contains(procs, "fd 7 -> "+w.sandbox("witness")) {
			t.Errorf("procs.txt:\n%s", procs)
		}
	}
	w.ask(control.PathEvidence, `{"process":"b"}`, 409)
	if last := w.last("a"); last.Pid != pid || !last.Live() {
		t.Errorf("the run is %+v", last)
	}
	w.ask(control.PathKill, `{"grace":"0s"}`, 200)
	w.finished()
}
