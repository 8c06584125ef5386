package mesos

import (
	"fmt"
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/test/support/hostinfo"
)

// Each task has its own shim and executor, so their private memory adds up on an agent.
func TestExecutorPrivateMemory(t *testing.T) {
	const maxKB = 6400
	f := newFixture(t)
	f.launch(f.task("idle", process("sleeper", "exec sleep 1000")))
	f.waitForState("idle", mesos.TASK_RUNNING, time.Minute)
	pids := append(f.shims(), f.supervisors()...)
	if len(pids) != 2 {
		t.Fatalf("got processes %v, want a shim and an executor", pids)
	}
	totalKB := 0
	for _, pid := range pids {
		field := hostinfo.Field(fmt.Sprintf("/proc/%d/smaps_rollup", pid), "Pss_Anon")
		var kb int
		if _, err := fmt.Sscanf(field, "%d kB", &kb); err != nil {
			t.Fatalf("read the memory of process %d: %v", pid, err)
		}
		totalKB += kb
	}
	if totalKB > maxKB {
		t.Errorf("shim and executor have %d kB of private memory, want at most %d kB", totalKB, maxKB)
	}
	f.kill("idle", 5*time.Second)
	f.waitForState("idle", mesos.TASK_KILLED, time.Minute)
}
