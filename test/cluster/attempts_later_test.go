package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// canaryRelease returns the command that deploys a migration, api, and web with a canary. All have the
// given version, but the final service db never changes.
func (f fixture) canaryRelease(version string) string {
	return "job run --atomic " + f.appFile("migrate, "+batchOf(version+" exit=20s"), versioned("api", 1, version, ""),
		versioned("web", 2, version, "canary: 1"), versioned("db", 1, "v0", "start_timeout: 1m"))
}

// promote deploys a canaryRelease, and promotes it without repeating the command.
func (f fixture) promote(version string) {
	f.Helper()
	f.expect(6, f.canaryRelease(version))
	f.expect(0, "job promote --wait "+web)
	time.Sleep(time.Second)
}

// failBatch waits until a batch job has run for a few seconds, and makes it fail.
func (f fixture) failBatch(name string) {
	f.Helper()
	f.Until(name+" to start", func() bool { return len(f.Tasks("www/prod/"+name)) > 0 })
	time.Sleep(5 * time.Second)
	f.Tasks("www/prod/" + name)[0].Exit(1)
}

// failMigration repeats a canaryRelease, and makes its migration fail.
func (f fixture) failMigration(version string) {
	f.Helper()
	release := f.invoke(f.canaryRelease(version) + " --rerun")
	f.failBatch("migrate")
	f.expectResult(release, 1, "migrate is FAILED")
}

// No command has seen the success of v2, so the scheduler still has its records.
func TestPromotedReleaseStaysSuccessful(t *testing.T) {
	needs.Time(t)
	for _, test := range []struct {
		name     string
		later    func(f fixture)
		api, web string // what they run in the end
	}{
		{name: "canary rolled back", api: "v3", web: "v2", later: func(f fixture) {
			f.expect(6, f.canaryRelease("v3"))
			f.expect(0, "job rollback --wait "+web)
		}},
		{name: "another migration", api: "v2", web: "v2", later: func(f fixture) {
			f.expect(0, "job run "+f.appFile("migrate, "+batchOf("v3 exit=1s")))
		}},
		{name: "migration removed", api: "v2", web: "v2", later: func(f fixture) {
			f.expect(0, "job rm www/prod/migrate")
		}},
		{name: "hotfix", api: "hotfix", web: "v2", later: func(f fixture) {
			f.expect(0, "job update --wait "+f.appFile(versioned("api", 1, "hotfix", "")))
		}},
		{name: "unchanged job updated", api: "v2", web: "v2", later: func(f fixture) {
			f.expect(0, "job run "+f.appFile(versioned("db", 2, "v3", "")))
		}},
		{name: "unchanged job stopped", api: "v2", web: "v2", later: func(f fixture) {
			f.expect(0, "job stop --wait www/prod/db")
		}},
		{name: "unchanged job removed", api: "v2", web: "v2", later: func(f fixture) {
			f.expect(0, "job stop --wait www/prod/db")
			f.expect(0, "job rm www/prod/db")
		}},
		{name: "update in progress", api: "v2", web: "v2", later: func(f fixture) {
			f.expect(5, "job update --wait "+f.appFile(versioned("web", 2, "v3", "canary: 1")))
			f.expect(5, f.canaryRelease("v2"), "a different update")
			f.expect(0, "job rollback --wait "+web)
		}},
		{name: "one job reverted", api: "v1", web: "v2", later: func(f fixture) {
			f.expect(0, "job revert --wait www/prod/api")
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				f.expect(0, f.canaryRelease("v1"))
				f.promote("v2")
				test.later(f)
				f.failMigration("v2")
				f.expectTasks("api", 1, test.api)
				f.expectTasks("web", 2, test.web)
			})
		})
	}
}

// The file has two instances of db, but no revision does. The release has succeeded only if db was scaled.
func TestPromotedReleaseWithScaledJob(t *testing.T) {
	needs.Time(t)
	for size, want := range map[string]string{"1": "v1", "2": "v2"} {
		t.Run("scaled to "+size, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				f.expect(0, f.canaryRelease("v1"))
				f.expect(0, "job scale --wait www/prod/db "+size)
				release := func() string {
					return "job run --atomic " + f.appFile("migrate, "+batchOf("v2 exit=20s"),
						versioned("web", 2, "v2", "canary: 1"), versioned("db", 2, "v0", "start_timeout: 1m"))
				}
				f.expect(6, release())
				f.expect(0, "job promote --wait "+web)
				time.Sleep(time.Second)
				f.expect(0, "job run "+f.appFile(versioned("db", 3, "v0", "")))
				repetition := f.invoke(release() + " --rerun")
				f.failBatch("migrate")
				f.expectResult(repetition, 1, "migrate is FAILED")
				f.expectTasks("web", 2, want)
			})
		})
	}
}

// The command is killed during its smoke test, which then succeeds. Its repetition is no part of the release.
func TestRerunAfterLastBatchJobKeepsRelease(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.expect(0, "job run "+f.smokeTested("v1", "exit=1s"))
		release := "job run --atomic " + f.smokeTested("v2", "exit=10m")
		f.expect(111, release+" --timeout 5m")
		f.expect(0, "job wait www/prod/smoke")
		repetition := f.invoke(release + " --rerun")
		f.failBatch("smoke")
		f.expectResult(repetition, 1, keepsEarlierChanges)
		f.expectTasks("web", 1, "v2")
	})
}

// A return to an earlier release is a new deployment. It has not succeeded just because every job has an
// old revision with the file's configuration.
func TestReturnToEarlierRelease(t *testing.T) {
	needs.Time(t)
	for command, want := range map[string]string{"rollback": "v3", "promote": "v2"} {
		t.Run(command, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				f.expect(0, f.canaryRelease("v1"))
				f.promote("v2")
				f.promote("v3")
				f.expect(6, f.canaryRelease("v2"))
				f.expect(0, "job "+command+" --wait "+web)
				f.expectTasks("api", 1, "v2")
				f.expect(0, "job run "+f.appFile("migrate, "+batchOf("v4 exit=1s")))
				f.failMigration("v2")
				f.expectTasks("api", 1, want)
				f.expectTasks("web", 2, want)
			})
		})
	}
}
