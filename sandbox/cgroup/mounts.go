package cgroup

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/containerd/cgroups/v3"
	"github.com/moby/sys/mountinfo"
)

// hierarchy is one mounted cgroup file system.
type hierarchy struct {
	unified     bool
	controllers []string // of v1; named hierarchies as "name=systemd"
	mount       string   // the mount point
	root        string   // the cgroup that is visible there
}

// readMounts returns the mounted cgroup file systems.
func readMounts() ([]*mountinfo.Info, error) {
	mounts, err := mountinfo.GetMounts(mountinfo.FSTypeFilter("cgroup", "cgroup2"))
	if err != nil {
		return nil, fmt.Errorf("find cgroup mounts: %w", err)
	}
	return mounts, nil
}

// distinctHierarchies returns the hierarchies of the given cgroup mounts. If a hierarchy is mounted
// more than once, the first of the mounts with the shortest root is used, because it exposes the most.
func distinctHierarchies(mounts []*mountinfo.Info) (hierarchies []hierarchy) {
	for _, m := range mounts {
		h := hierarchy{unified: m.FSType == "cgroup2", mount: m.Mountpoint, root: m.Root}
		if !h.unified {
			h.controllers = v1Controllers(m.VFSOptions)
		}
		i := slices.IndexFunc(hierarchies, h.same)
		switch {
		case i < 0:
			hierarchies = append(hierarchies, h)
		case len(h.root) < len(hierarchies[i].root):
			hierarchies[i] = h
		}
	}
	return hierarchies
}

func (h hierarchy) same(other hierarchy) bool {
	return h.unified == other.unified && slices.Equal(h.controllers, other.controllers)
}

// v1Controllers picks the controllers from the options of the super block, which also contain "rw",
// "xattr" and "release_agent=…".
func v1Controllers(options string) (names []string) {
	for option := range strings.SplitSeq(options, ",") {
		if slices.Contains(v1Names, option) || strings.HasPrefix(option, "name=") {
			names = append(names, option)
		}
	}
	return names
}

// v1Names are all controllers that v1 has ever had.
var v1Names = []string{
	"cpuset", "cpu", "cpuacct", "blkio", "memory", "devices", "freezer",
	"net_cls", "perf_event", "net_prio", "hugetlb", "pids", "rdma", "misc",
}

// readMembership reads a /proc/PID/cgroup file. It maps each v1 controller, and UnifiedKey for the unified
// hierarchy, to the cgroup's path. The map is empty on a kernel without cgroups.
func readMembership(file string) (map[string]string, error) {
	paths, unified, err := cgroups.ParseCgroupFileUnified(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("find the current cgroups: %w", err)
	}
	if unified != "" {
		paths[UnifiedKey] = unified
	}
	return paths, nil
}

// dir returns the directory of the cgroup own, or the reason why it has none: the cgroup is
// outside the mounted subtree or the cgroup namespace.
func (h hierarchy) dir(own string) (dir, reason string) {
	if own == "/.." || strings.HasPrefix(own, "/../") {
		return "", "the current cgroup " + own + " is outside the cgroup namespace"
	}
	if strings.HasSuffix(own, " (deleted)") {
		return "", "the current cgroup was removed"
	}
	if h.root == "/.." || strings.HasPrefix(h.root, "/../") {
		return "", h.mount + " was mounted from another cgroup namespace"
	}
	if h.root == "/" {
		return path.Join(h.mount, own), ""
	}
	rest, ok := strings.CutPrefix(own, h.root)
	if !ok || rest != "" && rest[0] != '/' {
		return "", "the current cgroup " + own + " is outside the subtree mounted at " + h.mount + " (" + h.root + ")"
	}
	return path.Join(h.mount, rest), ""
}

// RootIsUnified reports whether /sys/fs/cgroup is the v2 hierarchy, which is how libcontainer
// recognizes cgroup v2. Unlike Host.Mode, it ignores v1 hierarchies that are mounted elsewhere.
func RootIsUnified() bool { return cgroups.Mode() == cgroups.Unified }
