package agent_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/mesos/mesos-go/api/v1/lib/executor"
	"golang.org/x/sys/unix"

	"github.com/dewarhq/dewar/local/minimesos/agent"
	"github.com/dewarhq/dewar/test/support/soak"
)

// Many agents can run in one process, with 20 executors each. Idle agents use almost no CPU
// time.
func TestManyAgents(t *testing.T) {
	agents := soak.Promised(t, 3, 100)
	soak.Record(t, "agents with 20 executors each, started, left alone and ended", agents, "no process left")
	for range agents {
		w := start(t, agent.Config{})
		for i := range 20 {
			name := fmt.Sprint("t", i)
			w.launch(name, "exec sleep 1000")
			s := w.subscribe(name, executor.Call_Subscribe{})
			s.next(executor.Event_SUBSCRIBED)
			s.next(executor.Event_LAUNCH)
		}
	}
	const pause = 500 * time.Millisecond
	before := cpuTime(t)
	time.Sleep(pause)
	if cost := cpuTime(t) - before; cost > pause/5 { // measured: 2 ms in 10 s for 500 executors
		t.Errorf("idle agents used %v of CPU time in %v", cost, pause)
	}
}

func cpuTime(t *testing.T) time.Duration {
	var u unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
