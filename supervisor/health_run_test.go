package supervisor

import (
	"fmt"
	"net/http"
	"strconv"
	"testing"
	"time"

	"github.com/dewarhq/dewar/healthcheck/judge"
	"github.com/dewarhq/dewar/supervisor/control"
	"github.com/dewarhq/dewar/supervisor/machine"
	"github.com/dewarhq/dewar/task"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// A result for one run is never recorded for the next. The check prints the run that it sees,
// and kills every other run itself while it has so many children that some are still dying when
// the next run starts.
func TestResultsOfOldRunAreIgnored(t *testing.T) {
	needs.Time(t)
	t.Parallel()
	const lower = 12
	times := soak.Promised(t, lower, 10_000) // or as many as there is time for in a minute
	check := task.DefaultCheck()
	check.Name, check.Action = "live", task.NoAction
	check.Shell = `echo $DEWAR_RUN; if ((DEWAR_RUN % 2)); then for i in {1..20}; do sleep 9 & done; kill $DEWAR_PID; wait; fi`
	check.Interval, check.Timeout = 100e6, task.Duration(testTimeout)
	web := sleeperWithChecks(check)
	web.Argv = []string{"sleep", "0.1"}
	web.Daemon, web.MaxFailures, web.MinDuration = true, 0, 0
	f := newFixture(t, taskOf(web))
	f.start()
	runs, output := 0, map[int]bool{}
	report := func() {
		for _, e := range f.entries() { // since the journal was last compacted
			switch r := e.Record.(type) {
			case machine.Started:
				runs = r.Run
			case machine.Probed:
				for _, a := range r.Results {
					if a.Excerpt != "" && a.Excerpt != strconv.Itoa(r.Run) {
						t.Errorf("run %d has a result from %s: %+v", r.Run, a.Excerpt, a)
					}
					if a.Outcome == judge.OK {
						output[r.Run] = true
					}
				}
			}
		}
	}
	for start := time.Now(); (runs < times || len(output) == 0) && !t.Failed() && time.Since(start) < time.Minute; report() {
		time.Sleep(100 * time.Millisecond) // reading the journal takes long
	}
	f.request(control.PathKill, `{"grace":0}`, http.StatusOK)
	f.waitFinished()
	if !t.Failed() && (runs < lower || len(output) == 0) {
		t.Errorf("got %d runs, and results for %d", runs, len(output))
	}
	soak.Record(t, "restarts of a process whose check is slow", runs, fmt.Sprintf("no answer was told of another run; %d were answered in time", len(output)))
}
