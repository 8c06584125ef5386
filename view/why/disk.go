package why

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"

	"github.com/dewarhq/dewar/internal/text"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/taskdir/usage"
	"github.com/dewarhq/dewar/view/format"
	"github.com/dewarhq/dewar/view/taskview"
)

// diagnoseFullDisk reports which of the disks that a process may have written to is full, if any.
func diagnoseFullDisk(v *taskdir.View, process, line string) string {
	paths := newPathReader(v)
	cwd := workingDir(v, process)
	dirs := append(usage.VolumeDirs(v), cwd, v.Dir.Sandbox())
	if match := absolutePathRE.FindStringSubmatch(line); match != nil && !hasOwnRootFS(v, process) {
		dirs = append(dirs, paths.resolve(filepath.Dir(match[1])))
	}
	for _, dir := range dirs {
		if hint := describeIfFull(dir); hint != "" {
			return hint
		}
	}
	if v.Launch == nil {
		return ""
	}
	return describeNamedFullDisk(v, process, line+"\n"+definitionText(v))
}

// FullVolumes describes the volumes of a task that are on a full disk.
func FullVolumes(v *taskdir.View) (warnings []string) {
	for _, dir := range usage.VolumeDirs(v) {
		if warning := describeIfFull(dir); warning != "" {
			warnings = append(warnings, warning)
		}
	}
	return warnings
}

// describeNamedFullDisk returns "" unless a path in the definition of a process is on a full disk.
func describeNamedFullDisk(v *taskdir.View, process, definition string) string {
	paths := newPathReader(v)
	for _, m := range listFullMounts(paths) {
		for _, path := range namedPaths(v, anyPathRE, process, definition) {
			if paths.findMount(path) == m.path {
				return fmt.Sprintf(`the task uses the disk at %s (%s); run "du -xh %s | sort -h" to see what fills it`, m.path, m.free, text.ShellQuote(m.path))
			}
		}
	}
	return ""
}

type fullMount struct {
	path string
	free string // what is left, in words
}

// listFullMounts returns the writable local file systems that have little space left. A program may
// keep its data anywhere, and often deletes the file that did not fit.
func listFullMounts(paths *pathReader) (full []fullMount) {
	const lowSpace = 32 << 20
	mounts, _ := mountinfo.GetMounts(mountinfo.FSTypeFilter("btrfs", "ext2", "ext3", "ext4", "f2fs", "overlay", "tmpfs", "xfs", "zfs")) // on error, none is known
	seen := make(map[[2]int]bool)
	for _, m := range mounts {
		device := [2]int{m.Major, m.Minor}
		if seen[device] || slices.Contains(strings.Split(m.VFSOptions, ","), "ro") {
			continue
		}
		space, err := disk.ReadSpace(paths.resolve(m.Mountpoint))
		if err != nil {
			continue // inaccessible, or behind a remote mount
		}
		seen[device] = true
		switch {
		case !space.HasInodes():
			full = append(full, fullMount{path: m.Mountpoint, free: "no free inodes"})
		case space.Free < min(lowSpace, space.Total/2):
			free := fmt.Sprintf("%s of %s free", format.Size(space.Free), format.Size(space.Total))
			full = append(full, fullMount{path: m.Mountpoint, free: free})
		}
	}
	return full
}

// describeIfFull returns "" unless the file system that contains dir is known to be full.
func describeIfFull(dir string) string {
	const minFree = 1 << 20
	space, err := disk.ReadSpace(dir)
	switch {
	case err != nil || space.Total == 0: // such as /proc
		return ""
	case !space.HasInodes():
		return fmt.Sprintf("the disk that contains %s is full (no free inodes); %s", dir, taskview.DiskFullFix)
	case space.Free <= min(minFree, space.Total/2): // a tiny file system is not always full
		return fmt.Sprintf("the disk that contains %s is full (%s free); %s", dir, format.Size(space.Free), taskview.DiskFullFix)
	}
	return ""
}
