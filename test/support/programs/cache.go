package programs

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/test/support/cache"
)

// buildCache is a directory of builds.
type buildCache struct {
	name string

	// maxIdle is how many recently used builds are kept. Builds that a process is using are never
	// removed.
	maxIdle int
}

var (
	treeBuilds = buildCache{name: "programs", maxIdle: 3}

	// test/upgrade uses every release, and other packages use all programs of the last one.
	releaseBuilds = buildCache{name: "releases", maxIdle: len(Releases) + 1}
)

// toolchain is part of every cache key.
var toolchain = runtime.Version() + "-" + runtime.GOARCH

// tempDir is read at startup, because tests change TMPDIR.
var tempDir = os.TempDir()

// inUse holds a shared lock on each entry that this process uses, until it exits.
var inUse struct {
	sync.Mutex
	locks []*os.File
}

// get returns the directory of a cache entry. If the entry does not exist, build creates it
// while other processes wait.
func (c buildCache) get(key string, build func(dir string) error) (string, error) {
	dir, err := cacheDir(c.name)
	if err != nil {
		return "", err
	}
	// This lock keeps evict from removing the entry before it is marked as in use.
	dirLock, err := filelock.Open(dir, filelock.Shared)
	if err != nil {
		return "", err
	}
	defer dirLock.Close()
	entry, err := cache.Once(dir, key, func(path string) error {
		if err := build(path); err != nil {
			return err
		}
		return makeWorldReadable(path)
	})
	if err != nil {
		return "", err
	}
	if err := markInUse(entry); err != nil {
		return "", err
	}
	if filelock.Flock(dirLock, filelock.Exclusive|filelock.NoWait) != nil {
		return entry, nil // the last process to get here evicts
	}
	return entry, evict(dir, c.maxIdle)
}

// cacheDir creates the current user's cache directory for one kind of entry. It is not in the
// home directory, because tests run the programs as other users.
func cacheDir(kind string) (string, error) {
	dir := filepath.Join(tempDir, fmt.Sprintf("dewar-test-%s-%d", kind, os.Geteuid()))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	info, err := os.Lstat(dir)
	if err != nil {
		return "", err
	}
	if !info.IsDir() || int(info.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() {
		return "", fmt.Errorf("%s is not a directory owned by the current user; remove it or set TMPDIR", dir)
	}
	return dir, os.Chmod(dir, 0o755)
}

// makeWorldReadable overrides the umask for a tree of programs.
func makeWorldReadable(dir string) error {
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Chmod(path, 0o755)
	})
}

func markInUse(entry string) error {
	lock, err := filelock.Open(entry, filelock.Shared)
	if err != nil {
		return err
	}
	inUse.Lock()
	defer inUse.Unlock()
	inUse.locks = append(inUse.locks, lock)
	return os.Chtimes(entry, time.Time{}, time.Now())
}

// evict removes the least recently used entries that no process is using. The caller must hold
// an exclusive lock on dir.
func evict(dir string, maxIdle int) error {
	children, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var entries []fs.FileInfo
	for _, child := range children {
		if info, err := child.Info(); err == nil && info.IsDir() {
			entries = append(entries, info)
		}
	}
	slices.SortFunc(entries, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for _, info := range entries[min(maxIdle, len(entries)):] {
		path := filepath.Join(dir, info.Name())
		lock, err := filelock.Open(path, filelock.Exclusive|filelock.NoWait)
		if err != nil {
			continue // in use
		}
		err = cache.Remove(dir, info.Name())
		lock.Close()
		if err != nil {
			return err
		}
	}
	return nil
}
