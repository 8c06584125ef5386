package sandbox

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/task"
)

// linkedTask returns a task with a link to its TMPDIR, and the lock of that link.
func linkedTask(t *testing.T) (task.Dir, *os.File) {
	t.Helper()
	dir := task.Dir(t.TempDir())
	if err := os.MkdirAll(TmpDir(dir), 0o700); err != nil {
		t.Fatal(err)
	}
	lock, err := LinkTmpDir(dir, ShortTmpDir(dir, nil))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		lock.Close()
		if err := UnlinkTmpDir(dir); err != nil {
			t.Error(err)
		}
	})
	return dir, lock
}

// The link of a destroyed container is removed, but not that of a restarting supervisor.
func TestStaleTmpLinks(t *testing.T) {
	destroyed, first := linkedTask(t)
	restarting, second := linkedTask(t)
	if err := os.RemoveAll(destroyed.Sandbox()); err != nil {
		t.Fatal(err)
	}
	first.Close()
	second.Close()
	RemoveStaleTmpLinks(t.Context())
	if _, err := os.Lstat(linkDir(chooseLinkPrefix(nil), destroyed)); !os.IsNotExist(err) {
		t.Errorf("the link of a deleted sandbox remains: %v", err)
	}
	if _, err := os.Stat(ShortTmpDir(restarting, nil)); err != nil {
		t.Error(err)
	}
}

func TestTmpLinkRejectsPlantedSymlink(t *testing.T) {
	dir, lock := linkedTask(t)
	lock.Close()
	path, trap := linkDir(chooseLinkPrefix(nil), dir), t.TempDir()
	if err := UnlinkTmpDir(dir); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(trap, path); err != nil {
		t.Fatal(err)
	}
	_, err := LinkTmpDir(dir, ShortTmpDir(dir, nil))
	if made, _ := filepath.Glob(trap + "/*"); err == nil || len(made) > 0 {
		t.Errorf("got error %v, and created %v", err, made)
	}
}

func TestRuntimeLinkFitsAnyUID(t *testing.T) {
	path := filepath.Join(linkDir(runtimeLinkPrefix("4294967294"), "/task"), dirName, tmpName)
	if len(path) > MaxTmpDirLen {
		t.Errorf("%s has %d bytes, want at most %d", path, len(path), MaxTmpDirLen)
	}
}

func TestIsCovered(t *testing.T) {
	alias := filepath.Join(t.TempDir(), "run")
	if err := os.Symlink("/run", alias); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]bool{"/run": true, alias: true, "/run/secrets": false, "/etc": false} {
		for _, isolation := range []task.Isolation{{Hidden: []string{dir}}, {Volumes: []task.Volume{{Target: dir}}}} {
			if got := isCovered(runtimeLinkPrefix("1000"), &isolation); got != want {
				t.Errorf("isCovered with %+v = %t, want %t", isolation, got, want)
			}
		}
	}
}
