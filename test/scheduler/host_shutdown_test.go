package scheduler

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// ownGuestEnv is set in the guest that TestSystemdHost powers off.
const ownGuestEnv = "DEWAR_TEST_OWN_GUEST"

// TestSystemdHost runs the package's units next to a cluster. It has a guest to itself, because it
// starts a shutdown.
func TestSystemdHost(t *testing.T) {
	needs.Lane(t, "install")
	if _, err := os.Stat("/run/dewar-vm"); err != nil || os.Getenv(ownGuestEnv) == "" {
		needs.Program(t, "qemu-system-x86_64")
		self, err := os.Executable()
		if err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command(programs.Path(t, "test/vm"), "-systemd", "-timeout", "20m", "--", self, "-test.v", "-test.run=^TestSystemdHost$")
		cmd.Env = append(os.Environ(), ownGuestEnv+"=1", "DEWAR_BIN="+programs.Dir(t))
		out, err := cmd.CombinedOutput()
		t.Logf("%s", out)
		if err != nil || !strings.Contains(string(out), "--- PASS: TestSystemdHost") {
			t.Fatalf("the test has failed in its guest: %v", err)
		}
		return
	}
	h := &systemdHost{fixture: newFixture(t, 1, false), dir: t.TempDir()}
	h.installUnits()
	h.checkOrphanTimer()
	h.checkShutdown()
}

// systemdHost is an agent whose executors get scopes.
type systemdHost struct {
	*fixture
	dir string // for the files that tasks and units create
}

// waitFor allows for a slow guest.
func (h *systemdHost) waitFor(what string, cond func() bool) {
	h.Helper()
	for start := time.Now(); !cond(); time.Sleep(250 * time.Millisecond) { // faster polling would starve the guest
		if time.Since(start) > 4*time.Minute {
			h.logHistory()
			h.Fatalf("timed out waiting for %s", what)
		}
	}
}

func (h *systemdHost) run(name string, args ...string) string {
	h.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		h.Fatalf("%s %s: %v: %s", name, strings.Join(args, " "), err, out)
	}
	return string(out)
}

func (h *systemdHost) read(name string) string {
	data, _ := os.ReadFile(filepath.Join(h.dir, name)) // empty until it is written
	return strings.Join(strings.Fields(string(data)), " ")
}

func (h *systemdHost) write(path, content string) {
	h.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		h.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		h.Fatal(err)
	}
}

// installUnits installs the package's units, with a faster timer. minimesos runs in this process,
// so mesos-agent.service only says when to stop the agent. hold.service never stops, which keeps the
// test running.
func (h *systemdHost) installUnits() {
	const units = "/run/systemd/system/"
	localize := strings.NewReplacer("/usr/bin/dewar", programs.Path(h, "dewar"), "=1min", "=3s", "AccuracySec=5s", "AccuracySec=1s")
	for _, name := range []string{"dewar-tasks.service", "dewar-.scope.d/dewar.conf", "dewar-orphans.service", "dewar-orphans.timer"} {
		text, err := os.ReadFile("../../packaging/files/agent/usr/lib/systemd/system/" + name)
		if err != nil {
			h.Fatal(err)
		}
		h.write(units+name, localize.Replace(string(text)))
	}
	const idle = "[Service]\nType=oneshot\nRemainAfterExit=yes\nTimeoutStopSec=infinity\n"
	h.write(units+"mesos-agent.service", idle+"ExecStop=/bin/sh -c 'echo stopped >"+h.dir+"/agent'\n")
	h.write(units+"hold.service", "[Unit]\nAfter=vm.service\n"+idle+"ExecStop=/bin/sleep infinity\n")
	h.run("systemctl", "daemon-reload")
	h.run("systemctl", "start", "hold.service", "mesos-agent.service", "dewar-tasks.service", "dewar-orphans.timer")
}

// orphanAll kills the shims and supervisors of tasks that write "up" to a file, once they have.
func (h *systemdHost) orphanAll(where taskdir.Locations, file string) {
	h.Helper()
	h.waitFor(file+" to start", func() bool { return h.read(file) == "up" })
	views, err := where.List()
	if err != nil || len(views) != 1 || views[0].Shim == 0 || views[0].Supervisor == 0 {
		h.Fatalf("got the tasks %+v, %v", views, err)
	}
	wait.KillTogether(h, views[0].Shim, views[0].Supervisor)
}

// checkOrphanTimer checks that an orphan is stopped although no other task starts, and that a task of
// dewar run is not.
func (h *systemdHost) checkOrphanTimer() {
	script := func(file string) string {
		return fmt.Sprintf(`cd %s; (trap 'echo down >>%[2]s; exit' TERM; echo up >%[2]s; sleep 1000 & wait) >/dev/null 2>&1 & wait`, h.dir, file)
	}
	dewar, root := programs.Path(h, "dewar"), filepath.Join(h.dir, "root")
	h.write(h.dir+"/own.json", fmt.Sprintf(`{"processes": [{"name": "p", "cmdline": %q}]}`, script("own")))
	h.run(dewar, "run", "--root", root, "--detach", "--task-id", "own", h.dir+"/own.json")
	h.orphanAll(taskdir.Locations{Root: root}, "own")

	h.createBatch("orphan", 1, "[ -e "+h.dir+"/orphan ] && exit; "+script("orphan"))
	h.waitFor("the task to start", func() bool { return h.read("orphan") == "up" })
	h.node.stop() // no replacement starts
	h.orphanAll(taskdir.Locations{Mesos: h.WorkDir(0)}, "orphan")
	h.waitFor("the timer to stop the orphan", func() bool { return h.read("orphan") == "up down" })
	h.waitFor("the log to name the orphan", func() bool {
		return strings.Contains(h.run("journalctl", "--no-pager", "-u", "dewar-orphans"), "was orphaned; stopped bash")
	})
	h.Logf("%s", h.run("journalctl", "--no-pager", "-u", "dewar-orphans"))
	if got := h.read("own"); got != "up" {
		h.Errorf("the task of dewar run wrote %q", got)
	}
	h.run(dewar, "kill", "--root", root, "--now", "own")
	h.run("systemctl", "stop", "dewar-orphans.timer")
	h.node.start()
	h.waitFor("the replacement", func() bool { return len(h.tasks("/v1/jobs/root/test/orphan", "FINISHED")) == 1 })
}

func (h *systemdHost) checkShutdown() {
	script := fmt.Sprintf(`cd %s; : {{ports.http}}; trap 'echo stopping >>web; until [ -e release ]; do sleep 0.2; done; echo down >>web; exit' TERM; echo up >>web; sleep 1000 & wait`, h.dir)
	h.mustDo(http.MethodPost, "/v1/jobs", fmt.Appendf(nil, `{"jobs": [{"role": "root", "environment": "test", "name": "web", "service": true, "task": {"finalization_wait": "11m",
		"processes": [{"name": "p", "cmdline": %q, "stop_timeout": "10m"}], "resources": {"cpu": 0.1, "ram": "64MB", "disk": "64MB"}}}]}`, script), nil)
	endpoints := func() []v1.Endpoint {
		listed, err := h.ListEndpoints(h.Context(), "root/test/web", "")
		if err != nil {
			h.Fatal(err)
		}
		return listed
	}
	h.waitFor("web to be listed", func() bool { return len(endpoints()) == 1 && h.read("web") == "up" })
	web := endpoints()[0].Task

	start := time.Now()
	h.run("systemctl", "start", "--no-block", "--job-mode=replace-irreversibly", "poweroff.target") // as logind does
	h.waitFor("web to be unlisted", func() bool { return len(endpoints()) == 0 })
	h.Logf("web left the endpoints %s after the start of the shutdown", time.Since(start).Round(time.Millisecond))
	h.waitFor("the stop signal", func() bool { return h.read("web") == "up stopping" })

	h.node.stop() // it forgets the shutdown
	h.node.start()
	h.create("late", 1, "echo up >"+h.dir+"/late; exec sleep 1000")
	h.waitFor("the executor to reject a task", func() bool {
		return slices.Contains(h.taskStatuses("late"), "LOST") || h.read("late") != ""
	})
	if h.read("late") != "" {
		h.Fatalf("a task has started during the shutdown:\n%s", h.run("sh", "-c", "cat "+h.WorkDir(0)+"/slaves/*/frameworks/*/executors/*-late-*/runs/latest/brain.log "+h.WorkDir(0)+"/slaves/*/frameworks/*/executors/*-late-*/runs/latest/groups; systemctl is-system-running; true"))
	}

	if h.read("agent") != "" {
		h.Fatal("the agent was stopped before its tasks")
	}
	h.write(h.dir+"/release", "")
	h.waitFor("systemd to stop the agent", func() bool { return h.read("agent") != "" })
	if err := h.StopAgent(0); err != nil {
		h.Fatal(err)
	}
	h.waitFor("the end of "+web, func() bool { return slices.Equal(h.taskStatuses("web"), []string{"KILLED", "PENDING"}) })
	if got := h.taskStatuses("late"); !slices.Equal(got, []string{"LOST", "PENDING"}) {
		h.Errorf("the tasks of the new job are %q, want one that was rejected and one that waits", got)
	}
	if web, late := h.read("web"), h.read("late"); web != "up stopping down" || late != "" {
		h.Errorf("web wrote %q, and the new job %q", web, late)
	}
	h.logHistory()
}

// taskStatuses returns the sorted statuses of all tasks of a job.
func (h *systemdHost) taskStatuses(name string) (statuses []string) {
	var all v1.Tasks
	h.mustDo(http.MethodGet, "/v1/tasks", nil, &all)
	for _, t := range all.Tasks {
		if strings.HasPrefix(t.ID, "root-test-"+name+"-") {
			statuses = append(statuses, t.Status)
		}
	}
	slices.Sort(statuses)
	return statuses
}
