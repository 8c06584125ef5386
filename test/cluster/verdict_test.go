package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

const tolerant = ", update_config: {max_failures: 1}"

func TestUpdateFailsIfNothingWouldServe(t *testing.T) {
	needs.Time(t)
	one, three := checked("instances: 1", "1", "v1"), checked("instances: 3", "1", "v1")
	explains := func(f fixture) { f.expect(0, "job why "+web, "the update is waiting for a task of revision 2") }
	runReleases(t, []release{
		{name: "never ready", before: one, after: checked("instances: 1"+tolerant, "1", "v2 ready=never"),
			status: 1, output: "not ready within 10m", took: 11 * time.Minute, readyAtEnd: "v1"},
		{name: "crash loop", before: one, after: checked("instances: 1"+tolerant, "1", "v2 exit=4s"), events: at(time.Minute, explains),
			status: 1, output: "process web exited with status 1", took: 11 * time.Minute, readyAtEnd: "v1"},
		{name: "tasks exit", before: one, after: restartless("instances: 1"+tolerant, "1", "v2 exit=4s"), status: 1, readyAtEnd: "v1"},
		{name: "scale-down", before: three, after: checked("instances: 1"+tolerant, "1", "v2 exit=4s"), status: 1, fewest: 2, readyAtEnd: "v1 v1 v1"},
		{name: "scale-down that frees too little", hosts: 2, before: checked("instances: 2", "1", "v1"), prepare: fixture.addRival,
			after: checked("instances: 1"+tolerant, "3", "v2"), status: 1, fewest: 1, readyAtEnd: "v1 v1"},
		{name: "every instance is named", before: one, after: checked("instances: 1"+tolerant, "1", "v2 ready=never"), instances: "/0",
			status: 1, readyAtEnd: "v1"},
	})
}

func TestToleratedFailuresStillSucceed(t *testing.T) {
	needs.Time(t)
	one, three := checked("instances: 1", "1", "v1"), checked("instances: 3", "1", "v1")
	crash := func(f fixture) { f.Tasks(web)[0].Exit(1) }
	runReleases(t, []release{
		{name: "crashes once", before: one, after: checked("instances: 1"+tolerant, "1", "v2"), events: at(20*time.Second, crash),
			took: time.Minute, readyAtEnd: "v2"},
		{name: "crashes once after a slow start", before: one, after: checked("instances: 1"+tolerant, "1", "v2 ready=9m"),
			events: at(9*time.Minute+20*time.Second, crash), readyAtEnd: "v2"},
		{name: "nothing served before", before: checked("instances: 1", "1", "v1 ready=never"), after: checked("instances: 1"+tolerant, "1", "v2 ready=15m"),
			events: at(15*time.Minute, nil), took: 10 * time.Minute, readyAtEnd: "v2"},
		{name: "named instance", before: three, after: checked("instances: 3"+tolerant, "1", "v2 ready=never"), instances: "/0",
			took: 10 * time.Minute, fewest: 2, readyAtEnd: "v1 v1"},
		{name: "one host is broken", hosts: 3, before: checked(onePerHost+"instances: 3", "1", "v1"),
			after: checked(onePerHost+"instances: 3, update_config: {max_failures: 3}", "1", "v2 ready=never on=host2"), fewest: 1, readyAtEnd: "v2 v2"},
		{name: "fits only after the scale-down", before: three, after: checked("instances: 1"+tolerant, "3", "v2"), readyAtEnd: "v2"},
	})
}
