package supervisor

import (
	"context"

	"github.com/dewarhq/dewar/sandbox/container"
	"github.com/dewarhq/dewar/supervisor/network"
	"github.com/dewarhq/dewar/supervisor/shim"
)

// keepNetwork begins to keep a private network connected. The supervisor has to be in its own
// control group by then, which pasta inherits.
func (s *supervisor) keepNetwork() error {
	l := &s.launch
	if !l.Task.PrivateNetwork() {
		return nil
	}
	config := s.Config // log changes it, and is called by another goroutine
	return s.cleanup.keepNetwork(s.until, network.Config{
		Dir: s.Dir, TaskID: l.ID, Ports: l.Forwards(), PrivateUsers: l.Task.PrivateUsers(), Inside: l.insideRuns(), Log: config.log,
	})
}

// keepNetwork keeps a network connected until endNetwork, unless it does so already.
func (c *cleanup) keepNetwork(ctx context.Context, config network.Config) (err error) {
	if c.network == nil {
		c.network, err = network.Keep(ctx, config)
	}
	return err
}

// insideRuns returns a function for any goroutine, which finds a process in each live run.
func (l *launched) insideRuns() func() []int {
	dir, names := l.dir, []string{}
	for _, p := range l.Task.Processes {
		names = append(names, p.Name)
	}
	return func() (pids []int) {
		for _, name := range names {
			id, err := newest(dir, name)
			if err != nil {
				continue
			}
			if pid, start, err := container.Inside(dir.Run(id)); err == nil && shim.Alive(pid, start) {
				pids = append(pids, pid)
			}
		}
		return pids
	}
}

// endNetwork ends the task's private network for good, if it has one.
func (c *cleanup) endNetwork(ctx context.Context) {
	c.network.Close()
	c.killPasta(ctx)
}

func (c *cleanup) killPasta(ctx context.Context) {
	if err := network.Kill(ctx, c.Dir); err != nil {
		c.log("%v", err)
	}
}
