package web

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/dewarhq/dewar/scheduler/fsm"
	"github.com/dewarhq/dewar/scheduler/service"
	"github.com/dewarhq/dewar/taskdir"
	"github.com/dewarhq/dewar/view/taskview"
)

type overviewFunc func(context.Context) (taskview.Overview, error)

func (f overviewFunc) ReadOverview(ctx context.Context, _ string, _ taskdir.Container) (taskview.Overview, error) {
	return f(ctx)
}

// Only those who may read a job's logs see what its processes and checks have printed.
func TestOverviewEnforcesRoles(t *testing.T) {
	f := newFixture(t, service.Loop{}, "read", "deploy:www", "deploy:other")
	f.populate(0, 1, 1)
	overview := taskview.Overview{Checks: []taskview.CheckOverview{{Name: "web/db", Verdict: "unhealthy", Outcome: "fail", Result: "fail: output1"}}}
	for i := range maxRows + 1 {
		overview.Processes = append(overview.Processes, taskview.ProcessOverview{Name: fmt.Sprint("step", i), State: "SUCCESS"})
	}
	overview.Processes = append(overview.Processes, taskview.ProcessOverview{
		Name: "<b>web", State: "FAILED", LastExit: "exit status 3", ExitReason: "output2 postgres://u:hunter2@db", Broken: true,
	})
	f.overviews.source = overviewFunc(func(context.Context) (taskview.Overview, error) { return overview, nil })

	f.do("deploy:www", webJob+"/0", nil).expect(http.StatusOK, "exit status 3", "output2", "step0", "2 more not shown", "output1").
		expectAbsent("hunter2", "<b>web")
	for _, role := range []string{"read", "deploy:other"} {
		f.do(role, webJob+"/0", nil).expect(http.StatusOK, "exit status 3", "web/db", "unhealthy", "fail").
			expectAbsent("output1", "output2")
	}
}

func TestOverviewOfSlowObserver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		var hangs atomic.Bool
		source := overviewFunc(func(ctx context.Context) (taskview.Overview, error) {
			requests.Add(1)
			if hangs.Load() {
				<-ctx.Done()
				return taskview.Overview{}, errors.New("no response")
			}
			return taskview.Overview{Processes: []taskview.ProcessOverview{{Name: "web"}}}, nil
		})
		cache := overviewCache{ctx: t.Context(), source: source, tasks: map[string]*cachedOverview{}}
		expect := func(when string, processes int, delay time.Duration, totalRequests int32) {
			t.Helper()
			start := time.Now()
			got := cache.fetch("f", &fsm.Task{ID: "t", Agent: "a"})()
			synctest.Wait()
			if len(got.Processes) != processes || time.Since(start) != delay || requests.Load() != totalRequests {
				t.Errorf("%s: got %d processes after %v and %d requests, want %d, %v and %d",
					when, len(got.Processes), time.Since(start), requests.Load(), processes, delay, totalRequests)
			}
		}
		expect("at first", 1, 0, 1)
		expect("for a second browser", 1, 0, 1)
		hangs.Store(true)
		time.Sleep(2 * minOverviewAge)
		expect("while the observer is slow", 1, maxOverviewWait, 2)
		time.Sleep(2 * overviewTimeout)
		expect("after a timeout", 0, 0, 3)
		hangs.Store(false)
		time.Sleep(2 * overviewTimeout)
		cache.fetch("f", &fsm.Task{ID: "t", Agent: "a"})
		synctest.Wait()
		expect("after its return", 1, 0, 4)
	})
}
