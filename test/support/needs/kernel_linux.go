package needs

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/containerd/cgroups/v3"
	"github.com/moby/sys/mountinfo"
)

// CgroupV2 returns the directory of the current v2 cgroup, in which t may create cgroups with
// the named controllers. It skips t if there is none.
func CgroupV2(t testing.TB, controllers ...string) string {
	t.Helper()
	const reason = ReasonKernel + "cgroup v2"
	dir, err := currentCgroup("cgroup2", "")
	if err != nil {
		t.Skip(reason + ": " + err.Error())
	}
	list, err := os.ReadFile(filepath.Join(dir, "cgroup.controllers"))
	if err != nil {
		t.Skip(reason + ": " + err.Error())
	}
	for _, c := range controllers {
		if !slices.Contains(strings.Fields(string(list)), c) {
			t.Skip(reason + ": controller " + c + " in " + dir)
		}
	}
	// A hybrid host has a v2 hierarchy without controllers; see Unified.
	if len(controllers) == 0 && len(strings.Fields(string(list))) == 0 {
		t.Skip(reason + ": controllers in " + dir)
	}
	return dir
}

// CgroupV1 returns the directories of the current v1 cgroups of the named controllers, in the
// same order. t may create cgroups in them. It skips t if one is missing.
func CgroupV1(t testing.TB, controllers ...string) []string {
	t.Helper()
	var dirs []string
	for _, c := range controllers {
		dir, err := currentCgroup("cgroup", c)
		if err != nil {
			t.Skip(ReasonKernel + "cgroup v1: " + err.Error())
		}
		dirs = append(dirs, dir)
	}
	return dirs
}

// Unified returns the directory of the current v2 cgroup on a hybrid host, where the
// controllers are in v1 hierarchies. t may create cgroups in it. It skips t on other hosts.
func Unified(t testing.TB) string {
	t.Helper()
	CgroupV1(t, "freezer")
	dir, err := currentCgroup("cgroup2", "")
	if err != nil {
		t.Skip(ReasonKernel + "hybrid cgroups: " + err.Error())
	}
	return dir
}

// ProjectQuota returns a new directory on a file system of the given type ("ext4" or "xfs")
// with project quotas. It requires root. The directory is removed when t finishes.
func ProjectQuota(t testing.TB, kind string) string {
	t.Helper()
	Root(t)
	mounts, err := readMounts()
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range mounts {
		if m.FSType != kind || !hasOption(m, "prjquota") {
			continue
		}
		dir, err := os.MkdirTemp(m.Mountpoint, "test-")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := os.RemoveAll(dir); err != nil {
				t.Error(err)
			}
		})
		return dir
	}
	t.Skip(ReasonKernel + "project quotas: no " + kind + " is mounted with prjquota")
	return ""
}

// Systemd skips t unless it runs in a guest whose init process is systemd. Such tests install and
// stop units, so they never use the systemd of a host.
func Systemd(t testing.TB) {
	t.Helper()
	if _, err := os.Stat("/run/dewar-vm"); err != nil { // test/cmd/vm creates it for -systemd
		t.Skip(ReasonKernel + "systemd as init, in a guest")
	}
}

// currentCgroup returns the directory of this process's cgroup in a hierarchy: "cgroup2", or
// "cgroup" with a controller. It creates a child cgroup to check that this is permitted.
func currentCgroup(kind, controller string) (string, error) {
	mounts, err := readMounts()
	if err != nil {
		return "", err
	}
	i := slices.IndexFunc(mounts, func(m *mountinfo.Info) bool {
		return m.FSType == kind && (controller == "" || hasOption(m, controller))
	})
	if i < 0 {
		return "", fmt.Errorf("%s %s is not mounted", kind, controller)
	}
	v1, path, err := cgroups.ParseCgroupFileUnified("/proc/self/cgroup")
	if err != nil {
		return "", err
	}
	if controller != "" {
		path = v1[controller]
	}
	if path == "" {
		return "", fmt.Errorf("this process has no cgroup for %q", controller)
	}
	dir := filepath.Join(mounts[i].Mountpoint, path)
	probe, err := os.MkdirTemp(dir, "probe-")
	if err != nil {
		return "", err
	}
	return dir, os.Remove(probe)
}

// readMounts returns the mounts of entire file systems, omitting those of subdirectories.
func readMounts() ([]*mountinfo.Info, error) {
	mounts, err := mountinfo.GetMounts(func(m *mountinfo.Info) (skip, stop bool) { return m.Root != "/", false })
	if err != nil {
		return nil, fmt.Errorf("read the mount table: %w", err)
	}
	return mounts, nil
}

// hasOption reports whether the file system of m has the given superblock option.
func hasOption(m *mountinfo.Info, option string) bool {
	return slices.Contains(strings.Split(m.VFSOptions, ","), option)
}
