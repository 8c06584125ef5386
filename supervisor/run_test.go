package supervisor

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// logRunScript logs the start of a run.
const logRunScript = `echo "$DEWAR_PROCESS/$DEWAR_RUN" >> "$HOME/ran"; `

// waitForSide waits until the process "side" has logged its start. It is stopped when the plan
// completes.
const waitForSide = `until grep -q side/0 "$HOME/ran"; do sleep 0.01; done`

// mixedTask returns a task with one process of each kind, and the expected run results.
func mixedTask() (task.Task, []string) {
	first := shellProcess("first", logRunScript+"true")
	fails := shellProcess("fails", logRunScript+"echo alas >&2; exit 3")
	fails.MaxFailures = 2
	second := shellProcess("second", logRunScript+waitForSide)
	killed := shellProcess("killed", logRunScript+"kill -9 $$")
	for _, p := range []*task.Process{&fails, &second, &killed} {
		p.After = []task.Edge{{Process: "first", When: task.WhenSuccess}}
	}
	side := shellProcess("side", logRunScript+"exec sleep 1000")
	side.Ephemeral = true
	last := shellProcess("last", logRunScript+"exit 7")
	last.Final = true
	t := taskOf(first, fails, second, killed, side, last)
	t.MaxFailures = 0
	return t, []string{
		"fails/0 FAILED 3 0 alas", "fails/1 FAILED 3 0 alas", "first/0 SUCCESS 0 0 ", "killed/0 FAILED -1 9 ",
		"last/0 FAILED 7 0 ", "second/0 SUCCESS 0 0 ", "side/0 KILLED -1 15 ",
	}
}

// describeRuns returns one line per run with its result.
func describeRuns(s machine.State) []string {
	var lines []string
	for _, p := range s.Processes {
		for _, r := range p.History {
			exit := -1
			if r.Exit != nil {
				exit = *r.Exit
			}
			tail := r.Tail
			lines = append(lines, fmt.Sprintf("%s/%d %s %d %d %s", p.Name, r.Run, r.State, exit, r.Signal, tail))
		}
	}
	slices.Sort(lines)
	return lines
}

// runNames extracts the run names from the output of describeRuns.
func runNames(lines []string) []string {
	var names []string
	for _, line := range lines {
		name, _, _ := strings.Cut(line, " ")
		names = append(names, name)
	}
	return names
}

func (f *fixture) checkMixedTask(want []string) {
	f.Helper()
	s := f.waitFinished()
	if s.State != machine.Success {
		f.Errorf("the task finished as %s: %s", s.State, s.Reason)
	}
	if diff := cmp.Diff(want, describeRuns(s)); diff != "" {
		f.Error(diff)
	}
	for _, p := range s.Processes {
		for _, r := range p.History {
			if r.Pid == 0 {
				f.Errorf("%s/%d: Pid = 0, want a process ID", p.Name, r.Run)
			}
			if r.Started == (machine.Instant{}) {
				f.Errorf("%s/%d: Started is zero, want a start time", p.Name, r.Run)
			}
			if r.Ended.Boot < r.Started.Boot {
				f.Errorf("%s/%d: Ended.Boot = %v, want at least %v", p.Name, r.Run, r.Ended.Boot, r.Started.Boot)
			}
		}
	}
	ran := strings.Fields(f.readFile("ran"))
	slices.Sort(ran)
	if diff := cmp.Diff(runNames(want), ran); diff != "" {
		f.Errorf("runs: %s", diff)
	}
}

func TestMixedProcesses(t *testing.T) {
	needs.Repeat(t, needs.InViews)
	spec, want := mixedTask()
	f := newFixture(t, spec)
	f.start()
	f.checkMixedTask(want)
}

func TestSupervisorDiesAtEveryPoint(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews)
	needs.AnyUser(t)
	spec, want := mixedTask()
	points := filepath.Join(t.TempDir(), "points")
	f := newFixture(t, spec, "POINTS="+points)
	f.start()
	f.checkMixedTask(want)
	counted, err := os.ReadFile(points)
	if err != nil || len(counted) < 40 {
		t.Fatalf("only %d crash points: %v", len(counted), err)
	}
	step := max(1, len(counted)/soak.Times(t, 20))
	soak.Record(t, "SIGKILL to the supervisor just before and after a journal write or a request", len(counted)/step, "every run and exit status as without it")
	for point := 1; point <= len(counted) && !t.Failed(); point += step {
		t.Run(strconv.Itoa(point), func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, spec, "CRASH_AT="+strconv.Itoa(point), "CRASHED="+filepath.Join(t.TempDir(), "crashed"))
			f.start()
			f.checkMixedTask(want)
		})
	}
}

// The supervisor is killed repeatedly at arbitrary times until the task finishes. The intervals
// grow so that the task also finishes on a busy host.
func TestSupervisorDiesOften(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.Repeat(t, needs.InViews)
	needs.AnyUser(t)
	times := soak.Times(t, 2)
	deaths := 0
	rng := soak.NewRand(t)
	for range times {
		deaths += dieOften(t, rng)
	}
	soak.Record(t, "SIGKILL to the supervisor at a random moment", deaths, "every run and exit status as without it")
}

func dieOften(t *testing.T, rng soak.Rand) (deaths int) {
	spec, want := mixedTask()
	// The plan takes a second, so that supervisors die at all of its stages.
	spec.Processes[0].Cmdline = logRunScript + "sleep 0.5"
	spec.Processes[2].Cmdline = logRunScript + "sleep 0.5; " + waitForSide
	f := newFixture(t, spec)
	f.start()
	for {
		supervisorPid := 0
		f.waitFor("a supervisor is running, or the task has finished", func() bool {
			pid, err := filelock.Holder(f.dir.Lock())
			supervisorPid = pid
			return err == nil && pid != 0 || f.isFinished()
		})
		if f.isFinished() {
			break
		}
		time.Sleep(rng.Duration(time.Duration(deaths+1) * time.Millisecond))
		f.kill(supervisorPid)
		deaths++
	}
	f.checkMixedTask(want)
	return deaths
}

func TestRunExitsWithoutSupervisor(t *testing.T) {
	t.Parallel()
	p := shellProcess("web", `touch "$HOME/up"; until [ -e "$HOME/go" ]; do sleep 0.01; done; exit 42`)
	f := newFixture(t, taskOf(p))
	gate := f.gateSupervisors()
	f.start()
	f.waitFor("the process runs", func() bool { _, err := os.Stat(f.sandbox("up")); return err == nil })
	f.waitForRecord("the exit is recorded", func(r machine.Record) bool { _, ok := r.(machine.Started); return ok })
	f.suspendSupervision(gate)
	f.write(f.sandbox("go"), "")
	f.waitFor("the run exits", func() bool {
		s, err := client.ReadStatus(f.dir, task.RunID{Process: "web"})
		return err == nil && s.State == protocol.Ended
	})
	f.remove(gate)
	s := f.waitFinished()
	if diff := cmp.Diff([]string{"web/0 FAILED 42 0 "}, describeRuns(s)); diff != "" {
		t.Errorf("mismatch (-want +got):\n%s", diff)
	}
	var accepted, ended int64
	for _, e := range f.entries() {
		switch r := e.Record.(type) {
		case machine.Attached:
			accepted = e.At.Boot
		case machine.Ended:
			ended = r.At.Boot
		}
	}
	if ended >= accepted {
		t.Errorf("the recorded exit time is %d, after the second supervisor started (%d)", ended, accepted)
	}
}

func after(process string) task.Edge { return task.Edge{Process: process, When: task.WhenSuccess} }

// Repeated compaction preserves the facts about retained runs, and the directories of older
// runs are deleted.
func TestCompactedJournal(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	p := shellProcess("often", `[ $DEWAR_RUN -ne 3 ] || exit 9; [ $DEWAR_RUN -lt 60 ] || exit 1`)
	p.Daemon, p.MaxFailures = true, 2
	for name, env := range map[string][]string{"in peace": nil, "with deaths": {"CRASH_AT=150"}} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, taskOf(p), append(env, "COMPACT=10", "CRASHED="+filepath.Join(t.TempDir(), "crashed"))...)
			f.start()
			s := f.waitFinished()
			repeated := s.Processes[0]
			if s.State != machine.Failed {
				t.Errorf("State = %v, want %v", s.State, machine.Failed)
			}
			if repeated.Runs != 61 {
				t.Errorf("Runs = %v, want 61", repeated.Runs)
			}
			if repeated.Failures != 2 {
				t.Errorf("Failures = %v, want 2", repeated.Failures)
			}
			if n := len(f.entries()); n > 60 {
				t.Errorf("the journal has %d records", n)
			}
			var kept []int
			for _, r := range repeated.History {
				kept = append(kept, r.Run)
			}
			for _, dir := range []string{f.dir.Runs(), f.sandbox(".logs")} {
				var exists []int
				entries, err := os.ReadDir(filepath.Join(dir, "often"))
				if err != nil {
					t.Fatal(err)
				}
				for _, e := range entries {
					if n, err := strconv.Atoi(e.Name()); err == nil { // not the link latest
						exists = append(exists, n)
					}
				}
				slices.Sort(exists)
				if diff := cmp.Diff(kept, exists); diff != "" || len(kept) != 21 {
					t.Errorf("in %s: %s", dir, diff)
				}
			}
		})
	}
}
