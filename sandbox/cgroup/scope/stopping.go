package scope

import (
	"context"
	"fmt"
	"time"
)

// SystemStopping reports whether systemd is shutting the host down. It then rejects new scopes. For
// an ordinary user, it reports that of the user's own instance. The error wraps ErrNoSystemd if systemd is not running.
func SystemStopping(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second) // as in Own; systemd is busy during a shutdown
	defer cancel()
	conn, err := connect(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	state, err := conn.SystemStateContext(ctx)
	if err != nil {
		return false, fmt.Errorf("read the state of systemd: %w", err)
	}
	return state.Value.Value() == "stopping", nil
}
