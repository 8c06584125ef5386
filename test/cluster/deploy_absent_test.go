package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// deployWebAfter returns the command that deploys some jobs, and then a version of web.
func (f fixture) deployWebAfter(version string, jobs ...string) string {
	return "job run " + f.appFile(append(jobs, "web, update_config: {watch: 1s}, "+serviceOf(1, "cmdline: serve "+version))...)
}

func (f fixture) expectWebVersion(version string) {
	f.Helper()
	if tasks := f.Tasks(web); len(tasks) != 1 || !hasWord(tasks[0], version) {
		f.Fatalf("got the tasks %v, want one with version %s", tasks, version)
	}
}

func TestRunContinuesWithoutReplica(t *testing.T) {
	needs.Time(t)
	db := "db, instances: 3, constraints: {host: 'limit:1'}, update_config: {start_timeout: 2m}, " + cluster.Service("", "storage: [{name: data, size: 10MB}]")
	run(t, cluster.Config{}, func(f fixture) {
		f.expect(0, f.deployWebAfter("v1", db))
		f.expect(0, "cluster drain --wait --timeout 2s host3")
		pipeline := f.invoke(f.deployWebAfter("v2", db))
		time.Sleep(30 * time.Second)
		f.expectWebVersion("v2")
		time.Sleep(3 * time.Minute) // the replica has start_timeout before an update, and again after it
		f.expect(0, "cluster activate host3")
		f.expectResult(pipeline, 0, "3 of 3")

		f.expect(0, "cluster drain --wait --timeout 2s host3")
		pipeline = f.invoke(f.deployWebAfter("v3", db, "migrate, "+batchOf("exit=1s")))
		time.Sleep(30 * time.Second)
		f.expectWebVersion("v3")
		f.expectResult(pipeline, 1, "job www/prod/db has no host for instance ")

		f.expect(0, "cluster drain --wait --timeout 2s host2")
		f.expect(1, f.deployWebAfter("v4", db, "migrate, "+batchOf("exit=2s")), "1 of 3 instances ready")
		f.expectLaunches("migrate", 1)
	})
}

func TestRunContinuesWithoutHostOfAll(t *testing.T) {
	shipper := "shipper, instances: all, " + cluster.Service("")
	run(t, cluster.Config{Hosts: 5}, func(f fixture) {
		f.expect(0, f.deployWebAfter("v1", shipper))
		f.awaitRunning("www/prod/shipper", 5)
		f.Hosts[4].Crash()
		f.expect(0, "cluster drain --wait host4")
		time.Sleep(3 * time.Minute)
		f.expectAfter(0, 0, f.deployWebAfter("v2", shipper), "job www/prod/shipper has no host for instances ")
		f.expectWebVersion("v2")
	})
}

// A host that is too full for its instance is not absent.
func TestRunFailsForFullHostOfAll(t *testing.T) {
	needs.Time(t)
	shipper := "shipper, instances: all, update_config: {start_timeout: 1m}, " + cluster.Service("")
	run(t, cluster.Config{}, func(f fixture) {
		f.create("large", "service: true, "+taskOf("cpu: 3.2", "cmdline: serve"))
		f.Dewar("job", "create", f.appFile(shipper))
		f.expect(1, f.deployWebAfter("v1", shipper), "2 of 3 instances ready")
	})
}

func TestStoppedServiceIsNotFailing(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve stop=5s"))
		f.expect(0, "job stop "+web)
		f.Tasks(web)[0].LoseShim()
		time.Sleep(time.Minute)
		f.expect(0, "job list", "1 failed", "STOPPED")
	})
}
