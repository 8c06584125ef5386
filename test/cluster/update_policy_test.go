package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// overlappingService tolerates one instance that does not serve, so that only its policy can block an update.
func overlappingService(instances int, policy string) string {
	const config = "update_config: {sla_aware: true, overlap: true, batch_size: 3, start_timeout: 1m, max_failures: 1}"
	return fmt.Sprintf("instances: %d, %s, %s %s", instances, config, policy, cluster.Service("v1"))
}

// Instance 0, which stays, is not ready. Each of the others may be removed, but not all of them.
func TestOverlapKeepsLastReadyInstance(t *testing.T) {
	for name, policy := range map[string]string{
		"count":              "sla_policy: {count: 1},",
		"count and duration": "sla_policy: {count: 1, duration: 5m},",
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				f.create("web", overlappingService(3, policy))
				f.Tasks(web)[0].SetUnready(true)
				time.Sleep(time.Minute)
				f.Dewar("job", "update", f.JobFile("web", overlappingService(1, policy)))
				time.Sleep(30 * time.Second)
				if n := f.countReady(web); n != 1 {
					f.Fatalf("%d instances are ready, want 1", n)
				}
				f.expect(0, "job why "+web, "requires 1 of 2 instances to be ready (")
				f.Tasks(web)[0].SetUnready(false)
				f.awaitRunning(web, 1)
			})
		})
	}
}

func TestOverlapScalesDownAtOnce(t *testing.T) {
	for name, policy := range map[string]string{
		"default":    "",
		"count":      "sla_policy: {count: 2, duration: 1h},",
		"percentage": "sla_policy: {percentage: 95, duration: 1h},",
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				f.create("web", overlappingService(5, policy))
				f.Tasks(web)[0].SetUnready(policy == "") // the default policy does not apply
				time.Sleep(time.Minute)
				f.Dewar("job", "update", f.JobFile("web", overlappingService(2, policy)))
				time.Sleep(time.Second)
				if tasks := f.Tasks(web); len(tasks) != 2 {
					f.Errorf("the tasks after a second are %v, want 2", tasks)
				}
			})
		})
	}
}

// Instance 0 is not ready, so the policy would let none of the two added instances go.
func TestOverlapRollsBackAddedInstances(t *testing.T) {
	const policy = "sla_policy: {percentage: 95},"
	run(t, cluster.Config{}, func(f fixture) {
		f.create("web", overlappingService(3, policy))
		first := f.Tasks(web)[0]
		f.Dewar("job", "update", f.JobFile("web", overlappingService(5, policy)))
		f.awaitRunning(web, 5)
		first.SetUnready(true)
		time.Sleep(20 * time.Second)
		f.Dewar("job", "rollback", web)
		time.Sleep(time.Second)
		if tasks := f.Tasks(web); len(tasks) != 3 {
			f.Errorf("the tasks after a second are %v, want 3", tasks)
		}
	})
}

func TestBlockedRemovalIgnoresDuration(t *testing.T) {
	const policy = "sla_policy: {count: 1, duration: 1h},"
	run(t, cluster.Config{}, func(f fixture) {
		f.create("web", overlappingService(2, policy))
		f.Tasks(web)[0].SetUnready(true)
		time.Sleep(time.Minute)
		f.Dewar("job", "update", f.JobFile("web", overlappingService(1, policy)))
		time.Sleep(61 * time.Second)
		if u := f.lastUpdate(web); !u.Over || f.countReady(web) != 1 {
			f.Errorf("after start_timeout, the update is %s with the tasks %v", u.Status, f.Tasks(web))
		}
	})
}

const twoEverywhere = "instances: all, sla_policy: {count: 2}, update_config: {sla_aware: true}, "

func TestUpdateIgnoresNewHost(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		f.awaitRunning(f.create("web", twoEverywhere+cluster.Service("v1")), 2)
		f.Dewar("job", "update", f.JobFile("web", twoEverywhere+cluster.Service("v2")))
		f.AddHost()
		time.Sleep(10 * time.Second)
		f.restartNode()
		time.Sleep(3 * time.Minute)
		f.expectVersion(3, "v2")
	})
}

func TestUpdateIgnoresReturnedHost(t *testing.T) {
	needs.Time(t)
	for name, leave := range map[string]func(*cluster.Host){
		"crash":     (*cluster.Host).Crash,
		"partition": (*cluster.Host).Partition,
		"shutdown": func(host *cluster.Host) {
			host.BeginShutdown()
			time.Sleep(10 * time.Second)
			host.PowerOff()
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				f.awaitRunning(f.create("web", twoEverywhere+cluster.Service("v1")), 3)
				leave(f.Hosts[2])
				time.Sleep(time.Hour)
				f.Dewar("job", "update", f.JobFile("web", twoEverywhere+cluster.Service("v2")))
				time.Sleep(5 * time.Second)
				f.Hosts[2].Recover()
				time.Sleep(3 * time.Minute)
				f.expectVersion(3, "v2")
			})
		})
	}
}

// The host has no instance until the update ends, so another stop would leave one of three.
func TestUpdateCountsDrainedHost(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		f.awaitRunning(f.create("web", twoEverywhere+cluster.Service("v1")), 3)
		time.Sleep(11 * time.Minute) // a new leader does not lower the number of hosts
		f.Dewar("cluster", "drain", "host3")
		time.Sleep(time.Minute)
		f.Dewar("job", "update", f.JobFile("web", twoEverywhere+cluster.Service("v2")))
		time.Sleep(time.Minute)
		f.Dewar("cluster", "activate", "host3")
		time.Sleep(time.Minute)
		if tasks := f.Launches(web); len(tasks) != 3 || f.countReady(web) != 2 {
			f.Errorf("the update has replaced an instance: %v", tasks)
		}
	})
}

func TestOverlapScaleDownKeepsLastKnownInstance(t *testing.T) {
	const settings = onePerHost + "partition_policy: {reschedule: false}, update_config: {overlap: true, batch_size: 2}"
	for _, isLost := range []bool{false, true} {
		t.Run(fmt.Sprint("lost=", isLost), func(t *testing.T) {
			run(t, cluster.Config{Hosts: 3}, func(f fixture) {
				first := f.Tasks(f.create("web", sized("instances: 3, "+settings, 1, "v1")))[0]
				if isLost {
					first.Host.Crash()
					time.Sleep(2 * time.Minute)
				}
				f.Dewar("job", "update", f.JobFile("web", sized("instances: 1, "+settings, 1, "v1")))
				time.Sleep(2 * time.Second)
				f.expectVersion(1, "v1")
				f.keepsReady(1, 15*time.Minute)
			})
		})
	}
}

func TestUpdateObeysPolicyByDefault(t *testing.T) {
	for settings, want := range map[string]int{"": 2, ", sla_aware: false": 0} {
		run(t, cluster.Config{}, func(f fixture) {
			job := "instances: 3, sla_policy: {count: 2}, update_config: {watch: 1s, batch_size: 3" + settings + "}, "
			f.create("web", job+cluster.Service("v1"))
			f.Dewar("job", "update", f.JobFile("web", job+cluster.Service("v2 ready=5s")))
			fewest := 3
			f.Until("the end of the update", func() bool {
				fewest = min(fewest, f.countReady(web))
				return f.lastUpdate(web).Over
			})
			if fewest != want {
				f.Errorf("with %q, at least %d instances were ready, want %d", settings, fewest, want)
			}
			f.expectVersion(3, "v2")
		})
	}
}
