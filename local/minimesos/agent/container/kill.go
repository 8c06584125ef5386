package container

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/client"
)

// Kill kills all processes of the given containers and waits for them to exit. It does not reap
// the first processes. One call for many containers is much faster than many calls.
func Kill(ctx context.Context, containers ...Process) error {
	var sessions []Process
	for _, p := range containers {
		switch {
		case !p.Cgroup.IsZero():
			if err := p.killCgroup(ctx); err != nil {
				return err
			}
		case p.Pid > 1: // otherwise it was never started
			sessions = append(sessions, p)
		}
	}
	if len(sessions) == 0 {
		return nil
	}
	stopped, err := stopMembers(ctx, sessions)
	if err != nil {
		return err
	}
	for _, s := range stopped {
		if err := client.SignalProcess(s, unix.SIGKILL); err != nil {
			return err
		}
	}
	for _, s := range stopped {
		if err := client.WaitForProcess(ctx, s.Pid, s.Start); err != nil {
			return fmt.Errorf("wait for process %d to exit: %w", s.Pid, err)
		}
	}
	return nil
}

// killCgroup kills the processes in the container's cgroups. With cgroup v1 alone, the first
// process may not have entered them yet; once it is stopped, it can start no other.
func (p Process) killCgroup(ctx context.Context) error {
	if p.Cgroup.Unified != "" || p.Pid <= 1 {
		return p.Cgroup.Kill(ctx)
	}
	first := proc.Stat{Pid: p.Pid, Start: p.Start}
	if err := client.SignalProcess(first, unix.SIGSTOP); err != nil {
		return err
	}
	if err := errors.Join(p.Cgroup.Kill(ctx), client.SignalProcess(first, unix.SIGKILL)); err != nil {
		return err
	}
	return client.WaitForProcess(ctx, p.Pid, p.Start)
}

// members returns the running processes that belong to a container: those in the session
// or process group of its first process, its descendants, and the sessions of these.
func members(containers []Process, procs []proc.Stat) (found []proc.Stat) {
	starts := make(map[int]uint64, len(procs))
	for _, s := range procs {
		starts[s.Pid] = s.Start
	}
	pids, sessions := map[int]bool{}, map[int]bool{}
	for _, p := range containers {
		// If another process has this pid now, no process is left in the session with
		// this number.
		if start, exists := starts[p.Pid]; !exists || start == p.Start {
			pids[p.Pid], sessions[p.Pid] = true, true
		}
	}
	ownSID, _ := unix.Getsid(0) // cannot fail for the calling process
	isMember := make([]bool, len(procs))
	for grown := true; grown; {
		grown = false
		for i, s := range procs {
			if isMember[i] || !pids[s.Pid] && !pids[s.Ppid] && !sessions[s.Sid] && !sessions[s.Pgid] {
				continue
			}
			isMember[i], grown = true, true
			pids[s.Pid] = true
			if s.Sid != ownSID && s.Sid > 1 { // 0 stands for every session that began outside this PID namespace
				sessions[s.Sid] = true
			}
			if !s.Dead() {
				found = append(found, s)
			}
		}
	}
	return found
}

// listProcesses returns all processes on the host.
func listProcesses() ([]proc.Stat, error) {
	dir, err := os.Open("/proc")
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(-1)
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}
	procs := make([]proc.Stat, 0, len(names))
	for _, name := range names {
		pid, err := strconv.Atoi(name)
		if err != nil {
			continue
		}
		if stat, err := proc.ReadStat(pid); err == nil { // an error means that the process has exited
			procs = append(procs, stat)
		}
	}
	return procs, nil
}
