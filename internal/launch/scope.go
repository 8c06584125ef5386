package launch

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/cgroup/scope"
	"github.com/dewarhq/dewar/task"
)

// EnterScope moves this process, before it starts a task, into a scope that systemd delegates to
// it. It does so only if no groups could be made otherwise, because other processes, such as the
// shell, are in our own group, or because the group does not belong to us. It does nothing if
// groups can be made, if none are wanted, if there is no systemd, and inside a task of Dewar, which
// no process may leave. After an error nothing has changed, and Prepare reports what that means for
// the task.
func EnterScope(ctx context.Context, asked Isolation) error {
	if asked == IsolationNone {
		return nil
	}
	h, err := lookAtHost()
	if err != nil || !h.scoped() {
		return err
	}
	_, err = enterScope(ctx)
	return err
}

// enterScope moves this process into a new scope. Without systemd it does nothing.
func enterScope(ctx context.Context) (entered bool, err error) {
	err = scope.Own(ctx)
	if errors.Is(err, scope.ErrNoSystemd) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("ask systemd for a group of our own: %w", err)
	}
	return true, nil
}

// scopeState ensures that only one goroutine at a time wakes a task: the whole process enters a scope,
// and its children are started there.
var scopeState struct {
	sync.Mutex
	gave bool // this process has entered a scope for a task that it has woken
	must bool // tasks are woken only with a scope, see ScopeEach
}

// reenterScope is EnterScope for waking a task whose scope was removed when its shim and supervisor
// ended. Once this process has entered a scope for one task, it enters a new one for every other: a
// scope that contains another task's shim cannot hand controllers down. The caller holds waking
// until the shim has been started.
func reenterScope(ctx context.Context, dir task.Dir) error {
	g, found, err := sandbox.ReadGroups(dir)
	if err != nil {
		return err
	}
	h, err := lookAtHost()
	if err != nil || h.inTask {
		return err
	}
	gone := found && g.Used() && cgroup.Open(g.Place).ParentGone()
	if !scopeState.gave && !(gone && h.scoped()) {
		return nil
	}
	entered, err := enterScope(ctx)
	scopeState.gave = scopeState.gave || entered
	return err
}

// scoped says that a scope is needed, and that we may leave our group for one: a process that is
// part of a task must end with it.
func (h host) scoped() bool {
	return !h.inTask && (h.mode == cgroup.None || len(h.foreignProcs) > 0)
}
