package launch

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A quota that a supervisor has left behind is released with the task.
func TestRemoveReleasesQuota(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	for _, kind := range []string{"ext4", "xfs"} {
		t.Run(kind, func(t *testing.T) {
			root := needs.ProjectQuota(t, kind)
			dir := task.Dir(filepath.Join(root, "t-1"))
			if err := os.MkdirAll(dir.Sandbox(), 0o700); err != nil {
				t.Fatal(err)
			}
			q, err := disk.ChooseProject(string(dir), "t-1")
			if err != nil {
				t.Fatal(err)
			}
			usage := sandbox.DiskUsage{Limit: 1 << 20, Quota: &q}
			if err := usage.Write(dir); err != nil {
				t.Fatal(err)
			}
			if err := disk.Limit(t.Context(), dir.Sandbox(), q, 1<<20); err != nil {
				t.Fatal(err)
			}
			if err := Remove(root, "t-1", func(task.Dir) error { return nil }); err != nil {
				t.Fatal(err)
			}
			if _, err := os.Lstat(string(dir)); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("the directory was not removed: %v", err)
			}
			// xfs frees removed files in the background.
			for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(10 * time.Millisecond) {
				again, err := disk.ChooseProject(root, "t-1")
				if err == nil && again == q {
					return
				}
				if err != nil || time.Now().After(deadline) {
					t.Fatalf("quota %+v was not released: ChooseProject = %+v, %v", q, again, err)
				}
			}
		})
	}
}

// Errors show the real path, not the one under /proc/self/fd.
func TestRemoveErrorShowsRealPath(t *testing.T) {
	root := t.TempDir()
	if err := Remove(root, "t-1", allowRemoval); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a task that does not exist: %v", err)
	}
	lock := task.Dir(filepath.Join(root, "t-1")).Lock()
	if err := os.MkdirAll(lock, 0o711); err != nil {
		t.Fatal(err)
	}
	if err := Remove(root, "t-1", allowRemoval); err == nil || !strings.Contains(err.Error(), "open "+lock+": ") {
		t.Errorf("Remove with a directory as the lock: got %v, want the real path", err)
	}
}
