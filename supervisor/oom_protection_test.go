package supervisor

import (
	"errors"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// oomScores holds the PIDs and oom_score_adj values of the shim and supervisor.
type oomScores struct{ shim, supervisor, shimAdj, supervisorAdj int }

func (f *fixture) oomScores() oomScores {
	f.Helper()
	s := oomScores{shim: f.lockHolder(f.dir.ShimLock()), supervisor: f.lockHolder(f.dir.Lock())}
	s.shimAdj, s.supervisorAdj = f.oomScoreAdj(s.shim), f.oomScoreAdj(s.supervisor)
	return s
}

func (f *fixture) oomScoreAdj(pid int) int {
	f.Helper()
	text, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/oom_score_adj")
	if err != nil {
		f.Fatal(err)
	}
	n, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		f.Fatal(err)
	}
	return n
}

// The OOM killer never kills the shim or the supervisor. Their oom_score_adj stays as
// it was, and that of the payload is higher.
func TestOOMKillSparesShimAndSupervisor(t *testing.T) {
	needs.Time(t)
	needs.Repeat(t, needs.InViews)
	requireCgroups(t, "memory")
	for _, oom := range task.OOMs {
		for _, around := range []bool{false, true} {
			name := string(oom)
			if around {
				name += ", of the surroundings"
			}
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				var within []string
				if around {
					within = newLimitedCgroup(t, 96<<20)
				}
				p := shellProcess("a", `while [ ! -e go ]; do sleep 0.01; done; rm go; `+load.ShellMemoryHog)
				p.MaxFailures, p.MinDuration = 0, task.Duration(time.Millisecond)
				spec := taskOf(p, shellProcess("b", "exec sleep 1000"))
				spec.MaxFailures, spec.OOM = 0, oom
				if !around {
					spec.Resources = &task.Resources{RAM: 16 << 20}
				}
				f := newFixture(t, spec)
				f.within = within
				f.start()
				f.waitStarted("a")
				f.waitStarted("b")
				before, testValue, payload := f.oomScores(), f.oomScoreAdj(os.Getpid()), f.oomScoreAdj(f.lastRun("a").Pid)
				if before.shimAdj != testValue {
					t.Errorf("oom_score_adj of the shim = %v, want %v", before.shimAdj, testValue)
				}
				if before.supervisorAdj != testValue {
					t.Errorf("oom_score_adj of the supervisor = %v, want %v", before.supervisorAdj, testValue)
				}
				if payload <= testValue {
					t.Errorf("oom_score_adj of the process = %v, want more than %v", payload, testValue)
				}
				level := machine.LevelTask
				if around {
					level = machine.LevelMachine
				}
				f.write(f.sandbox("go"), "")
				e := f.waitForExit(task.RunID{Process: "a", Run: 0})
				if e.OOM == nil {
					t.Fatalf("got %+v, want an OOM kill", e)
				}
				if e.OOM.Limit != level {
					t.Errorf("OOM.Limit = %v, want %v", e.OOM.Limit, level)
				}
				if e.Signal != sigkill {
					t.Errorf("Signal = %v, want %v", e.Signal, sigkill)
				}
				if oom != task.OOMTask {
					f.waitForStart(task.RunID{Process: "a", Run: 1})
					if is := f.oomScores(); is != before {
						t.Errorf("the shim and the supervisor changed to %+v from %+v", is, before)
					}
					f.request("/v1/kill", `{"grace":0}`, http.StatusOK)
				}
				f.waitFinished()
				supervisors := 0
				for _, e := range f.entries() {
					if _, ok := e.Record.(machine.Attached); ok {
						supervisors++
					}
				}
				if supervisors != 1 {
					t.Errorf("got %d supervisors", supervisors)
				}
				f.checkNoCgroups()
			})
		}
	}
}

// newLimitedCgroup creates a child of the test's cgroup with a memory limit, and returns the
// files through which a shim joins it.
func newLimitedCgroup(t *testing.T, ram int64) (within []string) {
	t.Helper()
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	own, limit := host.Own["memory"], "memory.limit_in_bytes"
	if own == "" {
		own, limit = host.Own[cgroup.UnifiedKey], "memory.max"
		if err := os.WriteFile(own+"/cgroup.subtree_control", []byte("+memory +pids"), 0); err != nil {
			t.Fatal(err)
		}
	}
	dir, err := os.MkdirTemp(own, "surroundings-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { wait.RemoveCgroup(t, dir) })
	if err := os.WriteFile(filepath.Join(dir, limit), []byte(strconv.FormatInt(ram, 10)), 0); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "memory.swap.max"), []byte("0"), 0); err != nil && !errors.Is(err, fs.ErrNotExist) && own == host.Own[cgroup.UnifiedKey] {
		t.Fatal(err)
	}
	return []string{dir + "/cgroup.procs"}
}

// commandInCgroups returns a command that joins the given cgroups before executing.
func commandInCgroups(within []string, argv ...string) *exec.Cmd {
	if len(within) == 0 {
		return exec.Command(argv[0], argv[1:]...)
	}
	const enter = `while [ "$1" != -- ]; do echo 0 > "$1" || exit 1; shift; done; shift; exec "$@"`
	return exec.Command("/bin/sh", append(append(append([]string{"-c", enter, "sh"}, within...), "--"), argv...)...)
}
