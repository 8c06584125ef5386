package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/test/support/programs"
	"github.com/dewarhq/dewar/test/support/wait"
)

// shell is a private task root and the environment that selects it.
type shell struct {
	t   *testing.T
	dir string
	env []string
}

func newShell(t *testing.T) *shell {
	t.Helper()
	dir := t.TempDir()
	return &shell{t, dir, []string{"DEWAR_ROOT=" + filepath.Join(dir, "tasks"), "TERM=xterm-256color", "CI=", "NO_COLOR="}}
}

// writeTaskFile writes a task file and returns its path.
func (s *shell) writeTaskFile(text string) string {
	s.t.Helper()
	path := filepath.Join(s.dir, "task.yaml")
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// start starts a command on a terminal.
func (s *shell) start(args ...string) *terminal {
	s.t.Helper()
	return startOnTerminal(s.t, s.env, append([]string{programs.Path(s.t, "dewar")}, args...)...)
}

// runPiped runs dewar without a terminal and returns its combined output and exit status.
func (s *shell) runPiped(args ...string) (string, int) {
	s.t.Helper()
	cmd := exec.Command(programs.Path(s.t, "dewar"), args...)
	cmd.Env = append(os.Environ(), s.env...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		s.t.Fatal(err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// startSleeper starts the task "t", whose only process sleeps, and waits until it is running.
func (s *shell) startSleeper(flags ...string) {
	s.t.Helper()
	args := append([]string{"simplerun", "--detach", "--task-id", "t"}, flags...)
	if code := s.start(append(args, "--", "exec sleep 1000")...).wait(); code != 0 {
		s.t.Fatalf("dewar %v: exit status %d", args, code)
	}
	s.t.Cleanup(func() { s.start("kill", "--now", "t").wait() })
	wait.Until(s.t, "the process to start", func() bool { return s.start("exec", "t", "--", "true").wait() == 0 })
}
