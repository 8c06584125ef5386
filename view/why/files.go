package why

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
)

const maxNamedPaths = 500 // per text

var (
	pathRE    = regexp.MustCompile(`[\w./-]*\.[a-z]\w*`) // with an extension
	anyPathRE = regexp.MustCompile(`[\w./-]+`)
)

// namedPaths returns the words of text that match a pattern, as absolute paths of a process.
func namedPaths(v *taskdir.View, pattern *regexp.Regexp, process, text string) (paths []string) {
	if hasOwnRootFS(v, process) {
		return nil
	}
	for _, path := range pattern.FindAllString(text, maxNamedPaths) {
		if !filepath.IsAbs(path) {
			path = filepath.Join(workingDir(v, process), path)
		}
		if !slices.Contains(paths, path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// definitionText returns the commands, environments and files of a task, and the scripts and
// configuration files that its commands name.
func definitionText(v *taskdir.View) string {
	var parts []string
	files := newPathReader(v)
	for i := range v.Launch.Task.Processes {
		p := &v.Launch.Task.Processes[i]
		command := p.Cmdline + " " + strings.Join(p.Argv, " ")
		parts = append(parts, command)
		for _, value := range p.Env {
			parts = append(parts, value)
		}
		for _, path := range namedPaths(v, pathRE, p.Name, command) {
			parts = append(parts, files.readOnce(path))
		}
	}
	for _, f := range v.Launch.Task.Files {
		parts = append(parts, f.Content)
	}
	return strings.Join(parts, ";")
}

// explainLocks names another process that holds an exclusive lock on a file that the members of a failing
// run have open.
func (x *explainer) explainLocks(members []proc.Stat) {
	isMember := make(map[int]bool)
	used := make(map[string]bool)
	for _, s := range members {
		isMember[s.Pid] = true
		forEachOpenFile(s.Pid, func(path, _ string) { used[path] = true })
	}
	if len(used) == 0 {
		return
	}
	entries, _ := os.ReadDir("/proc") // on error, no holder is found
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil || isMember[pid] {
			continue
		}
		// /proc/locks would not do: it names the process that took a lock, which may have exited.
		forEachOpenFile(pid, func(path, fdinfo string) {
			if !used[path] {
				return
			}
			info, _ := os.ReadFile(fdinfo)
			if !strings.Contains(string(info), " WRITE ") {
				return
			}
			if owner := x.host.findOwner(pid); !isDewar(owner) {
				x.addf("lock", "%s is locked by %s", path, owner)
				used[path] = false
			}
		})
	}
}

// isDewar reports whether a process is a shim, a supervisor or a probe.
func isDewar(o *usage.Owner) bool { return o.Task != nil && o.RunID == nil }

// forEachOpenFile visits the files of a process, if it may be inspected, without accessing them.
func forEachOpenFile(pid int, visit func(path, fdinfo string)) {
	dir := "/proc/" + strconv.Itoa(pid)
	entries, _ := os.ReadDir(dir + "/fd")
	for _, e := range entries {
		if path, _ := os.Readlink(dir + "/fd/" + e.Name()); filepath.IsAbs(path) && path != os.DevNull {
			visit(path, dir+"/fdinfo/"+e.Name())
		}
	}
}
