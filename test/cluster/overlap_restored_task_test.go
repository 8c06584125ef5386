package cluster_test

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

// withLongGrace gives the process of a job from restartless an hour to stop.
func withLongGrace(job string) string {
	job = strings.Replace(job, "task: {", "task: {finalization_wait: 2h, ", 1)
	return strings.Replace(job, "{name: web, ", "{name: web, stop_timeout: 1h, ", 1)
}

// The replacement of the old task is still starting when a rollback or a revert kills it, and is slow to stop.
func TestRestoredTaskOfOverlapStopsSlowly(t *testing.T) {
	needs.Time(t)
	const slow = "v1 ready=115s stop=8s" // together more than start_timeout
	single := overlapping("start_timeout: 2m")
	triple := "instances: 3, " + overlapping("start_timeout: 2m", "batch_size: 3")
	short := overlapping("start_timeout: 1m")
	revert := dewar("job revert " + web)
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
			events: timeline{time.Minute: inSequence(abortUpdate, exitOld), 70 * time.Second: revert, 200 * time.Second: serves("v1")},
			status: 1, readyAtEnd: "v1"},
		{name: "so do instances that get each other's capacity", prepare: waitFor(time.Minute),
			before: restartless(triple, "1", slow), after: restartless(triple, "9", "v2"),
			events: timeline{time.Minute: exitAll, 70 * time.Second: rollBack, 200 * time.Second: serves("v1 v1 v1")},
			status: 1, output: "ROLLED_BACK", readyAtEnd: "v1 v1 v1"},
		{name: "the stop takes longer than start_timeout", prepare: waitFor(time.Minute),
			before: withLongGrace(restartless(short, "3", "v1 ready=30s stop=70s")), after: restartless(short, "9", "v2"),
			events: timeline{45 * time.Second: exitOld, 170 * time.Second: serves("v1")}, status: 1, output: "ROLLED_BACK", readyAtEnd: "v1"},
		{name: "a revert while the new task serves", hosts: 2, prepare: waitFor(time.Minute),
			before: restartless(single, "3", slow), after: restartless(single, "3", "v2 ready=20s"),
			events: timeline{10 * time.Second: exitOld, 30 * time.Second: inSequence(abortUpdate, revert), 210 * time.Second: serves("v1")},
			status: 1, readyAtEnd: "v1"},
	})
}

// The kill never reaches the restored task, which keeps the only capacity for the rollback.
func TestRollbackEndsIfRestoredTaskDoesNotStop(t *testing.T) {
	needs.Time(t)
	disconnect := func(f fixture) { f.taskWith("v1").Host.DisconnectExecutors() }
	events := timeline{20 * time.Second: exitOld, 30 * time.Second: inSequence(disconnect, dewar("job rollback "+web))}
	short := overlapping("start_timeout: 1m")
	long := overlapping("start_timeout: 10m")
	runReleases(t, []release{
		{name: "short start_timeout", before: restartless(short, "3", "v1 ready=never"), after: restartless(short, "9", "v2"),
			events: events, status: 1, output: "FAILED", took: 6 * time.Minute},
		{name: "long start_timeout", before: restartless(long, "3", "v1 ready=never"), after: restartless(long, "9", "v2"),
			events: events, status: 1, output: "FAILED", took: 11 * time.Minute},
	})
}

// The revert finds two tasks that are starting.
func TestRevertKeepsStartingTaskOfOverlap(t *testing.T) {
	needs.Time(t)
	revert := inSequence(abortUpdate, dewar("job revert "+web))
	old := restartless(overlapping(), "1", "v1 ready=100s")
	deployUnready := func(f fixture) {
		f.Dewar("job", "update", f.JobFile("web", restartless(overlapping(), "1", "v3 ready=never")))
	}
	runReleases(t, []release{
		{name: "it serves until the revert does", prepare: waitFor(time.Minute),
			before: old, after: restartless(overlapping(), "1", "v2 ready=100s"),
			events: timeline{80 * time.Second: exitOld, 90 * time.Second: revert, 110 * time.Second: serves("v2"), 250 * time.Second: serves("v1")},
			status: 1, readyAtEnd: "v1"},
		{name: "it never serves, on a full host", prepare: waitFor(time.Minute),
			before: old, after: restartless(overlapping(), "2.5", "v2 ready=never"),
			events: timeline{80 * time.Second: exitOld, 90 * time.Second: revert, 200 * time.Second: serves("v1")},
			status: 1, readyAtEnd: "v1"},
		{name: "it never serves, and the revert is rolled back", prepare: waitFor(time.Minute),
			before: old, after: overlapUnready,
			events: timeline{
				80 * time.Second:  exitOld,
				90 * time.Second:  revert,
				100 * time.Second: dewar("job rollback " + web),
				110 * time.Second: inSequence(abortUpdate, deployUnready),
				240 * time.Second: serves("v1"),
				15 * time.Minute:  nil,
			},
			status: 1, readyAtEnd: "v1"},
	})
}

// The unready task of the first update must not take the place of the old revision.
func TestOldRevisionReturnsAfterAbortedRevert(t *testing.T) {
	needs.Time(t)
	deployUnready := func(f fixture) {
		f.Dewar("job", "update", f.JobFile("web", restartless(overlapping(), "3", "v3 ready=never")))
	}
	runReleases(t, []release{
		{name: "and an aborted third version", hosts: 2,
			before: restartless(overlapping(), "3", "v1 ready=20s stop=8s"), after: restartless(overlapping(), "3", "v2 ready=never"),
			events: timeline{
				15 * time.Second: inSequence(abortUpdate, exitOld),
				25 * time.Second: dewar("job revert " + web),
				30 * time.Second: inSequence(abortUpdate, deployUnready),
				90 * time.Second: abortUpdate,
			},
			status: 1, readyAtEnd: "v1"},
	})
}
