package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
)

// The histories named update-waits-for-unready-instance and the like show what the floor prevents. These tests
// show what it allows.

// updateUntilUnready updates three instances, and makes instance 0 unready once it has passed.
func (f fixture) updateUntilUnready(settings string) *cluster.Task {
	f.Helper()
	job := "instances: 3, update_config: {watch: 10s, start_timeout: 1m" + settings + "}, "
	f.create("web", job+cluster.Service("v1"))
	f.Dewar("job", "update", f.JobFile("web", job+cluster.Service("v2")))
	f.Until("the first new task", func() bool { return f.readyVersions(web) == "v2 v1 v1" })
	first := f.Tasks(web)[0]
	time.Sleep(12 * time.Second)
	first.SetUnready(true)
	return first
}

func (f fixture) expectUpdateResult(want string) {
	f.Helper()
	if u := f.awaitUpdate(web); u.Status != want {
		f.Errorf("the update is %s, want %s", u.Status, want)
	}
}

func TestUpdateContinuesWhenInstanceRecovers(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		first := f.updateUntilUnready("")
		time.Sleep(40 * time.Second)
		if got := f.readyVersions(web); got != "v2 v1" {
			f.Errorf("the ready tasks have the versions %q, want v2 v1", got)
		}
		first.SetUnready(false)
		f.expectUpdateResult("ROLLED_FORWARD")
	})
}

func TestMaxFailuresToleratesStandby(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		f.updateUntilUnready(", max_failures: 1")
		f.expectUpdateResult("ROLLED_FORWARD")
	})
}

func TestForcedPromotionExcusesUnreadyCanary(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		f.updateUntilUnready(", canary: 1")
		time.Sleep(20 * time.Second)
		f.Dewar("update", "promote", "--force", web)
		f.expectUpdateResult("ROLLED_FORWARD")
	})
}

func TestUnreadyInstanceDoesNotBlockResize(t *testing.T) {
	for _, size := range []string{"2", "4"} {
		t.Run(size, func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				f.create("web", "instances: 3, "+cluster.Service("v1"))
				f.Tasks(web)[0].SetUnready(true)
				time.Sleep(time.Minute)
				f.Dewar("job", "update", f.JobFile("web", "instances: "+size+", "+cluster.Service("v1")))
				f.expectUpdateResult("ROLLED_FORWARD")
			})
		})
	}
}
