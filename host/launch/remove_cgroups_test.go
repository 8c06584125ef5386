package launch

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A task's cgroups are removed only if the task has finished, its shim and supervisor have
// exited, and the caller owns it. This also applies to empty cgroups, which may be needed
// shortly. Populated cgroups are not tested here.
func TestRemoveCgroupsPreconditions(t *testing.T) {
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	place, err := host.Locate(t.Name())
	if errors.Is(err, cgroup.ErrNone) {
		t.Skip(needs.Prefix + err.Error())
	}
	if err != nil {
		t.Fatal(err)
	}
	dir := task.Dir(filepath.Join(t.TempDir(), "t-1"))
	if err := os.Mkdir(string(dir), 0o711); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir.TaskJSON(), nil, 0o640); err != nil {
		t.Fatal(err)
	}
	if err := (&sandbox.Cgroups{Location: place}).Write(dir); err != nil {
		t.Fatal(err)
	}
	tree := cgroup.Open(place)
	t.Cleanup(func() {
		if err := tree.Remove(context.Background()); err != nil {
			t.Error(err)
		}
	})
	for _, at := range place.V1 {
		makeCgroup(t, at)
	}
	if place.Unified != "" {
		makeCgroup(t, place.Unified)
	}

	errUnfinished := errors.New("it has not ended")
	if err := RemoveCgroups(t.Context(), dir, func(task.Dir) error { return errUnfinished }); !errors.Is(err, errUnfinished) || !tree.Process("web").Exists() {
		t.Errorf("unfinished task: %v, cgroups exist: %v", err, tree.Process("web").Exists())
	}
	for _, lock := range []string{dir.Lock(), dir.ShimLock()} {
		release := holdLock(t, lock)
		if err := RemoveCgroups(t.Context(), dir, allowRemoval); err != nil || !tree.Process("web").Exists() {
			t.Errorf("%s is held: %v, cgroups exist: %v", lock, err, tree.Process("web").Exists())
		}
		if err := release(); err != nil {
			t.Fatal(err)
		}
	}
	if os.Geteuid() == 0 {
		chown(t, dir, 65534)
		if err := RemoveCgroups(t.Context(), dir, allowRemoval); !errors.As(err, new(*OwnerError)) || !tree.Process("web").Exists() {
			t.Errorf("another user's task: %v, cgroups exist: %v", err, tree.Process("web").Exists())
		}
		chown(t, dir, 0)
	}
	if err := RemoveCgroups(t.Context(), dir, allowRemoval); err != nil || tree.Exists() {
		t.Errorf("finished task: %v, cgroups exist: %v", err, tree.Exists())
	}
	gone := func(task.Dir) error { return errors.New("unexpected recheck") }
	if err := RemoveCgroups(t.Context(), dir, gone); err != nil {
		t.Errorf("task without cgroups: %v", err)
	}
}

// makeCgroup creates a task's cgroup and one leaf directly in the file system.
func makeCgroup(t *testing.T, path string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Join(path, "task", "p-web"), 0o755); err != nil {
		t.Fatal(err)
	}
}

func chown(t *testing.T, dir task.Dir, uid int) {
	t.Helper()
	if err := os.Chown(string(dir), uid, -1); err != nil {
		t.Fatal(err)
	}
}

// A program that started a task and is in its ctl/ cgroup removes all cgroups that the
// supervisor left, including the siblings of ctl/.
func TestRemoveCgroupsFromInside(t *testing.T) {
	needs.Repeat(t, needs.InV2Guest)
	host, err := cgroup.Detect()
	if err != nil {
		t.Fatal(err)
	}
	if members, err := host.ForeignProcs(); host.Mode != cgroup.V2 || err != nil || !slices.Equal(members, []int{os.Getpid()}) {
		t.Skip(needs.Prefix + "a group of v2 of our own")
	}
	place, err := host.Locate(t.Name())
	if err != nil {
		t.Fatal(err)
	}
	dir := task.Dir(filepath.Join(t.TempDir(), "t-1"))
	if err := os.Mkdir(string(dir), 0o711); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(dir.TaskJSON(), nil, 0o640); err != nil {
		t.Fatal(err)
	}
	if err := (&sandbox.Cgroups{Location: place}).Write(dir); err != nil {
		t.Fatal(err)
	}
	tree := cgroup.Open(place)
	if err := tree.Create(os.Getpid()); err != nil {
		t.Fatal(err)
	}
	if err := tree.Process("web").Create(); err != nil {
		t.Fatal(err)
	}
	if err := RemoveCgroups(t.Context(), dir, allowRemoval); err != nil || tree.Exists() {
		t.Errorf("%v, cgroups exist: %v", err, tree.Exists())
	}
}
