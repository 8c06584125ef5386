package container

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// An agent can destroy the container during Clear, and SweepShm ignores a directory without a marker.
func TestClearRemovesMarkerLast(t *testing.T) {
	taskDir := t.TempDir()
	dir := ShmDir(taskDir)
	if err := os.MkdirAll(filepath.Join(dir, "shm"), 0o700); err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	lock, err := HoldShm(taskDir)
	if err != nil {
		t.Fatal(err)
	}
	lock.Close()
	fd, err := unix.InotifyInit1(unix.IN_CLOEXEC | unix.IN_NONBLOCK)
	if err != nil {
		t.Fatal(err)
	}
	defer unix.Close(fd)
	if _, err := unix.InotifyAddWatch(fd, dir, unix.IN_DELETE); err != nil {
		t.Fatal(err)
	}

	if err := Clear(taskDir); err != nil {
		t.Fatal(err)
	}
	events := make([]byte, 1024)
	if _, err := unix.Read(fd, events); err != nil {
		t.Fatal(err)
	}
	if _, later, _ := bytes.Cut(events, []byte("shm")); !bytes.Contains(later, []byte(shmMarkerName)) {
		t.Error("the marker was not removed after the shared memory")
	}
}

func TestClearDoesNotFollowSymlink(t *testing.T) {
	taskDir := t.TempDir()
	foreign := filepath.Join(t.TempDir(), "shm")
	if err := errors.Join(os.Mkdir(foreign, 0o700), os.Symlink(filepath.Dir(foreign), ShmDir(taskDir))); err != nil {
		t.Fatal(err)
	}
	defer os.Remove(ShmDir(taskDir))
	if err := Clear(taskDir); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(foreign); err != nil {
		t.Error(err)
	}
}
