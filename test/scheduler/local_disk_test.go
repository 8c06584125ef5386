package scheduler

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/dewarhq/dewar/test/support/needs"
)

// job run names a disk limit as the cause of a crash loop, and a host's page measures its volumes.
func TestLocalReportsDiskUsage(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	const jobs = `jobs:
  - {name: db, role: www, environment: dev, service: true, task: {storage: [{name: data, size: 10MB}],
     resources: {cpu: 0.1, ram: 64MB, disk: 10MB}, processes: [{name: p, cmdline: sleep 900}]}}
  - {name: full, role: www, environment: dev, service: true, update_config: {watch: 5m}, task: {
     resources: {cpu: 0.1, ram: 64MB, disk: 300}, processes: [{name: p, cmdline: sleep 900}]}}
`
	path := filepath.Join(t.TempDir(), "jobs.yaml")
	if err := os.WriteFile(path, []byte(jobs), 0o644); err != nil {
		t.Fatal(err)
	}
	f := startLocal(t, "--agents", "1")
	f.waitFor("the cluster", func() bool {
		_, err := f.ListJobs(t.Context(), "")
		return err == nil
	})
	c := f.newCLIUser()
	c.checkContains(c.dewar(1, "job", "run", path), "write 300MB", "Disk limit exceeded")
	token, err := f.dewar("token").Output()
	if err != nil {
		t.Fatal(err)
	}
	page := "http://user:" + strings.TrimSpace(string(token)) + "@" + f.address + "/cluster?host=agent1"
	f.waitFor("the volume's usage", func() bool { return strings.Contains(fetch(nil, page), "USED") })
}
