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
			events: during(updateAPI(checked("instances: 1", "5", "v2")), "v1"), took: 2 * time.Minute, readyAtEnd: "v2"},
		{name: "it adds storage, and has no other host", before: slowOld, after: checked("instances: 1", "7.8", "v2"), prepare: prepare,
			events: during(updateAPI(stateful("5", "v2")), "v1"), took: 2 * time.Minute, readyAtEnd: "v2"},
	})
}

// Instances of the old revision are pending when the host appears.
func TestHostOfHoldAndPendingSiblings(t *testing.T) {
	needs.Time(t)
	three := checked("instances: 3", "1", "v1")
	drainFirstHost := inSequence(dewar("cluster drain --timeout 0 host1"), waitFor(5*time.Second))
	const onePerHost = ", constraints: {host: 'limit:1'}"
	addSecondInstance := inSequence(addHost, dewar("job scale "+web+" 2"), waitFor(time.Minute))
	runReleases(t, []release{
		{name: "their host has crashed", before: three, after: checked("instances: 1", "7", "v2"),
			events: timeline{10 * time.Second: crashFirstHost, 3 * time.Minute: addLargeHost}, took: 4 * time.Minute, readyAtEnd: "v2"},
		{name: "their host is drained", before: three, after: checked("instances: 1", "7", "v2"),
			events: timeline{10 * time.Second: drainFirstHost, time.Minute: addLargeHost}, readyAtEnd: "v2"},
		{name: "the update keeps them", before: checked("instances: 2", "1", "v1"), after: checked("instances: 2", "7", "v2"),
			events: timeline{
				10 * time.Second:  crashFirstHost,
				180 * time.Second: addLargeHost,
				190 * time.Second: inSequence(func(f fixture) { f.expectVersion(1, "v2") }, addLargeHost),
			},
			readyAtEnd: "v2 v2"},
		{name: "all were down, and the update removes them", before: three, after: checked("instances: 1", "7", "v2"),
			prepare: drainFirstHost, events: at(time.Minute, addLargeHost), readyAtEnd: "v2"},
		{name: "all were down, and hosts join one by one", before: checked("instances: 2", "1.9", "v1"),
			after: checked("instances: 2, update_config: {watch: 5s}", "3", "v2"), command: "job run",
			prepare: drainFirstHost, events: timeline{20 * time.Second: addHost, time.Minute: addHost}, readyAtEnd: "v2 v2"},
		{name: "the policy waits for one", prepare: addSecondInstance,
			before: checked("instances: 1"+onePerHost, "3", "v1"), after: checked(slaAware(2, "count: 1")+onePerHost, "6", "v2"),
			events: timeline{
				10 * time.Second: dewar("cluster drain --timeout 0 host2"),
				20 * time.Second: addLargeHost,
				30 * time.Second: addLargeHost,
			},
			fewest: 1, readyAtEnd: "v2 v2"},
	})
}
