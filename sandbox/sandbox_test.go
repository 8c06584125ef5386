package sandbox

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// testOwner returns the owner of a test's sandbox: another user when running as root, otherwise
// the caller.
func testOwner(t *testing.T) User {
	t.Helper()
	name := ""
	if os.Geteuid() == 0 {
		name = "daemon"
	}
	u, err := LookupUser(name)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

func modeAndOwner(t *testing.T, path string) string {
	t.Helper()
	info, err := os.Lstat(path)
	if err != nil {
		return "nothing"
	}
	return fmt.Sprintf("%v %d", info.Mode(), info.Sys().(*syscall.Stat_t).Uid)
}

func writeFile(t *testing.T, path string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte("x"), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestCreate(t *testing.T) {
	for name, c := range map[string]struct {
		access    Access
		mode, tmp string
	}{
		"one user":       {OwnerOnly, "drwx------", "drwx------"},
		"switching user": {OpenTmp, "drwx------", "dtrwxrwxrwx"},
		"several users":  {Shared, "drwx--x--x", "dtrwxrwxrwx"},
	} {
		t.Run(name, func(t *testing.T) {
			dir, u := task.Dir(t.TempDir()), testOwner(t)
			for range 2 {
				if err := Create(dir, u, c.access); err != nil {
					t.Fatal(err)
				}
			}
			for path, mode := range map[string]string{dir.Sandbox(): c.mode, dir.Sandbox() + "/.tmp": c.tmp, dir.Sandbox() + "/.logs": c.mode} {
				if got, want := modeAndOwner(t, path), fmt.Sprintf("%s %d", mode, u.UID); got != want {
					t.Errorf("%s is %s, want %s", path, got, want)
				}
			}
		})
	}
}

// The supervisor may die between any two steps of Make.
func TestCreateResumes(t *testing.T) {
	dir, u := task.Dir(t.TempDir()), testOwner(t)
	if err := os.MkdirAll(dir.Sandbox()+"/.tmp", 0o700); err != nil {
		t.Fatal(err)
	}
	if err := Create(dir, u, OwnerOnly); err != nil {
		t.Fatal(err)
	}
	if got, want := modeAndOwner(t, dir.Sandbox()+"/.logs"), fmt.Sprintf("drwx------ %d", u.UID); got != want {
		t.Errorf(".logs is %s, want %s", got, want)
	}
}

func TestCreateLeavesUserSandboxUnchanged(t *testing.T) {
	needs.Root(t)
	dir, u := task.Dir(t.TempDir()), testOwner(t)
	if err := Create(dir, u, OwnerOnly); err != nil {
		t.Fatal(err)
	}
	outside := filepath.Join(t.TempDir(), "root's")
	writeFile(t, outside)
	before := modeAndOwner(t, outside)
	if err := os.Remove(dir.Sandbox() + "/.tmp"); err != nil {
		t.Fatal(err)
	}
	if err := os.Link(outside, dir.Sandbox()+"/.tmp"); err != nil {
		t.Fatal(err)
	}
	if err := Create(dir, u, OwnerOnly); err != nil {
		t.Fatal(err)
	}
	if after := modeAndOwner(t, outside); after != before {
		t.Errorf("a link planted as .tmp made Make change %s from %s to %s", outside, before, after)
	}
}

func TestCreateRejectsFile(t *testing.T) {
	dir := task.Dir(t.TempDir())
	writeFile(t, dir.Sandbox())
	if err := Create(dir, testOwner(t), OwnerOnly); err == nil || err.Error() != "sandbox "+dir.Sandbox()+" is not a directory" {
		t.Error(err)
	}
}

func TestHasProfile(t *testing.T) {
	dir := task.Dir(t.TempDir())
	if HasProfile(dir) {
		t.Error("a profile without a sandbox")
	}
	writeFile(t, dir.Sandbox()+"/real")
	if err := os.Symlink("real", dir.Sandbox()+"/"+Profile); err != nil {
		t.Fatal(err)
	}
	if HasProfile(dir) {
		t.Error("HasProfile accepted a symlink")
	}
	if err := os.Rename(dir.Sandbox()+"/real", dir.Sandbox()+"/"+Profile); err != nil {
		t.Fatal(err)
	}
	if !HasProfile(dir) {
		t.Error("HasProfile rejected a regular file")
	}
}
