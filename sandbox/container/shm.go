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

// machineShm is the directory of the machine's shared memory.
const machineShm = "/dev/shm"

// ShmDir returns the directory in the machine's /dev/shm whose subdirectory "shm" is the /dev/shm
// of a task with shm: private. Only the task's owner can look into it.
func ShmDir(taskDir string) string {
	sum := sha256.Sum256([]byte(filepath.Clean(taskDir)))
	return filepath.Join(machineShm, "dewar-"+hex.EncodeToString(sum[:12]))
}

// Clear removes what the isolation of a task keeps outside of the task's directory. Call it when no
// process of the task lives. It may be called again, and for a task that never had isolation.
func Clear(taskDir string) error {
	if os.Geteuid() == 0 {
		if err := userns.DefaultPool.Release(taskDir); err != nil { // all pools have their claims in one place
			return err
		}
	} else if info, err := os.Lstat(ShmDir(taskDir)); err != nil || safefile.Owner(info) != os.Geteuid() {
		return nil
	}
	if err := userns.RemoveAll(ShmDir(taskDir)); err != nil {
		return fmt.Errorf("remove the task's shared memory: %w", err)
	}
	return nil
}
