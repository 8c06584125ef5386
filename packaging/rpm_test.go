package packaging_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// hideDebian runs its arguments without the files that only Debian has.
const hideDebian = `for dir in /usr/share/common-licenses /usr/share/doc /var/lib/dpkg; do
	if [ -d "$dir" ]; then mount -t tmpfs tmpfs "$dir"; fi
done
exec "$@"`

var debianProgram = regexp.MustCompile(`^(dpkg|apt|deb|dh_|mmdebstrap|lintian)`)

// pathWithoutDebian returns a PATH that has go and the system's programs, except Debian's own.
func pathWithoutDebian(t *testing.T, goCommand string) string {
	t.Helper()
	entries, err := os.ReadDir("/usr/bin")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	links := map[string]string{}
	for _, entry := range entries {
		if !debianProgram.MatchString(entry.Name()) {
			links[entry.Name()] = filepath.Join("/usr/bin", entry.Name())
		}
	}
	links["go"] = goCommand
	for name, target := range links {
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestRPMBuildsWithoutDebian(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	needs.Root(t)
	for _, program := range []string{"gcc", "git", "pkg-config", "rpm", "unshare"} {
		needs.Program(t, program)
	}
	needs.File(t, "/usr/include/seccomp.h")
	dist := filepath.Join(t.TempDir(), "dist")
	cmd := exec.Command("unshare", "--mount", "sh", "-ec", hideDebian, "sh",
		"env", "PATH="+pathWithoutDebian(t, needs.Go(t)), "packaging/dist.sh", "-arch", runtime.GOARCH, "-format", "rpm", "-out", dist)
	cmd.Dir = ".."
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("dist.sh: %v\n%s", err, out)
	}

	files := shell(t, dist, "rpm --query --list --package dewar-agent-*.rpm")
	for _, want := range []string{"/usr/libexec/dewar/dewar-container", "/usr/share/licenses/dewar-agent/Apache-2.0", "/usr/share/licenses/dewar-agent/LGPL-2.1"} {
		if !strings.Contains(files, want+"\n") {
			t.Errorf("the rpm lacks %s", want)
		}
	}
	bill := shell(t, dist, "cat dewar-agent_*.cdx.json")
	for _, library := range []string{"glibc", "libseccomp"} {
		if !regexp.MustCompile(`"pkg:generic/` + library + `@\d+\.\d+`).MatchString(bill) {
			t.Errorf("the bill of materials lacks the version of %s", library)
		}
	}
}

// RHEL's libseccomp-devel has the headers, but only the shared library.
func TestMakeWithoutStaticLibseccomp(t *testing.T) {
	needs.Time(t)
	needs.Go(t)
	for _, program := range []string{"gcc", "make", "pkg-config"} {
		needs.Program(t, program)
	}
	dir := t.TempDir()
	const description = "Name: libseccomp\nDescription: without a static library\nVersion: 2.5.2\nLibs: -lseccomp-missing\n"
	if err := os.WriteFile(filepath.Join(dir, "libseccomp.pc"), []byte(description), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PKG_CONFIG_PATH", dir)
	if out := shell(t, "..", "make container BIN="+dir); !strings.Contains(out, "built without seccomp") {
		t.Errorf("make did not report that seccomp is missing:\n%s", out)
	}
	if _, err := os.Stat(filepath.Join(dir, "dewar-container")); err != nil {
		t.Error(err)
	}
}
