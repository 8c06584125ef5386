package install

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/dewarhq/dewar/test/support/needs"
)

// wantSystemctlCalls are the systemctl calls of an rpm's scripts at installation, upgrade and
// removal.
const wantSystemctlCalls = `--quiet preset UNIT
daemon-reload
--quiet is-enabled UNIT
start UNIT
TASKS
daemon-reload
try-restart UNIT
TASKSdaemon-reload

stop UNIT
TIMER--quiet disable UNIT
daemon-reload

`

// newRPMRoot returns a root directory that contains only a shell, and a systemctl that records its
// arguments in /systemctl.log.
func newRPMRoot(t *testing.T) string {
	busybox := needs.Program(t, "busybox")
	root := t.TempDir()
	mustRun(t, "mkdir", "-p", filepath.Join(root, "bin"), filepath.Join(root, "dev"), filepath.Join(root, "proc"), filepath.Join(root, "run/systemd/system"))
	mustRun(t, "mknod", filepath.Join(root, "dev/null"), "c", "1", "3")
	mustRun(t, "cp", busybox, filepath.Join(root, "bin/busybox"))
	mustRun(t, "chroot", root, "/bin/busybox", "--install", "-s", "/bin")
	if err := os.WriteFile(filepath.Join(root, "bin/systemctl"), []byte("#!/bin/sh\necho \"$@\" >>/systemctl.log\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return root
}

// testRPM installs, reinstalls and removes each rpm.
func testRPM(t *testing.T, dist string) {
	rpm := needs.Program(t, "rpm")
	root := newRPMRoot(t)
	log := filepath.Join(root, "systemctl.log")
	for name, unit := range map[string]string{"dewar-agent": "dewar-observer.service", "dewar-scheduler": "dewar-scheduler.service"} {
		file := globOne(t, dist, name+"*.rpm")
		mustRun(t, rpm, "-K", "--nosignature", file)
		if requires := mustRun(t, rpm, "-qp", "--requires", file); !strings.Contains(requires, "/bin/sh\n") {
			t.Errorf("%s does not require /bin/sh:\n%s", name, requires)
		}
		for _, args := range [][]string{{"-i", "--nodeps", file}, {"-U", "--nodeps", "--replacepkgs", file}, {"-e", name}} {
			if out := mustRun(t, rpm, append([]string{"--force-debian", "--root", root}, args...)...); out != "" {
				t.Errorf("rpm %s %s printed:\n%s", args[0], name, out)
			}
			mustRun(t, "sh", "-c", `echo >>"$0"`, log)
		}
		got, err := os.ReadFile(log)
		tasks := "" // the agent also has a unit that stops tasks; an upgrade starts it if it was missing
		timer := ""
		if name == "dewar-agent" {
			tasks = "start dewar-tasks.service\nstart dewar-orphans.timer\n"
			timer = "stop dewar-orphans.timer\n"
		}
		want := strings.NewReplacer("UNIT", unit, "TASKS", tasks, "TIMER", timer).Replace(wantSystemctlCalls)
		if diff := cmp.Diff(want, string(got)); err != nil || diff != "" {
			t.Errorf("%s: systemctl calls (%v) (-want +got):\n%s", name, err, diff)
		}
		if err := os.Remove(log); err != nil {
			t.Fatal(err)
		}
		if left := mustRun(t, "find", root, "-name", "*dewar*"); left != "" {
			t.Errorf("removing %s left files behind:\n%s", name, left)
		}
	}
}
