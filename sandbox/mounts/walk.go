package mounts

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

// VisitFunc is called with a file's path in the root and the result of Lstat. For a directory, it
// may return fs.SkipDir. Any other error ends the walk.
type VisitFunc func(path string, info fs.FileInfo) error

// Walk calls visit for every file below dir in root, with each directory before its contents. It
// follows no symlinks, and skips mount points without accessing them.
func Walk(root *os.Root, dir string, visit VisitFunc) error {
	names, err := readNames(root, dir)
	if err != nil || len(names) == 0 { // an empty directory does not depend on the mount table
		return err
	}
	rootPath, err := filepath.Abs(root.Name())
	if err != nil {
		return err
	}
	rootPath, err = filepath.EvalSymlinks(rootPath)
	if err != nil {
		return err
	}
	points, err := listMountPoints(rootPath)
	if err != nil {
		return err
	}
	return walkDir(root, dir, points, visit)
}

func walkDir(root *os.Root, dir string, points []string, visit VisitFunc) error {
	names, err := readNames(root, dir)
	if err != nil {
		return err
	}
	for _, name := range names {
		path := filepath.Join(dir, name)
		if slices.Contains(points, path) {
			continue
		}
		info, err := root.Lstat(path)
		if err != nil {
			return err
		}
		err = visit(path, info)
		if err == nil && info.IsDir() {
			err = walkDir(root, path, points, visit)
		}
		if err != nil && !errors.Is(err, fs.SkipDir) {
			return err
		}
	}
	return nil
}

// readNames lists a directory. In an os.Root, ReadDir would stat every entry, and so wait for a
// share that is mounted on one.
func readNames(root *os.Root, dir string) ([]string, error) {
	f, err := root.Open(dir)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return f.Readdirnames(0)
}
