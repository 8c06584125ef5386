package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// deployTwoReleases deploys v1 and then v2 of web, as revisions 1 and 2.
func (f fixture) deployTwoReleases() {
	f.create("web", checked("instances: 2", "1", "v1"))
	f.Dewar("job", "update", "--wait", f.JobFile("web", checked("instances: 2", "1", "v2")))
}

// abortHeldUpdate starts an update of web that no host could take, and aborts it.
func (f fixture) abortHeldUpdate() {
	f.Dewar("job", "update", f.JobFile("web", checked("instances: 2", "9", "v3")))
	time.Sleep(time.Minute)
	f.Dewar("update", "abort", web)
}

// The deployment after v2 has left nothing to undo, so no number of reverts may remove v2.
func TestRevertKeepsGoodRelease(t *testing.T) {
	needs.Time(t)
	for name, tt := range map[string]struct {
		deploy         func(fixture)
		cause, choices string
	}{
		"rolled back": {cause: "revision 3 of www/prod/web was already rolled back", choices: "2 (current), 1", deploy: func(f fixture) {
			f.expect(1, "job run "+f.JobFile("web", checked("instances: 2", "1", "v3 exit=5s")))
		}},
		"aborted hold": {cause: "has the changes of revision 3", choices: "2 (current), 1", deploy: fixture.abortHeldUpdate},
		"reverted": {cause: "revision 4 of www/prod/web is itself a revert", choices: "4 (current, a copy of 2), 3, 2, 1", deploy: func(f fixture) {
			f.expect(0, "job run "+f.JobFile("web", checked("instances: 2", "1", "v3")))
			f.expect(0, "job revert --wait "+web, "reverting to revision 2")
		}},
		"only resized": {cause: "would change nothing", choices: "3 (current), 2, 1", deploy: func(f fixture) {
			f.Dewar("job", "scale", "--wait", web, "1")
			f.expect(0, "job run "+f.JobFile("web", checked("instances: 2", "1", "v2")))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
				f.deployTwoReleases()
				tt.deploy(f)
				for _, flag := range []string{"--dry-run", "--wait", "--wait"} {
					f.expect(5, "job revert "+flag+" "+web, tt.cause, "--to with one of these revisions: "+tt.choices+";")
				}
				time.Sleep(time.Minute)
				f.expectTasks("web", 2, "v2")
				f.expect(0, "job revert --wait --to 1 "+web)
				f.expectTasks("web", 2, "v1")
			})
		})
	}
}

// The job is stopped while v3 is being deployed, or after that update was aborted.
func TestRevertOfStoppedJob(t *testing.T) {
	needs.Time(t)
	for name, isAborted := range map[string]bool{"during the update": false, "after an abort": true} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
				f.deployTwoReleases()
				f.Dewar("job", "update", f.JobFile("web", checked("instances: 2", "1", "v3 ready=never")))
				time.Sleep(10 * time.Second)
				if isAborted {
					f.Dewar("update", "abort", web)
				}
				f.expect(0, "job stop --wait "+web)
				if isAborted {
					f.expect(0, "job revert --wait "+web)
				} else {
					f.expect(5, "job revert --wait "+web, "2 (current), 1")
					f.expect(0, "job revert --wait --to 2 "+web)
				}
				f.expectTasks("web", 2, "v2")
			})
		})
	}
}

// A revert that replaces no task during an outage is UNVERIFIED. The revert of a later deployment must not
// return to what the first one has undone.
func TestRevertAfterUnverifiedRevert(t *testing.T) {
	run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
		f.deployTwoReleases()
		f.expect(0, "job run "+f.JobFile("web", checked("instances: 2, update_config: {batch_size: 2}", "1", "v2")))
		for _, task := range f.Tasks(web) {
			task.SetUnready(true)
		}
		time.Sleep(time.Minute)
		f.expect(0, "job revert "+web, "reverting to revision 2")
		f.expect(0, "job revisions "+web, "UNVERIFIED")
		f.expect(0, "job run "+f.JobFile("web", checked("instances: 2", "1", "v3")))
		f.expect(0, "job revert --wait "+web, "reverting to revision 2")
	})
}
