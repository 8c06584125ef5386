package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

// No host can take the revision at first, but the update succeeds because one becomes usable in time.
func TestUpdateOutlastsUnusableHost(t *testing.T) {
	needs.Time(t)
	const guarded = "instances: 1, sla_policy: {count: 1}"
	v1 := restartless("instances: 1", "1", "v1")
	smallV2 := restartless("instances: 1", "1", "v2")
	largeV2 := restartless("instances: 1", "6", "v2")
	runReleases(t, []release{
		{name: "the held task exits", before: v1, after: largeV2, readyAtEnd: "v2",
			events: map[time.Duration]func(fixture){
				time.Minute:     func(f fixture) { f.Tasks(web)[0].Exit(1) },
				2 * time.Minute: addLargeHost,
			}},
		{name: "the large host is drained", before: v1, after: largeV2, took: 4 * time.Minute, readyAtEnd: "v2",
			prepare: func(f fixture) {
				addLargeHost(f)
				time.Sleep(6 * time.Minute)
				f.Dewar("cluster", "drain", "host2")
			},
			events: at(3*time.Minute, dewar("cluster activate host2"))},
		{name: "the large host is lost", before: v1, after: largeV2, took: 4 * time.Minute, readyAtEnd: "v2",
			prepare: func(f fixture) {
				addLargeHost(f)
				time.Sleep(6 * time.Minute)
				f.Host("host2").Crash()
				time.Sleep(2 * time.Minute)
			},
			events: at(3*time.Minute, func(f fixture) { f.Host("host2").Recover() })},
		{name: "the only host is drained", before: v1, after: smallV2, readyAtEnd: "v2",
			prepare: dewar("cluster drain host1"),
			events:  at(3*time.Minute, dewar("cluster activate host1"))},
		{name: "the only host is cut off", before: v1, after: smallV2, readyAtEnd: "v2",
			prepare: func(f fixture) {
				f.Host("host1").Partition()
				time.Sleep(2 * time.Minute)
			},
			events: at(3*time.Minute, func(f fixture) { f.Host("host1").Recover() })},
		{name: "the update lets a drain finish", before: checked(guarded, "1", "v1"), after: checked(guarded, "1", "v2"), readyAtEnd: "v2",
			prepare: dewar("cluster drain host1"),
			events: at(3*time.Minute, func(f fixture) {
				f.expectTasks("web", 0, "")
				f.Dewar("cluster", "activate", "host1")
			})},
	})
}
