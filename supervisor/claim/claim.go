package claim

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"syscall"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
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
	record  string               // the path of the record, which is elsewhere if the disk was full
	lock    *filelock.RecordLock // nil unless the task has the claim

	stopper stopper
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
	c.record = c.findRecord(volume)
	holder, found, err := readRecord(c.record)
	if err != nil {
		return nil, err
	}
	if found && holder.Boot == c.self.Boot {
		conflict, err := c.findConflict(ctx, holder, volume, locked, started)
		if conflict != nil || err != nil {
			return conflict, err
		}
	}
	if locked { // another task is inspecting, writing or removing the record
		return nil, held
	}
	if err := c.replaceRecord(volume); err != nil {
		return nil, err
	}
	c.lock = lock
	return nil, nil
}

// IsTaken reports whether a task has claimed a volume of "dewar run" since the boot, and has not released it.
func IsTaken(volume string) bool {
	var c Claim
	var err error
	if c.path, err = locate("", volume); err != nil {
		return false
	}
	holder, found, _ := readRecord(c.findRecord(volume))
	boot, _ := proc.BootID()
	return found && holder.Boot == boot
}

// findConflict returns nil if the holder that a record of this boot names cannot use the volume any more.
// locked specifies whether another process has the lock.
func (c *Claim) findConflict(ctx context.Context, holder Holder, volume string, locked, started bool) (*Conflict, error) {
	isSelf := holder.is(c.self.ID, c.self.Launched)
	switch {
	case holder.Ended:
		return inspectEnded(ctx, holder, volume)
	case isSelf && holder.Cgroups == nil && holder.ShimStart != c.self.ShimStart: // its runs were lost with that shim
		c.self.FirstShimStart = cmp.Or(holder.FirstShimStart, holder.ShimStart)
		holder.Users = c.self.Users
		holder.Ended = true
		return inspectEnded(ctx, holder, volume)
	case isSelf:
		c.self.FirstShimStart = holder.FirstShimStart
		return nil, nil
	case holder.replaced():
		return nil, nil
	}
	if started {
		volume = "" // the open files would include the task's own
	}
	conflict, err := inspect(ctx, holder, locked, volume)
	if conflict != nil {
		conflict.Superseded = conflict.supervised && holder.ShimStart > c.self.ShimStart
	}
	return conflict, err
}

// findRecord returns the path of the current record, which need not exist.
func (c *Claim) findRecord(volume string) string {
	if path, err := runtimePath(volume); err == nil {
		if _, err := os.Lstat(path + recordSuffix); err == nil {
			return path + recordSuffix
		}
	}
	return c.path + recordSuffix
}

// replaceRecord names this task in the record. A database must be able to start on a full disk,
// so the record then moves to the runtime directory.
func (c *Claim) replaceRecord(volume string) error {
	err := writeRecord(c.record, c.self)
	if !errors.Is(err, syscall.ENOSPC) && !errors.Is(err, syscall.EDQUOT) {
		return err
	}
	path, runtimeErr := makeRuntimePath(volume)
	if runtimeErr != nil || path+recordSuffix == c.record {
		return err
	}
	if err := writeRecord(path+recordSuffix, c.self); err != nil {
		return err
	}
	outdated := c.record
	c.record = path + recordSuffix
	if err := os.Remove(outdated); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Release gives up the claim of a task that has finished. If the task has no cgroups and may have left
// processes, the record stays for the next task. Release does nothing without the claim.
func (c *Claim) Release(ctx context.Context) error {
	if c.lock == nil {
		return nil
	}
	if c.self.Cgroups == nil {
		volume := sandbox.VolumePath(c.self.Dir, c.storage)
		if pids, err := c.self.leftovers(ctx, volume); len(pids) > 0 || err != nil {
			c.self.Ended = true
			return errors.Join(err, c.replaceRecord(volume), c.Close())
		}
	}
	return errors.Join(os.Remove(c.record), os.Remove(c.path+lockSuffix), c.Close())
}

// IsVolatile reports whether the task has the claim, and systemd-logind may delete its files. With
// RemoveIPC, that happens to all of a user's files in /dev/shm when the user logs out.
func (c *Claim) IsVolatile() bool {
	return c.lock != nil && os.Geteuid() != 0 && filepath.Dir(c.record) == runtimeDir()
}

// Verify reports whether the record of a volatile claim still exists. If not, the caller must call Try.
func (c *Claim) Verify() (bool, error) {
	if _, err := os.Lstat(c.record); !errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	return false, c.Close()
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
	return makeRuntimePath(path)
}

// runtimeDir returns a directory that lasts until the next reboot. It is not in /tmp, from which
// old files are removed.
func runtimeDir() string {
	if uid := os.Geteuid(); uid != 0 {
		return "/dev/shm/dewar-claims-" + strconv.Itoa(uid)
	}
	return "/run/dewar-claims"
}

// makeRuntimePath is runtimePath, but creates the directory if necessary.
func makeRuntimePath(volume string) (string, error) {
	if err := os.Mkdir(runtimeDir(), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", err
	}
	return runtimePath(volume)
}

// checkRuntimeDir returns an error unless the runtime directory exists and belongs to this user.
func checkRuntimeDir() error {
	info, err := os.Lstat(runtimeDir())
	if err == nil && (!info.IsDir() || safefile.Owner(info) != os.Geteuid()) {
		return fmt.Errorf("%s is not a directory of uid %d; remove it", runtimeDir(), os.Geteuid())
	}
	return err
}

// runtimePath returns the path of a volume's files in the runtime directory, without their suffixes.
func runtimePath(volume string) (string, error) {
	if err := checkRuntimeDir(); err != nil {
		return "", err
	}
	var stat syscall.Stat_t
	if err := syscall.Stat(volume, &stat); err != nil {
		return "", &fs.PathError{Op: "stat", Path: volume, Err: err}
	}
	return fmt.Sprintf("%s/%d-%d", runtimeDir(), stat.Dev, stat.Ino), nil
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
