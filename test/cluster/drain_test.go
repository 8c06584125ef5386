package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// watchDrain waits until a job has left a host and all instances are ready. It calls disturb
// meanwhile, and returns the lowest number of ready instances.
func (f fixture) watchDrain(job, host string, instances int, disturb func()) (fewest int) {
	f.Helper()
	fewest = instances
	for start := time.Now(); f.countOn(job, host) > 0 || f.countReady(job) < instances; time.Sleep(100 * time.Millisecond) {
		if time.Since(start) > time.Hour {
			f.Fatalf("the drain of %s has not ended: %v", host, f.Tasks(job))
		}
		fewest = min(fewest, f.countReady(job))
		disturb()
	}
	return fewest
}

// A drain honors each sla_policy, even across failovers. With timeout 0, all tasks move at once.
func TestDrainKeepsPolicies(t *testing.T) {
	needs.Time(t)
	for name, c := range map[string]struct {
		fields string
		fewest int
	}{
		"default":    {"", 3},
		"count":      {"sla_policy: {count: 2},", 2},
		"percentage": {"sla_policy: {percentage: 75},", 3},
		"duration":   {"sla_policy: {count: 3, duration: 1m},", 3},
		"overlap":    {"update_config: {overlap: true},", 4},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				f.create("web", c.fields+serviceOf(4, "cmdline: serve"))
				f.AddHost()
				move := func(from, to, timeout string, want int, disturb func()) {
					f.Helper()
					f.TryDewar("cluster", "activate", to) // at first it is not drained
					f.Dewar("cluster", "drain", "--timeout", timeout, from)
					if got := f.watchDrain(web, from, 4, disturb); got != want {
						f.Errorf("while %s was drained with timeout %s, %d instances were ready, want %d", from, timeout, got, want)
					}
				}
				move("host1", "host2", "1h", c.fewest, func() {})
				crasher := f.newCrasher(soak.NewRand(t))
				move("host2", "host1", "1h", c.fewest, func() {
					if crasher.crashes < 3 { // each one restarts the watch of an overlap
						crasher.maybeCrash()
					}
				})
				move("host1", "host2", "0", 0, func() {})
			})
		})
	}
}

func TestDrainWaitsForCoordinator(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.create("web", fmt.Sprintf("sla_policy: {coordinator_url: %q}, %s", cluster.CoordinatorURL, serviceOf(4, "cmdline: serve")))
		f.AddHost()
		f.SetCoordinator(false)
		f.Dewar("cluster", "drain", "host1")
		time.Sleep(10 * time.Minute)
		f.restartNode()
		if tasks := f.Launches(web); len(tasks) != 4 || f.countReady(web) != 4 {
			f.Fatalf("tasks were stopped without permission: %v", tasks)
		}
		f.SetCoordinator(true)
		f.watchDrain(web, "host1", 4, func() {})
		if n := f.countLogLines("stop? true"); n != 4 {
			f.Errorf("the coordinator permitted %d stops for 4 instances", n)
		}
	})
}

// job why names the sla_policy that keeps an instance on a draining host.
func TestWhyExplainsBlockedDrain(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.create("web", "sla_policy: {count: 3, duration: 1h}, "+serviceOf(4, "cmdline: serve"))
		f.Dewar("cluster", "drain", "host1")
		f.expect(0, "job why "+web, "the sla_policy (count: 3) requires 3 of 4 instances to be ready for 1h (ready: 0)")
	})
}

func TestDrainHonorsCountEqualToInstances(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		fields := "sla_policy: {count: 1}, " + serviceOf(1, "cmdline: serve")
		f.expect(0, "validate "+f.JobFile("web", fields), "a drain waits until its deadline")
		f.create("web", fields)
		other := f.create("other", serviceOf(1, "cmdline: serve"))
		f.Dewar("cluster", "drain", "--timeout", "1h", "host1")
		time.Sleep(59 * time.Minute)
		if f.countReady(web) != 1 || f.countReady(other) != 0 {
			f.Fatalf("before the deadline, the host has %v and %v, want only the first", f.Tasks(web), f.Tasks(other))
		}
		f.expect(0, "job why "+web, "count: 1")
		time.Sleep(2 * time.Minute)
		if tasks := f.Tasks(web); len(tasks) > 0 {
			f.Errorf("after the deadline, the host has %v", tasks)
		}
	})
}

// A canceled maintenance is detected even while offers are suppressed.
func TestCanceledMaintenance(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		const update = `{"type": "UPDATE_MAINTENANCE_SCHEDULE", "update_maintenance_schedule": {"schedule": {%s}}}`
		f.create("web", "sla_policy: {count: 3, duration: 1h}, "+serviceOf(4, "cmdline: serve")) // so the drain waits
		start := time.Now().Add(5 * time.Minute)
		f.callMaster(update, fmt.Sprintf(`"windows": [{"machine_ids": [{"hostname": "host1"}], "unavailability": {"start": {"nanoseconds": %d}}}]`, start.UnixNano()))
		drains := func() int { return len(must(f.Client.ListDrains(f.Context()))) }
		f.Until("the drain", func() bool { return drains() == 1 })
		time.Sleep(30 * time.Second) // longer than --min-offer-hold
		f.callMaster(update, "")
		f.Until("the end of the drain", func() bool { return drains() == 0 })
		if tasks := f.Launches(web); len(tasks) != 4 || f.countReady(web) != 4 {
			f.Errorf("a canceled maintenance stopped tasks: %v", tasks)
		}
	})
}
