package scheduler

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestJobStopReportsForcedStop(t *testing.T) {
	const key = "anybody/test/deaf"
	file := filepath.Join(t.TempDir(), "deaf.yaml")
	err := os.WriteFile(file, []byte(`jobs:
  - role: anybody
    environment: test
    name: deaf
    service: true
    task:
      resources: {cpu: 0.1, ram: 64MB}
      processes:
        - {name: app, cmdline: "trap '' TERM; touch up; exec sleep 300", stop_timeout: 200ms}
        - {name: polite, cmdline: exec sleep 300}
`), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	groups := localCgroups(t)
	f := startLocal(t, "--agents", "1", file)
	f.waitFor("the trap", func() bool {
		_, status := f.runCLI("task", "run", key+"/0", "test -e up")
		return status == 0
	})
	output, status := f.runCLI("job", "stop", "--wait", key)
	if status != 0 || !strings.Contains(output, "warning: instance "+key+"/0: app did not exit within") || strings.Contains(output, "polite") {
		t.Errorf("exit status %d:\n%s", status, output)
	}
	if err := f.cluster.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	f.checkExited(0, groups)
}
