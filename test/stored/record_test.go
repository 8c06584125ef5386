package stored

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/registry"
	"github.com/dewarhq/dewar/test/support/transcript"
	"github.com/dewarhq/dewar/test/support/wait"
)

// version is N for release 0.N.
type version int

// The first versions that store something.
const (
	withShutdown  version = 2
	withStorage   version = 3
	withUndoFiles version = 8
)

// lastWithFormerNames is the last version whose settings file may have most-snooze.
const lastWithFormerNames version = 15

func (v version) String() string { return fmt.Sprint("0.", int(v)) }

func (v version) archive() string { return filepath.Join("testdata", v.String()+".tar.gz") }

// forEachVersion runs a subtest for each release.
func forEachVersion(t *testing.T, test func(*testing.T, version)) {
	for i := range programs.Releases {
		v := version(i + 1)
		t.Run(v.String(), func(t *testing.T) { test(t, v) })
	}
}

// tarFlags keep the owners and the attributes, which volumes and the layers of images depend on.
var tarFlags = []string{"--gzip", "--numeric-owner", "--xattrs", "--xattrs-include=*"}

// TestRecord checks that every release has an archive. With -rewrite, it records those that are missing.
func TestRecord(t *testing.T) {
	forEachVersion(t, func(t *testing.T, v version) {
		_, err := os.Stat(v.archive())
		if err != nil && !*transcript.Rewrite {
			t.Fatalf("%v; run this test with -rewrite", err)
		}
		if err != nil {
			record(t, v)
		}
	})
}

func record(t *testing.T, v version) {
	h := boot(t, programs.Version(int(v)).AllPrograms(t))
	h.write(settings, v.settingsFile())
	h.recordFinished()
	if v >= withShutdown {
		h.recordSuspended(v)
	}

	// The remaining tasks run until the power cut, which their cgroups would outlive.
	h.output(h.program("umount", "--lazy", "/sys/fs/cgroup"))
	h.recordMesos()
	h.runDetached("crashed", serverFile)
	h.waitForOutput("crashed", "server/0", "start 1")
	if v >= withUndoFiles {
		h.recordUndone()
		h.recordHalfReplaced()
	}
	h.cutPower()

	// The scheduler has samples of its own.
	args := append([]string{"--create", "--file", v.archive(), "--exclude=./cluster/scheduler*", "--directory", h.disk + "/lib/dewar"}, tarFlags...)
	h.output(exec.Command(needs.Program(t, "tar"), append(args, ".")...))
}

// settingsFile limits a snooze to an hour, with the oldest name that the version accepts.
func (v version) settingsFile() string {
	if v <= lastWithFormerNames {
		return "most-snooze: 1h\n"
	}
	return "max-snooze: 1h\n"
}

func (h *host) runDetached(id, file string, flags ...string) {
	h.t.Helper()
	h.dewar(append([]string{"run", "--detach", "--isolation", "none", "--task-id", id, h.write("/run/"+id+".yaml", "name: "+id+"\n"+file)}, flags...)...)
}

// countedLines fill several files of a rotated log.
const countedLines = 1000

func (h *host) recordFinished() {
	h.runDetached("finished", fmt.Sprintf(`
processes:
  - {name: count, cmdline: "seq %d; echo counted >&2", logger: {mode: rotate, rotate: {log_size: 1KB, backups: 9}}}
  - {name: flaky, cmdline: "echo no such table >&2; exit 3", after: [{process: count}], max_failures: 2, min_duration: 10ms}
  - {name: report, cmdline: "echo reported", final: true}
`, countedLines))
	_ = h.command("wait", "finished").Run() // the task fails
	h.waitForOutput("finished", "report/0", "reported")
}

// serverFile has a server that counts its starts in the sandbox.
const serverFile = `
processes:
  - name: server
    cmdline: echo >>starts; echo start $(wc -l <starts); exec sleep 600
    daemon: true
    checks: [{name: live, shell: "true", interval: 1m, initial_interval: 0}]
`

// Tasks that add a row to their volume at each start, and print the number of rows.
const (
	volumeFile = `
storage: [{name: data, size: 1MB}]
processes: [{name: server, daemon: true, cmdline: "echo >>data/table; echo rows $(wc -l <data/table); exec sleep 600"}]
`
	imageFile = `
image: %s
isolation: {volumes: [{source: ` + busyboxAt + `, target: /busybox}]}
processes:
  - name: server
    daemon: true
    argv:
      - /busybox
      - sh
      - -c
      - umask 077; echo >>/data/table; echo /app/* rows $(/busybox wc -l </data/table); exec /busybox sleep 600
`
)

// imageOutput shows that both layers are used, and that the upper one hides a file.
func imageOutput(rows int) string { return fmt.Sprint("/app/base /app/upper rows ", rows) }

// recordSuspended starts tasks, and stops them as a shutdown of the host does.
func (h *host) recordSuspended(v version) {
	h.runDetached("suspended", serverFile)
	h.waitForOutput("suspended", "server/0", "start 1")
	h.suspend("suspended")
	h.dewar("resume", "--all") // the journal then begins with a snapshot
	h.waitForOutput("suspended", "server/1", "start 2")

	// Without storage, the table is in the image's writable layer.
	file := fmt.Sprintf(imageFile, pushImage(h.t))
	if v >= withStorage {
		file += "storage: [{name: data, size: 1MB, path: /data}]\n"
		h.runDetached("volume", volumeFile)
		h.waitForOutput("volume", "server/0", "rows 1")
		h.suspend("volume")
	}
	h.runDetached("image", file, "--user", "app")
	h.waitForOutput("image", "server/0", imageOutput(1))
	h.suspend("image")
	h.suspend("suspended")
}

// suspend sends the request of "dewar kill --shutdown", which finds no tasks without systemd.
func (h *host) suspend(id string) {
	dir := task.Dir(h.path(filepath.Join(taskRoot, id)))
	request := control.Kill{Reason: "host is shutting down", Shutdown: true}
	h.must(control.Do(h.t.Context(), dir, control.PathKill, request, nil))
	wait.Until(h.t, "task "+id+" to be suspended", func() bool {
		s := h.status(id)
		return s.State.IsTerminal() && s.Shim == 0 && s.Supervisor == 0
	})
}

// pushImage returns the name of an image that has no programs, so that the archive stays small.
func pushImage(t *testing.T) string {
	packLayer := func(script string) string {
		cmd := exec.Command("sh", "-ec", "umask 022; mkdir -p root/app; cd root; "+script+"; tar --numeric-owner -cf ../layer.tar .")
		cmd.Dir = t.TempDir()
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("pack a layer: %v\n%s", err, out)
		}
		return filepath.Join(cmd.Dir, "layer.tar")
	}
	r := registry.Start(t)
	base := packLayer("touch app/base app/hidden; mkdir data; chown 12:34 data")
	upper := packLayer("touch app/upper app/.wh.hidden")
	r.PushLayers("app:1", registry.Config{User: "12:34"}, base, upper)
	return r.Host + "/app:1"
}

// recordMesos leaves an executor with a running task.
func (h *host) recordMesos() {
	file := h.write("/run/jobs.yaml", `
jobs:
  - name: web
    role: www
    environment: prod
    cluster: local
    service: true
    task:
      name: web
      resources: {cpu: 0.1, ram: 64MB, disk: 16MB}
      processes: [{name: server, cmdline: "echo serving; exec sleep 600"}]
`)
	address := ports.Address(h.t)
	h.startInBackground("local", "--agents", "1", "--dir", filepath.Dir(agentDir), "--listen", address, file)
	h.waitForFile(executorDirs+"/sandbox/.logs/server/0/stdout", "serving\n")
	wait.Until(h.t, "the task to be reported", func() bool {
		out, _ := h.command("job", "status", "--scheduler", "http://"+address, "www/prod/web").Output()
		return strings.Contains(string(out), "RUNNING")
	})
}

// executorDirs matches the directories of Mesos tasks, without the link "latest".
const executorDirs = agentDir + "/slaves/*/frameworks/*/executors/*/runs/*-*"

// startInBackground runs dewar until the power is cut.
func (h *host) startInBackground(args ...string) {
	cmd := h.command(args...)
	h.must(cmd.Start())
	h.t.Cleanup(func() {
		h.cutPower()
		_ = cmd.Wait() // it was killed
	})
}

// recordUndone leaves a task that an undo has restored, although its step has failed since.
func (h *host) recordUndone() {
	h.runDetached("undone", `
processes:
  - {name: migrate, cmdline: "mkdir migrated || test -e /run/after-undo", max_failures: 3, min_duration: 10ms}
  - {name: server, cmdline: "echo >>starts; echo start $(wc -l <starts); exec sleep 600", daemon: true, after: [migrate]}
`)
	h.waitForOutput("undone", "server/0", "start 1")
	broken := h.write("/run/broken.yaml", "name: undone\nprocesses: [{name: server, cmdline: exit 7}]")
	_ = h.command("run", "--detach", "--replace", "--atomic", broken).Run() // it fails
	h.waitForOutput("undone", "server/1", "start 2")
}

// recordHalfReplaced leaves a deployment whose new task is running, but not ready.
func (h *host) recordHalfReplaced() {
	h.runDetached("replaced", serverFile)
	h.waitForOutput("replaced", "server/0", "start 1")
	unready := h.write("/run/unready.yaml", `
name: replaced
processes:
  - name: server
    cmdline: echo unready; exec sleep 600
    daemon: true
    checks: [{name: live, shell: "false", initial_interval: 10m}]
`)
	h.startInBackground("run", "--detach", "--replace", "--atomic", unready)
	h.waitForOutput("replaced-*", "server/0", "unready")
}
