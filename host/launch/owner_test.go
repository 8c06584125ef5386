package launch

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/dewarhq/dewar/task"
)

// foreignTaskDir returns a task directory that belongs to another user.
func foreignTaskDir(t *testing.T) task.Dir {
	t.Helper()
	if os.Geteuid() != 0 {
		return "/etc" // owned by root; not a task, but ownership is checked first
	}
	dir, err := CreateDir(t.TempDir(), newLaunch("theirs"), addNothing)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Chown(string(dir), 65534, 65534); err != nil {
		t.Fatal(err)
	}
	return dir
}

// fakePrograms returns programs whose shim creates the marker file when started.
func fakePrograms(t *testing.T) (p Programs, marker string) {
	t.Helper()
	dir := t.TempDir()
	p, marker = Programs{Shim: filepath.Join(dir, "shim"), Supervisor: "/bin/true"}, filepath.Join(dir, "ran")
	if err := os.WriteFile(p.Shim, []byte("#!/bin/sh\n: >"+marker+"\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return p, marker
}

func TestOtherUsersTaskIsRejected(t *testing.T) {
	dir := foreignTaskDir(t)
	p, marker := fakePrograms(t)
	started, _, wakeErr := Wake(t.Context(), dir, p)
	_, killErr := Kill(context.Background(), dir, stopRequest(0, 0), 20*time.Millisecond, func() error { return nil })
	for verb, err := range map[string]error{"Start": Start(dir, p), "Wake": wakeErr, "Shutdown": Shutdown(dir, stopRequest(0, 0)), "Kill": killErr} {
		var foreignErr *OwnerError
		if !errors.As(err, &foreignErr) || foreignErr.Owner == os.Geteuid() || foreignErr.ID != filepath.Base(string(dir)) {
			t.Errorf("%s: got %v, want an error that names the task and its owner", verb, err)
		}
	}
	if started {
		t.Error("Wake reported that it started a shim")
	}
	for _, path := range []string{marker, dir.Console(), dir.Shutdown()} {
		if _, err := os.Lstat(path); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: got %v, want ErrNotExist", path, err)
		}
	}
	want := "task x belongs to user root; run the command as that user"
	if got := (&OwnerError{ID: "x"}).Error(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestNonTaskDirectoryIsRejected(t *testing.T) {
	dir := task.Dir(t.TempDir())
	p, marker := fakePrograms(t)
	started, _, wakeErr := Wake(t.Context(), dir, p)
	for verb, err := range map[string]error{"Start": Start(dir, p), "Wake": wakeErr, "Shutdown": Shutdown(dir, stopRequest(0, 0))} {
		if notTask, ok := errors.AsType[*NotTaskError](err); !ok || notTask.Dir != dir {
			t.Errorf("%s: got %v, want a NotTaskError for %s", verb, err, dir)
		}
	}
	if started {
		t.Error("Wake reported that it started a shim")
	}
	checkDirEntries(t, string(dir))
	if _, err := os.Lstat(marker); err == nil {
		t.Error("a shim was started")
	}
}

func TestCheckOwnerRejectsSymlink(t *testing.T) {
	dir, err := CreateDir(t.TempDir(), newLaunch("ours"), addNothing)
	if err != nil {
		t.Fatal(err)
	}
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(string(dir), link); err != nil {
		t.Fatal(err)
	}
	if err := CheckOwner(task.Dir(link)); err == nil || CheckOwner(dir) != nil {
		t.Errorf("CheckOwner = %v through a symlink and %v directly; want an error only for the symlink", err, CheckOwner(dir))
	}
}
