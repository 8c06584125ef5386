package cli

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/dewarhq/dewar/sandbox"
	"github.com/dewarhq/dewar/sandbox/cgroup"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// Cgroups that the shim and supervisor could not remove are removed by the next
// command that waits for the task, or by gc.
func TestLeftoverCgroupsAreRemoved(t *testing.T) {
	root, bin := t.TempDir(), programs.Dir(t)
	dewar := func(args ...string) {
		t.Helper()
		if out, err := exec.Command(filepath.Join(bin, "dewar"), append([]string{"--root", root}, args...)...).CombinedOutput(); err != nil {
			t.Fatalf("dewar %v: %v\n%s", args, err, out)
		}
	}
	dewar("simplerun", "--task-id", "one", "--", "true")
	g, found, err := sandbox.ReadCgroups(task.Dir(filepath.Join(root, "one")))
	if err != nil || !found {
		t.Fatalf("got %v, %v; want true, nil", found, err)
	}
	if !g.Used() {
		t.Skip(needs.Prefix + "control groups: " + g.Reason)
	}
	tree := cgroup.Open(g.Location)
	for _, args := range [][]string{{"wait", "one"}, {"gc"}} {
		if err := tree.Create(); err != nil {
			t.Fatal(err)
		}
		dewar(args...)
		for _, dir := range append([]string{g.Location.Unified}, g.Location.V1["memory"]) {
			if _, err := os.Lstat(dir); dir != "" && !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("after dewar %v, %s still exists: %v", args, dir, err)
			}
		}
	}
}
