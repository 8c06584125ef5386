package disk

import (
	"bytes"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
)

// writers are the processes that can write to a watched directory: one process and its
// descendants, except this process and its children.
type writers struct {
	root func() int // 0 if there is none
	pids []int
	cpu  int64 // their CPU time before pids was last listed, so that a fork during the listing is noticed
}

// refresh updates pids and returns a number that changes whenever a writer has run. While none
// runs, none can fork, so that costs only one system call for each.
func (w *writers) refresh() (activity int64) {
	cpu := w.cpuTime()
	if cpu == w.cpu && cpu != 0 {
		return cpu
	}
	w.cpu = cpu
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
	return w.cpuTime()
}

// cpuTime returns the CPU time of the writers that still exist, in nanoseconds. It requires no
// permission; see clock_getcpuclockid(3).
func (w *writers) cpuTime() (total int64) {
	const schedClock = 2 // CPUCLOCK_SCHED in the kernel
	for _, pid := range w.pids {
		var ts unix.Timespec
		if unix.ClockGettime(^int32(pid)<<3|schedClock, &ts) == nil {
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
// still has open. It omits processes that this user may not inspect.
func (w *writers) unlinkedBytes(dirs []string) (total int64) {
	counted := map[fileID]bool{}
	for _, pid := range w.pids {
		fds, _ := os.ReadDir("/proc/" + strconv.Itoa(pid) + "/fd")
		for _, fd := range fds {
			link := "/proc/" + strconv.Itoa(pid) + "/fd/" + fd.Name()
			target, _ := os.Readlink(link) // unlike a stat, this does not wait for any file server
			isInside := func(dir string) bool { return strings.HasPrefix(target, dir+"/") }
			if !strings.HasSuffix(target, " (deleted)") || !slices.ContainsFunc(dirs, isInside) {
				continue
			}
			var st unix.Statx_t
			if unix.Statx(unix.AT_FDCWD, link, unix.AT_STATX_DONT_SYNC, statxMask, &st) != nil {
				continue
			}
			if file := fromStatx(&st); file.links == 0 && !counted[file.id] {
				counted[file.id] = true
				total += file.bytes
			}
		}
	}
	return total
}
