package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The smoke test fails for an outside reason, and the command is killed when it has begun to revert web.
func TestAtomicAfterInterruptedUndo(t *testing.T) {
	needs.Time(t)
	for _, test := range []struct {
		name       string
		pause      time.Duration // before the second command
		oldAPI     string        // the behavior of its version v1
		flags      string        // of the second command
		failsAgain bool
		status     int
		text       string
		api, web   string
	}{
		{name: "at rest", pause: time.Minute, status: 0, text: "api: reverting to revision 1", api: "v2", web: "v2"},
		{name: "timeout excludes undo", pause: time.Minute, flags: " --timeout 50s", status: 0, api: "v2", web: "v2"},
		{name: "fails again", pause: time.Minute, failsAgain: true, status: 1, text: "smoke is FAILED", api: "v1", web: "v1"},
		{name: "still reverting", status: 1, text: "  reverted   www/prod/api", api: "v1", web: "v1"},
		{name: "revert fails", pause: time.Minute, oldAPI: "exit=5s", status: 1, text: "the revert did not complete", api: "v2", web: "v1"},
	} {
		t.Run(test.name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				f.expect(0, "job create "+f.appFile(versioned("api", 1, "v1 "+test.oldAPI, ""), versioned("web", 1, "v1", "")))
				release := "job run --atomic " + f.appFile(versioned("api", 1, "v2", ""), versioned("web", 1, "v2", ""), "smoke, "+batchOf("exit=20s"))
				afterFirstRevert := killPoint{path: "/v1/jobs/" + web + "/revert"}
				first, _ := (&attempts{fixture: f}).start(release, afterFirstRevert)
				f.failBatch("smoke")
				<-first.done
				time.Sleep(test.pause)
				f.expectTasks("api", 1, "v2")

				second := f.invoke(release + test.flags)
				if test.failsAgain {
					f.failBatch("smoke")
				}
				f.expectResult(second, test.status, test.text)
				f.expectTasks("api", 1, test.api)
				f.expectTasks("web", 1, test.web)
			})
		})
	}
}
