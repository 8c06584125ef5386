package shim_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/shim/client"
	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/test/support/needs"
)

// TestStartShimUnmarked checks that a shim started from inside a task does not belong to that
// task.
func TestStartShimUnmarked(t *testing.T) {
	dir := newDir(t)
	program := filepath.Join(string(dir), "program")
	script := "#!/bin/sh\nenv > $1/env.new && mv $1/env.new $1/env\n"
	if err := os.WriteFile(program, []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	marks := []string{"DEWAR_TASK_ID", "DEWAR_PROCESS", "DEWAR_RUN", "NOTIFY_SOCKET"}
	for _, name := range append(marks, "DEWAR_RUNS") {
		t.Setenv(name, "1")
	}
	// Of two values, the shim uses the first, but the shell would report the last.
	for _, e := range protocol.TunedEnv(nil) {
		name, value, _ := strings.Cut(e, "=")
		t.Setenv(name, value) // for its cleanup
		os.Unsetenv(name)
	}
	if err := client.StartShim(dir, program, "/bin/true"); err != nil {
		t.Fatal(err)
	}
	env := filepath.Join(string(dir), "env")
	waitFor(t, "the program to write its environment", func() bool { return exists(env) })
	b, err := os.ReadFile(env)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(b), "\n")
	for _, name := range marks {
		if slices.Contains(lines, name+"=1") {
			t.Errorf("the shim inherited %s", name)
		}
	}
	for _, e := range protocol.TunedEnv(nil) {
		if !slices.Contains(lines, e) {
			t.Errorf("the environment lacks %s, so the shim would re-execute itself", e)
		}
	}
	if !slices.Contains(lines, "DEWAR_RUNS=1") {
		t.Errorf("an unrelated variable was dropped: %q", lines)
	}
}

// TestRejectsForeignDirectory checks that the shim rejects another user's directory, where that
// user would control what it starts.
func TestRejectsForeignDirectory(t *testing.T) {
	needs.Root(t)
	dir := t.TempDir()
	if err := os.Chown(dir, 65534, 65534); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(shimBinary(t), dir, "--", "/bin/true")
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != protocol.ExitMisuse || !strings.Contains(string(out), "is owned by uid 65534, but the shim runs as uid 0") {
		t.Errorf("got %v: %s; want ExitMisuse and an ownership error", err, out)
	}
	if left, err := os.ReadDir(dir); err != nil || len(left) != 0 {
		t.Errorf("files left: %v, %v", left, err)
	}
}
