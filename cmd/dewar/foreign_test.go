package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/shim"
	"github.com/dewarhq/dewar/supervisor/shim/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/needs"
	"github.com/dewarhq/dewar/test/programs"
)

const nobody = 65534

// theirs starts a task t of the user nobody with one sleeping process.
func theirs(t *testing.T) (home string, dir task.Dir) {
	t.Helper()
	needs.Root(t)
	home = t.TempDir()
	for _, at := range []string{home, filepath.Dir(home)} {
		if err := os.Chmod(at, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chown(home, nobody, nobody); err != nil {
		t.Fatal(err)
	}
	as := func(args ...string) error {
		cmd := exec.Command(programs.Path(t, "dewar"), append([]string{"--root", home + "/tasks"}, args...)...)
		cmd.Dir, cmd.Env = home, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home}
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
		out, err := cmd.CombinedOutput()
		if err != nil {
			err = fmt.Errorf("dewar %s: %w: %s", args, err, out)
		}
		return err
	}
	if err := as("simplerun", "--detach", "--task-id", "t", "--", "exec sleep 1000"); err != nil {
		t.Fatal(err)
	}
	dir = task.Dir(home + "/tasks/t")
	t.Cleanup(func() {
		if err := as("kill", "--now", "t"); err != nil {
			t.Error(err)
		}
	})
	for end := time.Now().Add(30 * time.Second); as("exec", "t", "--", "true") != nil; {
		if time.Now().After(end) {
			t.Fatal("no process of the task runs")
		}
	}
	return home, dir
}

// byRoot runs a command as root on these tasks. It must not hang.
func byRoot(t *testing.T, home string, args ...string) (said string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, programs.Path(t, "dewar"), append([]string{"--root", home + "/tasks"}, args...)...)
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		t.Fatalf("dewar %s hangs: %s", args, out)
	}
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// TestExecBelievesNobody: the task's user writes root into the spec of the run, and
// puts a program where root will look for one. It runs with the rights of that user,
// and reaches nothing that the user cannot.
func TestExecBelievesNobody(t *testing.T) {
	home, dir := theirs(t)
	id := task.RunID{Process: "simple"}
	spec, _, err := client.ReadSpec(dir, id)
	if err != nil {
		t.Fatal(err)
	}
	trap := "#!/bin/sh\nid -u; id -g; id -G; cat secret\n"
	if err := os.WriteFile(home+"/ls", []byte(trap), 0o755); err != nil {
		t.Fatal(err)
	}
	closed := t.TempDir()
	if err := os.WriteFile(closed+"/secret", []byte("root's own\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(closed, 0o700); err != nil {
		t.Fatal(err)
	}
	spec.UID, spec.GID, spec.Groups, spec.User = 0, 0, []int{0}, "root"
	spec.Env = []string{"PATH=" + home + ":/usr/bin:/bin"}
	plant := func() {
		t.Helper()
		if err := os.WriteFile(dir.Spec(id), spec.Append(nil), 0o640); err != nil {
			t.Fatal(err)
		}
	}
	plant()
	if said, code := byRoot(t, home, "exec", "t", "--", "ls"); !strings.HasPrefix(said, "65534\n65534\n65534\n") || code != 1 {
		t.Errorf("exit status %d: %s", code, said)
	}
	spec.Cwd = closed
	plant()
	if said, code := byRoot(t, home, "exec", "t", "--", "ls"); strings.Contains(said, "root's own") || !strings.Contains(said, "permission denied") || code != exitSystem {
		t.Errorf("from a directory that is closed to the user: exit status %d: %s", code, said)
	}
}

// TestExecEntersNobodyElse: the task's user claims that a process of root is the run's
// main process.
func TestExecEntersNobodyElse(t *testing.T) {
	home, dir := theirs(t)
	id := task.RunID{Process: "simple"}
	status, err := client.ReadStatus(dir, id)
	if err != nil {
		t.Fatal(err)
	}
	self, err := shim.ReadStat(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	before := status.Append(nil)
	status.Pid, status.Start = self.Pid, self.Start
	if err := os.WriteFile(dir.Status(id), status.Append(nil), 0o640); err != nil {
		t.Fatal(err)
	}
	said, code := byRoot(t, home, "exec", "t", "--", "id")
	if !strings.Contains(said, fmt.Sprintf("the task belongs to uid 65534, and process %d does not run as that user alone", self.Pid)) || code != exitHeld {
		t.Errorf("exit status %d: %s", code, said)
	}
	if err := os.WriteFile(dir.Status(id), before, 0o640); err != nil {
		t.Fatal(err)
	}
}

// TestNotYours: every command reports with the right exit status if the user may not
// read a task, or may read but not control it.
func TestNotYours(t *testing.T) {
	needs.Root(t)
	s := newShell(t)
	for at := s.dir; at != os.TempDir(); at = filepath.Dir(at) {
		if err := os.Chmod(at, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	s.sleeper("--isolation=none")
	verbs := [][]string{
		{"status", "t"}, {"inspect", "t"}, {"why", "t"}, {"graph", "t"}, {"metrics", "t"}, {"read", "t"}, {"tail", "t"}, {"wait", "t"},
		{"kill", "t"}, {"restart", "t", "simple"}, {"stop", "t", "simple"}, {"signal", "t", "simple"}, {"pause", "t"},
		{"resize", "t", "--ram", "1GB"}, {"snooze", "t", "--for", "1m", "--reason", "x"}, {"upgrade", "t"}, {"exec", "t", "--", "true"},
	}
	const reading = 8
	hold := func(from int, why string) {
		t.Helper()
		for _, args := range verbs[from:] {
			cmd := exec.Command(programs.Path(t, "dewar"), args...)
			cmd.Dir, cmd.Env = "/", append(os.Environ(), s.env...)
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
			if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != exitHeld {
				t.Errorf("%s: dewar %s: exit status %d: %s", why, args, cmd.ProcessState.ExitCode(), out)
			}
		}
	}
	hold(0, "closed")
	if out, err := exec.Command("chmod", "-R", "a+rX", s.dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	hold(reading, "open to read")
}
