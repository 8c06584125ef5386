package cgroup

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"syscall"
)

// onDemandV1 lists the v1 hierarchies in which a cgroup exists only if it has a limit there, or a
// descendant does. Each hierarchy that a process joins slows down its start.
var onDemandV1 = []string{"blkio", "cpuset"}

// maxMovePasses bounds how often moveProcs looks for processes that were forked in the meantime.
const maxMovePasses = 20

// syncMembers moves running processes after the limits of an on-demand hierarchy have changed. If
// the cgroup has a limit there, its processes join it. A leaf without one is removed, so that its
// processes share the task's limits.
func (g Group) syncMembers(controller string, limited bool) error {
	dir := g.v1(controller)
	switch {
	case dir == "" || !slices.Contains(onDemandV1, controller):
		return nil
	case limited:
		err := moveProcs(dir, func() ([]int, error) { return g.procsOutside(dir) })
		if err == nil && path.Dir(g.path) == g.tree.Task().path { // a weight counts only against the processes in task/
			err = g.tree.Task().syncMembers(controller, true)
		}
		return err
	case !g.isLeaf() || !exists(dir):
		return nil
	}
	if err := moveProcs(path.Dir(dir), func() ([]int, error) { return appendProcs(nil, dir) }); err != nil {
		return err
	}
	_, err := removeOnce(dir)
	return err
}

// procsOutside returns the cgroup's processes that are neither in dir nor in a descendant of it.
func (g Group) procsOutside(dir string) ([]int, error) {
	all, err := g.Procs()
	if err != nil {
		return nil, err
	}
	inside, err := appendProcs(nil, dir)
	slices.Sort(inside)
	return slices.DeleteFunc(all, func(pid int) bool {
		_, found := slices.BinarySearch(inside, pid)
		return found
	}), err
}

// moveProcs moves the listed processes into dir, until list returns no new ones. A process that is
// exiting stays where it is.
func moveProcs(dir string, list func() ([]int, error)) error {
	seen := map[int]bool{0: true} // 0 is a process in another pid namespace, but writing it moves the caller
	for pass := 1; ; pass++ {
		pids, err := list()
		if err != nil {
			return err
		}
		pids = slices.DeleteFunc(pids, func(pid int) bool { return seen[pid] })
		moved := false
		for _, pid := range pids {
			seen[pid] = true
			err := writeFile(dir+"/cgroup.procs", strconv.Itoa(pid))
			if err != nil && !errors.Is(err, syscall.ESRCH) {
				return err
			}
			moved = moved || err == nil
		}
		switch {
		case len(pids) == 0, pass == maxMovePasses && !moved:
			return nil
		case pass == maxMovePasses:
			return fmt.Errorf("move processes into %s: they fork faster than they can be moved", dir)
		}
	}
}
