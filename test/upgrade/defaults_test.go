package upgrade

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/registry"
	"github.com/dewarhq/dewar/test/support/wait"
	"github.com/dewarhq/dewar/view/taskview"
)

// changedDefault is a task that behaves differently if the tree launches it instead of an earlier release.
type changedDefault struct {
	// file must define a task named app, which keeps running.
	file string

	// isNew observes the effect of the default on the running task, and leaves the task running. It is
	// nil if the tree rejects the file.
	isNew func() bool
}

// A task keeps its defaults through everything but a deployment. To test a new default, add a function that
// sets it up, and pass it to testDefaults with the last release that lacks the default.
func TestTaskKeepsItsDefaults(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	testDefaults(t, programs.Version(15).AllPrograms(t), map[string]func(*fixture) changedDefault{
		"redirect": redirectDefault,
		"final":    finalDefault,
		"rejected": rejectedFile,
	})
}

func TestImageTaskKeepsItsDefaults(t *testing.T) {
	needs.Time(t)
	needs.Root(t)
	programs.Container(t)
	t.Parallel()
	testDefaults(t, programs.Version(15).AllPrograms(t), map[string]func(*fixture) changedDefault{
		"stop_to":   stopToDefault,
		"leftovers": leftoverDefault,
		"rejected":  rejectedImage,
	})
}

// testDefaults launches each task with the programs in the directory released.
func testDefaults(t *testing.T, released string, setUps map[string]func(*fixture) changedDefault) {
	for name, setUp := range setUps {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, released+"/dewar-shim", released+"/dewar-executor")
			f.env = []string{"DEWAR_IMAGES=" + t.TempDir()}
			f.installAll(released)
			d := setUp(f)
			f.launch(d.file)
			expectOld := func(after string) {
				t.Helper()
				f.dewar(0, "wait", "--ready", "t")
				if d.isNew != nil && d.isNew() {
					t.Fatalf("after %s, the task has the new default:\n%s", after, d.file)
				}
			}
			expectOld("its launch")

			f.installAll(programs.Dir(t))
			if out := f.dewar(0, "upgrade", "--all"); !strings.Contains(out, "upgraded from") {
				t.Fatalf("dewar upgrade printed %q", out)
			}
			expectOld("the upgrade")
			f.dewar(0, "restart", "t")
			expectOld("a restart")
			f.cutPower()
			f.dewar(0, "resume", "--all")
			expectOld("a reboot")
			f.deploy(1, "name: app\nprocesses: [{name: broken, cmdline: 'false'}]")
			expectOld("an undo")

			if d.isNew == nil {
				f.deploy(100, d.file)
				expectOld("a rejected deployment")
				return
			}
			f.deploy(0, d.file)
			if !d.isNew() {
				t.Errorf("after a deployment, the task has the old default:\n%s", d.file)
			}
		})
	}
}

// installAll installs the programs in dir as the package does, and uses its dewar from then on.
func (f *fixture) installAll(dir string) {
	f.Helper()
	f.cli = filepath.Join(dir, "dewar")
	for _, name := range []string{"dewar-shim", "dewar-executor", "dewar-container", "dewar-image"} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil { // only tasks with an image require the last two
			f.install(filepath.Join(dir, name), name)
		}
	}
}

// cutPower kills the task's shim and everything below it, none of which can react.
func (f *fixture) cutPower() {
	f.Helper()
	shim, err := proc.ReadStat(f.status().Shim)
	if err != nil {
		f.Fatal(err)
	}
	all, err := proc.Descendants([]int{shim.Pid}, 0)
	if err != nil {
		f.Fatal(err)
	}
	all = append([]proc.Stat{shim}, all...)
	for _, signal := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGKILL} {
		for _, p := range all {
			_ = syscall.Kill(p.Pid, signal) // it may have exited
		}
	}
	for _, p := range all {
		wait.Until(f, "a killed process to exit", func() bool { return !proc.Alive(p.Pid, p.Start) })
	}
}

// deploy replaces the task atomically, and checks the exit status.
func (f *fixture) deploy(status int, file string) {
	f.Helper()
	path := filepath.Join(f.TempDir(), "task.yaml")
	if err := os.WriteFile(path, []byte(file), 0o644); err != nil {
		f.Fatal(err)
	}
	f.dewar(status, "run", "--isolation", "none", "--detach", "--replace", "--atomic", "--watch", "1s", "--task-id", "t", path)
}

func redirectDefault(f *fixture) changedDefault {
	var probes, followed atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/target" {
			followed.Add(1)
			return
		}
		probes.Add(1)
		http.Redirect(w, r, "/target", http.StatusFound)
	}))
	f.Cleanup(server.Close)
	const format = "name: app\nprocesses: [{name: web, cmdline: exec sleep 600, check: {interval: 100ms, timeout: 1m, http: {port: %d, path: /}}}]"
	return changedDefault{
		file: fmt.Sprintf(format, server.Listener.Addr().(*net.TCPAddr).Port),
		isNew: func() bool {
			enough := probes.Load() + 2
			wait.Until(f, "two probes", func() bool { return probes.Load() >= enough })
			return followed.Load() > 0
		},
	}
}

func finalDefault(f *fixture) changedDefault {
	return changedDefault{
		file: `name: app
processes:
  - {name: work, cmdline: "until rm done 2>/dev/null; do sleep 0.1; done"}
  - {name: upload, final: true, cmdline: "false"}`,
		isNew: func() bool {
			if err := os.WriteFile(f.dir().Sandbox()+"/done", nil, 0o644); err != nil {
				f.Fatal(err)
			}
			s := f.waitForStatus("the task to finish", func(s taskview.Status) bool { return s.State == machine.Success || s.State == machine.Failed })
			f.dewar(0, "start", "t")
			return s.State == machine.Failed
		},
	}
}

// rejectedFile has a relative cwd beside an artifact, storage without a name, and two storage names with
// one variable.
func rejectedFile(f *fixture) changedDefault {
	return changedDefault{file: fmt.Sprintf(`artifacts: [{source: %q}]
cwd: .
storage: [{name: old-data, size: 1MB}, {name: old_data, size: 1MB}]
processes: [{name: app, cmdline: exec sleep 600}]`, f.TempDir())}
}

// imageStopDefault returns a task whose image runs a script. That starts a worker, which finishes its job
// only if it gets SIGUSR1.
func imageStopDefault(f *fixture, fields, script string) changedDefault {
	r := registry.Start(f)
	const worker = `worker() { sh -c 'trap "echo finished; exit" USR1; echo started; while :; do sleep 0.1; done'; }; `
	r.Push("app", registry.Config{Cmd: []string{"sh", "-c", worker + script}})
	return changedDefault{
		file: fmt.Sprintf("name: app\nprocesses: [{name: web, image: %s/app, %s}]", r.Host, fields),
		isNew: func() bool {
			wait.Until(f, "the worker to start", func() bool { return f.dewar(0, "tail", "t", "web") == "started\n" })
			f.dewar(0, "stop", "t")
			finished := strings.Contains(f.dewar(0, "tail", "t", "web"), "finished")
			f.dewar(0, "start", "t")
			return finished
		},
	}
}

func stopToDefault(f *fixture) changedDefault {
	return imageStopDefault(f, "", `trap 'trap "" USR1; sleep 0.2; kill -USR1 0; sleep 0.5; exit' TERM; worker & wait`)
}

func leftoverDefault(f *fixture) changedDefault {
	return imageStopDefault(f, "stop_to: main, stop_signal: USR1", "worker; echo not reached")
}

// rejectedImage has storage beside the VOLUME of its image.
func rejectedImage(f *fixture) changedDefault {
	r := registry.Start(f)
	r.Push("db", registry.Config{Cmd: []string{"sleep", "600"}, Volumes: map[string]struct{}{"/data": {}}})
	return changedDefault{file: fmt.Sprintf("name: app\nstorage: [{name: data, size: 1MB}]\nprocesses: [{name: db, image: %s/db}]", r.Host)}
}
