package cli

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/internal/proc"
	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

const nobody = 65534

// startTaskAsNobody starts the task "t" as the user nobody, with one sleeping process.
func startTaskAsNobody(t *testing.T) (home string, dir task.Dir) {
	t.Helper()
	needs.Root(t)
	home = t.TempDir()
	for _, path := range []string{home, filepath.Dir(home)} {
		if err := os.Chmod(path, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chown(home, nobody, nobody); err != nil {
		t.Fatal(err)
	}
	runAsNobody := func(args ...string) error {
		cmd := exec.Command(programs.Path(t, "dewar"), append([]string{"--root", home + "/tasks"}, args...)...)
		cmd.Dir, cmd.Env = home, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home}
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
		out, err := cmd.CombinedOutput()
		if err != nil {
			err = fmt.Errorf("dewar %s: %w: %s", args, err, out)
		}
		return err
	}
	if err := runAsNobody("simplerun", "--detach", "--task-id", "t", "--", "exec sleep 1000"); err != nil {
		t.Fatal(err)
	}
	dir = task.Dir(home + "/tasks/t")
	t.Cleanup(func() {
		if err := runAsNobody("kill", "--now", "t"); err != nil {
			t.Error(err)
		}
	})
	wait.Until(t, "the process to start", func() bool { return runAsNobody("exec", "t", "--", "true") == nil })
	return home, dir
}

// runAsRoot runs dewar as root on the tasks in home.
func runAsRoot(t *testing.T, home string, args ...string) (output string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, programs.Path(t, "dewar"), append([]string{"--root", home + "/tasks"}, args...)...)
	out, err := cmd.CombinedOutput()
	if ctx.Err() != nil {
		t.Fatalf("dewar %s timed out: %s", args, out)
	}
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// The task's owner rewrites the run's spec to name root and puts a program on its PATH. When
// root runs dewar exec, that program must have only the owner's privileges.
func TestExecDistrustsOwnersSpec(t *testing.T) {
	home, dir := startTaskAsNobody(t)
	id := task.RunID{Process: "simple"}
	spec, _, err := client.ReadSpec(dir, id)
	if err != nil {
		t.Fatal(err)
	}
	script := "#!/bin/sh\nid -u; id -g; id -G; cat secret\n"
	if err := os.WriteFile(home+"/ls", []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	privateDir := t.TempDir()
	if err := os.WriteFile(privateDir+"/secret", []byte("root only\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(privateDir, 0o700); err != nil {
		t.Fatal(err)
	}
	spec.UID, spec.GID, spec.Groups, spec.User = 0, 0, []int{0}, "root"
	spec.Env = []string{"PATH=" + home + ":/usr/bin:/bin"}
	writeSpec := func() {
		t.Helper()
		if err := os.WriteFile(dir.Spec(id), spec.Append(nil), 0o640); err != nil {
			t.Fatal(err)
		}
	}
	writeSpec()
	if output, code := runAsRoot(t, home, "exec", "t", "--", "ls"); !strings.HasPrefix(output, "65534\n65534\n65534\n") || code != 1 {
		t.Errorf("exit status %d: %s", code, output)
	}
	spec.Cwd = privateDir
	writeSpec()
	if output, code := runAsRoot(t, home, "exec", "t", "--", "ls"); strings.Contains(output, "root only") || !strings.Contains(output, "permission denied") || code != cmdio.ExitSystem {
		t.Errorf("in a directory that the user cannot access: exit status %d: %s", code, output)
	}
}

// The task's owner claims that one of root's processes is the run's main process.
func TestExecRejectsForeignPID(t *testing.T) {
	home, dir := startTaskAsNobody(t)
	id := task.RunID{Process: "simple"}
	status, err := client.ReadStatus(dir, id)
	if err != nil {
		t.Fatal(err)
	}
	self, err := proc.ReadStat(os.Getpid())
	if err != nil {
		t.Fatal(err)
	}
	before := status.Append(nil)
	status.Pid, status.Start = self.Pid, self.Start
	if err := os.WriteFile(dir.Status(id), status.Append(nil), 0o640); err != nil {
		t.Fatal(err)
	}
	output, code := runAsRoot(t, home, "exec", "t", "--", "id")
	if !strings.Contains(output, fmt.Sprintf("task belongs to uid 65534, but process %d does not run solely as that user", self.Pid)) || code != cmdio.ExitConflict {
		t.Errorf("exit status %d: %s", code, output)
	}
	if err := os.WriteFile(dir.Status(id), before, 0o640); err != nil {
		t.Fatal(err)
	}
}

// Every command exits with ExitConflict if the user cannot read a task, or can read but not
// control it.
func TestOtherUsersTaskIsConflict(t *testing.T) {
	needs.Root(t)
	s := newShell(t)
	for path := s.dir; path != os.TempDir(); path = filepath.Dir(path) {
		if err := os.Chmod(path, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	s.startSleeper("--isolation=none")
	commands := [][]string{
		{"status", "t"}, {"inspect", "t"}, {"why", "t"}, {"graph", "t"}, {"metrics", "t"}, {"read", "t"}, {"tail", "t"}, {"wait", "t"},
		{"kill", "t"}, {"restart", "t", "simple"}, {"stop", "t", "simple"}, {"signal", "t", "simple"}, {"pause", "t"},
		{"resize", "t", "--ram", "1GB"}, {"snooze", "t", "--for", "1m", "--reason", "x"}, {"upgrade", "t"}, {"exec", "t", "--", "true"},
	}
	const numReadOnly = 8
	assertConflict := func(from int, label string) {
		t.Helper()
		for _, args := range commands[from:] {
			cmd := exec.Command(programs.Path(t, "dewar"), args...)
			cmd.Dir, cmd.Env = "/", append(os.Environ(), s.env...)
			cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: nobody, Gid: nobody}}
			if out, _ := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != cmdio.ExitConflict {
				t.Errorf("%s: dewar %s: exit status %d: %s", label, args, cmd.ProcessState.ExitCode(), out)
			}
		}
	}
	assertConflict(0, "unreadable")
	if out, err := exec.Command("chmod", "-R", "a+rX", s.dir).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	assertConflict(numReadOnly, "read-only")
}
