package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

// The replacement of the old task is still starting when a rollback or a revert kills it, and is slow to stop.
func TestRestoredTaskOfOverlapStopsSlowly(t *testing.T) {
	needs.Time(t)
	const slow = "v1 ready=115s stop=8s" // together more than start_timeout
	single := overlapping("start_timeout: 2m")
	triple := "instances: 3, " + overlapping("start_timeout: 2m", "batch_size: 3")
	rollBack := dewar("job rollback " + web)
	exitAll := func(f fixture) {
		for _, task := range f.Tasks(web) {
			task.Exit(1)
		}
	}
	runReleases(t, []release{
		{name: "a rollback with spare capacity does not wait", prepare: waitFor(time.Minute),
			before: restartless(single, "1", slow), after: restartless(single, "9", "v2"),
			events: timeline{time.Minute: exitOld, 70 * time.Second: rollBack, 190 * time.Second: serves("v1")},
			status: 1, output: "ROLLED_BACK", readyAtEnd: "v1"},
		{name: "a revert on a full host keeps its start_timeout", prepare: waitFor(time.Minute),
			before: restartless(single, "3", slow), after: restartless(single, "9", "v2"),
			events: timeline{time.Minute: inSequence(abortUpdate, exitOld), 70 * time.Second: dewar("job revert " + web), 200 * time.Second: serves("v1")},
			status: 1, readyAtEnd: "v1"},
		{name: "so do instances that get each other's capacity", prepare: waitFor(time.Minute),
			before: restartless(triple, "1", slow), after: restartless(triple, "9", "v2"),
			events: timeline{time.Minute: exitAll, 70 * time.Second: rollBack, 200 * time.Second: serves("v1 v1 v1")},
			status: 1, output: "ROLLED_BACK", readyAtEnd: "v1 v1 v1"},
	})
}
