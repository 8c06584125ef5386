package why

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
)

var (
	portInUseRE   = regexp.MustCompile(`(?i)address (is )?already in use|EADDRINUSE|port is already allocated`)
	bindDeniedRE  = regexp.MustCompile(`(?i)\b(bind|listen(ing)?)\b.*(permission denied|EACCES)|permission denied.*\bbind\b`)
	missingFileRE = regexp.MustCompile(`(?i)no such file|ENOENT|can't open file|cannot find module '/`)
	diskFullRE    = regexp.MustCompile(`(?i)no space left on device|ENOSPC`)

	numberRE          = regexp.MustCompile(`\d+`)
	dateOrTimeRE      = regexp.MustCompile(`\d+([-/:]\d\d){2}`)
	quotedPathRE      = regexp.MustCompile("(?:^|[\\s(:])['\"‘]([^'\"’]+)['\"’]") // 'config.yaml'
	pathBeforeErrorRE = regexp.MustCompile(`([^\s:'"]+): (?i:no such file)`)      // cat: config.yaml: No such file or directory
)

// diagnose inspects the host to explain a common error in a run's output: a port in use, a
// privileged port, a missing or non-executable file, or a full disk.
func diagnose(v *taskdir.View, t taskview.Tail) (hint string) {
	for _, line := range t.Lines {
		switch {
		case portInUseRE.MatchString(line):
			hint = diagnosePortInUse(v, t.Process, line)
		case bindDeniedRE.MatchString(line):
			hint = diagnosePrivilegedPort(v, line)
		case missingFileRE.MatchString(line):
			hint = diagnoseMissingFile(v, t.Process, line)
		case deniedPathRE.MatchString(line):
			hint = diagnoseNotExecutable(v, t.Process, line)
		case diskFullRE.MatchString(line):
			hint = diagnoseFullDisk(workingDir(v, t.Process))
		}
		if hint != "" {
			break
		}
	}
	return hint
}

// workingDir returns the directory in which a process is started.
func workingDir(v *taskdir.View, name string) string {
	if v.Launch != nil {
		for _, p := range v.Launch.Task.Processes {
			if cwd := v.Launch.Task.CwdOf(p); p.Name == name && cwd != "" {
				return cwd
			}
		}
	}
	return v.Dir.Sandbox()
}

// hasOwnRootFS reports whether a process's root file system differs from the host's.
func hasOwnRootFS(v *taskdir.View, name string) bool {
	if v.Launch == nil {
		return false
	}
	t := &v.Launch.Task
	return t.Isolation.Enabled() && t.Isolation.RootFS != "" ||
		slices.ContainsFunc(t.Processes, func(p task.Process) bool { return p.Name == name && t.ImageOf(p) != "" })
}

// diagnoseMissingFile reports which component of a path does not exist, or that the file is
// next to the task file.
func diagnoseMissingFile(v *taskdir.View, name, line string) string {
	match := quotedPathRE.FindStringSubmatch(line)
	if match == nil {
		match = pathBeforeErrorRE.FindStringSubmatch(line)
	}
	if match == nil {
		return ""
	}
	path, dir := match[1], workingDir(v, name)
	if !filepath.IsAbs(path) {
		path = filepath.Join(dir, path)
	}
	if hasOwnRootFS(v, name) && !strings.HasPrefix(path, v.Dir.Sandbox()+"/") {
		return path + " is missing: the process has its own root file system, and sees only the sandbox and volumes from the host"
	}
	if _, err := os.Lstat(path); err == nil {
		return path + " was missing, but exists now"
	}
	if rel, err := filepath.Rel(dir, path); err == nil && filepath.IsLocal(rel) && dir == v.Dir.Sandbox() && v.Launch != nil {
		if _, err := os.Stat(filepath.Join(v.Launch.SourceDir, rel)); err == nil && v.Launch.SourceFile != "" {
			return path + " is missing, but exists next to the task file; add `cwd: .`"
		}
	}
	ancestor := filepath.Dir(path)
	for _, err := os.Stat(ancestor); err != nil && ancestor != "/"; _, err = os.Stat(ancestor) {
		ancestor = filepath.Dir(ancestor)
	}
	missing, _, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(path, ancestor), "/"), "/")
	return fmt.Sprintf("%s is missing: %s does not exist in %s", path, task.Quote(missing), ancestor)
}

// diagnoseFullDisk reports the free space on the file system that contains dir.
func diagnoseFullDisk(dir string) string {
	space, err := disk.ReadSpace(dir)
	if err != nil {
		return ""
	}
	capacity := "no free inodes"
	if space.HasInodes() {
		capacity = format.Size(space.Free) + " free"
		if space.Free > 1<<20 {
			return fmt.Sprintf("a disk is full, but not the one that contains %s (%s)", dir, capacity)
		}
	}
	return fmt.Sprintf(`the disk that contains %s is full (%s); remove finished tasks with "dewar rm"`, dir, capacity)
}
