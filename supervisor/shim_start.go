package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
)

// startShim starts a shim and waits until it has started a supervisor. If the shim died before
// that, nothing else would drive the task.
func startShim(ctx context.Context, c *Config) error {
	const maxAttempts = 5
	for n := 1; ; n++ {
		c.logf("no shim is running; killing the remaining processes and starting a new shim")
		c.crashPoint("before starting a shim")
		err := client.StartShim(c.Dir, c.ShimBinary, c.SupervisorBinary)
		c.crashPoint("after starting a shim")
		if err != nil {
			return err
		}
		started, err := awaitNewSupervisor(ctx, c.Dir)
		switch {
		case started || ctx.Err() != nil:
			return err
		case n == maxAttempts:
			return fmt.Errorf("start a shim (%d attempts): %w", n, cmp.Or(err, errNoSupervisorYet))
		}
	}
}

// awaitNewSupervisor waits until a new shim has started a supervisor. started is false if the
// shim died first.
func awaitNewSupervisor(ctx context.Context, dir task.Dir) (started bool, err error) {
	seen := false
	err = retryLock(ctx, func() (bool, error) {
		conn, g, err := client.Dial(dir)
		if err == nil {
			seen = true
			started = g.SupervisorPid != 0
			if err := conn.Close(); err != nil {
				return started, err
			}
			return started, errNoSupervisorYet
		}
		pid, holderErr := filelock.Holder(dir.ShimLock())
		if seen && holderErr == nil && pid == 0 {
			return true, nil
		}
		seen = seen || pid != 0
		return false, errors.Join(err, holderErr)
	})
	if started {
		return true, nil
	}
	return false, err
}

// errNoSupervisorYet indicates that the new shim has not started its supervisor.
var errNoSupervisorYet = errors.New("the new shim has no supervisor")
