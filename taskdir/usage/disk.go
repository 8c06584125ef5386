package usage

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path/filepath"

	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/taskdir"
)

// Footprint is the disk space that a task occupies, in bytes.
type Footprint struct {
	Total   int64  `json:"total"`   // the task directory, Deleted and Volumes
	Logs    int64  `json:"logs"`    // part of the task directory
	Deleted int64  `json:"deleted"` // files that were deleted but are still open
	Volumes int64  `json:"volumes"`
	Inodes  int64  `json:"inodes"`          // number of files and directories in Total
	Error   string `json:"error,omitempty"` // the first reason why the sizes are too low
}

// MeasureDisk walks the files of a task at full speed. It skips the volumes whose directories are in
// counted, and adds the others.
func MeasureDisk(ctx context.Context, v *taskdir.View, counted map[string]bool) Footprint {
	var f Footprint
	count := func(dir string) disk.Usage {
		u, err := disk.Count(ctx, dir)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			u.FirstError = err.Error()
		}
		f.Error = cmp.Or(f.Error, u.FirstError)
		return u
	}
	dirs := VolumeDirs(v)
	for _, dir := range dirs {
		if !counted[dir] {
			counted[dir] = true
			volume := count(dir)
			f.Volumes += volume.Bytes
			f.Inodes += volume.Files
		}
	}
	if resolved, err := filepath.EvalSymlinks(string(v.Dir)); err == nil { // otherwise count reports the error
		f.Deleted = disk.CountUnlinked(v.Shim, append(dirs, resolved))
	}
	f.Logs = count(filepath.Join(v.Dir.Sandbox(), ".logs")).Bytes
	own := count(string(v.Dir))
	f.Inodes += own.Files
	f.Total = own.Bytes + f.Deleted + f.Volumes
	return f
}

// VolumeDirs returns the directories of those volumes of a task that exist.
func VolumeDirs(v *taskdir.View) (dirs []string) {
	if v.Launch == nil {
		return nil
	}
	for _, entry := range v.Launch.Task.Storage {
		if dir, err := filepath.EvalSymlinks(filepath.Join(string(v.Dir), entry.ContainerPath())); err == nil {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}
