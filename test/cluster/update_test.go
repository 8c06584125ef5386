package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
)

func TestUpdateToCrashLoopRollsBack(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		untouched := f.awaitRunning(f.create("web", serviceOf(2, "restart: always, cmdline: serve")), 2)[1]
		// With restart: always, the task stays RUNNING.
		bad := f.JobFile("web", serviceOf(2, "restart: always, cmdline: serve exit=10ms"))
		f.expect(1, "job update --wait "+bad, "is ROLLED_BACK", "process app exited with status 1", "simulated failure")
		if tasks := f.awaitRunning(web, 2); tasks[1] != untouched || f.withStatus(web, "RUNNING")[0].Revision != 1 {
			f.Errorf("unexpected tasks after the rollback: %v", tasks)
		}
	})
}

// A version whose process runs, and whose Aurora health check cannot pass, is rolled back.
func TestUpdateWithFailingCheck(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		untouched := f.awaitRunning(f.create("web", serviceOf(2, "cmdline: serve")), 2)[1]
		const check = "task: {health_check_config: {health_checker: {shell: {shell_command: probe}}, initial_interval_secs: 0}, "
		fields := strings.Replace(serviceOf(2, "cmdline: serve hang=0s"), "task: {", check, 1)
		f.expect(1, "job update --wait "+f.JobFile("web", "update_config: {watch: 0}, "+fields), "is ROLLED_BACK", "is unhealthy")
		if u := f.lastUpdate(web); len(u.Failures) != 1 || f.awaitRunning(web, 2)[1] != untouched {
			f.Errorf("the update %+v left %v", u, f.Tasks(web))
		}
	})
}

func TestResumeRejectsDeadCanary(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		const config = "update_config: {watch: 0, canary: 1}, "
		untouched := f.awaitRunning(f.create("web", config+serviceOf(2, "cmdline: serve")), 2)[1]
		f.expect(5, "job update --wait "+f.JobFile("web", config+serviceOf(2, "cmdline: serve exit=1m")))
		f.expect(0, "update status "+web, "canaries are healthy")
		f.Until("a throttled canary", func() bool { return len(f.withStatus(web, "THROTTLED")) == 1 })
		f.expect(0, "update status "+web, "0 updated", "1 failed", "unhealthy canaries: 0", "exited with status 1")
		f.expect(5, "update resume "+web, "is not healthy", "--force")
		if !untouched.Ended().IsZero() {
			f.Error("a rejected resume stopped instance 1")
		}
		f.Dewar("update", "resume", "--force", web)
		f.Until("the update of instance 1", func() bool { return !untouched.Ended().IsZero() })
	})
}

// An instance whose readiness check does not pass is no endpoint, and fails an update.
func TestReadiness(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		endpoints := func() int { return len(must(f.Client.ListEndpoints(f.Context(), web, ""))) }
		f.Dewar("job", "create", f.JobFile("web", cluster.Service("ready=1m")))
		time.Sleep(50 * time.Second)
		f.expect(0, "job why "+web, "not ready")
		if len(f.withStatus(web, "RUNNING")) != 1 || endpoints() != 0 {
			f.Error("want a RUNNING instance that is no endpoint")
		}
		f.Until("an endpoint", func() bool { return endpoints() == 1 })
		f.Dewar("job", "update", f.JobFile("web", "update_config: {watch: 0, rollback_on_failure: false}, "+cluster.Service("ready=never")))
		if u := f.awaitUpdate(web); u.Status != "FAILED" || len(u.Failures) != 1 || endpoints() != 0 {
			f.Errorf("got %d endpoints after the update %+v", endpoints(), u)
		}
	})
}

func TestCreateWaitsForReadiness(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		if f.create("web", cluster.Service("ready=1m")); f.countReady(web) != 1 {
			f.Error("job create --wait returned before the readiness check passed")
		}
		for name, process := range map[string]string{"process": "restart: always, cmdline: serve exit=10ms", "task": "cmdline: serve exit=10ms"} {
			f.expect(1, "job create --wait "+f.JobFile(name, serviceOf(1, process)), `/0 is in a crash loop: app exited with status 1: "simulated failure"`)
		}
	})
}

// Without a master or a scheduler, tasks cannot be placed and no status updates arrive. That time
// does not count against an update, even if it exceeds start_timeout.
func TestUpdateWaitsForMasterAndLeader(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		fields := "service: true, update_config: {start_timeout: 1m}, " + taskOf("cpu: 3", "cmdline: serve")
		f.create("web", fields)
		for i, outage := range []struct{ begin, end func() }{{f.StopMaster, f.StartMaster}, {f.Nodes[0].Kill, f.Nodes[0].Start}} {
			f.Dewar("job", "update", f.JobFile("web", fmt.Sprintf("instances: %d, %s", i+2, fields))) // no host has capacity
			time.Sleep(10 * time.Second)
			outage.begin()
			f.AddHost()
			time.Sleep(10 * time.Minute)
			outage.end()
			if u := f.awaitUpdate(web); u.Status != "ROLLED_FORWARD" || u.Failed > 0 || u.Touched == 0 {
				f.Errorf("the update to %d instances: %+v", i+2, u)
			}
		}
	})
}

func TestAbortedRollbackEndsOverlap(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		config := fmt.Sprintf("update_config: {overlap: true, watch: 30s, sla_aware: true}, sla_policy: {coordinator_url: %q}, ", cluster.CoordinatorURL)
		const process = "checks: [{role: readiness, interval: 1s, shell: probe}], cmdline: serve"
		f.create("web", config+serviceOf(1, process))
		f.Dewar("job", "update", f.JobFile("web", config+serviceOf(1, process+" v=2")))
		time.Sleep(15 * time.Second)
		f.SetCoordinator(false)
		f.Tasks(web)[0].SetUnready(true) // so the rollback cannot simply keep the old task
		time.Sleep(10 * time.Second)
		f.Dewar("update", "rollback", web)
		time.Sleep(time.Minute)
		if tasks := f.Tasks(web); len(tasks) != 2 {
			f.Fatalf("%v are alive while the rollback waits, want both revisions", tasks)
		}
		f.Dewar("update", "abort", web)
		f.awaitRunning(web, 1)
	})
}

// Such a process has not failed, but is briefly unlisted after each exit.
func TestRollbackToProcessThatKeepsFinishing(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		const config = "update_config: {watch: 45s, start_timeout: 1m}, "
		f.create("web", config+serviceOf(2, `restart: always, cmdline: "serve {{thermos.ports[http]}} exit=20s status=0"`))
		f.expect(1, "job update --wait "+f.JobFile("web", config+serviceOf(2, "restart: always, cmdline: serve exit=3s")), "is ROLLED_BACK")
	})
}

// The time that instances take to recover does not count toward start_timeout, even once they have.
func TestUpdateOutlastsRecovery(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		const config = "update_config: {watch: 5s, start_timeout: 10s, sla_aware: true}, sla_policy: {count: 2, duration: 30s}, "
		const process = "restart: always, checks: [{role: readiness, interval: 1s, shell: probe}], cmdline: serve"
		f.create("web", config+serviceOf(3, process))
		time.Sleep(time.Minute)
		setUnready := func(unready bool) {
			for _, task := range f.Tasks(web) {
				task.SetUnready(unready)
			}
		}
		setUnready(true)
		f.Until("no ready instance", func() bool { return f.countReady(web) == 0 })
		f.Dewar("job", "update", f.JobFile("web", config+serviceOf(3, process+" v=2")))
		time.Sleep(20 * time.Second)
		setUnready(false)
		if u := f.awaitUpdate(web); u.Status != "ROLLED_FORWARD" {
			f.Errorf("got %+v, want ROLLED_FORWARD", u)
		}
	})
}
