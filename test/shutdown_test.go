package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/supervisor/journal"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// orderedTask is a database and an application. If both were stopped at the same time, the
// application would record its exit after the database.
const orderedTask = `{"processes": [
	{"name": "db", "cmdline": "trap 'echo db >>stops; exit' TERM; touch up; while :; do sleep 0.1; done"},
	{"name": "app", "after": [{"process": "db", "when": "started"}],
	 "cmdline": "trap 'sleep 1; echo app >>stops; exit' TERM; echo app >>starts; while :; do sleep 0.1; done"}]}`

// waitForOrderedTask waits until both processes of an orderedTask handle SIGTERM.
func (f *fixture) waitForOrderedTask(id string) {
	f.t.Helper()
	wait.Until(f.t, id+" to start", func() bool {
		return exists(f.sandbox(id, "up")) && exists(f.sandbox(id, "starts")) && f.read(id, "starts") != ""
	})
}

// manager is the systemd of the user who runs the test, with the package's units for
// tasks.
type manager struct {
	t    *testing.T
	user []string // "--user", or empty
	dir  string   // of units
}

func (m manager) systemctl(args ...string) {
	m.t.Helper()
	if out, err := exec.Command("systemctl", append(m.user, args...)...).CombinedOutput(); err != nil {
		m.t.Errorf("systemctl %s: %v: %s", strings.Join(args, " "), err, out)
	}
}

// property returns a property of a unit, or "" after an error.
func (m manager) property(unit, name string) string {
	out, _ := exec.Command("systemctl", append(m.user, "show", "--value", "--property", name, unit)...).Output()
	return strings.TrimSpace(string(out))
}

// install installs the units with other paths, and without the setting that keeps
// users from stopping them.
func (m manager) install(kind, root string) {
	m.t.Helper()
	from := "../packaging/files/agent/usr/lib/systemd/" + kind
	localize := strings.NewReplacer("/usr/bin/dewar", programs.Path(m.t, "dewar"), "RefuseManualStop=yes\n", "",
		"[Service]\n", "[Service]\nEnvironment=DEWAR_ROOT="+root+" PATH="+os.Getenv("PATH")+"\n")
	names := []string{"dewar-tasks.service", "dewar-resume.service", "dewar-.scope.d/dewar.conf"}
	if kind == "system" { // only the system's instance knows logins
		names = append(names, "session-.scope.d/dewar.conf")
	}
	for _, name := range names {
		path := filepath.Join(m.dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			m.t.Fatal(err)
		}
		write(m.t, path, localize.Replace(read(m.t, filepath.Join(from, name))))
	}
	m.t.Cleanup(func() {
		m.systemctl("stop", "dewar-tasks.service")
		for _, name := range names {
			if err := os.Remove(filepath.Join(m.dir, name)); err != nil {
				m.t.Error(err)
			}
		}
		m.systemctl("daemon-reload")
	})
	m.systemctl("daemon-reload")
	m.systemctl("start", "dewar-tasks.service")
}

// TestSystemdShutdownOfLogin checks that a task without its own scope also stops in the right
// order. Its processes belong to the login session that started it.
func TestSystemdShutdownOfLogin(t *testing.T) {
	needs.Systemd(t)
	needs.Root(t)
	f := newFixture(t)
	m := manager{t: t, dir: "/run/systemd/system"}
	m.install("system", f.root)
	file := filepath.Join(t.TempDir(), "pair.json")
	write(t, file, orderedTask)
	login := exec.Command("systemd-run", "--scope", "--quiet", "--unit=session-d77.scope", programs.Path(t, "dewar"),
		"run", "--root", f.root, "--detach", "--isolation=none", "--task-id", "plain", file)
	login.Env = f.env
	if out, err := login.CombinedOutput(); err != nil {
		t.Fatalf("run a task in a login: %v: %s", err, out)
	}
	f.waitForOrderedTask("plain")
	m.systemctl("stop", "dewar-tasks.service", "session-d77.scope")
	checkEqual(t, "stop order", "app\ndb\n", f.read("plain", "stops"))
	checkContains(t, "the end", f.dewar(3, "wait", "plain")+f.dewar(0, "why", "plain"), "KILLED", "shutting down")
}

// TestSystemdShutdown lets systemd stop all tasks' units at once, as at shutdown. Each task
// stops in order, even one whose scope existed before the package's units. Then exactly these
// tasks are restarted.
func TestSystemdShutdown(t *testing.T) {
	needs.FullCheck(t)
	needs.Systemd(t)
	f := newFixture(t)
	m := manager{t: t, dir: "/run/systemd/system"}
	kind := "system"
	if os.Geteuid() != 0 {
		m, kind = manager{t, []string{"--user"}, filepath.Join(os.Getenv("XDG_RUNTIME_DIR"), "systemd/user")}, "user"
	}
	file := filepath.Join(t.TempDir(), "pair.json")
	write(t, file, orderedTask)
	start := func(id string) {
		f.dewar(0, "run", "--detach", "--isolation=cgroup", "--task-id", id, file)
		f.waitForOrderedTask(id)
	}
	start("older")
	m.install(kind, f.root)
	start("newer")
	start("unwanted")
	f.dewar(0, "kill", "--now", "unwanted")
	write(t, file, `{"processes": [{"name": "p", "cmdline": "true"}]}`)
	f.dewar(0, "run", "--task-id", "done", file)

	m.systemctl("stop", "dewar-tasks.service", "dewar-*.scope")
	for _, id := range []string{"older", "newer"} {
		checkEqual(t, "stop order of "+id, "app\ndb\n", f.read(id, "stops"))
		checkContains(t, "the end of "+id, f.dewar(3, "wait", id)+f.dewar(0, "why", id), "KILLED", "shutting down")
	}

	m.systemctl("start", "dewar-tasks.service", "dewar-resume.service")
	for _, id := range []string{"older", "newer"} {
		wait.Until(t, id+" to restart", func() bool { return f.read(id, "starts") == "app\napp\n" })
		checkContains(t, "the state of "+id, f.dewar(0, "why", id), "ACTIVE", "restarted after being stopped by")
		if cgroup := filepath.Dir(cgroupOf(t, task.Dir(filepath.Join(f.root, id)))); !strings.HasSuffix(cgroup, ".scope") {
			t.Errorf("%s is in %s, want a scope", id, cgroup)
		}
	}
	checkContains(t, "task killed by a user", f.dewar(0, "why", "unwanted"), "KILLED")
	checkContains(t, "finished task", f.dewar(0, "why", "done"), "SUCCESS")

	// A host that crashes records nothing.
	dir := task.Dir(filepath.Join(f.root, "newer"))
	scope := filepath.Dir(cgroupOf(t, dir))
	write(t, filepath.Join(scope, "cgroup.kill"), "1")
	wait.Until(t, "the scope of newer to be removed", func() bool { return !exists(scope) })
	changeBootID(t, dir)
	m.systemctl("start", "dewar-resume.service")
	wait.Until(t, "newer to restart after a crash", func() bool { return f.read("newer", "starts") == "app\napp\napp\n" })
	checkContains(t, "journal after the crash", f.dewar(0, "read", "newer"), "LOST")
	f.dewar(0, "kill", "--now", "older", "newer")
}

// changeBootID rewrites a task's journal as if it had been written before the last boot.
func changeBootID(t *testing.T, dir task.Dir) {
	t.Helper()
	var payloads [][]byte
	j, err := journal.Open(dir.Journal(), journal.Options{}, func(payload []byte) error {
		e, err := machine.Decode(payload)
		if r, ok := e.Record.(machine.Attached); ok {
			r.BootID = "another"
			e.Record = r
		}
		payloads = append(payloads, machine.Encode(e.Seq, e.At, e.Record))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := j.Compact(payloads...); err != nil {
		t.Fatal(err)
	}
	if err := j.Close(); err != nil {
		t.Fatal(err)
	}
}
