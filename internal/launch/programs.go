package launch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Programs are the absolute paths of the programs that keep a task running.
type Programs struct {
	Shim       string // dewar-shim
	Supervisor string // dewar-executor
}

// FindPrograms looks for both programs. If libexec is not empty, only that directory is searched,
// else the directory of our own executable, /usr/libexec/dewar, /usr/bin and the directories of
// path (as in $PATH).
func FindPrograms(libexec, path string) (Programs, error) {
	shim, err := FindProgram("dewar-shim", libexec, path)
	if err != nil {
		return Programs{}, err
	}
	supervisor, err := FindProgram("dewar-executor", libexec, path)
	if err != nil {
		return Programs{}, err
	}
	return Programs{Shim: shim, Supervisor: supervisor}, nil
}

// FindProgram finds one of our programs as FindPrograms does.
func FindProgram(name, libexec, path string) (string, error) {
	dirs, err := programDirs(libexec, path)
	if err != nil {
		return "", err
	}
	return findProgram(name, dirs)
}

func programDirs(libexec, path string) ([]string, error) {
	if libexec != "" {
		abs, err := filepath.Abs(libexec)
		if err != nil {
			return nil, fmt.Errorf("find the programs in DEWAR_LIBEXEC: %w", err)
		}
		return []string{abs}, nil
	}
	var dirs []string
	if own, err := os.Executable(); err == nil {
		dirs = append(dirs, filepath.Dir(own))
	}
	dirs = append(dirs, "/usr/libexec/dewar", "/usr/bin")
	for _, d := range filepath.SplitList(path) {
		if filepath.IsAbs(d) && !slices.Contains(dirs, d) { // the meaning of a relative path depends on the working directory
			dirs = append(dirs, d)
		}
	}
	return dirs, nil
}

func findProgram(name string, dirs []string) (string, error) {
	var unusable []error
	for _, dir := range dirs {
		path := filepath.Join(dir, name)
		info, err := os.Stat(path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			unusable = append(unusable, err)
		case info.Mode().IsRegular() && info.Mode()&0o111 != 0:
			return path, nil
		default:
			unusable = append(unusable, fmt.Errorf("%s is not an executable file", path))
		}
	}
	if err := errors.Join(unusable...); err != nil {
		return "", fmt.Errorf("find %s: %w", name, err)
	}
	return "", fmt.Errorf("find %s: it is not in %s; make builds it, and go install github.com/dewarhq/dewar/cmd/...@latest installs all programs", name, strings.Join(dirs, ", "))
}
