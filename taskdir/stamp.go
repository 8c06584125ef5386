package taskdir

import (
	"encoding/binary"
	"hash/fnv"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/task"
)

// Stamp identifies one version of the files from which a View is read. It includes their change
// times, which their owner cannot set. The zero Stamp is unknown and must not be compared.
type Stamp uint64

// minStampAge is the age below which a file could change again without a new change time, on a
// file system with timestamps in seconds.
const minStampAge = 2 * time.Second

// stampedFiles lists the entries of a task directory that determine the View of a finished task.
var stampedFiles = []func(task.Dir) string{
	task.Dir.TaskJSON, task.Dir.Journal, task.Dir.Cgroups, task.Dir.DiskUsage, task.Dir.Shutdown, task.Dir.SupervisorFailing,
}

// ReadStamp returns the Stamp of a task, or zero if the task is inaccessible or has changed
// shortly before now. To cache a View, read the Stamp first; see View.Settled.
func ReadStamp(dir task.Dir, now time.Time) Stamp {
	fd, err := unix.Open(string(dir), unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return 0
	}
	defer unix.Close(fd)
	digest := fnv.New64a()
	add := func(name string) bool {
		var st unix.Stat_t
		if err := unix.Fstatat(fd, name, &st, unix.AT_SYMLINK_NOFOLLOW); err != nil {
			return err == unix.ENOENT // creating the file changes the directory
		}
		var fields [24]byte
		binary.LittleEndian.PutUint64(fields[0:], st.Ino)
		binary.LittleEndian.PutUint64(fields[8:], uint64(st.Size))
		binary.LittleEndian.PutUint64(fields[16:], uint64(st.Ctim.Nano()))
		digest.Write(fields[:])
		return now.Sub(time.Unix(0, st.Ctim.Nano())) >= minStampAge
	}
	if !add(".") {
		return 0
	}
	for _, file := range stampedFiles {
		if !add(filepath.Base(file(""))) {
			return 0
		}
	}
	return Stamp(digest.Sum64())
}

// Settled reports whether the task has finished and its View remains valid for as long as its
// Stamp does not change. That excludes a task with a disk quota, whose usage comes from the
// kernel.
func (v *View) Settled() bool {
	return v.Finished() && v.State.Counts.Live == 0 && !v.endSynthesized && v.locksFree() && len(v.Problems) == 0 && (v.Disk == nil || v.Disk.Quota == nil)
}

// Final reports whether the View remains valid until the task is removed. Unlike other settled
// tasks, that of a Mesos container cannot be started again.
func (v *View) Final() bool { return v.Container != nil && v.Settled() }
