package mesos

import (
	"testing"
	"time"

	mesos "github.com/mesos/mesos-go/api/v1/lib"

	"github.com/dewarhq/dewar/internal/minimesos"
	"github.com/dewarhq/dewar/internal/minimesos/faults"
)

// If no supervisor has recorded a LAUNCH, the task is reported as TASK_DROPPED within
// 5 s, and none of its processes has run.
func TestLostLaunch(t *testing.T) {
	w := newWorld(t)
	w.cluster.Inject(minimesos.ToExecutors(0), faults.Rule{Message: "LAUNCH", Next: 1, Do: faults.Cut})
	w.launch(w.task("web", process("server", w.noted("web", "server")+"sleep 1000")))
	begun := time.Now()
	w.until("web", mesos.TASK_DROPPED, 20*time.Second)
	if took := time.Since(begun); took > 5*time.Second {
		t.Errorf("it took %s, want 5 s at the most", took)
	}
	w.gone("x-web", 20*time.Second)
	if runs := w.book("web", "server"); len(runs) > 0 {
		t.Errorf("it ran all the same: %v", runs)
	}
}

// The master is killed, and an agent is frozen until the master gives it up. The task
// continues, and its end is reported.
func TestMasterAndAgentAway(t *testing.T) {
	w := newWorld(t, func(c *minimesos.Config) {
		c.Master.PingTimeout, c.Master.MaxPingTimeouts = 200*time.Millisecond, 3
	})
	w.launch(w.task("web", process("server", w.noted("web", "server")+"sleep 1000")))
	w.until("web", mesos.TASK_RUNNING, 30*time.Second)
	thaw := w.cluster.Freeze(0)
	w.until("web", mesos.TASK_UNREACHABLE, 30*time.Second)
	thaw()
	w.await("that it runs again", 30*time.Second, func() bool {
		all := w.updates["web"]
		return all[len(all)-1].GetState() == mesos.TASK_RUNNING
	})
	w.kill("web", time.Second)
	w.until("web", mesos.TASK_KILLED, 30*time.Second)
	if runs := w.book("web", "server"); len(runs) != 1 {
		t.Errorf("the server was started %d times", len(runs))
	}
}
