package why

import (
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/moby/sys/mountinfo"

	"github.com/dewarhq/dewar/internal/safefile"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
)

// Limits of a pathReader.
const (
	maxFileBytes  = 64 << 10
	maxTotalBytes = 512 << 10
	maxPathSteps  = 100 // components of a path and of its links
)

// remoteTypeRE matches the types of file systems that block while a server does not respond.
var remoteTypeRE = regexp.MustCompile(`^(fuse|nfs|cifs|smb|ceph|lustre|gpfs|beegfs|afs|9p|virtiofs|autofs)`)

// pathReader accesses paths that a task has chosen. It avoids remote file systems, other than
// the one that holds the task. A timeout is not enough: a blocked thread can prevent exiting.
type pathReader struct {
	dir       string          // of the task, without links, with a trailing slash
	uid       int             // of the sandbox's owner, or -1
	remote    map[string]bool // by mount point
	seen      map[string]bool // the paths passed to readOnce
	bytesRead int
}

func newPathReader(v *taskdir.View) *pathReader {
	dir, _ := filepath.EvalSymlinks(string(v.Dir)) // on error, no mount is exempt
	r := &pathReader{dir: dir + "/", uid: -1, remote: map[string]bool{}, seen: map[string]bool{}}
	if info, err := os.Lstat(v.Dir.Sandbox()); err == nil {
		r.uid = safefile.Owner(info)
	}
	mounts, _ := mountinfo.GetMounts(nil) // on error, no mount is known to be remote
	for _, m := range mounts {
		r.remote[m.Mountpoint] = remoteTypeRE.MatchString(m.FSType) && !strings.HasPrefix(r.dir, m.Mountpoint+"/")
	}
	return r
}

// resolve returns an absolute path, which need not exist, without links. It returns "" if the path
// leads through a remote file system or is too deep.
func (r *pathReader) resolve(path string) string {
	resolved := "/"
	for range maxPathSteps {
		if path == "" {
			return resolved
		}
		name, rest, _ := strings.Cut(path, "/")
		next := filepath.Join(resolved, name)
		if next != "/" && r.remote[next] {
			break
		}
		target, err := os.Readlink(next)
		if err != nil {
			resolved = next
			path = rest
			continue
		}
		if filepath.IsAbs(target) {
			resolved = "/"
		}
		path = target + "/" + rest
	}
	return ""
}

// findMount returns the innermost mount point that contains a path, or "" if resolve fails.
func (r *pathReader) findMount(path string) string {
	path = r.resolve(path)
	for path != "" && path != "/" {
		if _, isMount := r.remote[path]; isMount {
			break
		}
		path = filepath.Dir(path)
	}
	return path
}

// readOnce returns "" unless path is new to r, and is a small regular file that the owner of the
// sandbox can read: a task must not learn about other files from its notifications.
func (r *pathReader) readOnce(path string) string {
	if r.seen[path] || r.bytesRead >= maxTotalBytes {
		return ""
	}
	r.seen[path] = true
	path = r.resolve(path)
	// Opening a device can have effects, and so can reading a file in /proc, whose size is 0.
	if info, err := os.Lstat(path); err != nil || !info.Mode().IsRegular() || info.Size() == 0 || info.Size() > maxFileBytes {
		return ""
	}
	base := "/"
	if strings.HasPrefix(path, r.dir) {
		base = r.dir
	}
	dir, err := safefile.OpenDirIf(base, filepath.Dir(path), func(info fs.FileInfo) bool { return r.permits(info, 0o001) })
	if err != nil {
		return ""
	}
	defer dir.Close()
	f, err := safefile.OpenIn(dir, filepath.Base(path))
	if err != nil {
		return ""
	}
	defer f.Close()
	if info, err := f.Stat(); err != nil || !r.permits(info, 0o004) {
		return ""
	}
	data, _ := io.ReadAll(io.LimitReader(f, maxFileBytes)) // a part is useful too
	r.bytesRead += len(data)
	return string(data)
}

// permits reports whether the owner of the sandbox has a permission. It ignores groups.
func (r *pathReader) permits(info fs.FileInfo, otherBit fs.FileMode) bool {
	return r.uid == 0 || safefile.Owner(info) == r.uid || info.Mode()&otherBit != 0
}

// cutSandbox returns an absolute path relative to a task's sandbox, and whether it is inside. Programs
// often print paths with their links resolved, which matters if the task's directory is behind one.
func (r *pathReader) cutSandbox(dir task.Dir, path string) (rel string, inside bool) {
	if rel, inside := strings.CutPrefix(path, dir.Sandbox()+"/"); inside {
		return rel, true
	}
	resolvedDir := task.Dir(filepath.Clean(r.dir))
	return strings.CutPrefix(r.resolve(path), resolvedDir.Sandbox()+"/")
}

// existsInTask reports whether a path exists, and no link leads it out of the task's directory.
func (r *pathReader) existsInTask(path string) bool {
	path = r.resolve(path)
	if !strings.HasPrefix(path, r.dir) {
		return false
	}
	_, err := os.Lstat(path)
	return err == nil
}
