package cluster_test

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/cluster"
)

func TestQuotaShowsUncountedUse(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		service := "service: true, " + taskOf("cpu: 0.5", "cmdline: serve")
		web := f.create("web", "instances: 3, "+service)
		f.awaitRunning(web, 3)
		f.expect(0, "quota get", "UNCOUNTED", "cpu=1.5,")
		f.awaitRunning(f.create("api", "tier: preferred, "+service), 1)
		f.expect(0, "quota set www --cpu 1", "0.5 of 1", "cpu=1.5,")
		f.Dewar("job", "stop", "--wait", web)
		if output := f.Dewar("quota", "get", "www"); strings.Contains(output, "cpu=") {
			f.Errorf("a stopped job uses resources:\n%s", output)
		}
	})
}
