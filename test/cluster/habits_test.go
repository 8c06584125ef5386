package cluster_test

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/cluster"
)

// Stored text is displayed in the spelling of the guides, and the API keeps the one that clients parse.
func TestStoredSpellings(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		const config = "instances: 2, update_config: {watch: 0, canary: 1}, "
		f.expect(0, "job run "+f.JobFile("web", config+cluster.Service("")))
		f.expect(6, "job run "+f.JobFile("web", config+cluster.Service("", "env: {A: b}")), "dewar job promote")
		for _, command := range []string{"update status ", "update list ", "job why "} {
			f.expect(0, command+web, "dewar job promote")
		}
		f.expect(0, "update status --json "+web, "dewar update promote")
		_, page := f.Get(f.Client.URLs[0] + "/jobs/" + web)
		if !strings.Contains(page, "{{ports.http}}") || strings.Contains(page, "thermos") || strings.Contains(page, "dewar update") {
			f.Errorf("the job's page has other spellings:\n%s", page)
		}
	})
}
