package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// An update adds storage and CPUs, so that only one new task fits. Its reservation leaves too little for an old one.
func TestRollbackReleasesReservation(t *testing.T) {
	needs.Time(t)
	for name, tt := range map[string]struct {
		instances int
		settings  string
		behavior  string
		hasRival  bool
	}{
		"alone":          {instances: 2, settings: "batch_size: 2"},
		"rival":          {instances: 2, settings: "batch_size: 2", hasRival: true},
		"no watch":       {instances: 2, settings: "batch_size: 2, watch: 0", hasRival: true},
		"broken release": {instances: 2, settings: "batch_size: 2", behavior: "ready=never", hasRival: true},
		"one at a time":  {instances: 2, settings: "max_failures: 1", behavior: "ready=never", hasRival: true},
		"scale-up":       {instances: 3, settings: "batch_size: 3", hasRival: true},
		"scale-down":     {instances: 1, settings: "batch_size: 2", behavior: "ready=never", hasRival: true},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
				f.create("web", checked("instances: 2", "1", "v1"))
				if tt.hasRival {
					f.Dewar("job", "create", f.JobFile("rival", sized("instances: 1", 2.5, "")))
					time.Sleep(time.Second)
				}
				size := "cpu: 2.5," // it must fit beside the other instance, unless the update removes that
				if tt.instances == 1 {
					size = "cpu: 3.5,"
				}
				service := strings.Replace(cluster.Service("v2 "+tt.behavior, withData), "cpu: 1,", size, 1)
				v2 := fmt.Sprintf("instances: %d, update_config: {start_timeout: 1m, %s}, %s", tt.instances, tt.settings, service)
				f.expect(1, "job update --wait "+f.JobFile("web", v2), "ROLLED_BACK")
				f.expectVersion(2, "v1")
				f.keepsReady(2, 2*time.Minute)

				var used []string
				for _, task := range f.Launches(web) {
					used = append(used, task.Volumes...)
				}
				if len(used) != 1 {
					f.Fatalf("the tasks have used the volumes %q, want one", used)
				}
				if got := f.Host("host1").Volumes(); !slices.Equal(got, used) {
					f.Errorf("got the volumes %q, want %q", got, used)
				}
			})
		})
	}
}
