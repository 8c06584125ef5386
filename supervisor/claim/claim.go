package claim

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/task"
)

// Claim is one task's claim to one volume. It is not safe for concurrent use, and a process may
// have only one for each volume.
type Claim struct {
	storage task.Storage
	self    Holder
	path    string               // of the two files, without their suffixes; set by Try
	lock    *filelock.RecordLock // nil unless the task has the claim

	signaled   string // the ID of the holder to which Evict has sent a signal
	signaledAt time.Time
}

const (
	lockSuffix   = ".lock"
	recordSuffix = ".claim"
)

// New returns the claim of a task to the volume of a storage entry. It accesses no files.
func New(self Holder, s task.Storage) *Claim { return &Claim{storage: s, self: self} }

// Try takes the claim if it is free, and otherwise returns what is in the way. It never affects
// another task. started specifies whether the task has had processes itself.
func (c *Claim) Try(ctx context.Context, started bool) (_ *Conflict, err error) {
	if c.lock != nil {
		return nil, nil
	}
	volume := sandbox.VolumePath(c.self.Dir, c.storage)
	if c.path, err = locate(c.self.Dir, volume); err != nil {
		return nil, err
	}
	lock, err := filelock.Lock(c.path + lockSuffix)
	held, locked := errors.AsType[*filelock.HeldError](err)
	if err != nil && !locked {
		return nil, err
	}
	defer func() {
		if !locked && c.lock == nil {
			err = errors.Join(err, lock.Close())
		}
	}()
	holder, found, err := readRecord(c.path + recordSuffix)
	if err != nil {
		return nil, err
	}
	if found && holder.Boot == c.self.Boot && !holder.is(c.self.ID, c.self.Launched) && !holder.replaced() {
		if started {
			volume = "" // the open files would include the task's own
		}
		conflict, err := inspect(ctx, holder, locked, volume)
		if conflict != nil {
			conflict.Superseded = conflict.supervised && holder.ShimStart > c.self.ShimStart
		}
		if conflict != nil || err != nil {
			return conflict, err
		}
	}
	if locked { // another task is inspecting, writing or removing the record
		return nil, held
	}
	if err := writeRecord(c.path+recordSuffix, c.self); err != nil {
		return nil, err
	}
	c.lock = lock
	return nil, nil
}

// Release gives up the claim of a task that has finished. It does nothing without the claim.
func (c *Claim) Release() error {
	if c.lock == nil {
		return nil
	}
	return errors.Join(os.Remove(c.path+recordSuffix), os.Remove(c.path+lockSuffix), c.Close())
}

// Close releases the lock and leaves the record, for the task's next supervisor.
func (c *Claim) Close() error {
	if c.lock == nil {
		return nil
	}
	lock := c.lock
	c.lock = nil
	return lock.Close()
}

// locate returns Claim.path for a volume. If that is mounted in the task's directory, or its parent
// directory belongs to another user, the files are in a runtime directory instead.
func locate(dir task.Dir, path string) (string, error) {
	parent := filepath.Dir(path)
	if info, err := os.Stat(parent); err == nil && parent != filepath.Clean(string(dir)) && safefile.Owner(info) == os.Geteuid() {
		return filepath.Join(parent, "."+filepath.Base(path)), nil
	}
	var volume syscall.Stat_t
	if err := syscall.Stat(path, &volume); err != nil {
		return "", &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	runtimeDir, err := makeRuntimeDir()
	return fmt.Sprintf("%s/%d-%d", runtimeDir, volume.Dev, volume.Ino), err
}

// makeRuntimeDir creates a private directory that lasts until the next reboot. It is not in /tmp,
// from which old files are removed.
func makeRuntimeDir() (string, error) {
	dir := "/run/dewar-claims"
	if uid := os.Geteuid(); uid != 0 {
		dir = "/dev/shm/dewar-claims-" + strconv.Itoa(uid)
	}
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	info, err := os.Lstat(dir)
	if err == nil && (!info.IsDir() || safefile.Owner(info) != os.Geteuid()) {
		return "", fmt.Errorf("%s is not a directory of uid %d; remove it", dir, os.Geteuid())
	}
	return dir, err
}

// readRecord ignores a malformed record. Records are replaced atomically but not synced, so only a
// crash of the host damages one.
func readRecord(path string) (h Holder, found bool, err error) {
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return h, false, nil
	}
	if err != nil {
		return h, false, err
	}
	err = json.Unmarshal(data, &h)
	return h, err == nil, nil
}

func writeRecord(path string, h Holder) error {
	data, err := json.Marshal(h)
	if err != nil {
		return err
	}
	return safefile.Replace(path, append(data, '\n'), 0o600, safefile.NoSync)
}
