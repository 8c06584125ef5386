package cluster_test

import (
	"testing"

	"github.com/dewarhq/dewar/test/cluster"
)

func TestRunReportsUnplacedInstance(t *testing.T) {
	run(t, cluster.Config{Hosts: 3}, func(f fixture) {
		f.createWithPending(1, "")
		file := f.JobFile("web", "instances: 3, update_config: {start_timeout: 1m}, "+onePerHost+cluster.Service("v2"))
		f.expect(1, "job run "+file, "skipped instance 1", "2 of 3 instances ready with this version")
		f.expect(1, "job run "+file, "unchanged", "2 of 3 instances ready with this version")
		f.expectVersion(2, "v2")
	})
}

func TestUnplacedInstanceDoesNotHideFailure(t *testing.T) {
	run(t, cluster.Config{Hosts: 3}, func(f fixture) {
		const job = "instances: 3, update_config: {max_failures: 2}, " + onePerHost
		f.createWithPending(2, "")
		f.updateEndsAs("ROLLED_BACK", 1, job+cluster.Service("v2 exit=1s"))
		f.expectVersion(2, "v1")
		f.updateEndsAs("ROLLED_FORWARD", 1, job+cluster.Service("v3 exit=1s on="+f.Tasks(web)[0].Host.Name))
	})
}

func TestUnplacedInstanceCreatesNoVolumeOnFreedHost(t *testing.T) {
	run(t, cluster.Config{Hosts: 3}, func(f fixture) {
		f.createWithPending(2, "")
		f.updateEndsAs("ROLLED_FORWARD", 1, "instances: 3, "+onePerHost+cluster.Service("v2", "storage: [{name: data, size: 64MB}]"))
		f.expectVersion(2, "v2")
	})
}

func TestUnplacedInstanceGetsHostFromItsBatch(t *testing.T) {
	run(t, cluster.Config{Hosts: 3}, func(f fixture) {
		f.createWithPending(0, "")
		f.updateEndsAs("ROLLED_FORWARD", 0, "instances: 1, update_config: {batch_size: 2}, "+onePerHost+cluster.Service("v2"))
		f.expectVersion(1, "v2")
	})
}
