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

// testUpgrades upgrades the real packages of releases to those in dist.
func testUpgrades(t *testing.T, dist string) {
	last := programs.LastRelease()
	old := buildReleasePackages(t, last)
	t.Run("rpm", func(t *testing.T) { testRPMUpgrade(t, old, dist) })
	t.Run("systemd", func(t *testing.T) {
		needs.Program(t, "qemu-system-x86_64")
		debs := collectDebs(t, old, dist)
		disk := filepath.Join(t.TempDir(), "disk")
		mustRun(t, programs.Path(t, "test/vm"), "-disk", disk, "-timeout", "15m", "--", "./upgrade.sh", debs, strconv.Itoa(last.LogFormat))
	})
	t.Run("conffile", func(t *testing.T) {
		needs.Program(t, "qemu-system-x86_64")
		release014 := programs.Version(14) // the last one in which scheduler.yaml is a conffile
		debs := collectDebs(t, buildReleasePackages(t, release014), dist)
		disk := filepath.Join(t.TempDir(), "disk")
		mustRun(t, programs.Path(t, "test/vm"), "-fetch", "-disk", disk)
		mustRun(t, "unshare", "--mount", "--pid", "--fork", "--kill-child", "./enter.sh", disk, "./settings.sh", debs)
	})
}

// buildReleasePackages returns a directory with the packages of a release.
func buildReleasePackages(t *testing.T, release programs.Release) string {
	// An archive has no tags, so the version must be given. This one sorts before any other.
	return runDist(t, release.Source(t), "VERSION=0~"+release.String(), "COMMIT="+release.Commit, "SOURCE_DATE_EPOCH=1700000000")
}

// collectDebs copies the debs of two builds into one directory, and returns its path in a fresh Debian.
func collectDebs(t *testing.T, old, dist string) string {
	needs.Program(t, "mmdebstrap")
	dir := t.TempDir()
	for _, name := range []string{"agent", "scheduler"} {
		mustRun(t, "cp", globOne(t, old, "dewar-"+name+"_*.deb"), filepath.Join(dir, "old-"+name+".deb"))
		mustRun(t, "cp", globOne(t, dist, "dewar-"+name+"_*.deb"), filepath.Join(dir, "new-"+name+".deb"))
	}
	return filepath.Join("/host", dir)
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
