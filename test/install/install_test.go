package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

func TestInstall(t *testing.T) {
	needs.Lane(t, "install")
	dist := buildPackages(t)
	t.Run("rpm", func(t *testing.T) { testRPM(t, dist) })
	t.Run("debian", func(t *testing.T) { testDebian(t, dist) })
	t.Run("upgrade", func(t *testing.T) { testUpgrades(t, dist) })
}

func testDebian(t *testing.T, dist string) {
	needs.Program(t, "qemu-system-x86_64")
	needs.Program(t, "mmdebstrap")
	dir := t.TempDir()
	mustRun(t, "cp", globOne(t, dist, "dewar-agent_*.deb"), filepath.Join(dir, "newer.deb"))
	mustRun(t, "cp", globOne(t, dist, "dewar-scheduler_*.deb"), filepath.Join(dir, "scheduler.deb"))
	mustRun(t, "cp", globOne(t, dist, "dewar-aurora_*.deb"), filepath.Join(dir, "aurora.deb"))
	buildOlderPackage(t, dir)
	buildIncompatiblePackage(t, dir)
	guestDir, vm := filepath.Join("/host", dir), programs.Path(t, "test/vm")
	t.Run("bare", func(t *testing.T) {
		disk := filepath.Join(t.TempDir(), "disk")
		mustRun(t, vm, "-fetch", "-disk", disk)
		mustRun(t, "unshare", "--mount", "--pid", "--fork", "--kill-child", "./enter.sh", disk, "./bare.sh", guestDir)
	})
	disk := filepath.Join(t.TempDir(), "disk")
	boot := []string{"-disk", disk, "-timeout", "15m", "--"}
	mustRun(t, vm, append(boot, "./first.sh", guestDir)...)
	const crash = "sysrq triggered crash"
	if out, err := exec.Command(vm, append(boot, "./second.sh", guestDir)...).CombinedOutput(); !strings.Contains(string(out), crash) {
		t.Fatalf("second.sh did not get to its crash: %v\n%s", err, out)
	}
	mustRun(t, vm, append(boot, "./third.sh", guestDir)...)
}

// buildPackages returns a directory of packages: DEWAR_DIST, or new ones built from the work
// tree.
func buildPackages(t *testing.T) string {
	if dist := os.Getenv("DEWAR_DIST"); dist != "" {
		return dist
	}
	return runDist(t, "../..")
}

// runDist builds the packages of a source tree, with additional environment variables, and
// returns their directory.
func runDist(t *testing.T, source string, env ...string) string {
	dist := filepath.Join(t.TempDir(), "dist")
	cmd := exec.Command("packaging/dist.sh", "-arch", "amd64", "-out", dist)
	cmd.Dir = source
	cmd.Env = append(cmd.Environ(), env...)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build the packages: %v\n%s", err, out)
	}
	return dist
}

// buildOlderPackage derives from newer.deb a package with an older version and another
// supervisor.
func buildOlderPackage(t *testing.T, dir string) {
	tree := filepath.Join(dir, "older")
	mustRun(t, "dpkg-deb", "-R", filepath.Join(dir, "newer.deb"), tree)
	replaceInFile(t, filepath.Join(tree, "DEBIAN/control"), "\nVersion: ", "\nVersion: 0~")
	mustRun(t, "cp", programs.Path(t, "test/older/dewar-executor"), filepath.Join(tree, "usr/bin"))
	mustRun(t, "dpkg-deb", "-b", "-Znone", tree, tree+".deb")
}

// buildIncompatiblePackage derives from newer.deb an empty package that cannot read the current
// formats.
func buildIncompatiblePackage(t *testing.T, dir string) {
	tree := filepath.Join(dir, "blind")
	mustRun(t, "mkdir", tree)
	mustRun(t, "dpkg-deb", "-e", filepath.Join(dir, "newer.deb"), filepath.Join(tree, "DEBIAN"))
	replaceInFile(t, filepath.Join(tree, "DEBIAN/control"), "\nVersion: ", "\nVersion: 0~0~")
	replaceInFile(t, filepath.Join(tree, "DEBIAN/preinst"), "journal=1", "journal=0")
	mustRun(t, "rm", filepath.Join(tree, "DEBIAN/conffiles"), filepath.Join(tree, "DEBIAN/md5sums"))
	mustRun(t, "dpkg-deb", "-b", "-Znone", tree, tree+".deb")
}

func globOne(t *testing.T, dir, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(found) != 1 {
		t.Fatalf("%s in %s: %q, %v; want one", pattern, dir, found, err)
	}
	return found[0]
}

func mustRun(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return string(out)
}

// replaceInFile replaces text that must exist in a file.
func replaceInFile(t *testing.T, path, old, new string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(text), old) {
		t.Fatalf("%s has no %q:\n%s", path, old, text)
	}
	if err := os.WriteFile(path, []byte(strings.Replace(string(text), old, new, 1)), 0o755); err != nil {
		t.Fatal(err)
	}
}
