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
	lock, err := LinkTmpDir(dir)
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

// The link of a destroyed container goes with the next task, but not that of a restarting supervisor.
func TestStaleTmpLinks(t *testing.T) {
	destroyed, first := linkedTask(t)
	restarting, second := linkedTask(t)
	if err := os.RemoveAll(destroyed.Sandbox()); err != nil {
		t.Fatal(err)
	}
	first.Close()
	second.Close()
	linkedTask(t)
	if _, err := os.Lstat(linkDir(linkPrefix(), destroyed)); !os.IsNotExist(err) {
		t.Errorf("the link of a deleted sandbox remains: %v", err)
	}
	if _, err := os.Stat(ShortTmpDir(restarting)); err != nil {
		t.Error(err)
	}
}

func TestTmpLinkRejectsPlantedSymlink(t *testing.T) {
	dir, lock := linkedTask(t)
	lock.Close()
	path, trap := linkDir(linkPrefix(), dir), t.TempDir()
	if err := UnlinkTmpDir(dir); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(trap, path); err != nil {
		t.Fatal(err)
	}
	_, err := LinkTmpDir(dir)
	if made, _ := filepath.Glob(trap + "/*"); err == nil || len(made) > 0 {
		t.Errorf("got error %v, and created %v", err, made)
	}
}
