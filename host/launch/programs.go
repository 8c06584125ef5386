package launch

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/program/libexec"
)

// Programs holds the absolute paths of the binaries that run a task.
type Programs struct {
	Shim       string // dewar-shim
	Supervisor string // dewar-executor
}

// FindPrograms locates both binaries. If override is not empty, only the installation that this
// directory belongs to is searched. Otherwise it searches the installation of the current
// executable, the one in /usr, and the directories in path (formatted like $PATH).
func FindPrograms(override, path string) (Programs, error) {
	shim, err := FindProgram("dewar-shim", override, path)
	if err != nil {
		return Programs{}, err
	}
	supervisor, err := FindProgram("dewar-executor", override, path)
	if err != nil {
		return Programs{}, err
	}
	return Programs{Shim: shim, Supervisor: supervisor}, nil
}

// FindProgram locates one Dewar binary using the same search as FindPrograms.
func FindProgram(name, override, path string) (string, error) {
	dirs, err := programDirs(override, path)
	if err != nil {
		return "", err
	}
	return findProgram(name, dirs)
}

func programDirs(override, path string) ([]string, error) {
	if override != "" {
		abs, err := filepath.Abs(override)
		if err != nil {
			return nil, fmt.Errorf("resolve DEWAR_LIBEXEC: %w", err)
		}
		return libexec.Installation(abs), nil
	}
	own := "/usr/bin"
	if exe, err := os.Executable(); err == nil {
		own = filepath.Dir(exe)
	}
	dirs := libexec.SearchPath(own)
	for _, d := range filepath.SplitList(path) {
		if filepath.IsAbs(d) && !slices.Contains(dirs, d) { // relative entries depend on the working directory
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
	return "", fmt.Errorf(`%s not found in %s; build it with "make", or run "go install github.com/dewarhq/dewar/cmd/...@latest"`, name, strings.Join(dirs, ", "))
}
