package cgroup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"syscall"
)

// Tree is the set of all cgroups of one task.
type Tree struct{ location Location }

// Open returns the tree at p, whether or not it exists.
func Open(p Location) *Tree { return &Tree{location: p} }

// Location returns the location of the tree.
func (t *Tree) Location() Location { return t.location }

// ParentGone reports whether the parent of the task's cgroup no longer exists, as when systemd
// removes a scope after its last process exits. The tree is then empty and cannot be recreated.
// A parent missing in any one hierarchy suffices: on a hybrid host a scope exists only in some,
// and in the others the parent is the root.
func (t *Tree) ParentGone() bool {
	return slices.ContainsFunc(t.hierarchies(), func(dir string) bool { return !exists(path.Dir(dir)) })
}

// Task returns the cgroup that carries the task's limits.
func (t *Tree) Task() Group { return Group{tree: t, path: "task"} }

// Checks returns the cgroup for exec checks, which has its own limits. Checks start in its
// leaves (see Check), or in the cgroup itself if only one runs at a time.
func (t *Tree) Checks() Group { return Group{tree: t, path: "checks"} }

// Check returns a leaf in checks/, so that the check can be killed separately. Names are as for
// Process.
func (t *Tree) Check(name string) Group { return Group{tree: t, path: "checks/" + leafName(name)} }

// Ctl returns the cgroup of the supervisor and the shim.
func (t *Tree) Ctl() Group { return Group{tree: t, path: "ctl"} }

// Process returns the leaf of one process in task/. Any valid process name is allowed: no
// slash, control character or leading dot, and at most 200 bytes.
func (t *Tree) Process(name string) Group { return Group{tree: t, path: "task/" + leafName(name)} }

// All returns the cgroup that contains the others.
func (t *Tree) All() Group { return Group{tree: t} }

// Exists reports whether any of the task's cgroups exists.
func (t *Tree) Exists() bool { return t.All().Exists() }

// Create creates task/ and, on v2, enables controllers for it. If pids are given it also creates
// ctl/. Existing cgroups are kept. A caller that runs checks creates checks/ with Group.Create.
//
// On v2 the parent cgroup must have no processes, unless it is the root. Dewar's own processes
// are passed as pids and moved into ctl/ first. If others remain, the error is a
// *NotEmptyError.
func (t *Tree) Create(pids ...int) error {
	for _, g := range []Group{t.All(), t.Task()} {
		if err := g.CreateIfMissing(); err != nil {
			return err
		}
	}
	_ = syscall.Rmdir(t.stopMark()) // it exists only if the task is resumed after another one has stopped it
	if err := t.MoveToCtl(pids...); err != nil {
		return err
	}
	return t.enableDefaultControllers()
}

// NotEmptyError is returned by Create if foreign processes keep the parent cgroup from enabling
// controllers.
type NotEmptyError struct {
	Dir  string
	Pids []int
}

func (e *NotEmptyError) Error() string {
	return fmt.Sprintf("cannot enable controllers in cgroup %s: it contains other processes: %s",
		e.Dir, formatProcs(e.Pids, func(pid int) string { return fmt.Sprintf("%d (%s)", pid, commandLine(pid)) }))
}

func (e *NotEmptyError) Unwrap() error { return syscall.EBUSY }

// defaultControllers lists the v2 controllers that every task gets, for limits or usage. cpuset
// is enabled only for a cpuset limit.
var defaultControllers = []string{"cpu", "memory", "pids", "io"}

// enableDefaultControllers enables the available default controllers down to the leaves in
// task/. A controller that the kernel rejects is not an error here; Limit reports it if it is
// needed. (For example, a kernel with real-time group scheduling rejects cpu while a real-time
// process exists.)
func (t *Tree) enableDefaultControllers() error {
	if t.location.Unified == "" {
		return nil
	}
	own := path.Dir(t.location.Unified)
	available, err := readFields(own + "/cgroup.controllers")
	if err != nil {
		return err
	}
	enabled, err := readFields(own + "/cgroup.subtree_control")
	if err != nil {
		return err
	}
	requested := slices.ContainsFunc(defaultControllers, func(controller string) bool {
		return slices.Contains(available, controller) && !slices.Contains(enabled, controller)
	})
	if requested && !isRoot(own) {
		if err := t.checkEmpty(own, nil); err != nil {
			return err
		}
	}
	for _, controller := range defaultControllers {
		if !slices.Contains(available, controller) {
			continue
		}
		for _, dir := range []string{own, t.location.Unified, t.Task().unified()} {
			err := enableController(dir, controller)
			if errors.Is(err, syscall.EBUSY) {
				return t.checkEmpty(dir, err)
			}
			if err != nil {
				break
			}
		}
	}
	return nil
}

// checkEmpty returns an error naming the processes that keep a cgroup from enabling
// controllers. It must be called before the attempt, because the kernel would enable cpu and
// pids anyway and make the cgroup threaded.
func (t *Tree) checkEmpty(own string, busy error) error {
	found, err := foreignProcs(own, nil)
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return busy
	}
	return &NotEmptyError{Dir: own, Pids: found}
}

// hierarchies returns the task's directories, each once, the unified one first.
func (t *Tree) hierarchies() (dirs []string) {
	if t.location.Unified != "" {
		dirs = append(dirs, t.location.Unified)
	}
	for _, controller := range t.controllers() {
		if dir := t.location.V1[controller]; !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// controllers returns the tree's v1 controllers in v1JoinOrder.
func (t *Tree) controllers() []string {
	names := slices.Collect(maps.Keys(t.location.V1))
	slices.SortFunc(names, func(a, b string) int { return slices.Index(v1JoinOrder, a) - slices.Index(v1JoinOrder, b) })
	return names
}

// Remove removes all cgroups of the task, including any that the user created inside. It kills
// nothing: the error names any live processes. The kernel may need a moment after the last
// exit, so Remove retries until ctx is done.
func (t *Tree) Remove(ctx context.Context) error { return t.All().Remove(ctx) }
