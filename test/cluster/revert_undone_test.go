package cluster_test

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestRevertRejectsUndoneRelease(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		report := func(version string) string {
			return "report, cron_schedule: 0 0 1 6 *, " + taskOf("cpu: 0.1", "cmdline: run "+version+" exit=5s status=0")
		}
		f.expect(0, "job run "+f.appFile(versioned("web", 1, "v1", ""), versioned("api", 1, "v1", ""), report("v1"), versioned("other", 1, "v1", "")))
		f.expect(1, "job run --atomic "+f.appFile(versioned("web", 1, "v2", ""), versioned("api", 1, "v2", ""), report("v2"), "smoke, "+batchOf("exit=1s status=1")))
		f.expect(0, "job rm www/prod/smoke")
		// After this, the undo of api is no longer its current revision.
		f.expect(0, "job run "+f.appFile(versioned("api", 2, "v1", ""), report("v1"), versioned("other", 1, "v3", "")))

		f.expect(5, "job revert --wait www/prod/*")
		f.expectVersions(map[string]string{"web": "v1", "api": "v1 v1", "report": "v1", "other": "v1"}, "the revert")
		for _, key := range []string{web, "www/prod/api", "www/prod/report"} {
			for _, flags := range []string{"", "--dry-run "} {
				f.expect(5, "job revert "+flags+key, "--to", "2 (undone by --atomic), 1")
			}
			f.expect(0, "job revisions "+key, "undone by --atomic")
			output := f.Dewar("job", "revisions", key) + f.Dewar("job", "revisions", "--json", key)
			if strings.Contains(output, "default for revert") || strings.Contains(output, "revert_target") {
				t.Errorf("the revisions name a default that a revert rejects:\n%s", output)
			}
		}

		f.expect(6, "job run "+f.appFile(versioned("api", 2, "v4", "canary: 1")))
		f.expect(5, "job revert www/prod/api", "dewar job rollback")

		f.expect(0, "job revert --wait --to 2 "+web)
		f.expectTasks("web", 1, "v2")
	})
}

func TestRevertRejectsUndoneCronReleaseAfterResize(t *testing.T) {
	for name, resize := range map[string]string{"plain resize": "job run ", "atomic resize": "job run --atomic "} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				f.expect(0, "job run "+f.appFile(nightly(1, "v1")))
				f.expect(1, "job run --atomic "+f.appFile(nightly(1, "v2"), "smoke, "+batchOf("exit=1s status=1")))
				f.expect(0, resize+f.appFile(nightly(2, "v1")))
				f.expect(5, "job revert www/prod/report", "would change nothing")
				f.expect(0, "cron start www/prod/report")
				time.Sleep(10 * time.Second)
				f.expectTasks("report", 2, "v1")
			})
		})
	}
}

// The record of the first undo must not make a later failure undo the release that has succeeded since.
func TestUndoneCronReleaseSucceedsLater(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.expect(0, "job run "+f.appFile(nightly(1, "v1")))
		for _, attempt := range []struct {
			status int
			want   string
		}{{1, "v1"}, {0, "v2"}, {1, "v2"}} {
			release := f.invoke("job run --atomic --rerun " + f.appFile(nightly(1, "v2"), "smoke, "+batchOf("exit=20s")))
			if attempt.status != 0 {
				f.failBatch("smoke")
			}
			f.expectResult(release, attempt.status, "smoke")
			f.expect(0, "cron start www/prod/report")
			time.Sleep(10 * time.Second)
			f.expectTasks("report", 1, attempt.want)
			time.Sleep(time.Hour)
		}
	})
}
