package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The first revision has never worked, so the rollback to it lasts for start_timeout.
func TestRollbackShowsCause(t *testing.T) {
	needs.Time(t)
	for name, first := range map[string]string{
		"unready": cluster.Service("v1 ready=never"),
		"pending": sized("instances: 1", 9, "v1"),
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				const cause = "exited with status 42"
				f.Dewar("job", "create", f.JobFile("web", first))
				f.expect(111, "job run --timeout 3m "+f.JobFile("web", cluster.Service("v2 exit=5s status=42")), "is being rolled back: instance 0", cause)
				f.expect(0, "job list", "ROLLING_BACK", cause)
				for _, key := range []string{web, web + "/0"} {
					f.expect(0, "job why "+key, "revision 2 is being rolled back: instance 0", cause)
				}

				fixed := f.JobFile("web", cluster.Service("v3"))
				for _, command := range []string{"job run ", "job update "} {
					f.expect(5, command+fixed, "dewar update abort "+web, "leaves each instance")
				}
				f.Dewar("update", "abort", web)
				f.expect(0, "job run "+fixed)
				f.expectVersion(1, "v3")
			})
		})
	}
}

// The old revision is degraded, so its tasks count for the policy only as restored ones.
func TestRollbackDoesNotCountUnreportedTask(t *testing.T) {
	run(t, cluster.Config{Hosts: 3}, func(f fixture) {
		const job = "service: true, instances: 3, sla_policy: {count: 2}, update_config: {sla_aware: true, canary: 1}, " + onePerHost
		const withSidecar = "cmdline: serve v1, check: {tcp: {port: 80}}}, {name: sidecar, restart: always, cmdline: ship exit=1s"
		f.Dewar("job", "create", f.JobFile("web", job+taskOf("cpu: 1", withSidecar)))
		time.Sleep(5 * time.Minute)
		f.expect(6, "job run "+f.JobFile("web", job+taskOf("cpu: 1", "cmdline: serve v2")))
		tasks := f.Tasks(web)
		canary, dead := tasks[0], tasks[2].Host

		f.StopMaster()
		dead.Crash()
		f.StartMaster()
		time.Sleep(time.Minute)
		f.Dewar("job", "rollback", web)
		time.Sleep(time.Minute)
		if f.Tasks(web)[0] != canary {
			f.Fatal("the rollback has stopped one of the two instances that serve")
		}
		dead.Recover()
		f.awaitUpdate(web)
		f.expectTasks("web", 3, "v1")
	})
}
