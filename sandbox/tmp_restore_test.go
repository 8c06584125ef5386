package sandbox

import (
	"os"
	"testing"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// createWithoutTmp creates a sandbox and deletes its .tmp, whose mode and owner it returns.
func createWithoutTmp(t *testing.T, owner User, access Access) (dir task.Dir, deleted string) {
	t.Helper()
	dir = task.Dir(t.TempDir())
	if err := Create(dir, owner, access); err != nil {
		t.Fatal(err)
	}
	deleted = modeAndOwner(t, TmpDir(dir))
	if err := os.Remove(TmpDir(dir)); err != nil {
		t.Fatal(err)
	}
	return dir, deleted
}

func TestRestoreTmpDir(t *testing.T) {
	owner := testOwner(t)
	for _, access := range []Access{OwnerOnly, OpenTmp, Shared} {
		dir, want := createWithoutTmp(t, owner, access)
		if err := RestoreTmpDir(dir, owner, access); err != nil {
			t.Fatal(err)
		}
		if got := modeAndOwner(t, TmpDir(dir)); got != want {
			t.Errorf("access %d: got %s, want %s", access, got, want)
		}
	}
}

func TestRestoreTmpDirLeavesReplacement(t *testing.T) {
	owner := testOwner(t)
	for name, replace := range map[string]func(path string) error{
		"directory":     func(path string) error { return os.Mkdir(path, 0o750) },
		"file":          func(path string) error { return os.WriteFile(path, nil, 0o600) },
		"link":          func(path string) error { return os.Symlink(t.TempDir(), path) },
		"dangling link": func(path string) error { return os.Symlink("missing", path) },
	} {
		dir, _ := createWithoutTmp(t, owner, Shared)
		if err := replace(TmpDir(dir)); err != nil {
			t.Fatal(err)
		}
		describe := func() string { return modeAndOwner(t, TmpDir(dir)) + " -> " + modeAndOwner(t, TmpDir(dir)+"/.") }
		want := describe()
		if err := RestoreTmpDir(dir, owner, Shared); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if got := describe(); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

// Each supervisor calls Create, which completes a sandbox that belongs to the supervisor's own user.
func TestCreateLeavesLinkedTmpDir(t *testing.T) {
	self := User{UID: os.Geteuid(), GID: os.Getegid()}
	for _, target := range []string{t.TempDir(), ".."} {
		dir, _ := createWithoutTmp(t, self, Shared)
		if err := os.Symlink(target, TmpDir(dir)); err != nil {
			t.Fatal(err)
		}
		want := modeAndOwner(t, TmpDir(dir)+"/.")
		if err := Create(dir, self, Shared); err != nil {
			t.Errorf("link to %s: %v", target, err)
		}
		if got := modeAndOwner(t, TmpDir(dir)+"/."); got != want {
			t.Errorf("%s is %s, want %s", target, got, want)
		}
	}
}

// The user can replace the new directory before it gets its owner.
func TestHandOverRejectsReplacement(t *testing.T) {
	needs.Root(t)
	dir := t.TempDir()
	writeFile(t, dir+"/used/file")
	if err := os.Symlink(t.TempDir(), dir+"/link"); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{dir + "/used", dir + "/link"} {
		want := modeAndOwner(t, path+"/.")
		if err := handOverEmptyDir(path, 0o777, testOwner(t)); err == nil {
			t.Errorf("%s: got no error, want one", path)
		}
		if got := modeAndOwner(t, path+"/."); got != want {
			t.Errorf("%s is %s, want %s", path, got, want)
		}
	}
}
