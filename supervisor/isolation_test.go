package supervisor

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// newIsolatedFixture is like newFixture for an isolated task.
func newIsolatedFixture(t *testing.T, isolation func(*task.Isolation), spec task.Task, env ...string) *fixture {
	t.Helper()
	needs.Root(t)
	program := programs.Container(t)
	requireCgroups(t) // checkNothingLeft looks into the groups, and on v2 the test process must move out of the way
	iso := task.DefaultIsolation()
	isolation(&iso)
	spec.Isolation = &iso
	return newFixture(t, spec, append([]string{"CONTAINER=" + program}, env...)...)
}

// privatePID gives each run a separate PID namespace.
func privatePID(i *task.Isolation) { i.PID = task.Private }

// hostPID leaves runs in the host's PID namespace, without an init process.
func hostPID(*task.Isolation) {}

// runResults returns one line per run: state, exit status, signal and reason.
func runResults(s machine.State) (lines []string) {
	for _, p := range s.Processes {
		for _, r := range p.History {
			exit := -1
			if r.Exit != nil {
				exit = *r.Exit
			}
			lines = append(lines, fmt.Sprintf("%s/%d %s %d %d %s", p.Name, r.Run, r.State, exit, r.Signal, r.Reason))
		}
	}
	return lines
}

// checkNothingLeft reports an error for the task's leftover mounts, cgroups and shared memory,
// and for processes with word in their arguments.
func (f *fixture) checkNothingLeft(word string) {
	f.Helper()
	mounts, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil || strings.Contains(string(mounts), filepath.Base(filepath.Dir(filepath.Dir(string(f.dir))))) {
		f.Errorf("a mount of the task remains: %v\n%s", err, mounts)
	}
	if fileExists(container.ShmDir(string(f.dir))) {
		f.Errorf("the task's shared memory remains: %s", container.ShmDir(string(f.dir)))
	}
	if found := cmdlinesContaining(word); word != "" && len(found) > 0 {
		f.Errorf("still running: %q", found)
	}
	f.checkNoCgroups()
}

// cmdlinesContaining returns the command lines that contain word.
func cmdlinesContaining(word string) (found []string) {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, f := range files {
		if line, err := os.ReadFile(f); err == nil && strings.Contains(string(line), word) {
			found = append(found, strings.ReplaceAll(string(line), "\x00", " "))
		}
	}
	return found
}

func TestIsolation(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	spec := taskOf(shellProcess("web", `{ [ $$ -lt 50 ] && echo $(hostname) $(id -un) $(umask) $(ulimit -n) $DEWAR_PROCESS $HELPER; ls -A /root; touch /usr/x || touch up; } > said 2>&1; echo here > /tmp/mark; echo here > /dev/shm/mark; echo out; echo err >&2; exit 3`))
	spec.User = "nobody"
	f := newIsolatedFixture(t, func(i *task.Isolation) {
		i.PID, i.Tmp, i.Shm, i.UTS, i.Hostname = task.Private, task.Private, task.Private, task.Private, "inside"
		i.ReadOnly, i.Hidden = []string{"/usr"}, []string{"/root"}
	}, spec, "HELPER=1")
	f.start()
	s := f.waitFinished()
	if diff := cmp.Diff([]string{"web/0 FAILED 3 0 "}, runResults(s)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	if diff := cmp.Diff("inside nobody 0022 1024 web\ntouch: cannot touch '/usr/x': Read-only file system\n", f.readFile("said")); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	if f.readFile(".tmp/mark") != "here\n" || fileExists("/dev/shm/mark") {
		t.Error("/tmp or /dev/shm is not private")
	}
	logs := f.dir.Logs(task.RunID{Process: "web"})
	for name, want := range map[string]string{"stdout": "out\n", "stderr": "err\n", "": ""} {
		text, _ := os.ReadFile(filepath.Join(logs, name))
		info, err := os.Stat(filepath.Join(logs, name))
		if err != nil || string(text) != want {
			t.Fatalf("the log %s: %q, %v", name, text, err)
		}
		if uid := info.Sys().(*syscall.Stat_t).Uid; uid != 65534 {
			t.Errorf("log %s is owned by user %d", name, uid)
		}
	}
	if tail := f.lastRun("web").Tail; tail != "err" {
		t.Errorf("the run's stderr tail is %q", tail)
	}
	f.checkNothingLeft("")
}

// busyboxRoot creates a root file system with only a shell. The shell command add gets its path
// as $0 and may add more.
func busyboxRoot(t *testing.T, add string) (root string) {
	t.Helper()
	busybox := needs.Program(t, "busybox")
	root = filepath.Join(t.TempDir(), "root")
	script := "mkdir -p $0/bin && cp " + busybox + " $0/bin/busybox && ln -s busybox $0/bin/sh && " + add
	if out, err := exec.Command("sh", "-c", script, root).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return root
}

func TestIsolationWithRootFS(t *testing.T) {
	root := busyboxRoot(t, "tar -C $0 -cf $0.tar .")
	p := shellProcess("web", "")
	p.Argv = []string{"/bin/sh", "-c", `busybox ls / > said; busybox ls /bin >> said; exit 4`}
	q := shellProcess("bash", "true")
	spec := taskOf(p, q)
	spec.MaxFailures = 0
	f := newIsolatedFixture(t, func(i *task.Isolation) { i.RootFS = root + ".tar" }, spec)
	f.start()
	s := f.waitFinished()
	want := []string{"web/0 FAILED 4 0 ", "bash/0 SUCCESS 0 0 "} // cmdline falls back to /bin/sh
	if diff := cmp.Diff(want, runResults(s)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	if got := f.readFile("said"); !strings.HasPrefix(got, "bin\ndev\nproc\n") || !strings.HasSuffix(got, "busybox\nsh\n") {
		t.Errorf("the command saw\n%s", got)
	}
	f.checkNothingLeft("")
}

// An isolated run has the same result as its command, unless the command does not exist.
func TestIsolationExit(t *testing.T) {
	needs.Time(t)
	for name, isolation := range map[string]func(*task.Isolation){"init": privatePID, "no init": hostPID} {
		t.Run(name, func(t *testing.T) {
			none := shellProcess("none", "")
			none.Argv = []string{"nonesuch"}
			spec := taskOf(shellProcess("ok", "true"), shellProcess("seven", "exit 7"), shellProcess("system", "exit 111"), shellProcess("killed", "kill -KILL $$"),
				shellProcess("term", "kill -TERM $$"), shellProcess("core", "kill -SEGV $$"), none)
			spec.MaxFailures = 0
			f := newIsolatedFixture(t, isolation, spec)
			f.start()
			want := []string{"ok/0 SUCCESS 0 0 ", "seven/0 FAILED 7 0 ", "system/0 FAILED 111 0 ", "killed/0 FAILED -1 9 ",
				"term/0 FAILED -1 15 ", "core/0 FAILED -1 11 ", `none/0 FAILED -1 0 execute "nonesuch": No such file or directory`}
			if diff := cmp.Diff(want, runResults(f.waitFinished())); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
			f.checkNothingLeft("")
		})
	}
}

// A stop signal reaches the command, and only once.
func TestIsolationKill(t *testing.T) {
	needs.Time(t)
	for name, isolation := range map[string]func(*task.Isolation){"init": privatePID, "no init": hostPID} {
		for _, to := range []task.StopTo{task.StopGroup, task.StopMain} {
			t.Run(name+", "+string(to), func(t *testing.T) {
				p := shellProcess("web", `trap 'echo polite >> told' TERM; touch up; until [ -s told ]; do sleep 0.01; done; sleep 0.1; exit 5`)
				p.StopTo = to
				f := newIsolatedFixture(t, isolation, taskOf(p))
				f.start()
				f.waitFor("the process is up", func() bool { return fileExists(f.sandbox("up")) })
				f.request("/v1/kill", `{"grace":"30s"}`, http.StatusOK)
				runs := runResults(f.waitFinished())
				if want := []string{"web/0 KILLED 5 0 "}; !slices.Equal(runs, want) {
					t.Errorf("runs = %q, want %q", runs, want)
				}
				if got, want := f.readFile("told"), "polite\n"; got != want {
					t.Errorf("output of the signal handler = %q, want %q", got, want)
				}
				f.checkNothingLeft("")
			})
		}
	}
}

// A stop is one signal and one deadline for all of a run's processes, even if a wrapping shell
// exits immediately or is the only one signaled.
func TestIsolationStopReachesAllProcesses(t *testing.T) {
	needs.Time(t)
	const server = `sh -c 'trap "echo asked >> told; sleep 2; echo saved >> told; exit" TERM; sleep 0.01; touch up; while :; do sleep 0.01; done'`
	for name, isolation := range map[string]func(*task.Isolation){"init": privatePID, "no init": hostPID} {
		for to, script := range map[task.StopTo]string{task.StopGroup: server + "; echo over", task.StopMain: server + " & wait"} {
			t.Run(name+", "+string(to), func(t *testing.T) {
				p := shellProcess("web", script)
				p.StopTo, p.StopTimeout = to, task.Duration(30*time.Second)
				f := newIsolatedFixture(t, isolation, taskOf(p))
				f.start()
				f.waitFor("the process is up", func() bool { return fileExists(f.sandbox("up")) })
				f.request("/v1/kill", `{"grace":"60s"}`, http.StatusOK)
				runs := runResults(f.waitFinished())
				if want := []string{"web/0 KILLED -1 15 "}; !slices.Equal(runs, want) {
					t.Errorf("runs = %q, want %q", runs, want)
				}
				if got, want := f.readFile("told"), "asked\nsaved\n"; got != want {
					t.Errorf("output of the signal handler = %q, want %q", got, want)
				}
				f.checkNothingLeft("")
			})
		}
	}
}

// A command that a signal handler starts outlives the handler, and gets no signal.
func TestIsolationStopSparesCleanup(t *testing.T) {
	needs.Time(t)
	const script = `trap 'sleep 0.02; sh -c "touch cleaning; sleep 0.5; echo cleaned > told" & until [ -e cleaning ]; do sleep 0.01; done; exit' TERM
		touch up; while :; do sleep 0.01; done`
	for name, isolation := range map[string]func(*task.Isolation){"init": privatePID, "no init": hostPID} {
		for _, to := range []task.StopTo{task.StopGroup, task.StopMain} {
			t.Run(name+", "+string(to), func(t *testing.T) {
				p := shellProcess("web", script)
				p.StopTo, p.StopTimeout = to, task.Duration(30*time.Second)
				f := newIsolatedFixture(t, isolation, taskOf(p))
				f.start()
				f.waitFor("the process is up", func() bool { return fileExists(f.sandbox("up")) })
				f.request("/v1/kill", `{"grace":"60s"}`, http.StatusOK)
				f.waitFinished()
				if got := f.readFile("told"); got != "cleaned\n" {
					t.Errorf("the cleanup wrote %q", got)
				}
			})
		}
	}
}

// If a run exits while no supervisor is running, the next one records its result.
func TestIsolationWithoutSupervisor(t *testing.T) {
	failing := filepath.Join(t.TempDir(), "failing")
	f := newIsolatedFixture(t, privatePID, taskOf(shellProcess("web", "until [ -e go ]; do sleep 0.01; done; exit 7")), "PANIC="+failing)
	f.start()
	f.waitStarted("web")
	f.exitWithoutSupervisor(failing, "web")
	if diff := cmp.Diff([]string{"web/0 FAILED 7 0 "}, runResults(f.waitFinished())); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	f.checkNothingLeft("")
}

// The result of an isolated run is the same wherever the supervisor dies.
func TestIsolationSupervisorDiesAtEveryPoint(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	none := shellProcess("none", "")
	none.Argv = []string{"nonesuch"}
	spec := taskOf(shellProcess("web", "echo x >> ran; exit 7"), none)
	spec.MaxFailures = 0
	want := []string{"web/0 FAILED 7 0 ", `none/0 FAILED -1 0 execute "nonesuch": No such file or directory`}
	points := filepath.Join(t.TempDir(), "points")
	f := newIsolatedFixture(t, privatePID, spec, "POINTS="+points)
	f.start()
	f.waitFinished()
	counted, err := os.ReadFile(points)
	if err != nil || len(counted) < 10 {
		t.Fatalf("only %d crash points: %v", len(counted), err)
	}
	step := max(1, len(counted)/soak.Times(t, 8))
	soak.Record(t, "SIGKILL to the supervisor just before and after a journal write or a request about runs with isolation", len(counted)/step, "every run, exit status and sentence as without it")
	for point := 1; point <= len(counted) && !t.Failed(); point += step {
		f := newIsolatedFixture(t, privatePID, spec, "CRASH_AT="+strconv.Itoa(point), "CRASHED="+filepath.Join(t.TempDir(), "crashed"))
		f.start()
		if diff := cmp.Diff(want, runResults(f.waitFinished())); diff != "" || f.readFile("ran") != "x\n" {
			t.Errorf("crash point %d: ran %q; -want +got:\n%s", point, f.readFile("ran"), diff)
		}
		f.checkNothingLeft("")
	}
}

// If the shim dies, the run dies with it and leaves nothing behind.
func TestIsolationWithoutShim(t *testing.T) {
	word := "14142.1" + strconv.Itoa(os.Getpid())
	p := shellProcess("web", "echo x > /dev/shm/x; setsid sleep "+word+" & (env -i setsid sleep "+word+" &); touch up; exec sleep "+word)
	f := newIsolatedFixture(t, func(i *task.Isolation) { i.PID, i.Shm, i.Tmp = task.Private, task.Private, task.Private }, taskOf(p))
	f.start()
	f.waitFor("the process is up", func() bool { return fileExists(f.sandbox("up")) })
	if err := os.Remove(f.sandbox("up")); err != nil {
		t.Fatal(err)
	}
	f.kill(f.lockHolder(f.dir.ShimLock()))
	f.waitForRecord("the run is lost", func(r machine.Record) bool { e, ok := r.(machine.Ended); return ok && e.State == machine.RunLost })
	f.waitFor("the process is up again", func() bool { return fileExists(f.sandbox("up")) })
	f.waitFor("only the processes of one run remain", func() bool { return len(cmdlinesContaining(word)) <= 5 })
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	if s := f.waitFinished(); s.State != machine.Killed {
		t.Errorf("the task is %s: %q", s.State, runResults(s))
	}
	f.checkNothingLeft(word)
}

func TestIsolationOutOfMemory(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	requireCgroups(t, "memory")
	const limit = 64 << 20
	p := shellProcess("web", load.ShellMemoryHog)
	p.Resources = &task.Resources{RAM: limit}
	f := newIsolatedFixture(t, privatePID, taskOf(p))
	f.start()
	f.waitFinished()
	last := f.lastRun("web")
	if last.State != machine.RunFailed {
		t.Errorf("State = %v, want %v", last.State, machine.RunFailed)
	}
	if last.Reason != "" {
		t.Errorf(`Reason = %q, want ""`, last.Reason)
	}
	if last.OOM == nil {
		t.Fatalf("got %+v, want an OOM kill", last)
	}
	if last.OOM.Limit != machine.LevelProcess {
		t.Errorf("OOM.Limit = %v, want %v", last.OOM.Limit, machine.LevelProcess)
	}
	if last.OOM.Bytes != limit {
		t.Errorf("OOM.Bytes = %v, want %v", last.OOM.Bytes, limit)
	}
	f.checkNothingLeft("")
}

// A task with corrupt files leaves no more behind than any other, even if the supervisor dies
// while killing it.
func TestIsolationInQuarantine(t *testing.T) {
	needs.Time(t)
	isolationInQuarantine(t, 0, task.Dir.TaskJSON)
	for point := range 9 {
		isolationInQuarantine(t, point, task.Dir.Journal)
	}
}

func isolationInQuarantine(t *testing.T, point int, file func(task.Dir) string) {
	crashed := filepath.Join(t.TempDir(), "crashed")
	f := newIsolatedFixture(t, func(i *task.Isolation) { i.PID, i.Shm = task.Private, task.Private },
		taskOf(shellProcess("web", "echo x > /dev/shm/x; touch up; exec sleep 1000")), "CRASH_AT="+strconv.Itoa(point), "CRASHED="+crashed)
	f.write(crashed, "") // not yet
	f.start()
	f.waitFor("the process is up", func() bool { return fileExists(f.sandbox("up")) })
	f.waitStarted("web")
	if !fileExists(container.ShmDir(string(f.dir))) {
		t.Fatal("the task has no private shared memory")
	}
	flipByte(t, file(f.dir), 0)
	if err := os.Remove(crashed); err != nil {
		t.Fatal(err)
	}
	f.write(f.dir.Shutdown(), "grace=0\x00")
	f.killLockHolder(f.dir.Lock())
	f.waitFinalRecord()
	f.checkNothingLeft("")
}
