package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

const api = "www/prod/api"

// updateAPI returns an event that starts an update of the job api.
func updateAPI(fields string) func(fixture) {
	return func(f fixture) { f.Dewar("job", "update", f.JobFile("api", fields)) }
}

func apiServes(versions string) func(fixture) {
	return func(f fixture) {
		if got := f.readyVersions(api); got != versions {
			f.Errorf("the ready tasks of api have the versions %q, want %q", got, versions)
		}
	}
}

// Another job is updated while the old task of web stops. Placement prefers the host that has ended the hold,
// because it is empty.
func TestHostOfHoldAndOtherUpdates(t *testing.T) {
	needs.Time(t)
	slowOld := checked("shutdown_delay: 20s", "1", "v1")
	prepare := inSequence(func(f fixture) { f.create("api", checked("instances: 1", "0.5", "v1")) }, drainLargeHost)
	during := func(event func(fixture), apiVersions string) timeline {
		return timeline{time.Minute: dewar("cluster activate host2"), 62 * time.Second: event, 70 * time.Second: apiServes(apiVersions)}
	}
	runReleases(t, []release{
		{name: "it fits elsewhere", before: slowOld, after: checked("instances: 1", "7.8", "v2"), prepare: prepare,
			events: during(updateAPI(checked("instances: 2", "0.5", "v1")), "v1 v1"), took: 2 * time.Minute, readyAtEnd: "v2"},
		{name: "it has no other host", before: slowOld, after: checked("instances: 1", "7.8", "v2"), prepare: prepare,
			events: during(updateAPI(checked("instances: 1", "5", "v2")), "v2"), status: 1, readyAtEnd: "v1"},
		{name: "it adds storage, and has no other host", before: slowOld, after: checked("instances: 1", "7.8", "v2"), prepare: prepare,
			events: during(updateAPI(stateful("5", "v2")), "v2"), status: 1, readyAtEnd: "v1"},
	})
}
