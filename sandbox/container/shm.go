package container

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox/userns"
)

// hostShmDir is the host's shared memory directory.
const hostShmDir = "/dev/shm"

// shmPrefix starts the name of each ShmDir.
const shmPrefix = "dewar-"

// ShmDir returns the directory in the host's /dev/shm whose subdirectory "shm" is the /dev/shm
// of a task with shm: private. Only the task's owner can access it.
func ShmDir(taskDir string) string {
	sum := sha256.Sum256([]byte(filepath.Clean(taskDir)))
	return filepath.Join(hostShmDir, shmPrefix+hex.EncodeToString(sum[:12]))
}

// Clear removes the isolation state kept outside the task directory. Call it after all of the
// task's processes have exited. It is idempotent, and safe for a task that was never isolated.
func Clear(taskDir string) error {
	if os.Geteuid() == 0 {
		if err := userns.DefaultPool.Release(taskDir); err != nil { // all pools share one claims directory
			return err
		}
	} else if info, err := os.Lstat(ShmDir(taskDir)); err != nil || safefile.Owner(info) != os.Geteuid() {
		return nil
	}
	if err := removeShmDir(ShmDir(taskDir)); err != nil {
		return fmt.Errorf("remove the task's shared memory: %w", err)
	}
	return nil
}
