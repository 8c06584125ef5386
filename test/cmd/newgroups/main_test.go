package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

var _ = needs.Package{AnyUser: true, NoRace: true}

// isMainEnv makes the test binary act as newgroups.
const isMainEnv = "NEWGROUPS_IS_MAIN"

func TestMain(m *testing.M) {
	if os.Getenv(isMainEnv) == "1" {
		main()
	}
	os.Exit(m.Run())
}

// The test and a shell share their cgroups with what they start, as a login and go test do.
func TestTasksGetLimitsOnV2(t *testing.T) {
	needs.Root(t)
	needs.CgroupV2(t, "memory")
	dir := t.TempDir()
	const printLimit = `
name: limited
processes:
  - name: p
    resources: {ram: 64MB}
    cmdline: cat /sys/fs/cgroup/$(cut -d/ -f2- /proc/self/cgroup)/memory.max
`
	if err := os.WriteFile(filepath.Join(dir, "task.yaml"), []byte(printLimit), 0o644); err != nil {
		t.Fatal(err)
	}
	const script = `echo "$DEWAR_OWN_GROUPS" >own && "$0" run --logs --root tasks task.yaml; exit`
	cmd := exec.Command("/proc/self/exe", "--", "sh", "-c", script, programs.Path(t, "dewar"))
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), isMainEnv+"=1")
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "67108864") {
		t.Fatalf("the task did not get its limit of 64 MB: %v\n%s", err, out)
	}
	own, err := os.ReadFile(filepath.Join(dir, "own"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(strings.TrimSpace(string(own))); err == nil {
		t.Errorf("newgroups has not removed its cgroup %s", own)
	}
}
