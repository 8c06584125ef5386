package client

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
)

// KillOrphans kills the processes that a task's dead shim has left, and returns when none
// remain. Only then may a run be reported as lost. It looks for
//
//   - the main process of each status, by pid, start time and boot ID,
//   - every process in the session of such a main process,
//   - every process whose environment contains DEWAR_TASK_ID=taskID and a path in dir.
//
// It repeats the search until it finds nothing, and then removes the shim's notify sockets. If
// ctx is done first, the error names the processes that have not exited.
//
// A process that has changed its user, for example with sudo, may be impossible to kill and may
// run forever. KillOrphans does not wait for such a process, but kills all others. If the
// process is in a recorded session, the error names it, because its run is not over. Otherwise
// it belongs to no run and is ignored.
func KillOrphans(ctx context.Context, dir task.Dir, taskID string, runs []protocol.Status) error {
	k, err := newOrphanKiller(dir, taskID, runs)
	if err == nil {
		err = k.killAll(ctx)
	}
	if err == nil {
		err = k.unkillableError()
	}
	if err != nil {
		return fmt.Errorf("kill the processes of %s: %w", dir, err)
	}
	return RemoveNotify(task.Dir(k.dir))
}

// FindOrphans returns the processes that KillOrphans would kill.
func FindOrphans(ctx context.Context, dir task.Dir, taskID string, runs []protocol.Status) (pids []int, err error) {
	k, err := newOrphanKiller(dir, taskID, runs)
	for scans := 0; scans < 2 && err == nil && len(pids) == 0; scans++ { // see killAll
		var found []proc.Stat
		found, err = k.find(ctx)
		for _, s := range found {
			pids = append(pids, s.Pid)
		}
	}
	return pids, err
}

func newOrphanKiller(dir task.Dir, taskID string, runs []protocol.Status) (*orphanKiller, error) {
	k := &orphanKiller{mark: "DEWAR_TASK_ID=" + taskID, dir: filepath.Clean(string(dir))}
	boot, err := proc.BootID()
	for _, s := range runs {
		if s.Boot == boot && s.Pid > 1 {
			k.mains = append(k.mains, s)
		}
	}
	return k, err
}

// KillCommandOrphans kills the remains of a command that the shim did not start: the main
// process (pid is 0 if unknown), its session, and every process of uid or root whose
// environment contains mark and a path in dir. A mark that ends in "=" matches any value.
//
// The caller must not have reaped the main process, and must be a child of the shim or of
// another subreaper (PR_SET_CHILD_SUBREAPER), because only that process's descendants are
// searched.
func KillCommandOrphans(ctx context.Context, dir task.Dir, mark string, uid, pid int, start uint64) error {
	k := orphanKiller{mark: mark, dir: filepath.Clean(string(dir)), uids: []int{0, uid}, exited: map[int]bool{pid: true}}
	if uid == AnyUID {
		k.uids = nil
	}
	if pid > 1 {
		k.mains, k.since = []protocol.Status{{Pid: pid, Start: start}}, start
	}
	if err := k.killAll(ctx); err != nil {
		return fmt.Errorf("kill the remaining processes of %s: %w", mark, err)
	}
	return nil
}

// KillSession kills the session that a process leads, and returns when it is empty.
func KillSession(ctx context.Context, leader proc.Stat) error {
	k := orphanKiller{mains: []protocol.Status{{Pid: leader.Pid, Start: leader.Start}}}
	return k.killAll(ctx)
}

// AnyUID is the uid to pass to KillCommandOrphans if the user is unknown.
const AnyUID = -1

// RemoveNotify removes the notify sockets that a killed shim has left. The task's processes
// must be gone.
func RemoveNotify(dir task.Dir) error {
	if err := removeNotify(filepath.Clean(string(dir))); err != nil {
		return fmt.Errorf("remove the notify sockets of %s: %w", dir, err)
	}
	return nil
}

// removeNotify removes a shim's notify socket directories. It requires that the current user
// own the parent directory, because another user may have planted a symlink under /tmp.
// Directly in /tmp, it removes only directories that the current user owns.
func removeNotify(dir string) error {
	for _, path := range protocol.NotifyDirs(dir, os.Geteuid(), os.Getenv("XDG_RUNTIME_DIR")) {
		if !isOwnedDir(filepath.Dir(path)) {
			continue
		}
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	fallbacks, err := filepath.Glob(protocol.NotifyFallbackPrefix(dir) + "*")
	if err != nil {
		return err
	}
	for _, path := range fallbacks {
		if !isOwnedDir(path) {
			continue
		}
		if err := os.RemoveAll(path); err != nil {
			return err
		}
	}
	return nil
}

// isOwnedDir reports whether path is a directory, not a symlink, that the current user owns.
func isOwnedDir(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.IsDir() && info.Sys().(*syscall.Stat_t).Uid == uint32(os.Geteuid())
}

// orphanKiller finds and kills a task's processes without help from their shim.
type orphanKiller struct {
	mains   []protocol.Status
	mark    string
	dir     string
	since   uint64      // processes that started earlier are ignored
	uids    []int       // read the environment only of these users' processes; nil means all
	skipped []proc.Stat // processes that cannot be killed or whose environment cannot be read

	// exited holds the dead processes found among the parent's descendants. If it is nil, the
	// task's shim has died, and all processes on the host are examined.
	exited map[int]bool
}

// killAll kills processes until two consecutive scans find none. One scan is not enough: a
// process that forks during the scan and exits before it is examined leaves a child that is not
// in the list. Rescans for exited processes are limited, because the task may fork and exit
// continuously.
func (k *orphanKiller) killAll(ctx context.Context) error {
	const maxScans = 10
	for emptyScans, scans := 0, 1; emptyScans < 2; scans++ {
		numExited := len(k.exited)
		victims, err := k.find(ctx)
		if err != nil {
			return err
		}
		if len(victims) == 0 && (len(k.exited) == numExited || scans > maxScans) {
			emptyScans++
			continue
		}
		emptyScans = 0
		if err := k.kill(ctx, victims); err != nil {
			return err
		}
	}
	return nil
}

// candidates returns the live processes that may belong to the task, excluding the current one.
func (k *orphanKiller) candidates() (live []proc.Stat, err error) {
	var found []proc.Stat
	if k.exited == nil {
		found, err = listProcesses()
	} else {
		roots := []int{os.Getppid()}
		if k.since > 0 { // Descendants skips the parent's older children and their subtrees, including this process
			roots = append(roots, os.Getpid())
		}
		found, err = proc.Descendants(roots, k.since)
	}
	for _, s := range found {
		switch {
		case s.Dead() && k.exited != nil:
			k.exited[s.Pid] = true
		case s.Dead(), s.Pid <= 1, s.Pid == os.Getpid(), s.Start < k.since:
		default:
			live = append(live, s)
		}
	}
	return live, err
}

// listProcesses returns all processes on the host.
func listProcesses() (procs []proc.Stat, err error) {
	entries, err := os.ReadDir("/proc")
	for _, e := range entries {
		if pid, err := strconv.Atoi(e.Name()); err == nil {
			if s, err := proc.ReadStat(pid); err == nil {
				procs = append(procs, s)
			}
		}
	}
	return procs, err
}

// find returns the live processes of the task.
func (k *orphanKiller) find(ctx context.Context) ([]proc.Stat, error) {
	candidates, err := k.candidates()
	if err != nil {
		return nil, err
	}
	var victims []proc.Stat
	for _, s := range candidates {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(k.skipped, func(x proc.Stat) bool { return x.Pid == s.Pid && x.Start == s.Start }) {
			continue
		}
		if k.inSession(s) || (k.mark != "" && k.isMarkedWithTimeout(ctx, s)) {
			victims = append(victims, s)
		}
	}
	return victims, nil
}

// inSession reports whether s is a recorded main process or a member of its session. The kernel
// does not reuse a session ID while the session has members, so a process with that pid and a
// different start time means that the recorded session is gone.
func (k *orphanKiller) inSession(s proc.Stat) bool {
	i := slices.IndexFunc(k.mains, func(m protocol.Status) bool { return m.Pid == s.Sid || m.Pid == s.Pid })
	if i < 0 {
		return false
	}
	m := k.mains[i]
	if s.Pid == m.Pid {
		return s.Start == m.Start
	}
	leader, err := proc.ReadStat(m.Pid)
	return s.Start >= m.Start && (err != nil || leader.Start == m.Start)
}

// unkillableError returns an error that names the live processes of recorded sessions that
// could not be killed, or nil.
func (k *orphanKiller) unkillableError() error {
	var errs []error
	for _, s := range k.skipped {
		if proc.Alive(s.Pid, s.Start) && k.inSession(s) {
			errs = append(errs, fmt.Errorf("kill process %d (%s), which now belongs to another user: %w", s.Pid, procText(s.Pid, "comm"), unix.EPERM))
		}
	}
	return errors.Join(errs...)
}
