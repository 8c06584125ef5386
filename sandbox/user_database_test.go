package sandbox

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// Minimal images lack /etc/group, or /etc/passwd as well. A missing file is an empty database.
func TestLookupWithoutDatabaseFiles(t *testing.T) {
	needs.Root(t)
	const childEnv = "DEWAR_TEST_EMPTY_ETC"
	if os.Getenv(childEnv) == "" {
		cmd := exec.Command("/proc/self/exe", "-test.run=^"+t.Name()+"$")
		cmd.Env = append(os.Environ(), childEnv+"=1")
		cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	if err := syscall.Mount("none", "/etc", "tmpfs", 0, ""); err != nil {
		t.Fatal(err)
	}
	check := func(name string, uid, gid int) {
		t.Helper()
		if u, err := LookupUser(name); err != nil || u.UID != uid || u.GID != gid || !slices.Equal(u.Groups, []int{gid}) {
			t.Errorf("LookupUser(%q) = %+v, %v; want %d:%d without other groups", name, u, err, uid, gid)
		}
	}
	check("", 0, 0)
	check("700:800", 700, 800)
	if _, err := LookupUser("app"); err == nil || !strings.HasPrefix(err.Error(), "unknown user app") {
		t.Errorf("LookupUser(app): got %v, want an unknown user", err)
	}
	if err := os.WriteFile("/etc/passwd", []byte("root:x:0:0::/:/bin/sh\napp:x:700:701::/:/bin/sh\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	check("root", 0, 0)
	check("app", 700, 701)
	check("app:800", 700, 800)
	if _, err := LookupUser("app:staff"); err == nil || !strings.HasPrefix(err.Error(), "unknown group") {
		t.Errorf("LookupUser(app:staff): got %v, want an unknown group", err)
	}
}
