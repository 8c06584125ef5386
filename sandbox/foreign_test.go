package sandbox

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/sandbox/disk"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

const otherUID = 65534

// writeStateFile writes a state file into a task directory owned by uid.
func writeStateFile(t *testing.T, uid int, name string, v any) task.Dir {
	t.Helper()
	needs.Root(t)
	dir := t.TempDir()
	text, err := json.Marshal(v)
	if err := errors.Join(err, os.WriteFile(filepath.Join(dir, name), text, 0o640), os.Chown(dir, uid, uid)); err != nil {
		t.Fatal(err)
	}
	return task.Dir(dir)
}

// A user's groups file is rejected if it names something that is not a cgroup, or a cgroup that
// the user does not own. Root's file is trusted.
func TestCgroupsFileOfOtherUser(t *testing.T) {
	needs.Root(t)
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	place, err := host.Locate(t.TempDir())
	if errors.Is(err, cgroup.ErrNone) {
		t.Skip(needs.Prefix + err.Error())
	}
	if err != nil {
		t.Fatal(err)
	}
	tree := cgroup.Open(place)
	if err := tree.All().CreateIfMissing(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := tree.Remove(context.Background()); err != nil {
			t.Error(err)
		}
	})
	home := t.TempDir()
	if err := syscall.Mkfifo(home+"/cgroup.procs", 0o600); err != nil {
		t.Fatal(err)
	}
	trap := cgroup.Location{Mode: cgroup.V2, Unified: home, Boot: place.Boot}
	through := cgroup.Location{Mode: cgroup.V2, Unified: "/sys/fs/cgroup/../../.." + home, Boot: place.Boot}
	if _, _, err := ReadCgroups(writeStateFile(t, 0, "groups", Cgroups{Location: place})); err != nil {
		t.Errorf("root's own: %v", err)
	}
	for want, p := range map[string]cgroup.Location{"is not a cgroup": trap, "/.." + home + `" is not a cgroup`: through, "belongs to uid 0": place} {
		g, found, err := ReadCgroups(writeStateFile(t, otherUID, "groups", Cgroups{Location: p}))
		if err == nil || !strings.Contains(err.Error(), want) || found || g.Used() {
			t.Errorf("want %q: %+v, %v, %v", want, g, found, err)
		}
	}
	dirs := []string{place.Unified}
	for _, dir := range place.V1 {
		dirs = append(dirs, dir)
	}
	for _, dir := range dirs {
		if err := os.Chown(dir, otherUID, otherUID); err != nil && dir != "" && !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
	}
	if _, found, err := ReadCgroups(writeStateFile(t, otherUID, "groups", Cgroups{Location: place})); err != nil || !found {
		t.Errorf("the user's own: %v, %v", found, err)
	}
}

// An unprivileged user cannot have a quota, so root must not read or release one that the
// user's file names. Here the file names a FIFO, and the path that root would write is a
// symlink.
func TestQuotaOfOtherUser(t *testing.T) {
	home := t.TempDir()
	if err := syscall.Mkfifo(home+"/mount", 0o600); err != nil {
		t.Fatal(err)
	}
	dir := writeStateFile(t, otherUID, "disk", DiskUsage{Usage: disk.Usage{Bytes: 7}, Quota: &disk.Quota{ID: 1 << 30, Mount: home + "/mount"}})
	if err := errors.Join(os.WriteFile(home+"/precious", []byte("precious"), 0o600), os.Symlink(home+"/precious", dir.DiskUsage()+".new")); err != nil {
		t.Fatal(err)
	}
	if u, found, err := ReadDiskUsage(dir); err != nil || !found || u.Quota != nil || u.Bytes != 7 {
		t.Errorf("got %+v, %v, %v; want 7 bytes and no quota", u, found, err)
	}
	if err := ReleaseDisk(dir); err != nil {
		t.Error(err)
	}
	if text, err := os.ReadFile(home + "/precious"); err != nil || string(text) != "precious" {
		t.Errorf("got %q, %v; want the file unchanged", text, err)
	}
}
