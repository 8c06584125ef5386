package taskctl

import (
	"bufio"
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/host/launch"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// The fake shim exits immediately, so waiting for a task takes RequestTimeout. All shims start
// within that time only if the tasks are handled in parallel.
func TestControllerHandlesTasksInParallel(t *testing.T) {
	for name, operation := range map[string]func(context.Context, *Controller, []task.Dir) error{
		"resume": func(ctx context.Context, c *Controller, dirs []task.Dir) error {
			return c.Resume(ctx, dirs, RequestTimeout, false)
		},
		"kill": func(ctx context.Context, c *Controller, dirs []task.Dir) error {
			return c.Kill(ctx, dirs, KillOptions{})
		},
	} {
		t.Run(name, func(t *testing.T) {
			libexec := t.TempDir()
			starts := installFakeShim(t, libexec)
			dirs := createUnstartedTasks(t, "a", "b", "c")
			env := map[string]string{"DEWAR_LIBEXEC": libexec, "PATH": "/usr/bin:/bin"}
			c := &Controller{IO: &cmdio.IOStreams{Out: io.Discard, ErrOut: io.Discard}, Getenv: func(name string) string { return env[name] }}
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan error)
			go func() { done <- operation(ctx, c, dirs) }()
			if err := starts.SetReadDeadline(time.Now().Add(RequestTimeout - time.Second)); err != nil {
				t.Error(err)
			}
			started := map[string]bool{}
			for lines := bufio.NewScanner(starts); len(started) < len(dirs); {
				if !lines.Scan() {
					t.Errorf("started %v, want all of %v: %v", started, dirs, lines.Err())
					break
				}
				started[lines.Text()] = true
			}
			cancel()
			if err := <-done; err == nil {
				t.Error("got no error for a shim that exits immediately")
			}
		})
	}
}

// installFakeShim installs a shim in dir that writes its task directory to the returned pipe
// and exits.
func installFakeShim(t *testing.T, dir string) *os.File {
	t.Helper()
	pipe := filepath.Join(dir, "pipe")
	if err := unix.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(pipe, os.O_RDWR|unix.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	for _, name := range []string{"dewar-shim", "dewar-executor"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\necho \"$1\" >"+pipe+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return f
}

func createUnstartedTasks(t *testing.T, ids ...string) []task.Dir {
	t.Helper()
	root := t.TempDir()
	var dirs []task.Dir
	for _, id := range ids {
		dir, err := launch.CreateDir(root, task.Launch{Version: 1, ID: id, Task: launch.SingleProcessTask("p", []string{"true"})}, func(task.Dir) error { return nil })
		if err != nil {
			t.Fatal(err)
		}
		dirs = append(dirs, dir)
	}
	return dirs
}

// A supervisor that starts later than the timeout, as on a busy host, is not a failure.
func TestResumeWaitsForSlowSupervisor(t *testing.T) {
	env := map[string]string{"DEWAR_LIBEXEC": programs.Dir(t)}
	c := &Controller{IO: &cmdio.IOStreams{Out: io.Discard, ErrOut: io.Discard}, Getenv: func(name string) string { return env[name] }}
	dirs := createUnstartedTasks(t, "a")
	if err := c.Resume(t.Context(), dirs, time.Nanosecond, false); err != nil {
		t.Error(err)
	}
	wait.Until(t, "the task and its daemons to finish", func() bool {
		v, err := Read(dirs[0])
		return err == nil && v.Finished() && v.Shim == 0 && v.Supervisor == 0
	})
}
