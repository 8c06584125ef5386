package scheduler

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// writerScript runs in a child, which outlives a shim. After its stop signal, it waits for the
// file "release" in the volume. Its lock detects another writer.
const writerScript = `cd data; (
	exec 9>lock; flock -w 1 9 || echo overlap >>log
	trap 'echo stopping >>log; until [ -e release ]; do sleep 0.1; done; echo down >>log; exit' TERM
	echo $BASHPID >pid; echo up >>log; while :; do sleep 0.1; done
) 2>/dev/null & wait`

// writerFixture is an agent with the posix launcher that runs one instance with storage.
type writerFixture struct {
	*fixture
	job    string   // its path in the API
	dir    task.Dir // of its first task
	volume string
}

// startWriter starts the instance. options are added to the scheduler's.
func startWriter(t *testing.T, options ...string) *writerFixture {
	return startWriterWith(t, "", options...)
}

// startWriterWith is like startWriter, with the scheduler in the directory bin.
func startWriterWith(t *testing.T, bin string, options ...string) *writerFixture {
	me, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	f := &writerFixture{fixture: newCluster(t, 1, false), job: "/v1/jobs/" + me.Username + "/test/db"}
	f.node = f.newNode()
	f.bin = bin
	f.options = append(append(f.options, "--role", "dewar"), options...)
	f.startNode(f.node)
	f.mustDo(http.MethodPost, "/v1/jobs", fmt.Appendf(nil, `{"jobs": [{"role": %q, "environment": "test", "name": "db", "service": true, "task": {
		"finalization_wait": "2m", "processes": [{"name": "db", "cmdline": %q, "stop_timeout": "90s"}], "storage": [{"name": "data", "size": "1MB"}],
		"resources": {"cpu": 0.1, "ram": "64MB", "disk": "64MB"}}}]}`, me.Username, writerScript), nil)
	f.waitFor("the first task", func() bool { return len(f.running(f.job)) == 1 })
	dirs, err := taskdir.Locations{Mesos: f.WorkDir(0)}.Dirs()
	if err != nil || len(dirs) != 1 {
		t.Fatalf("got the tasks %q, %v", dirs, err)
	}
	f.dir = dirs[0]
	f.volume = sandbox.VolumePath(f.dir, task.Storage{Name: "data"})
	f.waitForLog("up")
	return f
}

func (f *writerFixture) read(name string) string {
	data, _ := os.ReadFile(filepath.Join(f.volume, name)) // empty until a task has written it
	return strings.Join(strings.Fields(string(data)), " ")
}

func (f *writerFixture) waitForLog(want string) {
	f.Helper()
	f.waitFor("the log "+want, func() bool { return len(f.read("log")) >= len(want) })
	if got := f.read("log"); got != want {
		f.Fatalf("the tasks wrote %q, want %q", got, want)
	}
}

// checkHandover checks that the next task names the first while it waits, and starts after it.
func (f *writerFixture) checkHandover() {
	f.Helper()
	f.waitFor("job why to name the old processes", func() bool {
		why, _ := exec.Command(programs.Path(f, "dewar"), "job", "why", "--scheduler", f.url, "db").CombinedOutput() // it fails while the job is not ready
		return strings.Contains(string(why), "storage data is in use by bash (pid ") || strings.Count(f.read("log"), "up") > 1
	})
	if groups, _, err := sandbox.ReadCgroups(f.dir); err == nil && !groups.Used() && f.read("log") == "up" {
		pid, err := strconv.Atoi(f.read("pid"))
		f.must(err)
		f.must(syscall.Kill(pid, syscall.SIGTERM)) // without cgroups, an operator may have to
	}
	f.waitFor("the stop signal", func() bool { return f.read("log") != "up" })
	f.must(os.WriteFile(filepath.Join(f.volume, "release"), nil, 0o644))
	f.waitFor("the next task", func() bool { return strings.Count(f.read("log"), "up") > 1 })
	if log := f.read("log"); !strings.HasSuffix(log, "stopping down up") || strings.Contains(log, "overlap") {
		f.Errorf("the tasks wrote %q", log)
	}
}

// In each case Mesos offers a volume that a task still uses.
func TestOneWriterPerVolume(t *testing.T) {
	needs.Time(t)
	for name, orphan := range map[string]func(*writerFixture){
		"new agent ID": func(f *writerFixture) { f.must(f.Minimesos().RestartWithNewID(0)) },
		"teardown": func(f *writerFixture) {
			id := f.queryMaster("GET_FRAMEWORKS").GetFrameworks.Frameworks[0].FrameworkInfo.ID.Value
			call := fmt.Sprintf(`{"type": "TEARDOWN", "teardown": {"framework_id": {"value": %q}}}`, id)
			resp, err := http.Post("http://"+f.Master()+"/api/v1", "application/json", strings.NewReader(call))
			f.must(err)
			resp.Body.Close()
		},
		"shim and supervisor killed": func(f *writerFixture) {
			holders, err := taskdir.ReadLockHolders(f.dir)
			if err != nil || holders.Shim == 0 || holders.Supervisor == 0 {
				f.Fatalf("got %+v, %v", holders, err)
			}
			// A supervisor that outlived the shim would kill the writer, and a running shim would restart it.
			for _, pid := range []int{holders.Shim, holders.Supervisor} {
				f.must(syscall.Kill(pid, syscall.SIGSTOP))
				f.waitFor("the process to stop", func() bool {
					s, err := proc.ReadStat(pid)
					return err == nil && s.State == 'T'
				})
			}
			f.must(syscall.Kill(holders.Supervisor, syscall.SIGKILL))
			f.must(syscall.Kill(holders.Shim, syscall.SIGKILL))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := startWriter(t)
			orphan(f)
			f.checkHandover()
		})
	}
}

// A task that 0.3 has launched, the last release without claims, gets its claim from the upgrade.
// Its replaced link causes only a warning.
func TestUpgradedTaskClaimsItsVolume(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	executor := filepath.Join(t.TempDir(), "dewar-executor")
	install := func(program string) {
		if out, err := exec.Command("install", program, executor).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	old := programs.Version(3).Dir(t)
	install(filepath.Join(old, "dewar-executor"))
	f := startWriterWith(t, old, "--shim", filepath.Join(old, "dewar-shim"), "--executor", executor)
	f.waitFor("the task to be ready", func() bool { ready := f.running(f.job)[0].Ready; return ready != nil && *ready })
	link := filepath.Join(f.dir.Sandbox(), "data")
	f.must(os.Remove(link))
	f.must(os.Mkdir(link, 0o755))

	install(programs.Path(t, "dewar-executor"))
	dewar := func(command string) string {
		out, _ := exec.Command(programs.Path(t, "dewar"), command, "--root", t.TempDir(), "--mesos-root", f.WorkDir(0), string(f.dir)).CombinedOutput() // the caller checks the output
		return string(out)
	}
	t.Log(dewar("upgrade"))
	f.node.stop()
	f.bin = ""
	f.node.start()
	const warning = "torage data is detached"
	f.waitFor("the warning", func() bool { // the scheduler keeps a message only if the task's status or readiness changes with it
		statuses := f.queryMaster("GET_TASKS").GetTasks.Tasks[0].Statuses
		return strings.Contains(statuses[len(statuses)-1].GetMessage(), warning)
	})
	for _, command := range []string{"status", "why"} {
		if out := dewar(command); !strings.Contains(out, warning) || !strings.Contains(out, "ACTIVE") {
			t.Errorf("dewar %s printed:\n%s", command, out)
		}
	}
	f.must(f.Minimesos().RestartWithNewID(0))
	f.checkHandover()
}
