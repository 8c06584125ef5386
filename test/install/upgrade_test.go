package install

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// testUpgrades upgrades the real packages of two releases, which differ in scheduler.yaml, to those
// in dist.
func testUpgrades(t *testing.T, dist string) {
	release013 := programs.Releases[12]
	for _, release := range []programs.Release{release013, programs.LastRelease()} {
		t.Run(release.String(), func(t *testing.T) {
			// An archive has no tags, so the version must be given. This one sorts before any other.
			old := runDist(t, release.Source(t), "VERSION=0~"+release.String(), "COMMIT="+release.Commit, "SOURCE_DATE_EPOCH=1700000000")
			t.Run("rpm", func(t *testing.T) { testRPMUpgrade(t, old, dist) })
			t.Run("debian", func(t *testing.T) { testDebianUpgrade(t, old, dist, release.LogFormat) })
		})
	}
}

func testDebianUpgrade(t *testing.T, old, dist string, logFormat int) {
	needs.Program(t, "qemu-system-x86_64")
	needs.Program(t, "mmdebstrap")
	dir := t.TempDir()
	for _, name := range []string{"agent", "scheduler"} {
		mustRun(t, "cp", globOne(t, old, "dewar-"+name+"_*.deb"), filepath.Join(dir, "old-"+name+".deb"))
		mustRun(t, "cp", globOne(t, dist, "dewar-"+name+"_*.deb"), filepath.Join(dir, "new-"+name+".deb"))
	}
	guestDir := filepath.Join("/host", dir)
	vm := programs.Path(t, "test/vm")
	t.Run("bare", func(t *testing.T) {
		disk := filepath.Join(t.TempDir(), "disk")
		mustRun(t, vm, "-fetch", "-disk", disk)
		mustRun(t, "unshare", "--mount", "--pid", "--fork", "--kill-child", "./enter.sh", disk, "./settings.sh", guestDir)
	})
	t.Run("systemd", func(t *testing.T) {
		disk := filepath.Join(t.TempDir(), "disk")
		mustRun(t, "nice", "-n", "-15", vm, "-disk", disk, "-timeout", "15m", "--", "./upgrade.sh", guestDir, strconv.Itoa(logFormat))
	})
}

func testRPMUpgrade(t *testing.T, old, dist string) {
	rpm := needs.Program(t, "rpm")
	root := newRPMRoot(t)
	install := func(dir string) {
		mustRun(t, rpm, "--force-debian", "--root", root, "--upgrade", "--oldpackage", "--nodeps",
			globOne(t, dir, "dewar-agent-*.rpm"), globOne(t, dir, "dewar-scheduler-*.rpm"))
	}
	install(old)
	const edit = "# edited\n"
	var paths []string
	for _, name := range []string{"executor.yaml", "observer.yaml", "scheduler.yaml"} {
		path := filepath.Join(root, "etc/dewar", name)
		replaceInFile(t, path, "# Settings", edit+"# Settings")
		paths = append(paths, path)
	}
	for _, dir := range []string{dist, old} {
		install(dir)
		for _, path := range paths {
			if text, err := os.ReadFile(path); !strings.HasPrefix(string(text), edit) {
				t.Fatalf("installing the rpms in %s lost the edit in %s (error: %v)", dir, path, err)
			}
		}
	}
}
