package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

const onePerHost = `constraints: {host: "limit:1"}, `

// expectVersion checks that exactly n tasks of web are alive, and that all are ready and run a version.
func (f fixture) expectVersion(n int, version string) {
	f.Helper()
	tasks := f.Tasks(web)
	differs := func(t *cluster.Task) bool { return !strings.Contains(t.Spec.Processes[0].Cmdline, version) }
	if len(tasks) != n || f.countReady(web) != n || slices.ContainsFunc(tasks, differs) {
		f.Fatalf("got the tasks %v, want %d ready ones with %s", tasks, n, version)
	}
}

// keepsReady checks that at least n instances of web are ready throughout a period.
func (f fixture) keepsReady(n int, period time.Duration) {
	f.Helper()
	for end := time.Now().Add(period); time.Now().Before(end); time.Sleep(time.Second) {
		if ready := f.countReady(web); ready < n {
			f.Fatalf("%d instances are ready, want at least %d", ready, n)
		}
	}
}

// createWithPending creates web with one instance on each of three hosts, and drains the host of one.
func (f fixture) createWithPending(instance int, fields string) (host string) {
	f.Helper()
	f.create("web", "instances: 3, "+onePerHost+fields+cluster.Service("v1"))
	host = f.awaitRunning(web, 3)[instance].Host.Name
	f.Dewar("cluster", "drain", "--wait", host)
	return host
}

// updateEndsAs updates web, and checks the result.
func (f fixture) updateEndsAs(status string, unplaced int, fields string) {
	f.Helper()
	f.Dewar("job", "update", f.JobFile("web", fields))
	if u := f.awaitUpdate(web); u.Status != status || len(u.Unplaced) != unplaced {
		f.Fatalf("got %+v, want %s with %d unplaced instances", u, status, unplaced)
	}
}

func TestUpdateReplacesUnreadyInstanceFirst(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		f.awaitRunning(f.create("web", "instances: 2, "+cluster.Service("v1")), 2)[1].SetUnready(true)
		time.Sleep(time.Minute)
		f.Dewar("job", "update", f.JobFile("web", "instances: 2, "+cluster.Service("v2 ready=10s")))
		f.keepsReady(1, 3*time.Minute)
		f.expectVersion(2, "v2")
	})
}

func TestUpdateSkipsInstanceWithoutHost(t *testing.T) {
	needs.Time(t)
	for i, fields := range []string{
		"update_config: {watch: 10s}, ",
		"update_config: {batch_size: 3, watch: 0}, ",
		"update_config: {batch_size: 2}, compatibility: aurora, ",
		"update_config: {canary: 1, auto_promote: true}, ",
		"update_config: {sla_aware: true, batch_size: 2}, sla_policy: {count: 1}, ",
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			run(t, cluster.Config{Hosts: 3}, func(f fixture) {
				host := f.createWithPending(i%3, fields)
				job := "instances: 3, " + onePerHost + fields
				f.updateEndsAs("ROLLED_FORWARD", 1, job+cluster.Service("v2"))
				f.expectVersion(2, "v2")
				f.expect(0, "update status "+web, fmt.Sprintf("skipped instance %d: no host fits", i%3))
				if launches := f.Launches(web); len(launches) != 5 {
					f.Errorf("got the launches %v, want one more on each of two hosts", launches)
				}
				f.expect(1, "job update --wait "+f.JobFile("web", job+cluster.Service("v3 exit=10ms")), "is ROLLED_BACK")
				f.expectVersion(2, "v2")
				f.Dewar("cluster", "activate", host)
				time.Sleep(time.Minute)
				f.expectVersion(3, "v2")
			})
		})
	}
}

func TestUpdateWatchesInstanceThatGetsHost(t *testing.T) {
	needs.Time(t)
	t.Run("the revision fits", func(t *testing.T) {
		run(t, cluster.Config{Hosts: 3}, func(f fixture) {
			f.createWithPending(2, "")
			f.Dewar("job", "update", f.JobFile("web", "instances: 3, "+cluster.Service("v2 exit=20s")))
			f.keepsReady(2, 3*time.Minute)
			f.expectVersion(2, "v1")
		})
	})
	t.Run("a removed instance frees a host", func(t *testing.T) {
		run(t, cluster.Config{Hosts: 3}, func(f fixture) {
			f.createWithPending(1, "")
			f.updateEndsAs("ROLLED_FORWARD", 0, "instances: 2, "+onePerHost+cluster.Service("v2 ready=20s"))
			f.expectVersion(2, "v2")
		})
	})
	t.Run("the host returns after a failover", func(t *testing.T) {
		run(t, cluster.Config{Hosts: 3}, func(f fixture) {
			host := f.createWithPending(2, "")
			f.Dewar("job", "update", f.JobFile("web", "instances: 3, "+onePerHost+cluster.Service("v2 exit=20s on="+host)))
			time.Sleep(20 * time.Second)
			f.expect(0, "job why "+web, "1 skipped", "limit:1")
			f.restartNode()
			f.Dewar("cluster", "activate", host)
			f.awaitUpdate(web)
			f.expectVersion(3, "v1")
		})
	})
}

func TestDrainObeysPolicyOnEveryHost(t *testing.T) {
	needs.Time(t)
	for _, policy := range []string{"count: 3", "percentage: 75"} {
		t.Run(policy, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 4}, func(f fixture) {
				tasks := f.awaitRunning(f.create("web", "instances: all, sla_policy: {"+policy+"}, "+cluster.Service("v1")), 4)
				first := tasks[0].Host
				f.Dewar("cluster", "drain", "--wait", first.Name)
				f.Dewar("cluster", "drain", "--timeout", "20m", tasks[1].Host.Name, tasks[2].Host.Name)
				first.Crash()
				f.restartNode()
				f.keepsReady(3, 12*time.Minute)
				f.expect(0, "job why "+web, "requires 3 of 4 instances")
				first.Recover()
				f.keepsReady(3, time.Minute)
				f.Dewar("cluster", "activate", first.Name)
				f.keepsReady(3, 3*time.Minute)
				if left := f.countOn(web, tasks[1].Host.Name) + f.countOn(web, tasks[2].Host.Name); left != 1 {
					f.Errorf("%d tasks are on the draining hosts after another host has returned, want 1", left)
				}
				time.Sleep(5 * time.Minute)
				f.expectVersion(2, "v1")
			})
		})
	}
}

func TestStoppedInstanceDoesNotLowerCount(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		const job = "instances: 3, sla_policy: {count: 2}, update_config: {sla_aware: true, start_timeout: 1m}, "
		f.create("web", job+cluster.Service("v1"))
		f.Dewar("job", "stop", "--wait", web+"/2")
		f.Dewar("job", "update", f.JobFile("web", job+cluster.Service("v2 ready=10s")), web+"/0")
		f.keepsReady(2, 2*time.Minute)
		f.expectVersion(2, "v1")
	})
}

func TestRestartEndsWhileReplacementFlaps(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		f.create("web", "instances: 3, sla_policy: {count: 2, duration: 1m}, update_config: {start_timeout: 1m}, "+cluster.Service("v1"))
		time.Sleep(time.Minute)
		f.Dewar("job", "restart", web)
		for i := range 8 {
			time.Sleep(20 * time.Second)
			f.Tasks(web)[0].SetUnready(i%2 == 0)
		}
		f.expect(0, "job why "+web, "the last restart failed")
		time.Sleep(3 * time.Minute)
		if launches := f.Launches(web); len(launches) != 4 {
			f.Errorf("got the launches %v, want one replacement", launches)
		}
	})
}

func TestCancelRestart(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		f.create("web", "instances: 3, "+cluster.Service("v1 ready=20s"))
		f.expect(5, "job restart --cancel "+web, "no restart in progress")
		waited := make(chan int, 1)
		go func() {
			_, status := f.TryDewar("job", "restart", "--wait", web)
			waited <- status
		}()
		time.Sleep(10 * time.Second)
		f.expect(100, "job restart --cancel "+web+"/1", "only a whole job")
		f.expect(100, "job restart --cancel --wait "+web, "cannot be combined")
		f.expect(0, "job restart --cancel --reason mistake "+web, "restart canceled")
		if status := <-waited; status != 1 {
			f.Errorf("the waiting restart exited with status %d, want 1", status)
		}
		time.Sleep(2 * time.Minute)
		f.expectVersion(3, "v1")
		if launches := f.Launches(web); len(launches) != 4 {
			f.Errorf("got the launches %v, want one replacement", launches)
		}
		f.expect(0, "job status "+web, "canceled", "mistake")
	})
}

// The only instance that could try the revision is drained before it is ready.
func TestSkipsAloneDoNotCompleteUpdate(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		full := f.Hosts[0].Name
		f.create("big", "service: true, constraints: {host: "+full+"}, "+taskOf("cpu: 3.5", "cmdline: serve"))
		const job = "instances: all, update_config: {start_timeout: 2m}, "
		f.Dewar("job", "create", f.JobFile("web", job+cluster.Service("v1")))
		time.Sleep(time.Minute)
		f.expectVersion(1, "v1")
		f.Dewar("job", "update", f.JobFile("web", job+cluster.Service("v2 ready=never")))
		time.Sleep(30 * time.Second)
		f.Dewar("cluster", "drain", "--wait", f.Hosts[1].Name)
		time.Sleep(3 * time.Minute)
		f.Dewar("cluster", "activate", f.Hosts[1].Name)
		time.Sleep(5 * time.Minute)
		f.expectVersion(1, "v1")
	})
}
