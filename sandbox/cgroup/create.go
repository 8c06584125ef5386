package cgroup

import (
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Create creates the cgroup in each hierarchy that all processes join. Call it before starting a
// process there. (Limit creates the v1 blkio and cpuset cgroups when it needs them.)
//
// An existing cgroup is kept if it has live processes. Otherwise it is recreated, without
// limits and with zeroed counters, for two reasons. Linux 6.18 immediately kills a process
// cloned into a cgroup that was once killed through cgroup.kill (it compares the kill counts of
// the parent's cgroup and the new one; 6.1 does not). And a payload running as root, or as the
// user to whom the cgroup is delegated, may have left the leaf unusable; see CanStart. A
// Watcher must be told to watch the cgroup again.
func (g Group) Create() error {
	if err := g.removeIfEmpty(); err != nil {
		return fmt.Errorf("recreate cgroup %s: %w", g, err)
	}
	return g.CreateIfMissing()
}

// removeIfEmpty removes the cgroup if it has no live processes. For the leaf of a process or
// check it also removes any children that the payload created.
func (g Group) removeIfEmpty() error {
	populated, err := g.Populated()
	if err != nil || populated {
		return err
	}
	dirs := g.existingDirs()
	slices.Reverse(dirs) // the hierarchy that contains the task goes last
	for _, dir := range dirs {
		if g.isLeaf() {
			_, err = removeOnce(dir)
		} else if err = unix.Rmdir(dir); errors.Is(err, syscall.EBUSY) || isRemoved(err) {
			err = nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// isLeaf reports whether this is the cgroup of a single process or check.
func (g Group) isLeaf() bool { return strings.HasPrefix(path.Base(g.path), "p-") }

// CanStart reports whether a run can be started in the cgroup as it is. A payload with write
// access can enable controllers in its leaf, so that no process can join it, or make it
// threaded or frozen, and then exit. A past write to cgroup.kill is undetectable. CanStart
// returns false for a missing cgroup.
func (g Group) CanStart() (bool, error) {
	if !g.Exists() {
		return false, nil
	}
	type file struct {
		name   string
		usable []string
	}
	dir, files := g.unified(), []file{{"cgroup.subtree_control", []string{""}}, {"cgroup.type", []string{"domain", "domain threaded"}}, {"cgroup.freeze", []string{"0"}}}
	if dir == "" {
		dir, files = g.v1("freezer"), []file{{"freezer.self_freezing", []string{"0"}}}
	}
	for _, f := range files {
		text, err := readFile(dir + "/" + f.name)
		if err != nil && !isRemoved(err) {
			return false, err
		}
		if err == nil && !slices.Contains(f.usable, text) {
			return false, nil
		}
	}
	return true, nil
}

// CreateIfMissing creates the cgroup's missing directories. It leaves the others alone, because a
// process may be about to join them.
func (g Group) CreateIfMissing() error {
	for _, controller := range g.tree.controllers() {
		if slices.Contains(onDemandV1, controller) {
			continue
		}
		if err := makeDir(g.v1(controller)); err != nil {
			return err
		}
	}
	if g.tree.location.Unified == "" {
		return nil
	}
	return makeDir(g.unified())
}

// makeIn creates the cgroup and its ancestors in a v1 hierarchy that is not joined by default.
func (g Group) makeIn(controller string) error {
	dir, ok := g.tree.location.V1[controller]
	if !ok {
		return fmt.Errorf("create cgroup %s: no %s hierarchy is available: %w", g, controller, os.ErrNotExist)
	}
	for _, rel := range append([]string{""}, prefixes(g.path)...) {
		sub := path.Join(dir, rel)
		if err := makeDir(sub); err != nil {
			return err
		}
		if controller == "cpuset" {
			if err := inheritCPUSet(sub); err != nil {
				return err
			}
		}
	}
	return nil
}

// prefixes returns a, a/b and a/b/c for a/b/c.
func prefixes(p string) (result []string) {
	for i, c := range p {
		if c == '/' {
			result = append(result, p[:i])
		}
	}
	if p != "" {
		result = append(result, p)
	}
	return result
}
