package test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/ports"
	"github.com/dewarhq/dewar/test/support/wait"
)

// shippedTask prints 100 lines of 16 bytes in each of four steps. Its log is rotated in the last.
const shippedTask = `
name: shipped
processes:
  - name: p
    logger: {mode: rotate, rotate: {log_size: 5KB, backups: 2}}
    cmdline: for step in 1 2 3 4; do until [ -e "go$step" ]; do sleep 0.1; done; seq -f "step $step line %g" 100 199; touch "done$step"; done
`

// TestLogShipping runs the recipe of examples/rsyslog for a task of the host and one in a
// Mesos agent's directory, through a late collector, a restart of the shipper and a rotation.
func TestLogShipping(t *testing.T) {
	needs.Programs(t)
	needs.AnyUser(t)
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir, port := t.TempDir(), strconv.Itoa(ports.Port(t))
	_, recipe, _ := strings.Cut(text(t, "../examples/rsyslog/README.md"), "```text\nmodule")
	recipe, _, _ = strings.Cut("module"+recipe, "```")
	recipe = strings.NewReplacer("/var/lib", dir, "logs.example.com", "127.0.0.1", "2514", port).Replace(recipe)
	shipperDir, received := t.TempDir(), filepath.Join(dir, "received")
	stopShipper := startRsyslog(t, shipperDir, recipe)

	file := filepath.Join(dir, "task.yaml")
	must(os.WriteFile(file, []byte(shippedTask), 0o644))
	const id = "run-1"
	roots := map[string]string{id: dir + "/dewar/tasks", "www-prod-web-0-x": dir + "/mesos/slaves/a-S0/frameworks/f/executors/www-prod-web-0-x/runs"}
	for _, root := range roots {
		must(os.MkdirAll(root, 0o755))
		f := &fixture{t: t, root: root, env: os.Environ()}
		f.dewar(0, "run", "--detach", "--task-id", id, file)
		t.Cleanup(func() { f.dewar(0, "kill", "--now", id) })
	}
	must(os.Symlink(id, filepath.Join(roots["www-prod-web-0-x"], "latest"))) // as Mesos does

	var want []string
	runStep := func(step int) {
		for label, root := range roots {
			sandbox := filepath.Join(root, id, "sandbox")
			wait.Until(t, "the sandbox exists", func() bool { return os.WriteFile(fmt.Sprint(sandbox, "/go", step), nil, 0o644) == nil })
			wait.Until(t, "the task has printed its lines", func() bool {
				_, err := os.Stat(fmt.Sprint(sandbox, "/done", step))
				return err == nil
			})
			for n := range 100 {
				want = append(want, fmt.Sprintf("task=%s log=p/0/stdout step %d line %d\n", label, step, 100+n))
			}
		}
		slices.Sort(want)
	}
	expectReceived := func() {
		t.Helper()
		var got []string
		wait.Until(t, fmt.Sprint(len(want), " lines have arrived"), func() bool {
			data, _ := os.ReadFile(received) // the first line creates it
			got = slices.Sorted(strings.Lines(string(data)))
			return strings.Count(string(data), "\n") >= len(want)
		})
		if diff := cmp.Diff(want, got); diff != "" {
			t.Fatalf("mismatch (-want +got):\n%s", diff)
		}
	}

	runStep(1)
	startRsyslog(t, t.TempDir(), fmt.Sprintf(`module(load="imrelp") input(type="imrelp" address="127.0.0.1" port=%q)
template(name="message" type="string" string="%%msg%%\n")
if $app-name == "dewar" then action(type="omfile" file=%q template="message")`, port, received))
	expectReceived()
	stopShipper()
	runStep(2)
	stopShipper = startRsyslog(t, shipperDir, recipe)
	runStep(3)
	expectReceived()
	runStep(4)
	expectReceived()
	stopShipper()
	expectReceived()
	for _, root := range roots {
		_, err := os.Stat(filepath.Join(root, id, "sandbox/.logs/p/0/stdout.1"))
		must(err)
	}
}

// startRsyslog runs rsyslogd with its state in dir, until stop is called or the test ends.
func startRsyslog(t *testing.T, dir, config string) (stop func()) {
	t.Helper()
	file := filepath.Join(dir, "rsyslog.conf")
	if err := os.WriteFile(file, fmt.Appendf(nil, "global(workDirectory=%q)\n%s\n", dir, config), 0o644); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(needs.Program(t, "rsyslogd"), "-n", "-f", file, "-i", "NONE")
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // Wait reports an earlier exit
		if err := cmd.Wait(); err != nil {
			t.Errorf("rsyslogd: %v", err)
		}
	})
	t.Cleanup(stop)
	return stop
}
