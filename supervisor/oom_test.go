package supervisor

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/view/why"
)

// survivingParentScript survives when its child runs out of memory, which the child does once a
// file named "go" exists.
const survivingParentScript = `while [ ! -e over ]; do if [ -e go ]; then rm go; (` + load.ShellMemoryHog + `); touch died; fi; sleep 0.01; done; rm over; exit 7`

// gateSupervisors makes supervisors wait at startup while the returned file exists.
func (f *fixture) gateSupervisors() (gate string) {
	f.Helper()
	gate = filepath.Join(filepath.Dir(string(f.dir)), "away")
	f.supervisorBinary = f.writeScript(fmt.Sprintf("while [ -e '%s' ]; do sleep 0.05; done\nexec '%s' \"$@\"\n", gate, f.supervisorBinary))
	return gate
}

// writeScript writes a shell script next to the task directory.
func (f *fixture) writeScript(lines string) (path string) {
	f.Helper()
	path = filepath.Join(filepath.Dir(string(f.dir)), "supervisor.sh")
	f.write(path, "#!/bin/sh\n"+lines)
	if err := os.Chmod(path, 0o755); err != nil {
		f.Fatal(err)
	}
	return path
}

// suspendSupervision kills the supervisor and blocks its successors until the gate file is
// removed.
func (f *fixture) suspendSupervision(gate string) {
	f.Helper()
	f.write(gate, "")
	f.kill(f.lockHolder(f.dir.Lock()))
}

func (f *fixture) remove(path string) {
	f.Helper()
	if err := os.Remove(path); err != nil {
		f.Fatal(err)
	}
}

// waitForOOMKills waits until the given number of OOM kills is recorded for a live run.
func (f *fixture) waitForOOMKills(process string, kills int) (r machine.OOMKilled) {
	f.Helper()
	f.waitForRecord(fmt.Sprintf("of %s %d are said to have been killed", process, kills), func(record machine.Record) (is bool) {
		r, is = record.(machine.OOMKilled)
		return is && r.Process == process && r.OOM.Kills >= kills
	})
	return r
}

// A run survives the OOM kill of its child. The kill is recorded immediately, by this
// supervisor or the next, and the run's later exit is not attributed to it.
func TestOOMKillOfChild(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews|needs.InV2Guest)
	requireCgroups(t, "memory")
	const limit = 32 << 20
	for level, whole := range map[machine.Level]bool{machine.LevelProcess: false, machine.LevelTask: true} {
		t.Run(string(level), func(t *testing.T) {
			p := shellProcess("a", survivingParentScript)
			p.MaxFailures, p.MinDuration = 9, task.Duration(time.Millisecond)
			spec := taskOf(p)
			if resources := (&task.Resources{RAM: limit}); whole {
				spec.Resources = resources
			} else {
				spec.Processes[0].Resources = resources
			}
			f := newFixture(t, spec)
			gate := f.gateSupervisors()
			f.start()
			f.waitStarted("a")
			f.write(f.sandbox("go"), "")
			r := f.waitForOOMKills("a", 1)
			if r.OOM.Limit != level || r.OOM.Bytes != limit || r.OOM.Kills != 1 {
				t.Errorf("got %+v, want one OOM kill at %v bytes", r, limit)
			}
			f.checkReasons("a", "a child process of a was killed", fmt.Sprintf("%s limit 32.0 MB", level))

			f.suspendSupervision(gate)
			f.waitFor("the first child has died", func() bool { return fileExists(f.sandbox("died")) })
			f.remove(f.sandbox("died"))
			f.write(f.sandbox("go"), "")
			f.waitFor("the second child has died", func() bool { return fileExists(f.sandbox("died")) })
			f.remove(gate)
			if r := f.waitForOOMKills("a", 2); r.OOM.Kills != 2 {
				t.Errorf("got %+v, want 2 OOM kills", r)
			}
			f.write(f.sandbox("over"), "")
			e := f.waitForExit(task.RunID{Process: "a", Run: 0})
			if e.State != machine.RunFailed {
				t.Errorf("State = %v, want %v", e.State, machine.RunFailed)
			}
			if e.OOM != nil {
				t.Errorf("OOM = %+v, want nil", e.OOM)
			}
			if e.Exit == nil {
				t.Fatalf("got %+v, want exit status 7", e)
			}
			if *e.Exit != 7 {
				t.Errorf("Exit = %v, want 7", *e.Exit)
			}
			f.waitForStart(task.RunID{Process: "a", Run: 1})
			f.checkReasons("a", "a exited with status 7", "2 OOM kills in this run")
			f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
			f.waitFinished()
			f.checkNoCgroups()
		})
	}
}

// A SIGKILL well after a child's OOM kill is not attributed to memory, but an OOM kill of the
// main process is.
func TestSurvivedOOMKillIsNotExitCause(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews|needs.InV2Guest)
	requireCgroups(t, "memory")
	p := shellProcess("a", survivingParentScript)
	p.Resources, p.MaxFailures, p.MinDuration = &task.Resources{RAM: 32 << 20}, 9, task.Duration(time.Millisecond)
	f := newFixture(t, taskOf(p))
	f.start()
	f.waitStarted("a")
	f.write(f.sandbox("go"), "")
	r := f.waitForOOMKills("a", 1)
	at := f.state().Processes[0].Last().OOMKilled.At
	f.waitFor("some time has passed", func() bool { return now().Boot-at.Boot > int64(1500*time.Millisecond) })
	if err := syscall.Kill(f.lastRun("a").Pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	e := f.waitForExit(r.RunID)
	if e.Signal != sigkill {
		t.Errorf("Signal = %v, want %v", e.Signal, sigkill)
	}
	if e.OOM != nil {
		t.Errorf("OOM = %+v, want nil", e.OOM)
	}
	if e.State != machine.RunFailed {
		t.Errorf("State = %v, want %v", e.State, machine.RunFailed)
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
}

// On a busy host, seconds pass between the OOM kill of a shell's child and the shell's exit.
func TestShellReportsOOMKillLate(t *testing.T) {
	needs.Time(t)
	requireCgroups(t, "memory")
	p := shellProcess("a", `(`+load.ShellMemoryHog+`); status=$?; while [ ! -e over ]; do sleep 0.01; done; exit $status`)
	p.Resources = &task.Resources{RAM: 32 << 20}
	f := newFixture(t, taskOf(p))
	f.start()
	r := f.waitForOOMKills("a", 1)
	at := f.lastRun("a").OOMKilled.At
	f.waitFor("some time has passed", func() bool { return now().Boot-at.Boot > int64(1500*time.Millisecond) })
	f.write(f.sandbox("over"), "")
	if e := f.waitForExit(r.RunID); e.OOM == nil || e.OOM.Limit != machine.LevelProcess {
		t.Errorf("the run exited as %+v, %+v; want an OOM kill at its own limit", e, e.OOM)
	}
	f.waitFinished()
}

// checkReasons checks that the explanation of a process's state contains words.
func (f *fixture) checkReasons(process string, words ...string) {
	f.Helper()
	v, err := taskdir.Read(f.dir)
	if err != nil {
		f.Fatal(err)
	}
	output := why.Explain(v, process, why.TaskOnly).String()
	for _, word := range words {
		if !strings.Contains(output, word) {
			f.Errorf("the explanation lacks %q:\n%s", word, output)
		}
	}
}

// If an OOM kill must kill the whole task, the victim may also be a child. No process escapes
// by forking, regardless of its session.
func TestOOMKillOfWholeTask(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews|needs.InV2Guest)
	requireCgroups(t, "memory")
	a := shellProcess("a", survivingParentScript)
	a.Resources = &task.Resources{RAM: 32 << 20}
	b := shellProcess("b", `if [ $DEWAR_RUN = 0 ]; then setsid bash ./hop & fi; exec sleep 1000`)
	for _, p := range []*task.Process{&a, &b} {
		p.MaxFailures, p.MinDuration, p.Leave = 9, task.Duration(time.Millisecond), true
	}
	spec := taskOf(a, b)
	spec.MaxFailures, spec.OOM = 0, task.OOMGroup
	f := newFixture(t, spec)
	if err := os.MkdirAll(f.dir.Sandbox(), 0o755); err != nil {
		t.Fatal(err)
	}
	f.write(f.sandbox("hop"), "echo >> hops; setsid bash ./hop &\n")
	f.start()
	for _, p := range []string{"a", "b"} {
		f.waitForStart(task.RunID{Process: p, Run: 0})
	}
	f.waitFor("the process starts moving between cgroups", func() bool { return len(f.readFile("hops")) > 9 })
	supervisorPid := f.lockHolder(f.dir.Lock())
	f.write(f.sandbox("go"), "")
	for _, p := range []string{"a", "b"} {
		if e := f.waitForExit(task.RunID{Process: p, Run: 0}); e.Signal != sigkill || e.OOM == nil || e.State != machine.RunFailed {
			t.Errorf("%s: got %+v, %+v; want a run that failed by an OOM kill", p, e, e.OOM)
		}
		f.waitForStart(task.RunID{Process: p, Run: 1})
	}
	if pids, err := f.tree().Process("b").Procs(); err != nil || !slices.Equal(pids, []int{f.lastRun("b").Pid}) {
		t.Errorf("the cgroup of b contains %v, %v; its second run is %d", pids, err, f.lastRun("b").Pid)
	}
	if now := f.lockHolder(f.dir.Lock()); now != supervisorPid {
		t.Error("the supervisor was OOM-killed")
	}
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	f.checkNoCgroups()
}

// A cgroup that the kernel does not release delays only its next run. The supervisor keeps
// serving requests.
func TestUnremovableCgroups(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews)
	needs.Root(t)
	requireCgroups(t)
	a := shellProcess("a", "trap '' TERM; touch up; while :; do sleep 1000; done")
	a.MinDuration, a.StopTimeout = task.Duration(time.Millisecond), task.Duration(time.Millisecond)
	f := newFixture(t, taskOf(a))
	f.start()
	f.waitFor("the process is up", func() bool { return fileExists(f.sandbox("up")) })
	release := f.pinCgroups("a")
	f.request("/v1/process/restart", `{"process":"a"}`, http.StatusOK)
	longest := time.Duration(0)
	for end := time.Now().Add(testTimeout); !strings.Contains(f.supervisorLog(), "killed processes have not exited"); {
		start := time.Now()
		if err := control.Do(t.Context(), f.dir, control.PathStatus, nil, nil); err != nil {
			t.Fatal(err)
		}
		longest = max(longest, time.Since(start))
		if start.After(end) {
			t.Fatal("nothing prevented the removal of the cgroup")
		}
	}
	if longest > removeTimeout*9/10 { // a blocked loop would take all of it
		t.Errorf("a response took %v", longest)
	}
	t.Logf("the slowest response took %v", longest)
	f.waitFor("the next run is due", func() bool { return f.lastRun("a").Run > 0 })
	if last := f.lastRun("a"); last.Run != 1 || last.State != machine.Forked {
		t.Errorf("a killed cgroup was reused for %+v", last)
	}
	release()
	f.waitForStart(task.RunID{Process: "a", Run: 1})
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	f.checkNoCgroups()
}

// Such a cgroup also does not delay killing a dead shim's leftovers, or the subsequent
// recovery.
func TestUnremovableCgroupsWithoutShim(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews)
	needs.Root(t)
	requireCgroups(t)
	a := shellProcess("a", "exec sleep 1000")
	a.MinDuration, a.MaxFailures = task.Duration(100*time.Millisecond), 0
	f := newFixture(t, taskOf(a))
	f.start()
	f.waitStarted("a")
	release := f.pinCgroups("a")
	f.kill(f.lockHolder(f.dir.ShimLock()))
	if e := f.waitForExit(task.RunID{Process: "a", Run: 0}); e.State != machine.RunLost {
		t.Errorf("got %+v, want LOST", e)
	}
	release()
	f.waitForRecord("the process runs again", func(r machine.Record) bool {
		s, ok := r.(machine.Started)
		return ok && s.Run > 0
	})
	f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	f.checkNoCgroups()
}

// supervisorLog returns the log of all supervisors of the task.
func (f *fixture) supervisorLog() string {
	f.Helper()
	text, err := os.ReadFile(f.dir.SupervisorLog())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		f.Fatal(err)
	}
	return string(text)
}

// pinCgroups prevents the removal of a process's cgroups by mounting over their directories.
func (f *fixture) pinCgroups(process string) (release func()) {
	f.Helper()
	place := f.tree().Location()
	tops := slices.Collect(maps.Values(place.V1))
	if place.Unified != "" {
		tops = append(tops, place.Unified)
	}
	var held []string
	for _, top := range tops {
		dir := filepath.Join(top, "task", path.Base(f.tree().Process(process).String()))
		if fileExists(dir) && !slices.Contains(held, dir) {
			if err := unix.Mount(dir, dir, "", unix.MS_BIND, ""); err != nil {
				f.Fatal(err)
			}
			held = append(held, dir)
		}
	}
	release = sync.OnceFunc(func() {
		for _, dir := range held {
			if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
				f.Error(err)
			}
		}
	})
	f.Cleanup(release)
	return release
}
