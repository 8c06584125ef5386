package supervisor

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/shim/protocol"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A kill's grace period exceeds the shim's timeout, and the request is repeated. The supervisor
// keeps responding, so the shim does not kill it.
func TestShimKeepsResponsiveSupervisor(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	f := newFixture(t, taskOf(shellProcess("web", `trap 'sleep 4; exit 0' TERM; touch up; while :; do sleep 0.05; done`)))
	f.env = append(f.env, "DEWAR_SHUTDOWN_PATIENCE=2500ms")
	f.start()
	f.waitUp()
	f.write(f.dir.Shutdown(), string(protocol.AppendField(protocol.AppendField(nil, "grace", "20"), "by", "somebody")))
	shimPid := f.lockHolder(f.dir.ShimLock())
	for range 2 {
		if err := unix.Kill(shimPid, unix.SIGTERM); err != nil {
			t.Fatal(err)
		}
		f.waitForRecord("the kill is recorded", func(r machine.Record) bool {
			_, ok := r.(machine.KillRequested)
			return ok
		})
	}
	if s := f.waitFinished(); s.State != machine.Killed {
		t.Errorf("the task finished as %s", s.State)
	}
	output, err := os.ReadFile(f.dir.Console())
	if err != nil || strings.Contains(string(output), "to the stop request") {
		t.Errorf("the shim reported: %s %v", output, err)
	}
}

// A process dies while the supervisor is suspended. The same supervisor restarts it, each time.
func TestSuspendedSupervisorIsResumed(t *testing.T) {
	t.Parallel()
	web := shellProcess("web", "exec sleep 1000")
	web.MaxFailures = 3
	web.MinDuration = 0
	f := newFixture(t, taskOf(web), "DEWAR_MAX_SUSPENSION=200ms")
	f.start()
	f.waitStarted("web")
	supervisorPid := f.lockHolder(f.dir.Lock())
	for run := range 2 {
		pid := f.lastRun("web").Pid
		if err := unix.Kill(supervisorPid, unix.SIGSTOP); err != nil {
			t.Fatal(err)
		}
		f.kill(pid)
		f.waitForRecord("the next run", func(r machine.Record) bool {
			started, ok := r.(machine.Started)
			return ok && started.Run > run
		})
	}
	if got := f.lockHolder(f.dir.Lock()); got != supervisorPid {
		t.Errorf("the supervisor is process %d, want %d", got, supervisorPid)
	}
}
