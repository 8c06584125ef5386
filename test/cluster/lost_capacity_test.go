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

const backlog = "www/prod/backlog"

// largeService takes as much of a host as three tasks of the backlog.
var largeService = "service: true, " + taskOf("cpu: 2.8", "cmdline: serve")

// startBacklog fills the cluster with tasks of a quarter of a host, which exit at different times.
func (f fixture) startBacklog(runtime time.Duration) {
	task := taskOf("cpu: 0.95", fmt.Sprintf("cmdline: work exit=%v status=0", runtime))
	f.Dewar("job", "create", f.JobFile("backlog", task))
	for size := 2; size <= 4*len(f.Hosts); size++ {
		time.Sleep(runtime / time.Duration(4*len(f.Hosts)))
		f.Dewar("job", "scale", backlog, fmt.Sprint(size))
	}
	f.Dewar("job", "scale", backlog, "120")
}

// loseHost crashes the host of a service's only task, and waits until its replacement is pending.
func (f fixture) loseHost(job string) {
	f.Tasks(job)[0].Host.Crash()
	f.Until("a replacement", func() bool { return len(f.withStatus(job, "PENDING")) == 1 })
}

func TestLostInstanceGathersCapacity(t *testing.T) {
	needs.Time(t)
	for _, failover := range []bool{false, true} {
		t.Run(fmt.Sprint("failover=", failover), func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				f.create("web", largeService)
				f.startBacklog(2 * time.Minute)
				f.loseHost(web)
				for i := 0; i < 15 && len(f.Tasks(web)) == 0; i++ {
					if n := len(f.Tasks(backlog)); n < 5 {
						f.Fatalf("%d batch tasks run, so more than one host is held", n)
					}
					if failover && i == 5 {
						f.restartNode()
						if len(f.Tasks(backlog)) == 8 {
							f.Fatal("the new leader has given the gathered capacity to batch tasks")
						}
					}
					time.Sleep(10 * time.Second)
				}
				time.Sleep(10 * time.Second)
				if services, batch := len(f.Tasks(web)), len(f.Tasks(backlog)); services != 1 || batch < 4 {
					f.Errorf("%d tasks of the service and %d batch tasks run, want 1 and at least 4", services, batch)
				}
			})
		})
	}
}

func TestNothingIsHeldWhereBatchTasksFreeTooLittle(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		f.create("other", "service: true, constraints: {host: host2}, "+taskOf("cpu: 1.9", "cmdline: serve"))
		f.create("web", largeService)
		f.startBacklog(time.Minute)
		f.loseHost(web)
		before := f.launchesOn(backlog, f.Host("host2"))
		time.Sleep(5 * time.Minute)
		if n := f.launchesOn(backlog, f.Host("host2")) - before; n < 9 {
			f.Errorf("%d batch tasks of a minute have started in 5 minutes, want two at a time", n)
		}
	})
}

func TestGatheringLeavesEndlessBatchTasks(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.create("web", largeService)
		slow, fast := f.AddHost(), f.AddHost()
		f.Dewar("job", "create", f.JobFile("backlog", "instances: 60, "+taskOf("cpu: 0.95", "cmdline: work")))
		time.Sleep(time.Minute)
		finishOldest := func(host *cluster.Host) {
			tasks := f.Tasks(backlog)
			tasks[slices.IndexFunc(tasks, func(task *cluster.Task) bool { return task.Host == host })].Exit(0)
			time.Sleep(20 * time.Second)
		}
		f.Dewar("job", "create", f.JobFile("tick", "cron_schedule: 0 0 1 6 *, constraints: {host: "+slow.Name+"}, "+taskOf("cpu: 0.1", "cmdline: work exit=1s status=0")))
		f.loseHost(web)
		finishOldest(slow)
		if n := f.countOn(backlog, slow.Name); n != 3 {
			f.Fatalf("%d batch tasks run on the host that should be held, want 3", n)
		}
		for i := 0; i < 10 && len(f.Tasks(web)) == 0; i++ {
			f.expect(0, "cron start --wait --timeout 15s www/prod/tick") // neither waits, nor prolongs the hold
			finishOldest(fast)
			if f.countOn(backlog, slow.Name) < 4 && f.countOn(backlog, fast.Name) < 4 {
				f.Fatalf("%v run, so both hosts are held", f.Tasks(backlog))
			}
		}
		if f.countOn(web, fast.Name) != 1 || f.countOn(backlog, slow.Name) != 4 {
			f.Errorf("%v and %v run, want the service on %s, and %s full again", f.Tasks(web), f.Tasks(backlog), fast.Name, slow.Name)
		}
	})
}

func TestPairWithDeadHostIsAdvisedToDrain(t *testing.T) {
	run(t, cluster.Config{Hosts: 3}, func(f fixture) {
		file := func(version string) string {
			return f.appFile(`web, instances: 2, constraints: {host: "limit:1"}, ` + cluster.Service(version, "storage: [{name: data, size: 100MB}]"))
		}
		f.expect(0, "job run "+file("v1"))
		dead := f.Tasks(web)[0].Host
		dead.Crash()
		time.Sleep(5 * time.Minute)
		drain := "cluster drain --timeout 0 " + dead.Name
		out, _ := f.TryDewar("job", "update", "--wait", "--timeout", "10s", file("v2"))
		if !strings.Contains(out, drain) || strings.Contains(out, "--abandon") {
			f.Fatalf("got %q, want only the advice %q", out, drain)
		}
		f.expect(0, drain)
		f.awaitUpdate(web)
		f.expectTasks("web", 1, "v2")
	})
}
