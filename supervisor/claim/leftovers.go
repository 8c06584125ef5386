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

// leftovers returns what a holder without cgroups has left running, although its runs have been killed:
//
//   - processes with its environment, which includes the commands of "dewar exec";
//   - processes in the volume that it may have started: they belong to one of its users, are not older
//     than the task, and have no terminal, or one that "dewar exec" has provided.
//
// Other processes in the volume, such as an administrator's shell or another user's backup, must not
// keep the next task from starting.
func (h *Holder) leftovers(ctx context.Context, volume string) ([]int, error) {
	pids, err := client.FindOrphans(ctx, h.Dir, h.ID, nil)
	if err != nil {
		return nil, err
	}
	for range 2 { // a scan misses a daemon that forks and exits meanwhile
		users, err := findUsers(volume, h.mayHaveStarted)
		if err != nil {
			return nil, err
		}
		pids = append(pids, users...)
	}
	helpers, err := proc.Descendants([]int{os.Getpid()}, 0) // such as the command of a notification
	pids = slices.DeleteFunc(pids, func(pid int) bool {
		return slices.ContainsFunc(helpers, func(s proc.Stat) bool { return s.Pid == pid })
	})
	slices.Sort(pids)
	return slices.Compact(pids), err
}

// mayHaveStarted reports whether a process may be a descendant of the holder or of a command in it.
func (h *Holder) mayHaveStarted(pid int) bool {
	s, err := proc.ReadStat(pid)
	if err != nil || s.Start < cmp.Or(h.FirstShimStart, h.ShimStart) || (s.HasTerminal && !isExecSession(s.Sid)) {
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

// findUsers returns the selected processes that have their working directory or an open file in a volume.
// Open directories do not count, because the observer has them while it measures the volume.
func findUsers(volume string, selects func(pid int) bool) (pids []int, err error) {
	dir, err := filepath.EvalSymlinks(volume)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	isInDir := func(link string) bool {
		target, _ := os.Readlink(link) // fails if the process has exited or belongs to another user
		return target == dir || strings.HasPrefix(target, dir+"/")
	}
	isFileInDir := func(link string) bool {
		if !isInDir(link) {
			return false
		}
		info, err := os.Stat(link)
		return err == nil && !info.IsDir()
	}
	entries, err := os.ReadDir("/proc")
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil || !selects(pid) {
			continue
		}
		files, _ := filepath.Glob("/proc/" + e.Name() + "/fd/*") // the pattern is valid
		if isInDir("/proc/"+e.Name()+"/cwd") || slices.ContainsFunc(files, isFileInDir) {
			pids = append(pids, pid)
		}
	}
	return pids, err
}
