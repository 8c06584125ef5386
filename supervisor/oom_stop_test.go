package supervisor

import (
	"net/http"
	"testing"
	"time"

	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/load"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A shell that kills its child when it is stopped exits with the same status as after an OOM kill.
func TestRequestedStopIsNotBlamedOnOOMKill(t *testing.T) {
	needs.Time(t)
	requireCgroups(t, "memory")
	p := shellProcess("a", `trap 'exit 137' TERM; (`+load.ShellMemoryHog+`); while :; do sleep 0.01; done`)
	p.Resources = &task.Resources{RAM: 32 << 20}
	p.StopTimeout = task.Duration(time.Minute)
	f := newFixture(t, taskOf(p))
	f.start()
	r := f.waitForOOMKills("a", 1)
	f.waitFor("the OOM kill is old", func() bool { return now().Boot-f.lastRun("a").OOMKilled.At.Boot > int64(maxOOMExitDelay) })
	f.request(control.PathStop, `{"process":"a"}`, http.StatusOK)
	if e := f.waitForExit(r.RunID); e.OOM != nil || e.Exit == nil || *e.Exit != 137 {
		t.Errorf("the run exited as %+v, %+v; want status 137 without an OOM kill", e, e.OOM)
	}
	f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
	f.waitFinished()
}
