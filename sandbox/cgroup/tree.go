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

// Tree is the set of all control groups of one task.
type Tree struct{ place Place }

// Open returns the groups at a place, whether they exist or not.
func Open(p Place) *Tree { return &Tree{place: p} }

// Place returns where the groups are.
func (t *Tree) Place() Place { return t.place }

// ParentGone says that the group in which the task's groups were made no longer exists. Then they are
// empty, and cannot be made again: systemd removes a scope when its last process has ended. It is
// enough if the parent is missing in one hierarchy: on hybrid a scope does not exist in all of
// them, and in the others the task's groups are directly below the root, which always exists.
func (t *Tree) ParentGone() bool {
	return slices.ContainsFunc(t.hierarchies(), func(dir string) bool { return !exists(path.Dir(dir)) })
}

// Task returns the group that has the task's limits.
func (t *Tree) Task() Group { return Group{tree: t, path: "task"} }

// Checks returns the group of exec checks, which has limits of its own. Checks are started in
// leaves of it (Check), or, if only one runs at a time, in the group itself.
func (t *Tree) Checks() Group { return Group{tree: t, path: "checks"} }

// Check returns a leaf in checks/, for a check that is to be killed alone. Names are as for
// Process.
func (t *Tree) Check(name string) Group { return Group{tree: t, path: "checks/" + leaf(name)} }

// Ctl returns the group of the supervisor and the shim.
func (t *Tree) Ctl() Group { return Group{tree: t, path: "ctl"} }

// Process returns the leaf of one process, in task/. Any valid name of a process is allowed (docs:
// no slash, control character or leading dot, at most 200 bytes).
func (t *Tree) Process(name string) Group { return Group{tree: t, path: "task/" + leaf(name)} }

// All returns the group that contains the others.
func (t *Tree) All() Group { return Group{tree: t} }

// Exists says whether any of the task's groups exists.
func (t *Tree) Exists() bool { return t.All().Exists() }

// Make makes task/, and on v2 hands controllers down to it. If pids are given it also makes ctl/.
// Groups that exist are kept. checks/ is not made: a caller that runs checks makes it with
// Group.Make.
//
// On v2 our own group must not hold any process, unless it is the root of the hierarchy. Our own
// processes are given as pids, and are moved into ctl/ first. If other processes are there, the
// error is a *NotEmptyError.
func (t *Tree) Make(pids ...int) error {
	for _, g := range []Group{t.All(), t.Task()} {
		if err := g.MakeMissing(); err != nil {
			return err
		}
	}
	if err := t.MoveToCtl(pids...); err != nil {
		return err
	}
	return t.handDown()
}

// NotEmptyError is the error of Make if foreign processes in our own group keep it from handing
// controllers down.
type NotEmptyError struct {
	Dir  string
	Pids []int
}

func (c *NotEmptyError) Error() string {
	return fmt.Sprintf("hand controllers down from our own group %s: processes that are not ours are in it: %s",
		c.Dir, list(c.Pids, func(pid int) string { return fmt.Sprintf("%d (%s)", pid, command(pid)) }))
}

func (c *NotEmptyError) Unwrap() error { return syscall.EBUSY }

// wanted are the v2 controllers that every task gets, for limits or for usage. cpuset is handed
// down only when there is a limit for it.
var wanted = []string{"cpu", "memory", "pids", "io"}

// handDown hands the wanted controllers that exist down to the leaves in task/. If the kernel
// refuses a single controller, that is no error here; Limit reports it if the controller is needed.
// (It refuses cpu, for example, if it was built with real-time groups and a real-time process
// exists.)
func (t *Tree) handDown() error {
	if t.place.Unified == "" {
		return nil
	}
	own := path.Dir(t.place.Unified)
	have, err := words2(own + "/cgroup.controllers")
	if err != nil {
		return err
	}
	done, err := words2(own + "/cgroup.subtree_control")
	if err != nil {
		return err
	}
	asked := slices.ContainsFunc(wanted, func(word string) bool {
		return slices.Contains(have, word) && !slices.Contains(done, word)
	})
	if asked && !isRoot(own) {
		if err := t.notEmpty(own, nil); err != nil {
			return err
		}
	}
	for _, word := range wanted {
		if !slices.Contains(have, word) {
			continue
		}
		for _, dir := range []string{own, t.place.Unified, t.Task().unified()} {
			err := enable(dir, word)
			if errors.Is(err, syscall.EBUSY) {
				return t.notEmpty(dir, err)
			}
			if err != nil {
				break
			}
		}
	}
	return nil
}

// notEmpty returns an error that names the processes that keep a group from handing controllers
// down. It is called before handing down is tried, because the kernel would hand cpu and pids down
// all the same, and make the group threaded.
func (t *Tree) notEmpty(own string, busy error) error {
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
	if t.place.Unified != "" {
		dirs = append(dirs, t.place.Unified)
	}
	for _, controller := range t.controllers() {
		if dir := t.place.V1[controller]; !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// controllers returns the v1 controllers of the place, in the order of used.
func (t *Tree) controllers() []string {
	names := slices.Collect(maps.Keys(t.place.V1))
	slices.SortFunc(names, func(a, b string) int { return slices.Index(used, a) - slices.Index(used, b) })
	return names
}

// Remove removes all groups of the task, including those that the user has made in them. It kills
// nothing: if processes live there, the error names them. Because the kernel may need a moment
// after the last exit, Remove tries until ctx ends.
func (t *Tree) Remove(ctx context.Context) error { return t.All().Remove(ctx) }
