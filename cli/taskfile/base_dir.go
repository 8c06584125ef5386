package taskfile

import (
	"os"
	"path/filepath"
)

// baseDir returns the absolute directory of a task file, or "" if the user cannot reach it by an
// absolute path.
//
// The result keeps the symbolic links that the user has named, also those in $PWD, so "../shared"
// means the same for "dewar run current/task.yaml" as for "cd current && dewar run task.yaml". They
// are resolved only if path itself leaves a link through "..", which would otherwise lead to another
// directory than the one that the file is in.
func baseDir(path string) string {
	dir, _ := filepath.Split(path) // filepath.Dir and Join would remove each ".."
	if !filepath.IsAbs(dir) {
		wd, err := os.Getwd()
		if err != nil {
			return ""
		}
		dir = wd + "/" + dir
	}
	resolved, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return ""
	}
	named := filepath.Clean(dir)
	if target, _ := filepath.EvalSymlinks(named); target == resolved {
		return named
	}
	return resolved
}
