package scheduler

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

// The process notes its stop signal, and exits when the file "release" exists.
const slowToStopJob = `
jobs:
  - role: www
    environment: prod
    name: slow
    service: true
    task:
      resources: {cpu: 0.1, ram: 64MB, disk: 64MB}
      finalization_wait: 1h
      processes:
        - name: p
          stop_timeout: 30m
          cmdline: |
            cd %s
            trap 'touch stopping; until [ -e release ]; do sleep 0.1; done; touch stopped; exit' TERM
            touch started
            while :; do sleep 0.1; done
`

func TestLocalQuits(t *testing.T) {
	needs.Time(t)
	for _, graceful := range []bool{true, false} {
		t.Run(fmt.Sprint("graceful=", graceful), func(t *testing.T) {
			dir := t.TempDir()
			exists := func(name string) bool { _, err := os.Stat(filepath.Join(dir, name)); return err == nil }
			must := func(err error) {
				if err != nil {
					t.Fatal(err)
				}
			}
			file := filepath.Join(dir, "slow.yaml")
			must(os.WriteFile(file, fmt.Appendf(nil, slowToStopJob, dir), 0o644))
			groups := localCgroups(t)
			f := startLocal(t, "--agents", "1", file)
			f.waitFor("the process to start", func() bool { return exists("started") })
			f.sendCommand("is frozen", "freeze-agent", "1")
			start := time.Now()
			must(f.cluster.Process.Signal(syscall.SIGTERM))
			// Without a pause, the signals would merge. After a stall, the second would not be an echo.
			time.Sleep(20 * time.Millisecond)
			if time.Since(start) < 100*time.Millisecond {
				must(f.cluster.Process.Signal(syscall.SIGTERM))
			}
			f.waitFor("the stop signal", func() bool { return exists("stopping") })
			if graceful {
				must(os.WriteFile(filepath.Join(dir, "release"), nil, 0o644))
			} else {
				must(f.cluster.Process.Signal(syscall.SIGINT))
			}
			f.checkExited(0, groups)
			if exists("stopped") != graceful || !strings.Contains(f.said.String(), "stopping 1 task") {
				t.Errorf("the process exited by itself: %v", exists("stopped"))
			}
		})
	}
}
