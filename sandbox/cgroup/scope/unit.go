package scope

import (
	"fmt"
	"path"
	"strings"

	"github.com/containerd/cgroups/v3"
)

// UnitOf returns the systemd unit that a process belongs to, see Unit. The error wraps
// fs.ErrNotExist or ESRCH if the process has ended.
func UnitOf(pid int) (string, error) {
	group, err := cgroupOf(pid)
	return Unit(group), err
}

// cgroupOf returns the cgroup in which systemd tracks a process.
func cgroupOf(pid int) (string, error) {
	v1, unified, err := cgroups.ParseCgroupFileUnified(fmt.Sprintf("/proc/%d/cgroup", pid))
	if err != nil {
		return "", fmt.Errorf("find the cgroup of process %d: %w", pid, err)
	}
	return systemdCgroup(v1, unified), nil
}

// systemdCgroup prefers systemd's named v1 hierarchy to the unified one.
func systemdCgroup(v1 map[string]string, unified string) string {
	if group, ok := v1["name=systemd"]; ok {
		return group
	}
	return unified
}

// Unit returns the systemd service or scope that a cgroup belongs to: the last one in its
// path. It is empty if there is none.
func Unit(group string) string {
	for ; group != "/" && group != "." && group != ""; group = path.Dir(group) {
		switch name := path.Base(group); path.Ext(name) {
		case ".service", ".scope":
			return name
		}
	}
	return ""
}

// IsOwn reports whether a unit's name has the form that Own generates.
func IsOwn(unit string) bool {
	return strings.HasPrefix(unit, ownPrefix) && strings.HasSuffix(unit, ".scope")
}

// IsGenerated is a stricter IsOwn, for changing a scope: it also rejects a name such as
// dewar-web.scope, which an operator may have chosen.
func IsGenerated(unit string) bool {
	suffix := strings.TrimSuffix(strings.TrimPrefix(unit, ownPrefix), ".scope")
	return IsOwn(unit) && len(suffix) == ownSuffixLen && strings.Trim(suffix, "abcdefghijklmnopqrstuvwxyz234567") == ""
}
