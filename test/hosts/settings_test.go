package hosts

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/program/config"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// newHostWithEtc returns a host whose /etc is its directory "etc".
func newHostWithEtc(t *testing.T) *host {
	h := newHost(t)
	h.privateMounts()
	etc := filepath.Join(h.dir, "etc")
	h.must(os.MkdirAll(filepath.Join(etc, "dewar"), 0o755))
	h.write("etc/passwd", "root:x:0:0::/root:/bin/sh\nann:x:47201:47201::/:/bin/sh\n")
	h.mount(etc, "/etc", "", unix.MS_BIND)
	return h
}

func TestInvalidSettingsRejectNewTasks(t *testing.T) {
	needs.Root(t)
	h := newHostWithEtc(t)
	job := h.write("job.yaml", "processes: [{name: job, cmdline: 'true'}]")
	check := func(problem string) {
		t.Helper()
		status := 0
		if problem != "" {
			status = 100
		}
		_, doctor := h.try("doctor")
		run := h.dewar(status, "run", "--isolation", "none", job)
		simpleRun := h.dewar(status, "simplerun", "--isolation", "none", "--", "true")
		for _, output := range []string{doctor, run, simpleRun} {
			if strings.Contains(output, config.TaskDefaultsFile) != (problem != "") || !strings.Contains(output, problem) {
				t.Errorf("want the problem %q in:\n%s", problem, output)
			}
		}
	}
	for _, c := range []struct{ line, problem string }{
		{"max-snooze: 48h", ""},
		{"max_snooze: 48h", "max_snooze"},
		{"max-snooze: long", `"long"`},
		{"max-snooze", "executor.yaml:2"},
	} {
		h.write("etc/dewar/executor.yaml", "notify-command: logger\n"+c.line+"\n")
		check(c.problem)
	}

	// A file that only root can read does not apply to others.
	h.must(os.Chmod(filepath.Join(h.dir, "etc/dewar/executor.yaml"), 0o600))
	h.switchUser(47201)
	check("")
}

func TestRunningTaskKeepsItsSettings(t *testing.T) {
	needs.Root(t)
	h := newHostWithEtc(t)
	notified := filepath.Join(h.dir, "notified")
	settings := "notify-command: touch " + notified + "\n"
	h.write("etc/dewar/executor.yaml", settings)
	fail := filepath.Join(h.dir, "fail")
	web := h.write("web.yaml", "name: web\nprocesses: [{name: web, cmdline: 'for i in $(seq 600); do [ -e "+fail+" ] && exit 1; sleep 0.1; done'}]")
	run := []string{"run", "--detach", "--replace", "--isolation", "none", web}
	h.dewar(0, run...)
	h.dewar(0, "wait", "--ready", "web")

	h.write("etc/dewar/executor.yaml", settings+"max-snoze: 1h\n")
	h.wantText(h.dewar(100, run...), "max-snoze")
	h.dewar(0, "wait", "--ready", "web") // it was not stopped for the replacement

	// This starts a new supervisor, which cannot use the host's file.
	h.dewar(0, "stop", "web")
	h.dewar(0, "start", "web")
	h.write("fail", "")
	h.dewar(1, "wait", "web")
	wait.Until(t, "the notification", func() bool {
		_, err := os.Stat(notified)
		return err == nil
	})
}
