package sandbox

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/task"
)

// Sync writes the files in a task's volumes and directory to disk. It flushes their whole file
// systems, so it can take many seconds. The directory comes last, because the journal in it says
// that the work on the other files is done.
func Sync(dir task.Dir, storage []task.Storage) error {
	var own unix.Stat_t
	if err := unix.Stat(string(dir), &own); err != nil {
		return &fs.PathError{Op: "stat", Path: string(dir), Err: err}
	}
	var errs []error
	for _, s := range storage {
		path := filepath.Join(string(dir), s.ContainerPath())
		var volume unix.Stat_t
		if err := unix.Stat(path, &volume); err != nil || volume.Dev != own.Dev {
			errs = append(errs, syncFileSystem(path))
		}
	}
	return errors.Join(append(errs, syncFileSystem(string(dir)))...)
}

func syncFileSystem(dir string) error {
	f, err := os.OpenFile(dir, os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := unix.Syncfs(int(f.Fd())); err != nil {
		return &fs.PathError{Op: "syncfs", Path: dir, Err: err}
	}
	return nil
}
