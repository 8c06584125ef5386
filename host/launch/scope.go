package launch

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/cgroup/scope"
	"github.com/dewarhq/dewar/task"
)

// EnterScope moves this process into a delegated systemd scope before it starts a task. It does
// so only if cgroups cannot be created otherwise, because our cgroup contains other processes
// (such as the shell) or belongs to another user. It is a no-op if cgroups are available or not
// requested, without systemd, and inside a Dewar task, which no process may leave. On error
// nothing has changed, and Prepare reports the consequences for the task.
func EnterScope(ctx context.Context, isolation Isolation, w cgroup.Weights) error {
	if isolation == IsolationNone {
		return nil
	}
	h, err := detectHost()
	if err != nil || !h.needsScope() {
		return err
	}
	_, err = enterScope(ctx, w)
	return err
}

// MoveToCtl moves this process and another one of the same command into the ctl cgroup of a task
// that is about to start, if both are in the cgroup that the task needs to itself. The supervisor
// would move only this process, which is the shim's parent.
func MoveToCtl(dir task.Dir, groups task.CgroupMode, otherPID int) error {
	if groups != task.CgroupsExclusive {
		return nil
	}
	h, err := cgroup.Detect()
	if err != nil {
		return err
	}
	others, err := h.ForeignProcs(os.Getpid())
	if err != nil || !slices.Contains(others, otherPID) {
		return err
	}
	location, err := h.Locate(string(dir))
	if err != nil {
		return err
	}
	tree := cgroup.Open(location)
	if err := tree.All().CreateIfMissing(); err != nil {
		return err
	}
	return tree.MoveToCtl(os.Getpid(), otherPID)
}

// enterScope moves this process into a new scope. Without systemd it does nothing.
func enterScope(ctx context.Context, w cgroup.Weights) (entered bool, err error) {
	err = scope.Own(ctx, w)
	if errors.Is(err, scope.ErrNoSystemd) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("request a systemd scope: %w", err)
	}
	return true, nil
}

// scopeState serializes waking tasks, because the whole process enters a scope and its children
// start there.
var scopeState struct {
	sync.Mutex
	entered  bool // this process has entered a scope, which the next task must not share
	required bool // never wake a task without a scope; see RequireScopes
}

// maxScopeAttempts limits the requests for a scope that a task requires. During a starved boot, systemd
// can take minutes to respond, and nothing else would resume the task.
const maxScopeAttempts = 20

// retryIfRequired calls enter, and repeats that after an error if scopes are required. The caller must
// hold scopeState.
func retryIfRequired(enter func() error) error {
	err := enter()
	for attempt := 1; err != nil && scopeState.required && attempt < maxScopeAttempts; attempt++ {
		err = enter()
	}
	return err
}

// EnterEmptyScope is EnterScope for a process that waits, and later wakes tasks. It leaves the scope of a
// task that it has woken, and each further task gets a new one. After RequireScopes, it always enters a scope.
func EnterEmptyScope(ctx context.Context) error {
	scopeState.Lock()
	defer scopeState.Unlock()
	if !scopeState.entered {
		h, err := detectHost()
		if err != nil || !h.needsScope() {
			return err
		}
	}
	return retryIfRequired(func() error {
		entered, err := enterScope(ctx, cgroup.Weights{})
		scopeState.entered = scopeState.entered || entered
		return err
	})
}

// reenterScope is EnterScope for waking a task whose scope was removed when its shim and
// supervisor exited. Once this process has entered a scope for one task, it enters a new one
// for each further task, because a scope that contains another task's shim cannot delegate
// controllers. The caller must hold scopeState until the shim has started.
func reenterScope(ctx context.Context, dir task.Dir) error {
	h, err := detectHost()
	if err != nil || h.inTask {
		return err
	}
	if !scopeState.entered && !(h.needsScope() && hasLostScope(dir)) {
		return nil
	}
	entered, err := enterScope(ctx, cgroup.Weights{}) // the supervisor sets them, because a resize may have changed them
	scopeState.entered = scopeState.entered || entered
	return err
}

// hasLostScope reports whether the parent of a task's cgroups is gone. The groups file is not
// synced, so a host crash can leave it empty or missing. The supervisor reports and rewrites a
// file that it cannot read.
func hasLostScope(dir task.Dir) bool {
	g, found, err := sandbox.ReadCgroups(dir)
	switch {
	case err != nil:
		return true
	case !found:
		return scopeState.required
	}
	return g.Used() && cgroup.Open(g.Location).ParentGone()
}

// needsScope reports whether a scope is needed and this process may leave its cgroup for one. A
// process that belongs to a task must stay, so that it exits with the task.
func (h hostInfo) needsScope() bool {
	return !h.inTask && (h.mode == cgroup.None || len(h.foreignProcs) > 0)
}
