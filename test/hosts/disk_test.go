package hosts

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
	"github.com/dewarhq/dewar/view/taskview"
)

// newDiskHost returns a host whose task root is a small file system of its own.
func newDiskHost(t *testing.T, mountArgs func(*host) []string) *host {
	t.Helper()
	h := newHost(t)
	h.privateMounts()
	h.must(os.MkdirAll(h.root, 0o755))
	if out, err := exec.Command(needs.Program(t, "mount"), append(mountArgs(h), h.root)...).CombinedOutput(); err != nil {
		t.Skipf("%sa small file system: %v: %s", needs.ReasonKernel, err, out)
	}
	t.Cleanup(func() { h.must(unix.Unmount(h.root, unix.MNT_DETACH)) })
	return h
}

func smallTmpfs(*host) []string { return []string{"-t", "tmpfs", "-o", "size=4m,mode=755", "small"} }

// service returns a task file whose server writes its PID to a file outside the task root, which is
// named after its version. more continues the definition of the server.
func (h *host) service(version, more string) string {
	return fmt.Sprintf("name: svc\nprocesses:\n  - name: main\n    restart: always\n    cmdline: echo $$ >%s/%s; exec sleep 1000\n%s", h.dir, version, more)
}

// server returns the PID of a version's server, or 0 if it is not running.
func (h *host) server(version string) int {
	content, _ := os.ReadFile(filepath.Join(h.dir, version))
	pid, _ := strconv.Atoi(strings.TrimSpace(string(content)))
	if stat, err := proc.ReadStat(pid); err != nil || stat.Dead() {
		return 0
	}
	return pid
}

// waitForServer waits until a version's server runs and the supervisor responds, and returns the
// server's PID. A supervisor starts its first processes before it creates its control socket.
func (h *host) waitForServer(version string) int {
	h.t.Helper()
	wait.Until(h.t, "version "+version+" to run", func() bool { return h.server(version) != 0 })
	dir := task.Dir(filepath.Join(h.root, "svc"))
	wait.Until(h.t, "the supervisor to respond", func() bool {
		return control.Do(h.t.Context(), dir, control.PathStatus, nil, nil) == nil
	})
	return h.server(version)
}

func (h *host) status() (s taskview.Status) {
	h.t.Helper()
	h.must(json.Unmarshal([]byte(h.dewar(0, "status", "--json", "svc")), &s))
	return s
}

func TestFullDiskRejectsRestart(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	h := newDiskHost(t, smallTmpfs)
	h.start(h.service("old", ""))
	pid := h.waitForServer("old")
	fill := h.fillDisk()
	replace := []string{"run", h.write("new.yaml", h.service("new", "")), "--isolation", "none", "--replace"}
	for _, args := range [][]string{
		{"restart", "svc"},
		append(replace, "--detach"),
		append(replace, "--detach", "--atomic"),
		append(replace, "--detach", "--task-id", "svc"),
		replace,
	} {
		h.wantText(h.dewar(cmdio.ExitSystem, args...), "is full", "task svc was not stopped")
		if h.server("old") != pid {
			t.Fatalf("dewar %s stopped the server", args)
		}
	}
	h.must(os.Remove(fill))
	h.dewar(0, "restart", "svc")
	if h.waitForServer("old") == pid {
		t.Error("the server was not restarted")
	}
}

// A server holds a deleted file while the disk is full. It is restarted only if that frees enough space.
func TestRestartFreesFullDisk(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	for name, c := range map[string]struct {
		file     string // relative to the sandbox
		size     string
		noInodes bool
		shared   bool // another process has it open too
		restarts bool
	}{
		"in the sandbox":   {file: "spool", size: "32M", restarts: true},
		"outside the task": {file: "../../.spool", size: "32M", restarts: true},
		"too small":        {file: "spool", size: "31M"},
		"on another disk":  {file: "../../../spool", size: "32M"},
		"shared":           {file: "spool", size: "32M", shared: true},
		"without inodes":   {file: "spool", size: "32M", noInodes: true},
	} {
		t.Run(name, func(t *testing.T) {
			h := newDiskHost(t, func(*host) []string { return []string{"-t", "tmpfs", "-o", "size=36m,nr_inodes=200,mode=755", "small"} })
			leak := fmt.Sprintf("if mkdir once; then exec 3>%[1]s; rm %[1]s; head -c %s /dev/zero >&3; fi; ", c.file, c.size)
			h.start(strings.Replace(h.service("old", ""), "cmdline: ", "cmdline: "+leak, 1))
			pid := h.waitForServer("old")
			h.fillDisk()
			if c.shared {
				spool, err := os.Open(fmt.Sprintf("/proc/%v/fd/3", pid))
				h.must(err)
				defer spool.Close()
			}
			if c.noInodes {
				h.useAllInodes()
			}
			h.dewar(cmdio.ExitSystem, "run", h.write("new.yaml", h.service("new", "")), "--isolation", "none", "--replace", "--detach")
			if c.restarts {
				h.dewar(0, "restart", "svc")
			} else {
				h.wantText(h.dewar(cmdio.ExitSystem, "restart", "svc"), "is full", "dewar stop svc")
			}
			if restarted := h.waitForServer("old") != pid; restarted != c.restarts {
				t.Errorf("restarted = %t, want %t", restarted, c.restarts)
			}
		})
	}
}

// fillDisk fills a task root of up to 36 MB with a file, and returns its path.
func (h *host) fillDisk() string {
	h.t.Helper()
	path := filepath.Join(h.root, ".fill")
	load.FillDisk(h.t, path)
	return path
}

func (h *host) useAllInodes() {
	h.t.Helper()
	load.FillInodes(h.t, h.root)
}

// The disk fills up only after the stop has begun.
func TestStoppedTaskWaitsForSpace(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	undo := []string{"run", "new.yaml", "--isolation", "none", "--replace", "--detach", "--atomic", "--timeout", "1s"}
	for name, c := range map[string]struct {
		args   []string
		stop   bool // during the wait
		status int
	}{
		"restart":             {args: []string{"restart", "svc"}},
		"restart, then stop":  {args: []string{"restart", "svc"}, stop: true, status: cmdio.ExitConflict},
		"undo":                {args: undo, status: cmdio.ExitFailed},
		"undo with reused ID": {args: append(undo, "--task-id", "svc"), status: cmdio.ExitFailed},
	} {
		t.Run(name, func(t *testing.T) {
			h := newDiskHost(t, smallTmpfs)
			fill := filepath.Join(h.root, ".fill")
			filler := fmt.Sprintf("  - {name: fill, final: true, cmdline: 'mkdir %s/filled && head -c 36M /dev/zero >%s || true'}\n", h.dir, fill)
			h.start(h.service("old", filler))
			h.waitForServer("old")
			h.write("new.yaml", h.service("new", "    check: {role: readiness, shell: 'false'}\n"))

			log, err := os.Create(filepath.Join(h.dir, "log"))
			h.must(err)
			defer log.Close()
			cmd := h.command(c.args...)
			cmd.Dir = h.dir
			cmd.Stderr = log
			h.must(cmd.Start())
			output := func() string {
				content, _ := os.ReadFile(log.Name())
				return string(content)
			}
			if !wait.Poll(wait.DefaultTimeout, func() bool { return strings.Contains(output(), "starts when there is space") }) {
				t.Errorf("the command does not wait for space:\n%s", output())
			}
			if c.stop {
				h.try("stop", "svc") // it cancels the start, even if it has no space to record that
			}
			h.must(os.Remove(fill))
			if err := cmd.Wait(); cmd.ProcessState.ExitCode() != c.status {
				t.Fatalf("%v, want exit status %d:\n%s", err, c.status, output())
			}
			if !c.stop {
				h.waitForServer("old")
			} else if !h.status().State.IsTerminal() {
				t.Error("the task was started after the stop")
			}
		})
	}
}

// The server dies after an I/O error has made the disk read-only. A supervisor with a check notices
// the disk by itself; one without never writes to it.
func TestReadOnlyDisk(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	mkfs := needs.Program(t, "mkfs.ext4")
	const sidecar = "  - {name: sidecar, cmdline: 'echo $$ >%s/sidecar; exec sleep 1000'}\n"
	for name, check := range map[string]string{"with a check": "    check: {interval: 1s, timeout: 1s, shell: 'true'}\n", "without checks": ""} {
		t.Run(name, func(t *testing.T) {
			h := newDiskHost(t, func(h *host) []string {
				image := h.write("image", "")
				h.must(os.Truncate(image, 16<<20))
				h.must(exec.Command(mkfs, "-q", image).Run())
				return []string{"-o", "loop,errors=remount-ro", image}
			})
			h.start(h.service("old", check+fmt.Sprintf(sidecar, h.dir)), "--wait")
			pid := h.waitForServer("old")
			leftovers := []int{pid, h.waitForServer("sidecar"), h.status().Shim}
			for _, pid := range leftovers {
				p, _ := os.FindProcess(pid) // it cannot fail on Unix
				defer p.Kill()
			}
			h.must(unix.Mount("", h.root, "", unix.MS_REMOUNT, "abort"))
			if _, err := os.ReadFile(filepath.Join(h.root, "svc/task.json")); err != nil {
				t.Skipf("%san ext4 that stays readable after an error: %v", needs.ReasonKernel, err)
			}
			h.must(unix.Kill(pid, unix.SIGKILL))
			wait.Until(t, "the task to stop being ready", func() bool { return !h.status().Summary.Ready })

			goodHealth := regexp.MustCompile(`\bhealthy([^"]|"[^:])|ready +yes|"ready":true`) // the key "healthy" is a time in the past
			for _, args := range [][]string{{"status"}, {"status", "svc"}, {"status", "--json", "svc"}, {"why"}, {"why", "svc"}} {
				if _, out := h.try(args...); goodHealth.MatchString(out) || !strings.Contains(out, "the disk is read-only") {
					t.Errorf("dewar %s:\n%s", args, out)
				}
			}
			metrics := h.dewar(0, "metrics", "svc")
			h.wantText(metrics, `dewar_task_ready{task="svc"} 0`, `trouble="brainless"} 1`)
			if regexp.MustCompile(`(?m)^dewar_(process_up|check_healthy|task_listed)\{.* 1$`).MatchString(metrics) {
				t.Errorf("metrics:\n%s", metrics)
			}
			h.dewar(cmdio.ExitSystem, "wait", "--ready", "--timeout", "200ms", "svc")

			h.wantText(h.dewar(cmdio.ExitSystem, "stop", "svc"), "the stop cannot be recorded")
			wait.Until(t, "the sidecar and the shim to exit", func() bool { return h.server("sidecar") == 0 && h.status().Shim == 0 })
		})
	}
}

// A hardened observer has a read-only mount of a working disk. A task stays ready for it between two
// supervisors.
func TestReadOnlyMountIsNoFailure(t *testing.T) {
	needs.Root(t)
	needs.Time(t)
	h := newDiskHost(t, smallTmpfs)
	h.start(h.service("old", "    check: {shell: 'true'}\n"), "--wait")
	before := h.status()
	h.must(unix.Kill(before.Shim, unix.SIGSTOP)) // it cannot start the next supervisor
	defer unix.Kill(before.Shim, unix.SIGCONT)
	h.must(unix.Kill(before.Supervisor, unix.SIGKILL))
	wait.Until(t, "the supervisor to exit", func() bool { return h.status().Supervisor == 0 })
	h.mount(h.root, h.root, "", unix.MS_BIND)
	h.must(unix.Mount("", h.root, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, ""))
	if s := h.status(); !s.Summary.Ready || s.Health != "healthy" || len(s.Trouble) > 0 {
		t.Errorf("ready: %t, health: %s, trouble: %q", s.Summary.Ready, s.Health, s.Trouble)
	}
}
