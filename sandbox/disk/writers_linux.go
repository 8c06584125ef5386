package disk

import (
	"bytes"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
)

// writers are the processes that can write to a watched directory: one process and its
// descendants, except this process and its children.
type writers struct {
	root   func() int   // 0 if there is none
	forks  atomic.Int64 // of the root, whose CPU time is ignored: an idle Go program wakes up every minute
	pids   []int        // the root first
	listed int64        // the activity before pids was listed, so that a fork during the listing is noticed
}

// refresh updates pids and returns their activity. While no writer runs, none can fork, so that
// costs only one system call for each.
func (w *writers) refresh() int64 {
	activity := w.activity()
	if activity == w.listed && len(w.pids) > 0 {
		return activity
	}
	w.listed = activity
	w.pids = w.pids[:0]
	root := w.root()
	if root == 0 {
		return 0
	}
	w.pids = append(w.pids, root)
	descendants, _ := proc.Descendants(w.pids, 0) // without /proc, walks alone enforce the limit
	self := os.Getpid()
	for _, p := range descendants {
		if p.Pid != self && p.Ppid != self {
			w.pids = append(w.pids, p.Pid)
		}
	}
	return w.activity()
}

// activity returns a number that changes whenever the root has forked or another writer has run.
// Reading the CPU time of a process requires no permission; see clock_getcpuclockid(3).
func (w *writers) activity() int64 {
	const schedClock = 2 // CPUCLOCK_SCHED in the kernel
	total := w.forks.Load()
	for i, pid := range w.pids {
		var ts unix.Timespec
		if i > 0 && unix.ClockGettime(^int32(pid)<<3|schedClock, &ts) == nil {
			total += ts.Nano()
		}
	}
	return total
}

// bytesWritten returns how much the writers, and the children that they have reaped, have
// written to any disk. It omits processes that this user may not inspect.
func (w *writers) bytesWritten() (total int64) {
	for _, pid := range w.pids {
		counters, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/io")
		_, rest, _ := bytes.Cut(counters, []byte("\nwrite_bytes: "))
		number, _, _ := bytes.Cut(rest, []byte("\n"))
		if n, err := strconv.ParseInt(string(number), 10, 64); err == nil {
			total += n
		}
	}
	return total
}

// unlinkedBytes returns the size of the files that were deleted from dirs and that a writer
// still has open.
func (w *writers) unlinkedBytes(dirs []string) (total int64) {
	for _, size := range findUnlinked(w.pids, dirs) {
		total += size
	}
	return total
}

// findUnlinked returns the sizes of the files that were deleted from dirs and that one of the processes
// has open. It omits processes that this user may not inspect.
func findUnlinked(pids []int, dirs []string) map[fileID]int64 {
	sizes := map[fileID]int64{}
	for _, pid := range pids {
		fds, _ := os.ReadDir("/proc/" + strconv.Itoa(pid) + "/fd")
		for _, fd := range fds {
			link := "/proc/" + strconv.Itoa(pid) + "/fd/" + fd.Name()
			target, _ := os.Readlink(link) // unlike a stat, this does not wait for any file server
			isInside := func(dir string) bool { return isUnder(target, dir) }
			if !strings.HasSuffix(target, " (deleted)") || !slices.ContainsFunc(dirs, isInside) {
				continue
			}
			var st unix.Statx_t
			if unix.Statx(unix.AT_FDCWD, link, unix.AT_STATX_DONT_SYNC, statxMask, &st) != nil {
				continue
			}
			if file := fromStatx(&st); file.links == 0 && sizes[file.id] == 0 {
				sizes[file.id] = usedBytes(unix.AT_FDCWD, link, 0, file.bytes)
			}
		}
	}
	return sizes
}

// CountUnlinked returns the size of the files that were deleted from dirs and that a process or its
// descendants still have open. It returns 0 if pid is 0.
func CountUnlinked(pid int, dirs []string) int64 {
	w := writers{root: func() int { return pid }}
	w.refresh()
	return w.unlinkedBytes(dirs)
}

// CountFreedByExit returns the space that the exit of a process and its descendants frees on the file
// system that contains path. That is the size of their deleted files, unless another process, such as a
// log shipper, has them open too.
func CountFreedByExit(pid int, path string) (int64, error) {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return 0, &os.PathError{Op: "stat", Path: path, Err: err}
	}
	w := writers{root: func() int { return pid }}
	w.refresh()
	all, err := proc.Descendants([]int{1}, 0)
	if err != nil {
		return 0, err
	}
	var others []int
	for _, p := range all {
		if !slices.Contains(w.pids, p.Pid) {
			others = append(others, p.Pid)
		}
	}
	everywhere := []string{"/"}
	shared := findUnlinked(others, everywhere)
	var total int64
	for id, size := range findUnlinked(w.pids, everywhere) {
		if id.dev == st.Dev && shared[id] == 0 {
			total += size
		}
	}
	return total, nil
}
