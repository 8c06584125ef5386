package sandbox

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestLinkLatest(t *testing.T) {
	dir := task.Dir(t.TempDir())
	self := User{UID: os.Geteuid(), GID: os.Getegid()}
	logsDir := filepath.Join(dir.Sandbox(), logsName)
	if err := os.MkdirAll(filepath.Join(logsDir, "web"), 0o755); err != nil {
		t.Fatal(err)
	}
	for n, want := range []string{"0", "1"} {
		if err := LinkLatest(dir, self, task.RunID{Process: "web", Run: n}); err != nil {
			t.Fatal(err)
		}
		if got, err := os.Readlink(filepath.Join(logsDir, "web", "latest")); got != want || err != nil {
			t.Errorf("latest points to %q, %v", got, err)
		}
	}
	if err := LinkLatest(dir, self, task.RunID{Process: "without logs"}); err != nil {
		t.Error(err)
	}
	outside := t.TempDir()
	if err := os.Symlink(outside, filepath.Join(logsDir, "planted")); err != nil {
		t.Fatal(err)
	}
	if err := LinkLatest(dir, self, task.RunID{Process: "planted"}); err == nil {
		t.Error("a link that leads out of the sandbox was followed")
	}
	if left, err := os.ReadDir(outside); err != nil || len(left) > 0 {
		t.Errorf("created outside the sandbox: %v, %v", left, err)
	}
}

func TestChownSymlinkRejectsHardLinks(t *testing.T) {
	needs.Root(t)
	root, err := os.OpenRoot(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	defer root.Close()
	err = errors.Join(root.Symlink("0", "latest"), root.WriteFile("file", nil, 0o600), root.Link("file", "hard-file"),
		root.Symlink("file", "link"), root.Link("link", "hard-link"))
	if err != nil {
		t.Fatal(err)
	}
	const nobody = 65534
	for name, wantUID := range map[string]int{"latest": nobody, "hard-file": 0, "hard-link": 0} {
		chownErr := chownSymlink(root, name, User{UID: nobody, GID: nobody})
		info, err := root.Lstat(name)
		if err != nil {
			t.Fatal(err)
		}
		if uid := safefile.Owner(info); uid != wantUID || (chownErr == nil) != (wantUID == nobody) {
			t.Errorf("%s belongs to uid %d, and the error is %v; want uid %d", name, uid, chownErr, wantUID)
		}
	}
}
