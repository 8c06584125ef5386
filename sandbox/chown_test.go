package sandbox

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// Create chowns the existing contents of a sandbox, except symlink targets, mounts, and files with
// a hard link outside it.
func TestCreateChownsFetchedFiles(t *testing.T) {
	needs.Root(t)
	owner := User{Name: "nobody", UID: 65534, GID: 65534}
	dir := task.Dir(t.TempDir())
	in := func(name string) string { return filepath.Join(dir.Sandbox(), name) }
	secret := filepath.Join(t.TempDir(), "secret")
	if err := errors.Join(
		os.MkdirAll(in("app/lib"), 0o700), os.MkdirAll(in("volume"), 0o755),
		os.WriteFile(in("app/run.sh"), nil, 0o700), os.WriteFile(secret, nil, 0o600),
		os.Link(secret, in("app/hard")), os.Symlink(secret, in("app/soft")),
		os.Link(secret, in("app/lib/hard")), os.Link(in("app/run.sh"), in("app/lib/start.sh")),
	); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("none", in("volume"), "tmpfs", 0, "size=1m"); err != nil {
		t.Skipf("needs: permission to mount: %v", err)
	}
	defer func() {
		if err := unix.Unmount(in("volume"), 0); err != nil {
			t.Error(err)
		}
	}()
	if err := Create(dir, owner, OwnerOnly); err != nil {
		t.Fatal(err)
	}
	var others []string
	err := filepath.WalkDir(dir.Sandbox(), func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		if err == nil && int(info.Sys().(*syscall.Stat_t).Uid) != owner.UID {
			others = append(others, e.Name())
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(others)
	if diff := cmp.Diff([]string{"hard", "hard", "volume"}, others); diff != "" {
		t.Errorf("files not owned by the user (-want +got):\n%s", diff)
	}
	if info, err := os.Stat(secret); err != nil || info.Sys().(*syscall.Stat_t).Uid != 0 {
		t.Errorf("the target of a link was chowned: %v, %v", info, err)
	}
}

// A bind mount has the device number of the sandbox.
func TestCreateSkipsBindMounts(t *testing.T) {
	needs.Root(t)
	runtime.LockOSThread() // never unlocked, so the thread exits with its mount namespace
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		t.Skip(needs.Prefix + "a mount namespace: " + err.Error())
	}
	dir := task.Dir(t.TempDir())
	share := t.TempDir()
	if err := errors.Join(
		unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""),
		os.WriteFile(share+"/backup", nil, 0o600),
		os.MkdirAll(dir.Sandbox()+"/dir", 0o700),
		os.WriteFile(dir.Sandbox()+"/file", nil, 0o600),
		os.WriteFile(dir.Sandbox()+"/own", nil, 0o600),
	); err != nil {
		t.Fatal(err)
	}
	for source, target := range map[string]string{share: dir.Sandbox() + "/dir", share + "/backup": dir.Sandbox() + "/file"} {
		if err := unix.Mount(source, target, "", unix.MS_BIND, ""); err != nil {
			t.Fatal(err)
		}
		defer unix.Unmount(target, unix.MNT_DETACH)
	}
	if err := Create(dir, User{Name: "nobody", UID: 65534, GID: 65534}, OwnerOnly); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]uint32{share: 0, share + "/backup": 0, dir.Sandbox() + "/own": 65534} {
		var st unix.Stat_t
		if err := unix.Stat(path, &st); err != nil || st.Uid != want {
			t.Errorf("%s: owner %d (error: %v), want %d", path, st.Uid, err, want)
		}
	}
}

// A mount table that can be read only in part may omit a share, so nothing in the sandbox is chowned.
// That must not keep a task from starting if there is nothing to chown.
func TestCreateWithDamagedMountTable(t *testing.T) {
	needs.Root(t)
	runtime.LockOSThread() // never unlocked, so the thread exits with its mount namespace
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		t.Skip(needs.Prefix + "a mount namespace: " + err.Error())
	}
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		t.Fatal(err)
	}
	empty := task.Dir(t.TempDir())
	filled := task.Dir(t.TempDir())
	table := filepath.Join(t.TempDir(), "mountinfo")
	if err := errors.Join(
		os.MkdirAll(filled.Sandbox()+"/nas", 0o700),
		os.WriteFile(table, []byte("3 1 0:9\n"), 0o644),
		unix.Mount(table, "/proc/thread-self/mountinfo", "", unix.MS_BIND, ""),
	); err != nil {
		t.Fatal(err)
	}
	defer unix.Unmount("/proc/thread-self/mountinfo", unix.MNT_DETACH)

	nobody := User{Name: "nobody", UID: 65534, GID: 65534}
	if err := Create(empty, nobody, OwnerOnly); err != nil {
		t.Errorf("empty sandbox: %v", err)
	}
	if err := Create(filled, nobody, OwnerOnly); err == nil {
		t.Error("sandbox with a directory: got no error")
	}
	for path, want := range map[string]uint32{empty.Sandbox(): 65534, filled.Sandbox() + "/nas": 0} {
		var st unix.Stat_t
		if err := unix.Stat(path, &st); err != nil || st.Uid != want {
			t.Errorf("%s: owner %d (error: %v), want %d", path, st.Uid, err, want)
		}
	}
}
