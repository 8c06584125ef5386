package cgroup

import (
	"slices"
	"strings"
)

// inMesosLeaf reports whether a v2 cgroup belongs to a container of a Mesos agent with cgroup v2
// support, such as Clusterd. Such an agent runs a container in ROOT/ID/leaf and a nested one in
// ROOT/ID/mesos/NAME/leaf, where ID is a UUID.
//
// No cgroup may be created there. When the agent restarts, it takes every other cgroup below ROOT
// for an orphaned container, fails to recover it and exits. It also kills a container when any
// descendant cgroup reaches its own memory limit.
func inMesosLeaf(group string) bool {
	names := strings.Split(group, "/")
	for i, name := range names {
		if !isUUID(name) {
			continue
		}
		rest := names[i+1:]
		for len(rest) > 2 && rest[0] == "mesos" {
			rest = rest[2:]
		}
		if len(rest) > 0 && rest[0] == "leaf" {
			return true
		}
	}
	return false
}

// OwnMesosLeaf returns the cgroup of this process if inMesosLeaf is true of it. The cgroup belongs to
// the agent, so it may only be read.
func OwnMesosLeaf() (leaf Group, ok bool) {
	own, err := readMembership("/proc/self/cgroup")
	if err != nil || !inMesosLeaf(own[UnifiedKey]) {
		return Group{}, false
	}
	mounts, err := readMounts()
	if err != nil {
		return Group{}, false
	}
	for _, h := range distinctHierarchies(mounts) {
		if dir, reason := h.dir(own[UnifiedKey]); h.unified && reason == "" {
			return Open(Location{Mode: V2, Unified: dir}).All(), true
		}
	}
	return Group{}, false
}

// MesosLeafReason is Host.Reason in a cgroup for which inMesosLeaf is true.
const MesosLeafReason = "the Mesos agent does not allow cgroups inside its containers; only the limits of the whole container apply"

// isUUID reports whether name is a UUID in its canonical form.
func isUUID(name string) bool {
	var lengths []int
	for part := range strings.SplitSeq(name, "-") {
		lengths = append(lengths, len(part))
	}
	return slices.Equal(lengths, []int{8, 4, 4, 4, 12}) && strings.Trim(name, "0123456789abcdef-") == ""
}
