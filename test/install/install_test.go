package install

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/programs"
)

func TestMain(m *testing.M) { os.Exit(programs.Main(m)) }

func TestInstall(t *testing.T) {
	needs.Lane(t, "install")
	made := packages(t)
	t.Run("rpm", func(t *testing.T) { withRPM(t, made) })
	t.Run("debian", func(t *testing.T) { onDebian(t, made) })
}

func onDebian(t *testing.T, made string) {
	needs.Program(t, "qemu-system-x86_64")
	needs.Program(t, "mmdebstrap")
	dir := t.TempDir()
	run(t, "cp", only(t, made, "dewar-agent_*.deb"), filepath.Join(dir, "newer.deb"))
	run(t, "cp", only(t, made, "dewar-scheduler_*.deb"), filepath.Join(dir, "scheduler.deb"))
	run(t, "cp", only(t, made, "dewar-aurora_*.deb"), filepath.Join(dir, "aurora.deb"))
	older(t, dir)
	blind(t, dir)
	there, vm := filepath.Join("/host", dir), programs.Path(t, "test/vm")
	t.Run("bare", func(t *testing.T) {
		disk := filepath.Join(t.TempDir(), "disk")
		run(t, vm, "-fetch", "-disk", disk)
		run(t, "unshare", "--mount", "--pid", "--fork", "--kill-child", "./enter.sh", disk, "./bare.sh", there)
	})
	disk := filepath.Join(t.TempDir(), "disk")
	boot := []string{"-disk", disk, "-timeout", "15m", "--"}
	run(t, vm, append(boot, "./first.sh", there)...)
	const crash = "sysrq triggered crash"
	if out, err := exec.Command(vm, append(boot, "./second.sh", there)...).CombinedOutput(); !strings.Contains(string(out), crash) {
		t.Fatalf("second.sh did not get to its crash: %v\n%s", err, out)
	}
	run(t, vm, append(boot, "./third.sh", there)...)
}

// packages returns a directory of packages: DEWAR_DIST, or new ones built from the
// work tree.
func packages(t *testing.T) string {
	if made := os.Getenv("DEWAR_DIST"); made != "" {
		return made
	}
	made := filepath.Join(t.TempDir(), "dist")
	cmd := exec.Command("packaging/dist.sh", "-arch", "amd64", "-out", made)
	cmd.Dir = "../.."
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("make the packages: %v\n%s", err, out)
	}
	return made
}

// older creates an older package from newer.deb, with another supervisor, which
// newer.deb can upgrade.
func older(t *testing.T, dir string) {
	tree := filepath.Join(dir, "older")
	run(t, "dpkg-deb", "-R", filepath.Join(dir, "newer.deb"), tree)
	edit(t, filepath.Join(tree, "DEBIAN/control"), "\nVersion: ", "\nVersion: 0~")
	run(t, "cp", programs.Path(t, "test/older/dewar-executor"), filepath.Join(tree, "usr/bin"))
	run(t, "dpkg-deb", "-b", "-Znone", tree, tree+".deb")
}

// blind creates a package without files from newer.deb that cannot read the current
// formats.
func blind(t *testing.T, dir string) {
	tree := filepath.Join(dir, "blind")
	run(t, "mkdir", tree)
	run(t, "dpkg-deb", "-e", filepath.Join(dir, "newer.deb"), filepath.Join(tree, "DEBIAN"))
	edit(t, filepath.Join(tree, "DEBIAN/control"), "\nVersion: ", "\nVersion: 0~0~")
	edit(t, filepath.Join(tree, "DEBIAN/preinst"), "journal=1", "journal=0")
	run(t, "rm", filepath.Join(tree, "DEBIAN/conffiles"), filepath.Join(tree, "DEBIAN/md5sums"))
	run(t, "dpkg-deb", "-b", "-Znone", tree, tree+".deb")
}

func only(t *testing.T, dir, pattern string) string {
	t.Helper()
	found, err := filepath.Glob(filepath.Join(dir, pattern))
	if err != nil || len(found) != 1 {
		t.Fatalf("%s in %s: %q, %v; want one", pattern, dir, found, err)
	}
	return found[0]
}

func run(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
	return string(out)
}

// edit replaces a text that must exist in a file.
func edit(t *testing.T, path, old, new string) {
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
