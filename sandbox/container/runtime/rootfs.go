//go:build linux && cgo

package runtime

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/sandbox/untar"
)

// openRootFS opens the task's root file system: the configured directory, or the content
// of the configured tar, which is unpacked once into the task's directory.
func openRootFS(setup container.Setup) (*os.File, error) {
	src, err := openSource(setup.Isolation.RootFS)
	if err != nil {
		return nil, fmt.Errorf("open root file system: %w", err)
	}
	info, err := src.Stat()
	if err != nil {
		return nil, fmt.Errorf("open root file system: %w", err)
	}
	if info.IsDir() {
		return src, nil
	}
	defer src.Close()
	if !info.Mode().IsRegular() {
		return nil, fmt.Errorf("invalid root file system %s: expected a directory or a tar archive", src.Name())
	}
	err = unpackOnce(setup.TaskDir, src)
	if errors.Is(err, tar.ErrHeader) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = fmt.Errorf("not a complete, uncompressed tar archive: %w", err)
	}
	if err != nil {
		return nil, fmt.Errorf("unpack %s: %w", src.Name(), err)
	}
	return openBelow(setup.TaskDir, rootfsDir, unpackedDir)
}

// An unpacked root file system is kept in a directory that only root can access, because its
// setuid programs must not be available to the host's users. It is renamed into place when
// complete.
const (
	rootfsDir   = "rootfs"
	unpackedDir = "root"
)

// unpackOnce unpacks the tar for the first run of a task. Other runs wait for it.
func unpackOnce(taskDir string, src *os.File) error {
	dir := filepath.Join(taskDir, rootfsDir)
	if err := os.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	lock, err := filelock.Create(filepath.Join(dir, "lock"), 0o600, filelock.Exclusive)
	if err != nil {
		return err
	}
	defer lock.Close()
	final := filepath.Join(dir, unpackedDir)
	if _, err := os.Lstat(final); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	partial := final + ".part"
	if err := os.RemoveAll(partial); err != nil {
		return err
	}
	if err := os.Mkdir(partial, 0o755); err != nil {
		return err
	}
	in, err := os.Open(procPath(src))
	if err != nil {
		return err
	}
	defer in.Close()
	if err := untar.Unpack(in, partial); err != nil {
		return errors.Join(err, os.RemoveAll(partial))
	}
	return os.Rename(partial, final)
}
