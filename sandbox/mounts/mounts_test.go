package mounts

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/unkillable"
)

// No test may change the mounts of the main thread, which never exits.
func init() { runtime.LockOSThread() }

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// privateMounts gives the test a mount namespace, which ends with its thread.
func privateMounts(t *testing.T) {
	t.Helper()
	runtime.LockOSThread()
	if err := unix.Unshare(unix.CLONE_NEWNS); err != nil {
		t.Skip(needs.Prefix + "a mount namespace: " + err.Error())
	}
	must(t, unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""))
}

func TestUnusualMountTables(t *testing.T) {
	needs.Root(t)
	privateMounts(t)
	dir := t.TempDir()
	must(t, unix.Mount("none", "/proc", "tmpfs", 0, ""))
	must(t, os.Mkdir("/proc/thread-self", 0o755), os.Symlink("thread-self", "/proc/self"))
	if err := CheckNone(dir); err != nil {
		t.Errorf("without a table: got %v, want nil", err)
	}

	line := func(point, options string) string {
		return fmt.Sprintf("2 1 0:9 / %s rw - overlay none %s\n", point, options)
	}
	share := line(dir+"/nas", "rw")
	for name, c := range map[string]struct{ table, want string }{
		"long line":    {line("/engine", "rw"+strings.Repeat(",lowerdir+=/layer", 5000)) + share, "nas is a mount point"},
		"damaged line": {line("/", "rw") + "3 1 0:9\n" + share, "read the mount table"},
	} {
		must(t, os.WriteFile("/proc/thread-self/mountinfo", []byte(c.table), 0o644))
		if err := CheckNone(dir); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestUnreachableShareIsNotAccessed(t *testing.T) {
	needs.Root(t)
	privateMounts(t)
	share := unkillable.Mount(t)
	dir := t.TempDir()
	point := dir + "/a/nas"
	must(t, os.MkdirAll(point, 0o755), os.WriteFile(dir+"/a/own", nil, 0o644), os.Symlink("a", dir+"/link"))
	must(t, unix.Mount(share.Dir, point, "", unix.MS_BIND, ""))
	defer unix.Unmount(point, unix.MNT_DETACH)
	watchdog := time.AfterFunc(time.Minute, func() {
		t.Error("a call is waiting for the share")
		share.Close(t)
	})
	defer watchdog.Stop()

	for path, want := range map[string]bool{dir: true, point: true, dir + "/link/nas": true, dir + "/link": false, dir + "/a/own": false} {
		if err := CheckNone(path); IsMounted(err) != want {
			t.Errorf("CheckNone(%s) = %v, want a mount: %v", path, err, want)
		}
	}

	root, err := os.OpenRoot(dir)
	must(t, err)
	defer root.Close()
	var visited []string
	must(t, Walk(root, ".", func(path string, _ fs.FileInfo) error {
		visited = append(visited, path)
		return nil
	}))
	slices.Sort(visited)
	if want := []string{"a", "a/own", "link"}; !slices.Equal(visited, want) {
		t.Errorf("Walk visited %q, want %q", visited, want)
	}
}
