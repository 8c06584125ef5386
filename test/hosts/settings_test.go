package hosts

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/config"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestInvalidSettingsAreReported(t *testing.T) {
	needs.Root(t)
	h := newHost(t)
	h.privateMounts()
	etc := filepath.Join(h.dir, "etc")
	h.must(os.MkdirAll(filepath.Join(etc, "dewar"), 0o755))
	h.write("etc/passwd", "root:x:0:0::/root:/bin/sh\nann:x:47201:47201::/:/bin/sh\n")
	h.mount(etc, "/etc", "", unix.MS_BIND)
	job := h.write("job.yaml", "processes: [{name: job, cmdline: 'true'}]")
	check := func(problem string) {
		t.Helper()
		_, doctor := h.try("doctor")
		for _, output := range []string{doctor, h.dewar(0, "run", "--isolation", "none", job)} {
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
	h.must(os.Chmod(filepath.Join(etc, "dewar/executor.yaml"), 0o600))
	h.switchUser(47201)
	check("")
}
