//go:build linux

package image

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/sandbox/userns"
)

// Collect removes the images that no run uses and for which keep returns false, and then all
// unreferenced layers. It removes nothing while a pull is in progress.
func (s Store) Collect(dryRun bool, keep func(Image) bool) (removed []Image, err error) {
	if _, err := os.Lstat(s.layersDir()); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	lock, err := filelock.Open(s.layersDir(), filelock.Exclusive|filelock.NoWait)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return nil, ErrPulling
	}
	if err != nil {
		return nil, err
	}
	defer lock.Close()
	images, err := s.List()
	if err != nil {
		return nil, err
	}
	used := map[string]bool{}
	for _, img := range images {
		remove := !keep(img)
		if remove {
			remove, err = img.remove(dryRun)
		}
		if err != nil {
			return removed, err
		}
		if remove {
			removed = append(removed, img)
			continue
		}
		for _, name := range img.Layers {
			used[name] = true
		}
	}
	if dryRun {
		return removed, nil
	}
	return removed, errors.Join(s.removeNames(removed), s.removeCopies(used), removeLayers(s.layersDir(), used))
}

// ErrPulling means that layers cannot be removed, because some may belong to an image that is
// still being pulled.
var ErrPulling = errors.New("an image pull is in progress; try again when it has finished")

// remove removes an image's metadata file, unless a run uses the image.
func (i *Image) remove(dryRun bool) (bool, error) {
	lock, err := filelock.Open(i.path, filelock.Exclusive|filelock.NoWait)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	defer lock.Close()
	if dryRun {
		return true, nil
	}
	return true, os.Remove(i.path)
}

func (s Store) removeNames(removed []Image) error {
	if len(removed) == 0 {
		return nil
	}
	lock, err := filelock.Open(s.imagesDir(), filelock.Exclusive)
	if err != nil {
		return err
	}
	defer lock.Close()
	names, err := s.readNames()
	if err != nil {
		return err
	}
	for _, img := range removed {
		for _, name := range img.Names {
			delete(names, name)
		}
	}
	return writeJSON(s.namesFile(), names)
}

// removeLayers removes the layers in dir that are not in used, including leftovers of
// interrupted pulls.
func removeLayers(dir string, used map[string]bool) error {
	entries, err := os.ReadDir(dir)
	errs := []error{err}
	for _, e := range entries {
		if used[e.Name()] || !e.IsDir() || !isLayerName(e.Name()) {
			continue
		}
		// Rename first, so that a partially removed layer is never mistaken for a complete one.
		path := filepath.Join(dir, e.Name())
		trash := strings.TrimSuffix(path, partialSuffix) + partialSuffix
		if trash != path {
			if err := errors.Join(userns.RemoveAll(trash), os.Rename(path, trash)); err != nil {
				errs = append(errs, err)
				continue
			}
		}
		errs = append(errs, userns.RemoveAll(trash))
	}
	return errors.Join(errs...)
}
