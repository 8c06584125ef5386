package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A release is promoted while an instance of db is not ready. The repeated command fails because of db, but has
// nothing to change, and so undoes nothing.
func TestRepeatedAtomicKeepsPromotedRelease(t *testing.T) {
	needs.Time(t)
	for name, meanwhile := range map[string]func(fixture, *cluster.Task){
		"stays unready": func(fixture, *cluster.Task) { time.Sleep(20 * time.Minute) },
		"flaps": func(_ fixture, db *cluster.Task) {
			for i := range 10 {
				db.SetUnready(i%2 == 1)
				time.Sleep(2 * time.Minute)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
				dbFields := "db, instances: 2, update_config: {start_timeout: 1m}, " + cluster.Service("")
				deploy := func(version string) string {
					return "job run --atomic " + f.appFile(versioned("web", 2, version, "canary: 1"), dbFields)
				}
				f.expect(0, deploy("v1"))
				f.expect(6, deploy("v2"))
				db := f.Tasks("www/prod/db")
				db[1].SetUnready(true)
				time.Sleep(time.Minute)
				f.expect(0, "job promote --wait "+web)

				meanwhile(f, db[1])
				db[0].SetUnready(true)
				time.Sleep(time.Minute)
				for range 2 {
					f.expect(1, deploy("v2"), keepsEarlierChanges)
					f.expectTasks("web", 2, "v2")
				}
			})
		})
	}
}
