package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/cli/cmdutil"
	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// abortHeldUpdate starts an update of web that no host could take, and aborts it.
func (f fixture) abortHeldUpdate() {
	f.Dewar("job", "update", f.JobFile("web", checked("instances: 2", "9", "v3")))
	time.Sleep(time.Minute)
	f.Dewar("update", "abort", web)
}

// beginOutage makes all tasks of web fail their readiness checks.
func (f fixture) beginOutage() {
	for _, task := range f.Tasks(web) {
		task.SetUnready(true)
	}
	time.Sleep(time.Minute)
}

// After an aborted hold, the first revert keeps v2, and the second returns to v1.
func TestRepeatedRevertGoesBack(t *testing.T) {
	needs.Time(t)
	const (
		next      = "; another revert would go back to revision 1\n"
		unchanged = "already up to date" + next
		forced    = "reverting to revision 2: no instance needs to be replaced" + next
	)
	for name, tt := range map[string]struct {
		settings     string // of v2's update_config
		namedVersion string // if set, instance 0 is updated to it after the abort
		isDown       bool
		status       int    // of the first revert, which times out during an outage
		output       string // a part of what that prints
	}{
		"healthy":                  {output: unchanged},
		"healthy with a canary":    {settings: "canary: 1", output: unchanged},
		"changed named instance":   {namedVersion: "v4", output: "reverting to revision 2: 1 instance to update"},
		"unchanged named instance": {namedVersion: "v2", output: forced},
		"named with a canary":      {settings: "canary: 1", namedVersion: "v2", output: forced},
		"outage":                   {isDown: true, status: cmdutil.ExitSystem, output: forced},
		"outage with a canary":     {settings: "canary: 1", isDown: true, status: cmdutil.ExitSystem, output: forced},
		"outage with sla_aware":    {settings: "sla_aware: true", isDown: true, status: cmdutil.ExitSystem, output: forced},
		"outage with max_failures": {settings: "max_failures: 2", isDown: true, status: cmdutil.ExitSystem, output: forced},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
				fields := "instances: 2, update_config: {" + tt.settings + "}"
				f.create("web", checked("instances: 2", "1", "v1"))
				if _, status := f.TryDewar("job", "update", "--wait", f.JobFile("web", checked(fields, "1", "v2"))); status != 0 {
					f.Dewar("job", "promote", "--wait", web)
				}
				f.abortHeldUpdate()
				if tt.namedVersion != "" {
					f.Dewar("job", "update", "--wait", f.JobFile("web", checked(fields, "1", tt.namedVersion)), web+"/0")
				}
				if tt.isDown {
					f.beginOutage()
				}

				f.expect(tt.status, "job revert --wait --timeout 2m "+web, tt.output)
				f.expectTasks("web", 2, "v2")
				f.restartNode()
				f.expect(0, "job revert --wait "+web)
				f.expectVersion(2, "v1")
			})
		})
	}
}

func TestRevertOfHoldWithoutEarlierRevision(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
		f.create("web", checked("instances: 2", "1", "v1"))
		f.abortHeldUpdate()
		f.beginOutage()
		f.expect(0, "job revert --to 1 "+web, "already up to date\n")
		f.expect(0, "job revert "+web, "another revert would not go further back")
		f.expect(5, "job revert "+web, "no earlier configuration")
		f.expectLaunches("web", 2)
	})
}

func TestRevertOfHoldPromisesNoUndoneRelease(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
		f.create("web", checked("instances: 2", "1", "v1"))
		f.expect(1, "job run --atomic "+f.appFile("web, "+checked("instances: 2", "1", "v2"), "smoke, "+batchOf("exit=1s status=1")))
		f.abortHeldUpdate()
		f.beginOutage()
		f.expect(0, "job revert "+web, "another revert would not go further back")
		f.expect(0, "job revert "+web, "skipped: revision 2")
		f.expectTasks("web", 2, "v1")
	})
}

// A revert during an outage leaves an UNVERIFIED copy of v2 as the current revision. The revert of a later
// aborted update must still return to v2.
func TestRevertDuringOutageKeepsLaterTarget(t *testing.T) {
	needs.Time(t)
	abortCanary := func(f fixture) {
		f.expect(6, "job run "+f.JobFile("web", checked("instances: 2, update_config: {canary: 1}", "1", "v4")))
		f.Dewar("update", "abort", web)
	}
	for name, tt := range map[string]struct {
		abortUpdate func(fixture)
		recovered   int // instances that are ready again by then
	}{
		"canary":                   {abortCanary, 2},
		"hold":                     {fixture.abortHeldUpdate, 2},
		"hold in a partial outage": {fixture.abortHeldUpdate, 1},
		"hold in the same outage":  {fixture.abortHeldUpdate, 0},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
				f.create("web", checked("instances: 2", "1", "v1"))
				f.Dewar("job", "update", "--wait", f.JobFile("web", checked("instances: 2", "1", "v2")))
				f.abortHeldUpdate()
				f.beginOutage()
				f.Dewar("job", "revert", web)
				for _, task := range f.Tasks(web)[:tt.recovered] {
					task.SetUnready(false)
				}
				time.Sleep(time.Minute)
				tt.abortUpdate(f)

				f.Dewar("job", "revert", web)
				time.Sleep(5 * time.Minute)
				f.expectTasks("web", 2, "v2")
				f.expect(0, "job revert --wait "+web)
				f.expectVersion(2, "v1")
			})
		})
	}
}
