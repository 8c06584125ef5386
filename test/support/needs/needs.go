package needs

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// Prefix starts every skip reason of this package.
const Prefix = "needs: "

// Skip reasons that depend only on the user who runs the tests.
const (
	ReasonRoot = Prefix + "root"
	ReasonUser = Prefix + "an ordinary user"
)

// ReasonKernel starts the skip reasons that depend on the kernel and its configuration. Such a
// test can run in a guest of test/cmd/vm instead.
const ReasonKernel = Prefix + "a kernel with "

// ReasonMissing starts the skip reason of a test that lacks a program or a file.
const ReasonMissing = Prefix + "an installed "

// ReasonGuest starts the skip reason of a test that boots a guest.
const ReasonGuest = Prefix + "a guest"

// Root skips t unless it runs as root.
func Root(t testing.TB) {
	t.Helper()
	if os.Geteuid() != 0 {
		t.Skip(ReasonRoot)
	}
}

// User skips t if it runs as root.
func User(t testing.TB) {
	t.Helper()
	if os.Geteuid() == 0 {
		t.Skip(ReasonUser)
	}
}

// sbinDirs are not in an ordinary user's PATH on Debian.
var sbinDirs = []string{"/usr/local/sbin", "/usr/sbin", "/sbin"}

// Program returns the path of the first of names that is installed in PATH or an sbin
// directory. If none is, it skips t, or fails it with DEWAR_TEST_STRICT=1.
func Program(t testing.TB, names ...string) string {
	t.Helper()
	for _, name := range names {
		if path := lookPath(name); path != "" {
			return path
		}
	}
	Missing(t, names[0])
	return ""
}

// File is like Program for an installed file. Its path may have wildcards, for example in place of
// a version. File returns the first match.
func File(t testing.TB, pattern string) string {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	if len(paths) == 0 {
		Missing(t, pattern)
	}
	return paths[0]
}

// Go returns the path of the go command. It skips t in the user lane, which cannot read root's
// module cache, and in guests, where the compiler is too slow.
func Go(t testing.TB) string {
	t.Helper()
	if lane := os.Getenv("DEWAR_LANE"); lane != "" && lane != "root" && lane != "install" {
		t.Skip(Prefix + "a go command with a readable module cache")
	}
	return Program(t, "go")
}

// Guest skips t if test/cmd/vm cannot boot a guest, which requires root and qemu and does not work
// inside a guest.
func Guest(t testing.TB) {
	t.Helper()
	Time(t)
	Root(t)
	if lane := os.Getenv("DEWAR_LANE"); lane != "" && lane != "root" {
		t.Skip(Prefix + "to run outside a guest")
	}
	if lookPath("qemu-system-x86_64") != "" {
		return
	}
	if Strict() {
		Missing(t, "qemu-system-x86_64")
	}
	t.Skip(ReasonGuest + ": qemu-system-x86_64 is not installed")
}

// Lane skips t unless it runs in the named lane, whose tests boot their own guests. Only make check has
// that lane. To run it manually, use DEWAR_LANE=NAME go test.
func Lane(t testing.TB, lane string) {
	t.Helper()
	FullCheck(t)
	Root(t)
	if os.Getenv("DEWAR_LANE") != lane {
		t.Skip(ReasonGuest + " that is booted in the lane " + lane)
	}
}

// Strict reports whether a missing program is a failure.
func Strict() bool { return os.Getenv("DEWAR_TEST_STRICT") == "1" }

// Missing skips t because something is not installed, or fails it with DEWAR_TEST_STRICT=1.
func Missing(t testing.TB, name string) {
	t.Helper()
	if Strict() {
		t.Fatalf("%s%s, which is not installed (DEWAR_TEST_STRICT=1)", Prefix, name)
	}
	t.Skip(ReasonMissing + name)
}

func lookPath(name string) string {
	if path, err := exec.LookPath(name); err == nil {
		return path
	}
	for _, dir := range sbinDirs {
		if path, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
			return path
		}
	}
	return ""
}
