package sandbox

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
)

// The identity of a volume tells its directory from an empty one that has taken its path, as when a
// disk is not mounted. It is "INODE-SECONDS.NANOSECONDS" with the birth time, or "INODE" if the file
// system has none. It omits the device number, which can change at a reboot. It is never stored in the
// volume: databases reject a directory with foreign files, and a restore would delete them.

// VanishedError reports that a volume is missing, or is empty and no longer the same directory.
type VanishedError struct {
	Name    string // of the storage entry
	Problem string // names the path
}

func (e *VanishedError) Error() string {
	return "storage " + e.Name + " has vanished: " + e.Problem
}

// IdentifyVolume returns the identity of the directory that a storage entry has now. known is the
// identity that it had at its last use, or "" if that is unknown. The error may be a *VanishedError.
func IdentifyVolume(dir task.Dir, s task.Storage, known string) (string, error) {
	path := VolumePath(dir, s)
	identity, err := readIdentity(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", &VanishedError{Name: s.Name, Problem: path + " is missing"}
	}
	if err != nil || known == "" || isSameIdentity(identity, known) {
		return identity, err
	}
	empty, err := isEmptyVolume(path)
	if empty {
		return "", &VanishedError{Name: s.Name, Problem: path + " is empty and no longer the same directory"}
	}
	return identity, err
}

func readIdentity(path string) (string, error) {
	var extended unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_INO|unix.STATX_BTIME, &extended) // since kernel 4.11
	if err == nil && extended.Mask&unix.STATX_BTIME != 0 {
		return fmt.Sprintf("%d-%d.%09d", extended.Ino, extended.Btime.Sec, extended.Btime.Nsec), nil
	}
	var stat unix.Stat_t
	if err := unix.Stat(path, &stat); err != nil {
		return "", &fs.PathError{Op: "stat", Path: path, Err: err}
	}
	return strconv.FormatUint(stat.Ino, 10), nil
}

// isSameIdentity ignores a birth time that only one of the identities has, because another kernel may
// have reported it.
func isSameIdentity(a, b string) bool {
	return a == b || strings.HasPrefix(a, b+"-") || strings.HasPrefix(b, a+"-")
}

// isEmptyVolume reports whether a directory has no more than a new file system has. One that a task has
// given to a subordinate ID of the user cannot be read, and is not new.
//
// So lost+found does not count as contents.
func isEmptyVolume(path string) (bool, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if errors.Is(err, fs.ErrPermission) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer f.Close()
	names, err := f.Readdirnames(2)
	if err == io.EOF {
		return true, nil
	}
	return len(names) == 1 && names[0] == "lost+found", err
}

// IdentityFile returns the file of a task directory that holds the identity of a storage entry.
func IdentityFile(dir task.Dir, s task.Storage) string {
	return filepath.Join(string(dir), s.ContainerPath()+".id")
}

// RecordedIdentity returns the content of IdentityFile, or "" if it cannot be read.
func RecordedIdentity(dir task.Dir, s task.Storage) string {
	data, _ := os.ReadFile(IdentityFile(dir, s)) // a task of an earlier release has none
	return strings.TrimSpace(string(data))
}

// RecordIdentity durably writes IdentityFile, unless it has that content already.
func RecordIdentity(dir task.Dir, s task.Storage, identity string) error {
	if identity == RecordedIdentity(dir, s) {
		return nil
	}
	if err := safefile.Replace(IdentityFile(dir, s), []byte(identity+"\n"), 0o644, safefile.Sync); err != nil {
		return fmt.Errorf("record the identity of storage %s: %w", s.Name, err)
	}
	return nil
}

// HasVanished reports whether a volume has vanished since its identity was recorded in a task directory.
func HasVanished(dir task.Dir, s task.Storage) bool {
	_, err := IdentifyVolume(dir, s, RecordedIdentity(dir, s))
	return errors.As(err, new(*VanishedError))
}
