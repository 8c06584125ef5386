//go:build linux

package image

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/sourceurl"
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

// urlHashLen is the number of hexadecimal digits that stand for a URL in the name of a cached download.
const urlHashLen = 16

// ArtifactEntry returns the name of an artifact's file in a cache: DIGEST for the copy of a local source, and
// DIGEST-URLHASH for a download. A release that has a new URL but still the previous digest thus requests that
// URL, and fails instead of running the previous code. Up to 0.15, downloads were named DIGEST too.
func ArtifactEntry(a task.Artifact) string {
	digest := strings.ToLower(a.SHA256)
	if _, isLocal := sourceurl.Path(a.URL); isLocal {
		return digest
	}
	urlHash := sha256.Sum256([]byte(a.URL))
	return digest + "-" + hex.EncodeToString(urlHash[:])[:urlHashLen]
}

// LockArtifact opens an entry of an artifact cache, creating it if necessary, and
// locks it exclusively. The file may be incomplete or corrupt. It counts as used from now on.
func LockArtifact(cacheDir, entry string) (*os.File, error) {
	path := filepath.Join(cacheDir, entry)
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
	Name string    // ROLE@UID/ENTRY
	Size int64     // bytes
	Used time.Time // when a task last installed it
}

// Entry returns the artifact's name within its cache; see ArtifactEntry.
func (a CachedArtifact) Entry() string { return filepath.Base(a.Name) }

// Artifacts returns the cached artifacts that the caller can see.
func (s Store) Artifacts() []CachedArtifact {
	names, _ := fs.Glob(os.DirFS(s.artifactsDir()), "*@[0-9]*/"+hexPattern(digestLen)+"*") // only an invalid pattern is an error
	var all []CachedArtifact
	for _, name := range names {
		if suffix := filepath.Base(name)[digestLen:]; suffix != "" && (suffix[0] != '-' || !isHex(suffix[1:], urlHashLen)) {
			continue
		}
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
