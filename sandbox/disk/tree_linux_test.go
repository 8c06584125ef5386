package disk

import (
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// A bind mount of the same file system has the same device number.
func TestMountsAreNotEntered(t *testing.T) {
	needs.Root(t)
	dir := t.TempDir()
	for _, name := range []string{"tmpfs", "bind", "file"} {
		must(t, os.MkdirAll(dir+"/top/"+name, 0o755))
	}
	writeFile(t, dir+"/elsewhere/big", 1<<20)
	writeFile(t, dir+"/top/onto", 0)
	before := mustWalk(t, dir+"/top")
	must(t, unix.Mount("tmpfs", dir+"/top/tmpfs", "tmpfs", 0, "size=1m"))
	defer unix.Unmount(dir+"/top/tmpfs", unix.MNT_DETACH)
	must(t, unix.Mount(dir+"/elsewhere", dir+"/top/bind", "", unix.MS_BIND, ""))
	defer unix.Unmount(dir+"/top/bind", unix.MNT_DETACH)
	must(t, unix.Mount(dir+"/elsewhere/big", dir+"/top/onto", "", unix.MS_BIND, ""))
	defer unix.Unmount(dir+"/top/onto", unix.MNT_DETACH)
	u := mustWalk(t, dir+"/top")
	if u.Mounts != 3 {
		t.Errorf("Mounts = %v, want 3", u.Mounts)
	}
	if u.Files != before.Files-3 {
		t.Errorf("Files = %v, want %v", u.Files, before.Files-3)
	}
	if u.Bytes > before.Bytes {
		t.Errorf("Bytes = %v, want at most %v", u.Bytes, before.Bytes)
	}
	statxUnavailable.Store(true)
	defer statxUnavailable.Store(false)
	if u := mustWalk(t, dir+"/top"); u.Mounts != 1 {
		t.Errorf("without statx: got %+v, want 1 mount", u)
	}
}

// Between stat and open, a directory may be replaced by anything.
func TestDirectoryReplacedBeforeOpen(t *testing.T) {
	dir, outside := t.TempDir(), t.TempDir()
	writeFile(t, outside+"/secret", 1)
	must(t, os.Symlink(outside, dir+"/link"))
	must(t, unix.Mkfifo(dir+"/pipe", 0o600))
	tr, top, err := openTree(dir)
	must(t, err)
	defer tr.close()
	for _, name := range []string{"link", "pipe", "gone"} {
		if f := tr.enter(top.dir, []byte(name+"\x00"), node{}); f.typ != entryNone || len(tr.levels) != 1 {
			t.Errorf("%s was entered: %+v", name, f)
		}
	}
	if f := tr.visit(top.dir, []byte("gone\x00")); f.typ != entryNone {
		t.Errorf("removed file: got %+v", f)
	}
}

// Directories are replaced by links, and files are removed and made, during the walk.
func TestConcurrentChanges(t *testing.T) {
	dir := t.TempDir()
	outside := t.TempDir()
	writeFile(t, outside+"/bait/secret", 8<<20)
	stop := make(chan struct{})
	var busy sync.WaitGroup
	swap := func(name string) {
		for {
			select {
			case <-stop:
				return
			default:
			}
			_ = os.Mkdir(name, 0o755)
			_ = os.WriteFile(name+"/f", []byte("x"), 0o644)
			_ = os.RemoveAll(name)
			_ = os.Symlink(outside+"/bait", name)
			_ = os.Remove(name)
		}
	}
	for i := range 4 {
		busy.Go(func() { swap(fmt.Sprintf("%s/swapped%d", dir, i)) })
	}
	for range soak.Times(t, 200) {
		if u := mustWalk(t, dir); u.Bytes >= 8<<20 || u.Partial() {
			t.Errorf("the walk followed a link or was incomplete: %+v", u)
			break
		}
	}
	close(stop)
	busy.Wait()
}

// A mount whose server never responds is counted as a mount and never accessed.
func TestDeadFUSEMountIsSkipped(t *testing.T) {
	needs.Root(t)
	server, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		t.Skipf("%sFUSE in the kernel", needs.Prefix)
	}
	abort := sync.OnceFunc(func() { server.Close() }) // programs that wait for it then get an error
	defer abort()
	dir := t.TempDir()
	must(t, os.MkdirAll(dir+"/a/fuse", 0o755))
	writeFile(t, dir+"/z/file", 1)
	must(t, unix.Mount("fuse", dir+"/a/fuse", "fuse", unix.MS_NOSUID|unix.MS_NODEV,
		fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", server.Fd())))
	defer unix.Unmount(dir+"/a/fuse", unix.MNT_DETACH)
	hung := time.AfterFunc(20*time.Second, func() {
		t.Error("the walk blocked on the FUSE server")
		abort()
	})
	defer hung.Stop()
	if u := mustWalk(t, dir); u.Mounts != 1 || u.Files != 4 || u.Partial() {
		t.Errorf("want 4 files and a mount: %+v", u)
	}

	tr, top, err := openTree(dir + "/a")
	must(t, err)
	defer tr.close()
	tr.flags = 0 // as on a network file system
	if e := tr.visit(top.dir, []byte("fuse\x00")); e.typ != entryMount {
		t.Errorf("on a network file system: got %+v, want a mount", e)
	}
}
