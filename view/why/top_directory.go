package why

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// diagnoseTopDirectory reports that an absolute path is missing from the sandbox because an archive keeps
// all its files in one directory, such as shop-1.2.
func diagnoseTopDirectory(v *taskdir.View, path string) string {
	files := newPathReader(v)
	rel, inside := files.cutSandbox(v.Dir, path)
	if !inside || v.Launch == nil || files.existsInTask(path) {
		return ""
	}
	for _, a := range v.Launch.Task.Artifacts {
		top := findTopDirectory(v, files, a)
		if top == "" {
			continue
		}
		actual := filepath.Join(top, strings.TrimPrefix(rel, a.Target()+"/"))
		if files.existsInTask(filepath.Join(v.Dir.Sandbox(), actual)) {
			return fmt.Sprintf("%s is missing, but %s exists: the artifact has the top directory %s; adjust cwd or the path", rel, actual, filepath.Base(top))
		}
	}
	return ""
}

// findTopDirectory returns the only entry of an unpacked archive, relative to the sandbox, or "". It ignores
// hidden entries, and those that other fields of the task have created.
func findTopDirectory(v *taskdir.View, files *pathReader, a task.Artifact) string {
	dest := filepath.Join(v.Dir.Sandbox(), a.Target())
	if !a.IsArchive() || !files.existsInTask(dest) {
		return ""
	}
	dir, err := safefile.OpenDir(string(v.Dir), dest)
	if err != nil {
		return ""
	}
	defer dir.Close()
	names, err := safefile.Names(dir)
	names = slices.DeleteFunc(names, func(name string) bool {
		return strings.HasPrefix(name, ".") || isDeclared(&v.Launch.Task, filepath.Join(a.Target(), name))
	})
	if err != nil || len(names) != 1 {
		return ""
	}
	return filepath.Join(a.Target(), names[0])
}

// isDeclared reports whether a path in the sandbox is, or contains, a file, artifact or volume of a task.
func isDeclared(t *task.Task, path string) bool {
	var declared []string
	for _, f := range t.Files {
		declared = append(declared, f.Path)
	}
	for _, a := range t.Artifacts {
		declared = append(declared, a.Target())
	}
	for _, s := range t.Storage {
		declared = append(declared, s.Name)
	}
	return slices.ContainsFunc(declared, func(d string) bool { return strings.HasPrefix(filepath.Clean(d)+"/", path+"/") })
}
