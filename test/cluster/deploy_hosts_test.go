package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
)

// The abandoned volume is still listed, but the database has started with an empty one.
func TestRunMigratesAfterVanishedVolume(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		db := "db, " + cluster.Service("", "storage: [{name: data, size: 10MB}]")
		deploy := "job run " + f.appFile(db, "migrate, "+batchOf("exit=1s"))
		f.expect(0, deploy)
		f.Hosts[0].Unmount(false)
		time.Sleep(time.Minute)
		f.expect(0, "volume rm --abandon --yes www/prod/db/0")
		time.Sleep(3 * time.Minute)
		f.expect(0, "volume list", "attached", "unused")
		f.expect(0, deploy)
		f.expect(0, deploy)
		f.expectLaunches("migrate", 2)
	})
}

// The reboot takes longer than start_timeout, which starts over when the host is back.
func TestRunOnAllHostsOutlastsReboot(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		pipeline := f.invoke("job run " + f.appFile("web, instances: all, update_config: {watch: 45s, start_timeout: 1m}, "+cluster.Service("")))
		time.Sleep(20 * time.Second)
		host := f.Hosts[0]
		host.BeginShutdown()
		time.Sleep(10 * time.Second)
		host.PowerOff()
		time.Sleep(3 * time.Minute)
		host.Recover()
		f.expectResult(pipeline, 0, "2 of 2")
	})
}
