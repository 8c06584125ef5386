package packaging_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

// units returns the services that keep running; the others run a command and end.
func units(t *testing.T) []string {
	paths, err := filepath.Glob("files/*/usr/lib/systemd/system/*.service")
	paths = slices.DeleteFunc(paths, func(path string) bool {
		text, err := os.ReadFile(path)
		return err == nil && strings.Contains(string(text), "\nType=oneshot\n")
	})
	if err != nil || len(paths) != 2 {
		t.Fatalf("the units are %v, %v", paths, err)
	}
	return paths
}

// A service whose address or port is not available yet is restarted until it is:
// systemd gives up only after five starts within ten seconds.
func TestRestarts(t *testing.T) {
	for _, unit := range units(t) {
		text, err := os.ReadFile(unit)
		if err != nil {
			t.Fatal(err)
		}
		wait, err := time.ParseDuration(string(regexp.MustCompile(`(?m)^RestartSec=(.*)`).FindSubmatch(text)[1]))
		if err != nil || 5*wait <= 10*time.Second {
			t.Errorf("%s waits %v (%v)", unit, wait, err)
		}
	}
}

// The units must not become less restricted, by systemd's rating from 0 to 10.
func TestExposure(t *testing.T) {
	analyze := needs.Program(t, "systemd-analyze")
	ratings := map[string]map[string]string{
		"systemd 252": {"dewar-observer.service": "2.7", "dewar-scheduler.service": "1.4"}, // Debian 12
		"systemd 257": {"dewar-observer.service": "2.5", "dewar-scheduler.service": "1.2"}, // Debian 13
	}
	banner, err := exec.Command(analyze, "--version").Output()
	version, _, _ := strings.Cut(string(banner), " (")
	want := ratings[version]
	if err != nil || want == nil {
		t.Skipf("requires systemd 252 or 257, because other versions rate differently (%v)", err)
	}
	for _, unit := range units(t) {
		out, err := exec.Command(analyze, "security", "--offline=true", "--no-pager", unit).Output()
		level := regexp.MustCompile(`exposure level for \S+: ([0-9.]+)`).FindSubmatch(out)
		if err != nil || level == nil {
			t.Fatalf("%s: %v\n%s", unit, err, out)
		}
		if name := filepath.Base(unit); string(level[1]) != want[name] {
			t.Errorf("the exposure of %s is %s, want %s", name, level[1], want[name])
		}
	}
}

// Hardened hosts set user.max_user_namespaces to 0, and systemd then skips or fails such a unit.
func TestUnitsRequireNoUserNamespace(t *testing.T) {
	for _, unit := range units(t) {
		text, err := os.ReadFile(unit)
		if err != nil {
			t.Fatal(err)
		}
		if setting := regexp.MustCompile(`(?m)^PrivateUsers=.*`).Find(text); setting != nil {
			t.Errorf("%s sets %s", unit, setting)
		}
	}
}

// Tasks stop before the agent. That must not create a cycle with an agent that starts last.
func TestOrderWithAgent(t *testing.T) {
	analyze := needs.Program(t, "systemd-analyze")
	dir := t.TempDir()
	if out, err := exec.Command("cp", "-a", "files/agent/usr/lib/systemd/system/.", dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for _, name := range []string{"mesos-agent.service", "mesos-slave.service"} {
		unit := "[Unit]\nAfter=multi-user.target\n[Service]\nExecStart=/bin/true\n"
		if err := os.WriteFile(filepath.Join(dir, name), []byte(unit), 0o644); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink("../"+name, filepath.Join(dir, "multi-user.target.wants", name)); err != nil {
			t.Fatal(err)
		}
	}
	cmd := exec.Command(analyze, "verify", "--man=no", "multi-user.target")
	cmd.Env = append(os.Environ(), "SYSTEMD_UNIT_PATH="+dir+":", "SYSTEMD_LOG_LEVEL=debug")
	out, _ := cmd.CombinedOutput() // it fails if the programs are not installed
	for _, want := range []string{"Installed new job dewar-tasks.service/start", "Installed new job mesos-agent.service/start", "Installed new job dewar-orphans.timer/start"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("systemd-analyze did not print %q", want)
		}
	}
	if cycle := regexp.MustCompile(`.*ordering cycle.*`).Find(out); cycle != nil {
		t.Errorf("%s", cycle)
	}
}
