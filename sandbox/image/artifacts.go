//go:build linux

package image

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/filelock"
)

func (s Store) artifactsDir() string { return filepath.Join(string(s), "artifacts") }

// OpenArtifactCache creates and opens the directory that caches the artifacts of one role and
// user. The directory belongs to that user, who can reach it only through the returned handle,
// because its parent is private. role is empty for tasks that are not part of a job.
func (s Store) OpenArtifactCache(role string, uid, gid int) (*os.File, error) {
	if err := s.createDirs(); err != nil {
		return nil, err
	}
	dir := filepath.Join(s.artifactsDir(), fmt.Sprintf("%s@%d", url.PathEscape(role), uid))
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if os.Geteuid() == 0 {
		if err := os.Lchown(dir, uid, gid); err != nil {
			return nil, err
		}
	}
	return os.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY|unix.O_NOFOLLOW, 0)
}

// LockArtifact opens the file for a digest in an artifact cache, creating it if necessary, and
// locks it exclusively. The file may be incomplete or corrupt. It counts as used from now on.
func LockArtifact(cacheDir, digest string) (*os.File, error) {
	path := filepath.Join(cacheDir, digest)
	for {
		f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND|unix.O_NOFOLLOW, 0o600)
		if err != nil {
			return nil, err
		}
		if err := filelock.Flock(f, filelock.Exclusive); err != nil {
			return nil, errors.Join(err, f.Close())
		}
		if isAtPath(f, path) { // otherwise the previous holder removed it
			_ = os.Chtimes(path, time.Time{}, time.Now()) // a failure only makes it expire sooner
			return f, nil
		}
		f.Close()
	}
}

// CachedArtifact is a file in the artifact cache.
type CachedArtifact struct {
	Name string    // ROLE@UID/DIGEST
	Size int64     // bytes
	Used time.Time // when a task last installed it
}

// Digest returns the artifact's SHA-256 digest, in lowercase hexadecimal.
func (a CachedArtifact) Digest() string { return filepath.Base(a.Name) }

// Artifacts returns the cached artifacts that the caller can see.
func (s Store) Artifacts() []CachedArtifact {
	names, _ := fs.Glob(os.DirFS(s.artifactsDir()), "*@[0-9]*/"+hexPattern(digestLen)) // only an invalid pattern is an error
	var all []CachedArtifact
	for _, name := range names {
		if info, err := os.Lstat(filepath.Join(s.artifactsDir(), name)); err == nil { // otherwise it was just removed
			all = append(all, CachedArtifact{Name: name, Size: info.Size(), Used: info.ModTime()})
		}
	}
	return all
}

// RemoveArtifact removes a cached artifact, unless it is being downloaded or was used after
// a.Used. Tasks have their own copies, so none depends on the cache while it runs.
func (s Store) RemoveArtifact(a CachedArtifact, dryRun bool) (removed bool, err error) {
	removed, err = removeArtifact(filepath.Join(s.artifactsDir(), a.Name), dryRun, a.Used)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, unix.EWOULDBLOCK):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("remove cached artifact: %w", err)
	}
	return removed, nil
}

func removeArtifact(path string, dryRun bool, used time.Time) (removed bool, err error) {
	f, err := os.OpenFile(path, os.O_RDONLY|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return false, err
	}
	defer f.Close()
	if err := filelock.Flock(f, filelock.Exclusive|filelock.NoWait); err != nil {
		return false, err
	}
	info, err := f.Stat()
	if err != nil || info.ModTime().After(used) || !isAtPath(f, path) {
		return false, err
	}
	if dryRun {
		return true, nil
	}
	return true, os.Remove(path)
}
