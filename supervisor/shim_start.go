package supervisor

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
)

// startShim starts a shim, and returns when that keeps a supervisor: if the shim died
// before, nothing else would drive the task.
func startShim(ctx context.Context, c *Config) error {
	const most = 5
	for n := 1; ; n++ {
		c.log("no shim is running: its remaining processes are killed, and another shim is started")
		c.point("before starting a shim")
		err := client.StartShim(c.Dir, c.ShimBinary, c.SupervisorBinary)
		c.point("after starting a shim")
		if err != nil {
			return err
		}
		kept, err := awaitNewSupervisor(ctx, c.Dir)
		switch {
		case kept || ctx.Err() != nil:
			return err
		case n == most:
			return fmt.Errorf("start a shim %d times: %w", n, cmp.Or(err, errNoSupervisorYet))
		}
	}
}

// awaitNewSupervisor waits until the shim that was just started keeps a supervisor. kept is false
// if the shim has died before.
func awaitNewSupervisor(ctx context.Context, dir task.Dir) (kept bool, err error) {
	seen := false
	err = retryLock(ctx, func() (bool, error) {
		conn, g, err := client.Dial(dir)
		if err == nil {
			seen, kept = true, g.SupervisorPid != 0
			if err := conn.Close(); err != nil {
				return kept, err
			}
			return kept, errNoSupervisorYet
		}
		pid, holderErr := shim.Holder(dir.ShimLock())
		if seen && holderErr == nil && pid == 0 {
			return true, nil
		}
		seen = seen || pid != 0
		return false, errors.Join(err, holderErr)
	})
	if kept {
		return true, nil
	}
	return false, err
}

// errNoSupervisorYet says that the new shim has not started its supervisor.
var errNoSupervisorYet = errors.New("the shim that was started has no supervisor")
