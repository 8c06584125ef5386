package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
)

const withStorage = "service: true, task: {storage: [{name: data, size: 100MB}], resources: {cpu: 0.1, ram: 64MB, disk: 64MB}, processes: [{name: app, cmdline: %q}]}"

// awaitBriefly is Until with a time limit.
func (f fixture) awaitBriefly(limit time.Duration, what string, cond func() bool) {
	f.Helper()
	start := time.Now()
	f.Until(what, cond)
	if took := time.Since(start); took > limit {
		f.Errorf("waited %s for %s, want at most %s", took, what, limit)
	}
}

func (f fixture) checkLaunches(job string, want int) {
	f.Helper()
	if got := f.Launches(job); len(got) != want {
		f.Fatalf("%s has had the tasks %v, want %d", job, got, want)
	}
}

// Instances leave at once. Those that can move do, and the others return with their host, however
// long the reboot takes.
func TestHostShutdown(t *testing.T) {
	for _, reboot := range []time.Duration{5 * time.Second, 3 * time.Minute} {
		t.Run(reboot.String(), func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				f.create("web", serviceOf(1, `cmdline: "stop=8s {{ports.http}}"`))
				db := f.create("db", fmt.Sprintf(withStorage, "serve"))
				daemon := f.create("daemon", "service: true, instances: all, "+taskOf("cpu: 0.1", "cmdline: serve"))
				host, other := f.Hosts[0], f.AddHost()
				f.awaitRunning(daemon, 2)
				listed := func() int { return len(must(f.Client.ListEndpoints(f.Context(), web, ""))) }
				if listed() != 1 {
					t.Fatal("web is not listed")
				}

				host.BeginShutdown()
				f.awaitBriefly(time.Second, "web to be unlisted", func() bool { return listed() == 0 })
				f.awaitBriefly(15*time.Second, "web to move", func() bool { return f.countOn(web, other.Name) == 1 })
				time.Sleep(time.Minute)
				for _, job := range []string{db, daemon} {
					if why, _ := f.TryDewar("job", "why", job); !strings.Contains(why, "shutting down or rebooting") {
						t.Errorf("dewar job why %s does not name the shutdown:\n%s", job, why)
					}
				}
				host.PowerOff()
				time.Sleep(reboot)
				host.Recover()
				f.awaitBriefly(15*time.Second, "the instances to return", func() bool {
					return f.countOn(db, host.Name) == 1 && f.countOn(daemon, host.Name) == 1
				})
				f.checkLaunches(web, 2)
				f.checkLaunches(db, 2)
				f.checkLaunches(daemon, 3)
			})
		})
	}
}

// A host without tasks rejects one task every five minutes, which is no failure of a batch job.
func TestStoppingHostRejectsTasks(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		const batch = "www/prod/batch"
		f.Hosts[0].BeginShutdown()
		f.Dewar("job", "create", f.JobFile("batch", "max_task_failures: 1, "+taskOf("cpu: 0.1", "cmdline: serve")))
		for launches := 1; launches <= 6; launches++ {
			time.Sleep(time.Minute)
			f.checkLaunches(batch, launches)
			time.Sleep(3*time.Minute + 30*time.Second)
			f.checkLaunches(batch, launches)
			time.Sleep(30 * time.Second)
		}
		for _, agent := range must(f.Client.ListAgents(f.Context())) {
			if agent.Why != "" {
				t.Errorf("the rejections count against the agent: %+v", agent)
			}
		}
		f.Hosts[0].PowerOff()
		f.Hosts[0].RenewID()
		f.awaitBriefly(15*time.Second, "the job to run", func() bool { return f.runsExactly(batch, upTo(1)) })
	})
}

// A scheduler that was down too receives the updates after the reboot, and must not wait for another.
func TestLateReportOfShutdown(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		db := f.create("db", fmt.Sprintf(withStorage, "serve"))
		f.Nodes[0].Stop()
		f.Hosts[0].BeginShutdown()
		time.Sleep(time.Second)
		f.Hosts[0].PowerOff()
		f.Hosts[0].Recover()
		f.Nodes[0].Start()
		f.awaitBriefly(30*time.Second, "the instance to return", func() bool { return len(f.Launches(db)) == 2 })
	})
}

// The host of a new task reboots for longer than start_timeout.
func TestUpdateSurvivesReboot(t *testing.T) {
	const update = "update_config: {start_timeout: 1m, max_per_instance_failures: 0}, "
	checked := `cmdline: "%s {{ports.http}}", checks: [{role: readiness, interval: 2s, http: {port: http, path: /}}]`
	for name, fields := range map[string]string{
		"storage":        "service: true, task: {storage: [{name: data, size: 100MB}], resources: {cpu: 0.1, ram: 64MB, disk: 64MB}, processes: [{name: app, " + checked + "}]}",
		"instances: all": "service: true, instances: all, " + taskOf("cpu: 0.1", checked),
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				job := f.create("app", update+fmt.Sprintf(fields, "serve"))
				f.Dewar("job", "update", f.JobFile("app", update+fmt.Sprintf(fields, "ready=45s stop=9s")))
				f.Until("the new task", func() bool { return len(f.Launches(job)) == 2 })
				time.Sleep(40 * time.Second)
				host := f.Hosts[0]
				host.BeginShutdown()
				time.Sleep(20 * time.Second)
				host.PowerOff()
				time.Sleep(3*time.Minute + 40*time.Second) // until shortly before a renewed timeout expires
				host.Recover()
				if u := f.awaitUpdate(job); u.Status != "ROLLED_FORWARD" || len(u.Failures) > 0 {
					t.Errorf("the update has ended as %+v", u)
				}
				f.checkLaunches(job, 3)
			})
		})
	}
}
