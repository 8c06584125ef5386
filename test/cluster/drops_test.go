package cluster_test

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// breakSandboxes returns an event after which the first n hosts drop every task.
func breakSandboxes(n int) func(fixture) {
	return func(f fixture) {
		for _, host := range f.Hosts[:n] {
			host.Break(cluster.NoSandbox)
		}
	}
}

func TestDroppedTaskIsReported(t *testing.T) {
	run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
		f.Hosts[0].Break(cluster.NoSandbox)
		f.Dewar("job", "create", f.JobFile("web", sized("instances: all", 1, "")))
		time.Sleep(45 * time.Second)
		f.expectLaunches("web", 4)

		const backoff = "backing off: host1 could not create the task's sandbox"
		f.expect(0, "job status "+web, backoff)
		f.expect(0, "job list", backoff)
		why := f.Dewar("job", "why", web)
		if !strings.Contains(why, backoff) || strings.Count(why, "No space left on device") != 1 || strings.Contains(why, "installed") {
			f.Errorf("want the backoff, the agent's reason once, and no advice about the installation:\n%s", why)
		}
		if restarts := must(f.Client.JobStatus(f.Context(), web)).Each[0].Health.Restarts; restarts != 0 {
			f.Errorf("the instance has %d restarts, want 0", restarts)
		}
	})
}

// The only host drops tasks for ten minutes, across a failover, and is then repaired.
func TestBackoffAfterDrop(t *testing.T) {
	needs.Time(t)
	for name, job := range map[string]string{
		"service":    sized("instances: 1", 1, ""),
		"every host": sized("instances: all", 1, ""),
		"storage":    cluster.Service("", withData),
		"batch":      "max_task_failures: 1, " + taskOf("cpu: 1", "cmdline: work"),
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
				f.Hosts[0].Break(cluster.NoSandbox)
				f.Dewar("job", "create", f.JobFile("web", job))
				time.Sleep(5 * time.Minute)
				f.restartNode()
				time.Sleep(5 * time.Minute)
				if n := len(f.Launches(web)); n < 18 || n > 24 {
					f.Errorf("%d tasks were launched, want about two a minute", n)
				}
				f.Hosts[0].Repair()
				time.Sleep(35 * time.Second)
				if ready := f.countReady(web); ready != 1 {
					f.Errorf("%d instances are ready after the repair, want 1", ready)
				}
			})
		})
	}
}

func TestOtherHostIsTriedDuringBackoff(t *testing.T) {
	run(t, cluster.Config{Hosts: 3, SlowRaft: true}, func(f fixture) {
		breakSandboxes(3)(f)
		f.Dewar("job", "create", f.JobFile("web", sized("instances: 1", 1, "")))
		time.Sleep(4 * time.Second)
		f.expectLaunches("web", 3)
		time.Sleep(41 * time.Second)
		f.AddHost()
		time.Sleep(4 * time.Second)
		f.awaitBriefly(time.Second, "a ready task", func() bool { return f.countReady(web) == 1 })
	})
}

// A backoff costs an instance neither its capacity nor the host of its files.
func TestInstanceKeepsHostDuringBackoff(t *testing.T) {
	needs.Time(t)
	const hostMount = "isolation: {volumes: [{source: /srv, target: /data}]}"
	for name, c := range map[string]struct {
		job     string
		prepare func(fixture)
	}{
		"full cluster": {job: restartless("instances: 1", "1", "v1"), prepare: fixture.addRival},
		"host mount":   {job: strings.Replace(cluster.Service("v1", hostMount), "restart: always, ", "", 1), prepare: addHost},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
				f.create("web", c.job)
				c.prepare(f)
				f.Hosts[0].Break(cluster.NoSandbox)
				exitFirstTask(f)
				time.Sleep(3 * time.Minute)
				f.Hosts[0].Repair()
				time.Sleep(time.Minute)
				f.expectVersion(1, "v1")
				if n := f.countOn(web, "host1"); n != 1 {
					f.Errorf("host1 has %d tasks of the job, want 1", n)
				}
			})
		})
	}
}

func TestUpdateWithDroppedTasks(t *testing.T) {
	needs.Time(t)
	three := checked("instances: 3", "1", "v1")
	threeNew := checked("instances: 3, update_config: {start_timeout: 1m}", "1", "v2")
	repair := func(f fixture) { f.Hosts[0].Repair() }
	runReleases(t, []release{
		{name: "one host works", hosts: 4, before: three, after: threeNew, prepare: breakSandboxes(3), fewest: 2, readyAtEnd: "v2 v2 v2"},
		{name: "repair just in time", before: three, after: threeNew, prepare: breakSandboxes(1), events: at(52*time.Second, repair),
			fewest: 2, readyAtEnd: "v2 v2 v2"},
		{name: "no host works", hosts: 2, before: three, after: threeNew, prepare: breakSandboxes(2),
			status: 1, output: "start_timeout", fewest: 2, readyAtEnd: "v1 v1"},
	})
}

func TestRestartUsesHostRepairedInTime(t *testing.T) {
	run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
		f.create("web", checked("instances: 2, update_config: {start_timeout: 1m}", "1", "v1"))
		f.Hosts[0].Break(cluster.NoSandbox)
		restart := f.invoke("job restart --wait " + web)
		time.Sleep(50 * time.Second)
		f.Hosts[0].Repair()
		f.expectResult(restart, 0, "")
	})
}

func TestDeploymentReportsDropsOnce(t *testing.T) {
	run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
		f.create("web", checked("instances: 1", "1", "v1"))
		f.Hosts[0].Break(cluster.NoSandbox)
		after := checked("instances: 1, update_config: {start_timeout: 1m, rollback_on_failure: false}", "1", "v2")
		output, _ := f.TryDewar("job", "run", f.JobFile("web", after))
		if n := strings.Count(output, "ROLLING_FORWARD; backing off: host1 could not create the task's sandbox"); n != 1 {
			f.Errorf("the progress has the backoff %d times, want once:\n%s", n, output)
		}
	})
}
