package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The changed service also needs the host for which the unchanged one is not awaited.
func TestRunOutlastsRebootOfSharedHost(t *testing.T) {
	needs.Time(t)
	const spread = "instances: 3, constraints: {host: 'limit:1'}, update_config: {start_timeout: 3m, watch: 1s}, "
	const storage = "storage: [{name: data, size: 10MB}]"
	for _, test := range []struct {
		name      string
		webFields []string
		migrates  bool
		absence   time.Duration
		status    int
		text      string
	}{
		{name: "stateless", absence: 2 * time.Minute, text: "3 of 3"},
		{name: "migration", migrates: true, absence: 2 * time.Minute, text: "3 of 3"},
		{name: "storage", webFields: []string{storage}, absence: 5 * time.Minute, text: "3 of 3"},
		{name: "too late", absence: 7 * time.Minute, status: 1, text: "2 of 3 instances ready"},
	} {
		t.Run(test.name, func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				deploy := func(version string) string {
					jobs := []string{"db, " + spread + cluster.Service("", storage)}
					if test.migrates {
						jobs = append(jobs, "migrate, "+batchOf("exit=1s "+version))
					}
					jobs = append(jobs, "web, "+spread+cluster.Service(version, test.webFields...))
					return "job run " + f.appFile(jobs...)
				}
				f.expect(0, deploy("v1"))
				f.expect(0, "cluster drain --wait --timeout 2s host3")
				pipeline := f.invoke(deploy("v2"))
				time.Sleep(test.absence)
				f.expectLaunches("web", 5)
				f.expect(0, "cluster activate host3")
				f.expectResult(pipeline, test.status, test.text)
			})
		})
	}
}
