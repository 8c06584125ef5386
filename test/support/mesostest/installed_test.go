package mesostest

import (
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/dewarhq/dewar/test/support/hostinfo"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/wait"
)

func TestKillContainersThawsPausedTask(t *testing.T) {
	needs.Root(t)
	freezer := filepath.Join(needs.CgroupV1(t, "freezer")[0], "dewar-test-"+rand.Text())
	write := func(name, value string) {
		if err := os.WriteFile(filepath.Join(freezer, name), []byte(value), 0); err != nil {
			t.Error(err)
		}
	}
	agentDir := t.TempDir()
	task := exec.CommandContext(t.Context(), "sleep", "1000")
	task.Env = []string{"MESOS_SANDBOX=" + agentDir + "/sandbox"}
	if err := task.Start(); err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(freezer, 0o755); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		write("freezer.state", "THAWED")
		_ = task.Wait() // it is killed
		if err := os.Remove(freezer); err != nil {
			t.Error(err)
		}
	})
	wait.Until(t, "the task's environment", func() bool {
		return hostinfo.FirstLine("/proc/"+strconv.Itoa(task.Process.Pid)+"/environ") != ""
	})
	write("cgroup.procs", strconv.Itoa(task.Process.Pid))
	write("freezer.state", "FROZEN")
	wait.Until(t, "the task to freeze", func() bool { return hostinfo.FirstLine(freezer+"/freezer.state") == "FROZEN" })

	wait.Until(t, "the task to exit", func() bool { return killContainers(agentDir) == 0 })
}
