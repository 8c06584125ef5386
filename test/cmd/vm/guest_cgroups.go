package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	cgroupRoot = "/sys/fs/cgroup"
	jobCgroup  = "vm" // the command's cgroup, below the root of each hierarchy
)

// hierarchy is a v1 hierarchy with the directory and symlinks that systemd creates for it. If
// services is set, systemd gives each service its own cgroup there; otherwise all processes are
// in the root cgroup.
type hierarchy struct {
	controllers string
	links       []string
	services    bool
}

var hierarchies = []hierarchy{
	{"cpu,cpuacct", []string{"cpu", "cpuacct"}, true},
	{"memory", nil, true},
	{"pids", nil, true},
	{"blkio", nil, true},
	{"devices", nil, true},
	{"freezer", nil, false},
	{"cpuset", nil, false},
}

// mountCgroups mounts the hierarchies and returns the directories of the command's cgroups.
func mountCgroups(j job) ([]string, error) {
	if j.Cgroup == "v2" {
		own, err := mountUnified(j)
		return []string{own}, err
	}
	if err := (mount{"tmpfs", cgroupRoot, "tmpfs", restrictedFlags, "mode=755"}).apply(); err != nil {
		return nil, err
	}
	var own []string
	join := func(root string) error {
		dir := filepath.Join(root, jobCgroup)
		own = append(own, dir)
		return os.Mkdir(dir, 0o755)
	}
	for _, h := range hierarchies {
		dir := filepath.Join(cgroupRoot, h.controllers)
		if err := (mount{"cgroup", dir, "cgroup", restrictedFlags, h.controllers}).apply(); err != nil {
			return nil, err
		}
		for _, link := range h.links {
			if err := os.Symlink(h.controllers, filepath.Join(cgroupRoot, link)); err != nil {
				return nil, err
			}
		}
		if h.services {
			if err := join(dir); err != nil {
				return nil, err
			}
		}
	}
	named := []mount{{"cgroup", cgroupRoot + "/systemd", "cgroup", restrictedFlags, "none,name=systemd"}}
	if j.Cgroup == "hybrid" {
		named = append(named, mount{"cgroup2", cgroupRoot + "/unified", "cgroup2", restrictedFlags, "nsdelegate"})
	}
	for _, m := range named {
		if err := m.apply(); err != nil {
			return nil, err
		}
		if err := join(m.target); err != nil {
			return nil, err
		}
	}
	return own, nil
}

// mountUnified mounts v2 as systemd does, and creates the command's cgroup.
func mountUnified(j job) (string, error) {
	if err := (mount{"cgroup2", cgroupRoot, "cgroup2", restrictedFlags, "nsdelegate,memory_recursiveprot"}).apply(); err != nil {
		return "", err
	}
	return createJobCgroup(cgroupRoot, j)
}

// createJobCgroup creates the command's v2 cgroup below parent, with every controller.
func createJobCgroup(parent string, j job) (string, error) {
	list, err := os.ReadFile(parent + "/cgroup.controllers")
	if err != nil {
		return "", err
	}
	for name := range strings.FieldsSeq(string(list)) {
		if err := os.WriteFile(parent+"/cgroup.subtree_control", []byte("+"+name), 0); err != nil {
			return "", fmt.Errorf("enable controller %s: %w", name, err)
		}
	}
	dir := filepath.Join(parent, jobCgroup)
	if err := os.Mkdir(dir, 0o755); err != nil {
		return "", err
	}
	if !j.Delegate {
		return dir, nil
	}
	// See "Delegation" in Documentation/admin-guide/cgroup-v2.rst for this list of files.
	for _, name := range []string{"", "cgroup.procs", "cgroup.subtree_control", "cgroup.threads"} {
		if err := unix.Chown(filepath.Join(dir, name), j.UID, j.GID); err != nil {
			return "", fmt.Errorf("chown %s to uid %d: %w", filepath.Join(dir, name), j.UID, err)
		}
	}
	return dir, nil
}
