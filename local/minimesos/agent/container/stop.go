package container

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/client"
)

const (
	// stopPollInterval is how often stopMembers reads the threads that have not stopped yet.
	stopPollInterval = time.Millisecond

	// blockedTimeout limits the wait for threads that sleep instead of stopping. Some never stop:
	// those that are frozen, and those whose vfork child has been stopped.
	blockedTimeout = time.Second
)

// stopMembers stops all members of the given containers. A stopped process cannot fork, but it
// completes a fork that is in progress before it stops. So each round waits until its processes have
// stopped, and the next one finds the children that they have forked until then.
func stopMembers(ctx context.Context, containers []Process) (map[int]proc.Stat, error) {
	stopped := map[int]proc.Stat{}
	for {
		procs, err := listProcesses()
		if err != nil {
			return nil, err
		}
		var signaled []proc.Stat
		for _, s := range members(containers, procs) {
			if _, known := stopped[s.Pid]; known {
				continue
			}
			if err := client.SignalProcess(s, unix.SIGSTOP); err != nil {
				return nil, err
			}
			stopped[s.Pid] = s
			signaled = append(signaled, s)
		}
		if len(signaled) == 0 {
			return stopped, nil
		}
		waitUntilStopped(ctx, signaled)
	}
}

// waitUntilStopped waits for SIGSTOP to take effect. It returns no error when ctx is done, because
// the caller must still kill the processes that it has stopped.
func waitUntilStopped(ctx context.Context, procs []proc.Stat) {
	deadline := time.Now().Add(blockedTimeout)
	for _, s := range procs {
		for ctx.Err() == nil {
			running, blocked := threadStates(s)
			if !running && (!blocked || time.Now().After(deadline)) {
				break
			}
			time.Sleep(stopPollInterval)
		}
	}
}

// threadStates reports whether a process has threads that are runnable, and threads that sleep.
// Both are false if it has stopped or exited.
func threadStates(s proc.Stat) (running, blocked bool) {
	if !proc.Alive(s.Pid, s.Start) {
		return false, false
	}
	threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", s.Pid)) // an error means that it has exited
	for _, entry := range threads {
		tid, err := strconv.Atoi(entry.Name())
		if err != nil {
			continue
		}
		thread, err := proc.ReadStat(tid)
		if err != nil { // the thread has exited
			continue
		}
		switch thread.State {
		case 'R':
			running = true
		case 'S', 'D':
			blocked = true
		}
	}
	return running, blocked
}
