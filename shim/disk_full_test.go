package shim_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
)

// newSmallDir creates a task directory on its own small file system.
func newSmallDir(t *testing.T, kind string) task.Dir {
	t.Helper()
	needs.Root(t)
	dir := t.TempDir()
	var err error
	switch kind {
	case "tmpfs":
		err = syscall.Mount("none", dir, "tmpfs", 0, "size=1m")
	case "ext4", "ext3":
		image := filepath.Join(t.TempDir(), "image")
		if err = os.WriteFile(image, nil, 0o600); err == nil {
			err = os.Truncate(image, 4<<20)
		}
		if err == nil {
			options := "^has_journal"
			if kind == "ext3" { // ext3 can allocate blocks only by writing them
				options += ",^extent,^64bit"
			}
			err = mountImage(needs.Program(t, "mkfs.ext4"), needs.Program(t, "mount"), options, image, dir)
		}
	}
	if err != nil {
		t.Skip("needs: a file system of its own: " + err.Error())
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
	if err := os.Mkdir(dir+"/sandbox", 0o755); err != nil {
		t.Fatal(err)
	}
	return task.Dir(dir)
}

// fillDisk fills the disk to the last byte.
func fillDisk(t *testing.T, dir task.Dir) (free func()) {
	t.Helper()
	// ext4 can deny the last block to a large file, and still give it to an empty one such as a log.
	paths := []string{string(dir) + "/ballast", string(dir) + "/last-block"}
	for _, path := range paths {
		load.FillDisk(t, path)
	}
	return func() {
		for _, path := range paths {
			if err := os.Remove(path); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// linkInSandbox creates a directory entry without allocating a file, which works on a full
// disk.
func linkInSandbox(t *testing.T, f *fixture, name string) {
	t.Helper()
	if err := os.Link(filepath.Join(f.dir.Sandbox(), "touchable"), filepath.Join(f.dir.Sandbox(), name)); err != nil {
		t.Fatal(err)
	}
}

// TestFullDisk checks that a full disk loses no exit code and prevents no kill, that nothing
// new starts, and that a log reports how much of it is missing.
func TestFullDisk(t *testing.T) {
	for _, kind := range []string{"tmpfs", "ext4", "ext3"} {
		t.Run(kind, func(t *testing.T) {
			dir := newSmallDir(t, kind)
			f := startIn(t, dir)
			ends := f.spawn("ends", "while [ ! -e /proc/self/cwd/go ]; do sleep 0.01; done; head -c 5000 /dev/zero >&2; exit 42", withDest("none"))
			killed := f.spawn("killed", "sleep 1000")
			stubborn := f.spawn("stubborn", ignoreTermScript+"sleep 1000")
			logs := f.spawn("logs", "while [ ! -e speak ]; do sleep 0.01; done; echo lost; ln touchable lost; while [ ! -e again ]; do sleep 0.01; done; echo kept", withRotation(10000, 1))
			for _, id := range []task.RunID{ends, killed, stubborn, logs} {
				f.waitEvent(protocol.EventStarted, id)
			}
			waitFor(t, "the child that ignores SIGTERM", func() bool { return exists(filepath.Join(f.dir.Sandbox(), "member")) })
			late := run("late", 0)
			if err := client.WriteSpec(f.dir, late, f.spec(late, "true")); err != nil {
				t.Fatal(err)
			}
			if err := syscall.Mknod(filepath.Join(f.dir.Sandbox(), "touchable"), syscall.S_IFREG|0o644, 0); err != nil {
				t.Fatal(err)
			}
			empty := fillDisk(t, dir)

			// Do this first, because every exit frees a little space.
			linkInSandbox(t, f, "speak")
			waitFor(t, "the line to be written", func() bool { return exists(filepath.Join(f.dir.Sandbox(), "lost")) })
			for range 2 { // what was there before the first request is read before the second
				if _, err := f.conn.List(); err != nil {
					t.Fatal(err)
				}
			}
			if err := f.conn.Do(client.Spawn(late)); err == nil || !strings.Contains(err.Error(), "no space left on device") {
				t.Errorf("a spawn: %v", err)
			}
			linkInSandbox(t, f, "go")
			if s := f.waitEnded(ends); s.Exit != 42 || len(s.Tail) != protocol.MaxTail {
				t.Errorf("ends: %+v", s)
			}
			if err := f.conn.Do(client.Signal(killed, 15, task.StopGroup)); err != nil {
				t.Error(err)
			}
			if s := f.waitEnded(killed); s.Signal != 15 || len(s.Signals) != 1 {
				t.Errorf("killed: %+v", s)
			}
			if err := f.conn.Do(client.Kill(stubborn)); err != nil {
				t.Error(err)
			}
			if s := f.waitEnded(stubborn); s.Signal != 9 || len(s.Signals) != 1 {
				t.Errorf("stubborn: %+v", s)
			}

			empty()
			if err := os.WriteFile(filepath.Join(f.dir.Sandbox(), "again"), nil, 0o644); err != nil {
				t.Fatal(err)
			}
			s := f.waitEnded(logs)
			got := f.log(logs, "stdout")
			if s.Dropped != 5 || got != "\n[dewar: 5 bytes of this log could not be written: no space left on device]\nkept\n" {
				t.Errorf("logs: %+v, %q", s, got)
			}
			if s := f.waitEnded(f.spawn("after", "exit 3")); s.Exit != 3 {
				t.Errorf("after: %+v", s)
			}
		})
	}
}

// mountImage makes an ext4 file system in a file and mounts it.
func mountImage(mkfs, mount, options, image, dir string) error {
	if out, err := exec.Command(mkfs, "-q", "-O", options, image).CombinedOutput(); err != nil {
		return fmt.Errorf("mkfs.ext4: %w: %s", err, out)
	}
	if out, err := exec.Command(mount, "-o", "loop", image, dir).CombinedOutput(); err != nil {
		return fmt.Errorf("mount: %w: %s", err, out)
	}
	return nil
}
