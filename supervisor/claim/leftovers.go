package claim

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/client"
)

// leftovers returns the processes that hold a volume after a holder without cgroups has ended: those
// with its environment, whatever they have open, and possible writers that it may have started.
func (h *Holder) leftovers(ctx context.Context, volume string) ([]int, error) {
	pids, err := client.FindOrphans(ctx, h.Dir, h.ID, nil)
	if err != nil {
		return nil, err
	}
	for range 2 { // a scan misses a daemon that forks and exits meanwhile
		writers, err := findWriters(volume, h.mayHaveStarted)
		if err != nil {
			return nil, err
		}
		pids = append(pids, writers...)
	}
	helpers, err := proc.Descendants([]int{os.Getpid()}, 0) // such as the command of a notification
	pids = slices.DeleteFunc(pids, func(pid int) bool {
		return slices.ContainsFunc(helpers, func(s proc.Stat) bool { return s.Pid == pid })
	})
	slices.Sort(pids)
	return slices.Compact(pids), err
}

// mayHaveStarted reports whether a process may be a descendant of the holder or of a command in it.
// Without cgroups, that cannot be known. It is assumed of a process that has one of the holder's
// users and started after it, unless its terminal suggests an administrator's shell.
func (h *Holder) mayHaveStarted(pid int) bool {
	s, err := proc.ReadStat(pid)
	if err != nil || s.Start < cmp.Or(h.FirstShimStart, h.ShimStart) {
		return false
	}
	if s.HasTerminal && !isExecSession(s.Sid) {
		return false
	}
	status, _ := proc.ReadStatus(pid) // empty if the process has exited
	return slices.ContainsFunc(status.Ints("Uid"), func(uid int) bool { return slices.Contains(h.Users, uid) })
}

// isExecSession reports whether a session's leader is a child of the CLI, as a command of "dewar exec" is.
func isExecSession(sid int) bool {
	leader, err := proc.ReadStat(sid)
	return err == nil && readName(leader.Ppid) == "dewar"
}

// readName returns the name of a process, or "" if it has exited.
func readName(pid int) string {
	var name [64]byte
	n, err := proc.ReadEntry(pid, "comm", name[:])
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(name[:n]))
}

// findWriters returns the selected processes that may write to a volume.
func findWriters(volume string, selects func(pid int) bool) (pids []int, err error) {
	dir, err := filepath.EvalSymlinks(volume)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir("/proc")
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil && selects(pid) && mayWrite(pid, dir) {
			pids = append(pids, pid)
		}
	}
	return pids, err
}

// mayWrite reports whether a process has a writable descriptor or shared mapping in dir. It
// also counts if it works in dir without reading a file there, as Redis does between two snapshots.
//
// A log shipper or a backup thus does not hold a volume, but a script that has changed into it
// does.
func mayWrite(pid int, dir string) bool {
	isInDir := func(link string) bool {
		target, _ := os.Readlink(link) // fails if the process has exited or belongs to another user
		return target == dir || strings.HasPrefix(target, dir+"/")
	}
	procDir := "/proc/" + strconv.Itoa(pid)
	reads := false
	links, _ := filepath.Glob(procDir + "/fd/*") // the pattern is valid
	for _, link := range links {
		if !isInDir(link) {
			continue
		}
		if info, err := os.Lstat(link); err == nil && info.Mode()&0o200 != 0 { // the link has the descriptor's access mode
			return true
		}
		if info, err := os.Stat(link); err == nil && !info.IsDir() {
			reads = true
		}
	}
	return (!reads && isInDir(procDir+"/cwd")) || hasWritableMapping(procDir, dir)
}

// hasWritableMapping reports whether a process has a shared, writable mapping of a file in dir.
func hasWritableMapping(procDir, dir string) bool {
	maps, _ := os.ReadFile(procDir + "/maps") // empty if the process has exited or belongs to another user
	for line := range strings.Lines(string(maps)) {
		_, mode, _ := strings.Cut(line, " ") // starts with, for example, rw-s
		if strings.Contains(line, " "+dir+"/") && mode[1] == 'w' && mode[3] == 's' {
			return true
		}
	}
	return false
}
