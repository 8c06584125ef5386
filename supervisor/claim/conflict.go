package claim

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/dewarhq/dewar/internal/filelock"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
)

// stepTimeout limits each request to a holder's supervisor, and each wait for killed processes.
const stepTimeout = 2 * time.Second

// Conflict describes another task that may still use a volume.
type Conflict struct {
	Holder Holder

	// Superseded is set if the holder is the newer task. The caller must stop its own task
	// instead of calling Evict.
	Superseded bool

	supervised bool // it has a shim or a supervisor, and has not finished
	stopping   bool // its supervisor is already stopping it
	pids       []int
}

// inspect returns nil if the holder has no processes and cannot start any. locked specifies
// whether another process has the lock. See Holder.processes for volume.
func inspect(ctx context.Context, h Holder, locked bool, volume string) (_ *Conflict, err error) {
	c := &Conflict{Holder: h}
	if shim, err := filelock.Holder(h.Dir.ShimLock()); shim != 0 || err != nil {
		requestCtx, cancel := context.WithTimeout(ctx, stepTimeout)
		defer cancel()
		var status control.Status
		c.supervised = true
		if control.Do(requestCtx, h.Dir, control.PathStatus, nil, &status) == nil && status.State != nil {
			c.supervised = !status.State.State.IsTerminal()
			c.stopping = status.State.State != machine.Active
		}
	} else if locked { // its supervisor may be killing what the shim has left
		c.stopping = true
	}
	if c.pids, err = h.processes(ctx, volume); err != nil {
		return nil, fmt.Errorf("find the processes of task %s: %w", h.ID, err)
	}
	if !c.supervised && len(c.pids) == 0 {
		return nil, nil
	}
	return c, nil
}

// inspectEnded is inspect for a holder that has ended.
func inspectEnded(ctx context.Context, h Holder, volume string) (*Conflict, error) {
	pids, err := h.leftovers(ctx, volume)
	if err != nil {
		return nil, fmt.Errorf("find the processes of task %s: %w", h.ID, err)
	}
	if len(pids) == 0 {
		return nil, nil
	}
	return &Conflict{Holder: h, pids: pids}, nil
}

// String names the holder and its processes, and states what will end the conflict.
func (c *Conflict) String() string {
	user := "task " + c.Holder.ID
	if len(c.pids) > 0 {
		user = describeProcesses(c.pids) + " of " + user
	}
	switch {
	case c.Superseded:
		return "in use by " + user + ", which is newer"
	case c.supervised || c.Holder.Cgroups != nil:
		return "in use by " + user + ", which is being stopped"
	case c.Holder.Ended:
		return "in use by " + describeProcesses(c.pids) + " after the end of task " + c.Holder.ID + ", which had no cgroup; stop the processes on the host"
	}
	return "in use by " + user + ", which has no supervisor and no cgroup; stop the processes on the host"
}

// describeProcesses names a few of the processes. It omits children, so that short-lived ones do
// not keep changing the task's status, and command lines, which may contain secrets.
func describeProcesses(pids []int) string {
	const maxNamed = 5
	var names []string
	for _, pid := range pids {
		s, err := proc.ReadStat(pid)
		if err != nil || slices.Contains(pids, s.Ppid) || len(names) == maxNamed {
			continue
		}
		if name := readName(pid); name != "" {
			names = append(names, fmt.Sprintf("%s (pid %d)", name, pid))
		}
	}
	return cmp.Or(strings.Join(names, ", "), "processes")
}

// Evict takes the next step to stop the holder of a conflict that Try has just returned. It does
// not wait for the result: the caller repeats Try and Evict until the conflict is gone.
func (c *Claim) Evict(ctx context.Context, conflict *Conflict) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	h := &conflict.Holder
	switch {
	case conflict.stopping:
		return nil
	case conflict.supervised:
		kill := control.Kill{Reason: fmt.Sprintf("task %s has taken over storage %s", c.self.ID, c.storage.Name)}
		if control.Do(ctx, h.Dir, control.PathKill, kill, nil) == nil {
			return nil
		}
		_, err := client.SignalShim(h.Dir, syscall.SIGTERM) // it replaces a hung supervisor, or stops the task itself
		return err
	case h.Cgroups == nil:
		return nil
	}
	return c.stopper.step(ctx, h)
}
