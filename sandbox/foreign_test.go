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
	"github.com/dewarhq/dewar/test/needs"
)

const stranger = 65534

// note writes a small file of a task whose directory belongs to uid.
func note(t *testing.T, uid int, name string, what any) task.Dir {
	t.Helper()
	needs.Root(t)
	dir := t.TempDir()
	text, err := json.Marshal(what)
	if err := errors.Join(err, os.WriteFile(filepath.Join(dir, name), text, 0o640), os.Chown(dir, uid, uid)); err != nil {
		t.Fatal(err)
	}
	return task.Dir(dir)
}

// TestGroupsOfAnother: if a user's file names something that is not a control group, or not the
// user's own, root ignores the file. A file of root is trusted.
func TestGroupsOfAnother(t *testing.T) {
	needs.Root(t)
	host, err := cgroup.Look()
	if err != nil {
		t.Fatal(err)
	}
	place, err := host.Place(t.TempDir())
	if errors.Is(err, cgroup.ErrNone) {
		t.Skip(needs.Prefix + err.Error())
	}
	if err != nil {
		t.Fatal(err)
	}
	tree := cgroup.Open(place)
	if err := tree.All().MakeMissing(); err != nil {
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
	trap := cgroup.Place{Mode: cgroup.V2, Unified: home, Boot: place.Boot}
	through := cgroup.Place{Mode: cgroup.V2, Unified: "/sys/fs/cgroup/../../.." + home, Boot: place.Boot}
	if _, _, err := ReadGroups(note(t, 0, "groups", Groups{Place: place})); err != nil {
		t.Errorf("root's own: %v", err)
	}
	for want, at := range map[string]cgroup.Place{"is no control group": trap, "/.." + home + `" is no control group`: through, "belongs to uid 0": place} {
		g, found, err := ReadGroups(note(t, stranger, "groups", Groups{Place: at}))
		if err == nil || !strings.Contains(err.Error(), want) || found || g.Used() {
			t.Errorf("want %q: %+v, %v, %v", want, g, found, err)
		}
	}
	all := []string{place.Unified}
	for _, dir := range place.V1 {
		all = append(all, dir)
	}
	for _, dir := range all {
		if err := os.Chown(dir, stranger, stranger); err != nil && dir != "" && !errors.Is(err, os.ErrNotExist) {
			t.Fatal(err)
		}
	}
	if _, found, err := ReadGroups(note(t, stranger, "groups", Groups{Place: place})); err != nil || !found {
		t.Errorf("the user's own: %v, %v", found, err)
	}
}

// TestQuotaOfAnother: an ordinary user cannot have a quota, so root must not read or release one
// that a user's file names. The file names a FIFO here, and the place where root would write is a
// link.
func TestQuotaOfAnother(t *testing.T) {
	home := t.TempDir()
	if err := syscall.Mkfifo(home+"/mount", 0o600); err != nil {
		t.Fatal(err)
	}
	dir := note(t, stranger, "disk", DiskUsage{Usage: disk.Usage{Bytes: 7}, Quota: &disk.Quota{ID: 1 << 30, Mount: home + "/mount"}})
	if err := errors.Join(os.WriteFile(home+"/precious", []byte("precious"), 0o600), os.Symlink(home+"/precious", dir.DiskUsage()+".new")); err != nil {
		t.Fatal(err)
	}
	if u, found, err := ReadDiskUsage(dir); err != nil || !found || u.Quota != nil || u.Bytes != 7 {
		t.Errorf("%+v, %v, %v", u, found, err)
	}
	if err := ReleaseDisk(dir); err != nil {
		t.Error(err)
	}
	if text, err := os.ReadFile(home + "/precious"); err != nil || string(text) != "precious" {
		t.Errorf("%q, %v", text, err)
	}
}
