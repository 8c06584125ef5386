package claim

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/test/support/wait"
)

// In each case, the task's directory does not exist, as after the agent has deleted it.
func TestRemoveAbandonedShm(t *testing.T) {
	const run = "slaves/s/frameworks/f/executors/e/runs/r"
	for _, tt := range []struct {
		name     string
		dir      string
		unmarked bool
		running  bool
		removed  bool
	}{
		{name: "destroyed", dir: run, removed: true},
		{name: "orphan", dir: run, running: true},
		{name: "unmarked", dir: run, unmarked: true},
		{name: "invisible agent", dir: "hidden/" + run},
		{name: "standalone", dir: "tasks/web"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			workDir := t.TempDir()
			dir := filepath.Join(workDir, tt.dir)
			shm := container.ShmDir(dir)
			if err := errors.Join(os.Mkdir(workDir+"/slaves", 0o700), os.MkdirAll(shm+"/shm/data", 0o700)); err != nil {
				t.Fatal(err)
			}
			defer os.RemoveAll(shm)
			if !tt.unmarked {
				lock, err := container.HoldShm(dir)
				if err != nil {
					t.Fatal(err)
				}
				defer lock.Close()
				if !tt.running {
					lock.Close()
				}
			}
			sweep := func() (removed bool) {
				if err := RemoveAbandonedShm(""); err != nil {
					t.Fatal(err)
				}
				_, err := os.Stat(shm + "/shm/data")
				return err != nil
			}
			if tt.removed {
				wait.Until(t, "the removal", sweep) // the executor of another test may have the lock
			} else if sweep() {
				t.Error("the shared memory was removed")
			}
		})
	}
}
