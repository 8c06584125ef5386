package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
)

// A start has no watch and no rollback, so it must not run the release whose update the stop has aborted.
func TestStartAfterStopDuringUpdate(t *testing.T) {
	for name, tt := range map[string]struct {
		instances int // of the new release
		settings  string
		named     string // the version that instance 0 got from an earlier update of only that instance
		want      string
	}{
		"rolling":         {instances: 2, want: "v2 v2"},
		"overlap":         {instances: 2, settings: "overlap: true", want: "v2 v2"},
		"added instance":  {instances: 3, want: "v2 v2 v2"},
		"earlier partial": {instances: 2, named: "hotfix", want: "hotfix v2"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
				f.expect(0, "job run "+f.appFile(versioned("web", 2, "v2", "")))
				if tt.named != "" {
					f.Dewar("job", "update", "--wait", f.appFile(versioned("web", 2, tt.named, "")), web+"/0")
				}
				f.Dewar("job", "update", f.appFile(versioned("web", tt.instances, "v3", tt.settings)))
				time.Sleep(5 * time.Second)
				f.expect(0, "job stop --wait "+web)
				f.expect(0, "job start "+web)
				time.Sleep(time.Minute)
				if got := f.versionsOf("web"); got != tt.want {
					t.Errorf("web runs %q, want %q", got, tt.want)
				}
			})
		})
	}
}

// The update has created the job, so there is no other revision to start.
func TestStartAfterStopDuringFirstDeployment(t *testing.T) {
	run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
		f.Dewar("job", "update", f.JobFile("web", checked("instances: 1", "1", "v1")))
		time.Sleep(10 * time.Second)
		f.expect(0, "job stop --wait "+web)
		f.expect(0, "job start --wait "+web)
		f.expectTasks("web", 1, "v1")
	})
}
