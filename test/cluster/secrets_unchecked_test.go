package cluster_test

import (
	"testing"

	"github.com/dewarhq/dewar/test/cluster"
)

// Without observers, "job why" must not suggest that a rotation is complete.
func TestJobWhyNamesUncheckedSecrets(t *testing.T) {
	run(t, cluster.Config{Nodes: 1}, func(f fixture) {
		f.expect(0, "job run "+f.JobFile("web", "service: true, instances: 2, "+taskOf("cpu: 0.1", "cmdline: serve, secrets: {KEY: broker}")))
		f.expect(0, "job why "+web, "cannot check the secrets of instances 0-1", "observers is not configured")
	})
}
