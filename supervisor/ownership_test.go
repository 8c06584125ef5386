package supervisor

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
)

// checkRunRejected checks that a supervisor invoked on dir starts nothing.
func checkRunRejected(t *testing.T, dir task.Dir, wantText string) {
	t.Helper()
	err := Run(t.Context(), Config{Dir: dir, ShimBinary: "/nowhere/dewar-shim", SupervisorBinary: "/nowhere/dewar-executor"})
	if !errors.Is(err, ErrUsage) || !strings.Contains(err.Error(), wantText) {
		t.Errorf("got %v, want ErrUsage: %s", err, wantText)
	}
}

// The owner of a task's directory, or of one of its files, could have any program run
// as the supervisor's user.
func TestRejectsFilesOfAnotherUser(t *testing.T) {
	needs.Root(t)
	for name, path := range map[string]func(task.Dir) string{
		"directory": func(d task.Dir) string { return string(d) },
		"task.json": task.Dir.TaskJSON,
		"journal":   task.Dir.Journal,
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, taskOf(shellProcess("web", `touch "$HOME/ran"`)))
			f.write(f.dir.Journal(), "")
			if err := os.Lchown(path(f.dir), 65534, 65534); err != nil {
				t.Fatal(err)
			}
			checkRunRejected(t, f.dir, path(f.dir)+" is owned by uid 65534")
			if _, err := os.Lstat(f.dir.Lock()); name == "directory" && err == nil {
				t.Error("a lock was created in another user's directory")
			}
		})
	}
}

// An unprivileged supervisor also rejects other users' directories.
func TestRejectsFilesOfRoot(t *testing.T) {
	needs.User(t)
	checkRunRejected(t, "/", "/ is owned by uid 0")
}
