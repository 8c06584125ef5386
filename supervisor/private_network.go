package supervisor

import (
	"context"

	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/supervisor/network"
)

// startNetwork starts maintaining the task's private network. The supervisor must already be in
// its own cgroup, which pasta inherits. It is idempotent.
//
// A full disk may have no room for the socket on which new runs request the network. The live runs
// keep theirs, and no other can start before the loop has called startNetwork again.
func (s *supervisor) startNetwork() error {
	l := &s.launch
	if !l.Task.PrivateNetwork() || s.cleanup.network != nil || s.machine.DiskFull() {
		return nil
	}
	config := s.Config // copied because logf modifies it and is called from another goroutine
	err := s.cleanup.startNetwork(s.lifetime, network.Config{
		Dir: s.Dir, TaskID: l.ID, Ports: l.Forwards(), PrivateUsers: l.Task.PrivateUsers(), Inside: l.runPidFinder(), Log: config.logf,
	})
	if disk.IsFull(err) {
		s.starter.markDiskFull(err)
		return nil
	}
	return err
}

// startNetwork keeps the network connected until stopNetwork.
func (c *cleanup) startNetwork(ctx context.Context, config network.Config) (err error) {
	c.network, err = network.Keep(ctx, config)
	return err
}

// runPidFinder returns a function that finds one process inside each live run. The function may
// be called from any goroutine.
func (l *launchedTask) runPidFinder() func() []int {
	dir := l.dir
	names := []string{}
	for _, p := range l.Task.Processes {
		names = append(names, p.Name)
	}
	return func() (pids []int) {
		for _, name := range names {
			id, err := latestRun(dir, name)
			if err != nil {
				continue
			}
			if pid, start, err := container.Inside(dir.Run(id)); err == nil && proc.Alive(pid, start) {
				pids = append(pids, pid)
			}
		}
		return pids
	}
}

// stopNetwork permanently shuts down the task's private network, if any.
func (c *cleanup) stopNetwork(ctx context.Context) {
	c.network.Close()
	c.killPasta(ctx)
}

func (c *cleanup) killPasta(ctx context.Context) {
	if err := network.Kill(ctx, c.Dir); err != nil {
		c.logf("%v", err)
	}
}
