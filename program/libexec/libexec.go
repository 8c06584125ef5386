package libexec

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	binDir     = "/bin"
	libexecDir = "/libexec/dewar"
)

// Installation returns dir, followed by the other directory of the same prefix if dir is
// PREFIX/bin or PREFIX/libexec/dewar. dir must be a clean absolute path.
func Installation(dir string) []string {
	if prefix, ok := strings.CutSuffix(dir, binDir); ok {
		return []string{dir, prefix + libexecDir}
	}
	if prefix, ok := strings.CutSuffix(dir, libexecDir); ok {
		return []string{dir, prefix + binDir}
	}
	return []string{dir}
}

// SearchPath returns the directories that a binary in dir searches: its own installation, and
// then the one in /usr.
func SearchPath(dir string) []string {
	dirs := Installation(dir)
	for _, system := range Installation("/usr" + libexecDir) {
		if !slices.Contains(dirs, system) {
			dirs = append(dirs, system)
		}
	}
	return dirs
}

// Find returns the path of name in the first of dirs that has it, or else in dirs[0].
func Find(name string, dirs []string) string {
	for _, dir := range dirs {
		path := filepath.Join(dir, name)
		if _, err := os.Stat(path); err == nil {
			return path
		}
	}
	return filepath.Join(dirs[0], name)
}
