package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
)

// A failure of the new task keeps the instance out of the index of steady instances, which job list consults first.
func TestJobListDuringOverlap(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		file := func(behavior string) string {
			process := "cmdline: serve " + behavior + ", restart: always, check: {role: readiness, shell: probe}"
			return f.JobFile("web", "service: true, update_config: {overlap: true, watch: 1s}, "+taskOf("cpu: 0.1", process))
		}
		f.expect(0, "job run "+file("v1"))
		f.expect(0, "job update "+file("v2 ready=1m"))
		time.Sleep(10 * time.Second)
		f.Launches(web)[1].Exit(1)
		time.Sleep(20 * time.Second)
		f.expect(0, "job status "+web, "1 of 1 ready")
		f.expect(0, "job list", "UPDATING")
		if job := must(f.Client.ListJobs(f.Context(), ""))[0]; job.State != "UPDATING" || job.Severity != 0 {
			f.Errorf("the job is %s with severity %d, although its old task serves", job.State, job.Severity)
		}
	})
}
