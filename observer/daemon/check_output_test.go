package daemon

import (
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestUIShowsOutputOfUnhealthyProcess(t *testing.T) {
	needs.Time(t)
	h := newHost(t)
	h.run("one", `
processes:
  - name: web
    cmdline: echo queue $((6*7)) is stuck; exec sleep 1000
    check: {role: readiness, shell: "false", interval: 200ms, timeout: 1m, initial_interval: 0s}`)
	h.waitForPage("/tasks/one", "is unhealthy", "queue 42 is stuck")
	h.waitForPage("/tasks/one/processes/web", "is unhealthy", "queue 42 is stuck")
}
