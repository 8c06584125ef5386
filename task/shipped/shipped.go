package shipped

import (
	"os"
	"path"
	"path/filepath"
	"strconv"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/task/sourceurl"
)

// BypassedCopy reports whether cwd, the absolute working directory of p, is inside the source of a
// local artifact. dir is the corresponding directory of the copy, relative to the sandbox. If sources
// are nested, the innermost one applies. Paths are compared as text.
func BypassedCopy(t *task.Task, p task.Process, cwd string) (dir string, ok bool) {
	hasOwnRoot := t.ImageOf(p) != "" || (t.Isolation != nil && t.Isolation.RootFS != "")
	if hasOwnRoot { // cwd is not a path on the host
		return "", false
	}
	var innermost string
	for _, a := range t.Artifacts {
		source, isLocal := sourceurl.Path(a.URL)
		if !isLocal || len(source) <= len(innermost) {
			continue
		}
		if rel, err := filepath.Rel(source, cwd); err == nil && filepath.IsLocal(rel) {
			innermost = source
			dir = path.Join(a.Dest, rel)
		}
	}
	return dir, innermost != ""
}

// FindInCopies returns the directory, relative to the sandbox, into which an archive or a directory
// was unpacked that contains name. It returns "" if there is none other than the sandbox itself. It
// does not follow links out of the sandbox.
func FindInCopies(sandbox string, t *task.Task, name string) string {
	root, err := os.OpenRoot(sandbox)
	if err != nil {
		return ""
	}
	defer root.Close()
	for _, a := range t.Artifacts {
		if !a.IsArchive() || a.Target() == "." {
			continue
		}
		if _, err := root.Lstat(path.Join(a.Target(), name)); err == nil {
			return a.Target()
		}
	}
	return ""
}

// CwdField returns the line of a task file that starts a process in dir, which is relative to the
// sandbox.
func CwdField(dir string) string {
	return "cwd: " + strconv.Quote(path.Join("{{"+task.SandboxVariable+"}}", dir))
}
