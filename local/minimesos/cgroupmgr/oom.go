package cgroupmgr

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// oomPollInterval is the interval at which WaitOOM reads the counters of cgroup v2.
const oomPollInterval = 100 * time.Millisecond

// WaitOOM returns nil when the cgroup runs out of memory. Like a Mesos agent, it ignores a descendant
// that reaches its own limit on v1, but not on v2. The error is fs.ErrNotExist if the cgroup is removed.
func (g Group) WaitOOM(ctx context.Context) error {
	if g.V1["memory"] != "" {
		return g.waitOOMV1(ctx)
	}
	for {
		events := readFields(g.Unified, "memory.events")
		i := slices.Index(events, "oom")
		if i < 0 {
			return fs.ErrNotExist
		}
		if events[i+1] != "0" {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(oomPollInterval):
		}
	}
}

func (g Group) waitOOMV1(ctx context.Context) error {
	m, err := g.loadV1()
	if err != nil {
		return err
	}
	fd, err := m.OOMEventFD()
	if err != nil {
		return err
	}
	if err := unix.SetNonblock(int(fd), true); err != nil {
		return errors.Join(err, unix.Close(int(fd)))
	}
	event := os.NewFile(fd, "OOM event")
	defer event.Close()
	stop := context.AfterFunc(ctx, func() { event.Close() })
	defer stop()
	var count [8]byte
	if _, err := event.Read(count[:]); err != nil {
		return err
	}
	_, err = os.Stat(filepath.Join(g.V1["memory"], "memory.oom_control")) // a removal also sends the event
	return err
}
