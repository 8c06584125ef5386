// Package cache keeps files that are expensive to create across test runs. An entry is created
// under a temporary name and then renamed, so an entry that exists is complete.
package cache

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/internal/filelock"
)

// Suffixes of the files that accompany an entry.
const (
	lockSuffix    = ".lock"
	partialSuffix = ".new"
)

// Dir creates and returns a subdirectory of the user's cache directory.
func Dir(name string) (string, error) {
	base, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("find the cache directory: %w", err)
	}
	dir := filepath.Join(base, name)
	return dir, os.MkdirAll(dir, 0o755)
}

// Once returns the path of an entry in dir. If the entry does not exist, create must create it
// at the path it is given. Other processes that need the entry wait for it.
func Once(dir, name string, create func(path string) error) (string, error) {
	path := filepath.Join(dir, name)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	lock, err := filelock.Create(path+lockSuffix, 0o644, filelock.Exclusive)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}
	partial := path + partialSuffix
	if err := os.RemoveAll(partial); err != nil {
		return "", err
	}
	if err := create(partial); err != nil {
		return "", errors.Join(err, os.RemoveAll(partial))
	}
	return path, os.Rename(partial, path)
}

// Remove removes an entry. The caller must ensure that it is not created or used concurrently.
func Remove(dir, name string) error {
	path := filepath.Join(dir, name)
	partial := path + partialSuffix
	if err := os.RemoveAll(partial); err != nil {
		return err
	}
	if err := os.Rename(path, partial); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(partial), os.RemoveAll(path+lockSuffix))
}
