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

// fill creates a batch job whose tasks take half of a host each, and keep the cluster full.
func (f fixture) fill(behavior string) string {
	f.Dewar("job", "create", f.JobFile("analytics", "instances: 60, "+taskOf("cpu: 1.9", "cmdline: work "+behavior)))
	time.Sleep(time.Minute)
	return "www/prod/analytics"
}

func halfHostService(behavior string) string {
	return "service: true, instances: 2, " + taskOf("cpu: 1.9", "cmdline: serve "+behavior)
}

func (f fixture) launchesOn(job string, host *cluster.Host) int {
	return len(slices.DeleteFunc(f.Launches(job), func(task *cluster.Task) bool { return task.Host != host }))
}

func TestServiceKeepsCapacity(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		f.create("web", halfHostService("v1"))
		batch := f.fill("")
		f.expect(0, "job run "+f.JobFile("web", halfHostService("v2 stop=3s")))
		f.expect(0, "job restart --wait "+web)
		if _, status := f.TryDewar("job", "run", f.JobFile("web", halfHostService("exit=1s"))); status == 0 {
			f.Error("a bad version was deployed")
		}
		for range 3 { // with backoffs of up to a minute
			f.awaitRunning(web, 2)[0].Exit(1)
		}
		victim := f.awaitRunning(web, 2)[1]
		f.Nodes[0].Kill()
		victim.Exit(1)
		time.Sleep(5 * time.Minute)
		f.Nodes[0].Start()
		time.Sleep(time.Minute)
		host := f.awaitRunning(web, 2)[1].Host
		if n := len(f.Launches(batch)); n != 2 {
			f.Errorf("%d batch tasks have started, want 2", n)
		}
		host.Crash()
		time.Sleep(30 * time.Second)
		host.Recover()
		time.Sleep(time.Minute)
		f.awaitRunning(web, 2)
	})
}

func TestHopelessReplacementHoldsUpNobody(t *testing.T) {
	for _, cause := range []string{"size", "backoff"} {
		t.Run(cause, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 2}, func(f fixture) {
				f.create("web", halfHostService("v1"))
				batch := f.fill("")
				if cause == "size" {
					f.Dewar("job", "update", f.JobFile("web", "service: true, instances: 2, update_config: {overlap: true}, "+taskOf("cpu: 9", "cmdline: serve")))
					time.Sleep(time.Second)
					f.Dewar("update", "abort", web)     // an update keeps the capacity for its rollback
					f.Dewar("job", "restart", web+"/0") // this gives up the old revision
				}
				for i := 0; cause == "backoff" && i < 4; i++ {
					f.awaitRunning(web, 2)[0].Exit(1)
				}
				time.Sleep(15 * time.Second)
				if n := len(f.Tasks(batch)); n != 3 {
					f.Errorf("%d batch tasks run, want 3", n)
				}
			})
		})
	}
}

func TestUpdateBesideSickHost(t *testing.T) {
	needs.Time(t)
	for _, defect := range []cluster.Defect{cluster.MissingExecutor, cluster.MissingUser, cluster.FailingPrograms} {
		t.Run(string(defect), func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				sick := f.Tasks(f.create("web", "instances: 3, "+cluster.Service("v1")))[0].Host
				sick.Break(defect)
				job := "instances: 3, " + cluster.Service("v2")
				if defect == cluster.FailingPrograms { // nothing tells this from a bad version
					f.Dewar("job", "update", f.JobFile("web", job))
					f.awaitUpdate(web)
					f.expect(0, "update status "+web, "ROLLED_BACK", "(on "+sick.Name+")")
					time.Sleep(time.Hour)
				}
				f.expect(0, "job run "+f.JobFile("web", job))
				f.expectVersion(3, "v2")
				if attempts := f.launchesOn(web, sick) - 1; attempts != 1 {
					f.Errorf("%d attempts on the sick host, want 1", attempts)
				}
				sick.Repair()
				time.Sleep(10 * time.Minute)
				f.expect(0, "job run "+f.JobFile("web", "instances: 3, "+cluster.Service("v3")))
				if n := f.countOn(web, sick.Name); n != 1 {
					f.Errorf("%d instances run on the repaired host, want 1", n)
				}
			})
		})
	}
}

func TestUserIsMissingEverywhere(t *testing.T) {
	for _, hosts := range []int{1, 3} {
		t.Run(fmt.Sprint("hosts=", hosts), func(t *testing.T) {
			run(t, cluster.Config{Hosts: hosts}, func(f fixture) {
				const job = "instances: 3, update_config: {rollback_on_failure: false}, "
				old := f.Tasks(f.create("web", job+cluster.Service("v1")))
				for _, host := range f.Hosts {
					host.Break(cluster.MissingUser)
				}
				f.Dewar("job", "update", f.JobFile("web", job+cluster.Service("v2")))
				if status := f.awaitUpdate(web).Status; status != "FAILED" {
					f.Errorf("the update is %s, want FAILED", status)
				}
				if n := countAlive(old); n != 2 {
					f.Errorf("%d old tasks run, want 2", n)
				}
				if tasks := f.Launches(web); len(tasks) != 5 {
					f.Errorf("launched %v, want 5 tasks", tasks)
				}
			})
		})
	}
}

func TestCronRunsLeaveSickHost(t *testing.T) {
	needs.Time(t)
	for defect, wantStarted := range map[cluster.Defect]int{cluster.FailingPrograms: 15, cluster.MissingUser: 16, cluster.MissingExecutor: 16} {
		t.Run(string(defect), func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				f.Hosts[0].Break(defect)
				f.Dewar("job", "create", f.JobFile("web", `instances: 3, cron_schedule: "30 * * * *", `+taskOf("cpu: 1", "cmdline: work exit=10m status=0")))
				time.Sleep(5 * time.Hour)
				if sick, all := f.launchesOn(web, f.Hosts[0]), len(f.Launches(web)); sick != 1 || all != wantStarted {
					f.Errorf("%d of %d tasks were on the sick host, want 1 of %d", sick, all, wantStarted)
				}
			})
		})
	}
}

func TestServiceLeavesSickHostOfFullCluster(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		victim := f.Tasks(f.create("web", halfHostService("")))[0]
		f.fill("exit=4m status=0")
		victim.Host.Break(cluster.MissingExecutor)
		victim.Exit(1)
		time.Sleep(10 * time.Minute)
		if n := f.countReady(web); n != 2 {
			f.Errorf("%d instances are ready, want 2", n)
		}
	})
}

func TestHostDiesDuringUpdate(t *testing.T) {
	needs.Time(t)
	for name, size := range map[string]string{"all hosts": "instances: all, ", "one per host": "instances: 3, " + onePerHost} {
		for _, delay := range []time.Duration{0, 500 * time.Millisecond, 5 * time.Second, 20 * time.Second} {
			t.Run(fmt.Sprintf("%s after %v", name, delay), func(t *testing.T) {
				run(t, cluster.Config{}, func(f fixture) {
					job := size + "update_config: {start_timeout: 2m}, "
					host := f.awaitRunning(f.create("web", job+cluster.Service("v1")), 3)[0].Host
					f.Dewar("job", "update", f.JobFile("web", job+cluster.Service("v2 ready=10s")))
					time.Sleep(delay)
					host.Crash()
					if status := f.awaitUpdate(web).Status; status != "ROLLED_FORWARD" {
						f.Errorf("the update is %s, want ROLLED_FORWARD", status)
					}
					f.expectVersion(2, "v2")
				})
			})
		}
	}
}

// The instance of the dead host is pending, and must not take the host of one that is being restarted.
func TestRestartPassesDeadHost(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		old := f.awaitRunning(f.create("web", "instances: 3, "+onePerHost+cluster.Service("v1")), 3)
		old[0].Host.Crash()
		time.Sleep(6 * time.Minute)
		f.Dewar("job", "restart", web)
		time.Sleep(2 * time.Minute)
		if alive, ready := countAlive(old), f.countReady(web); alive != 0 || ready != 2 {
			f.Errorf("%d old tasks are alive and %d instances are ready, want 0 and 2", alive, ready)
		}
	})
}

// Outside an update, the job would remove the instances of those hosts after ten minutes.
func TestUpdateOnAllHostsOutlastsRemovedHosts(t *testing.T) {
	needs.Time(t)
	for hosts, removed := range map[int]int{2: 1, 5: 3} {
		t.Run(fmt.Sprintf("%d of %d removed", removed, hosts), func(t *testing.T) {
			run(t, cluster.Config{Hosts: hosts}, func(f fixture) {
				for _, task := range f.awaitRunning(f.create("web", "instances: all, "+cluster.Service("v1")), hosts)[:removed] {
					task.Host.Crash()
				}
				time.Sleep(6 * time.Minute)
				f.Dewar("job", "update", f.JobFile("web", "instances: all, "+cluster.Service("v2")))
				if u := f.awaitUpdate(web); u.Status != "ROLLED_FORWARD" {
					f.Fatalf("the update has ended as %+v, want ROLLED_FORWARD", u)
				}
				f.expectVersion(hosts-removed, "v2")
			})
		})
	}
}

// Hosts are rebooted or reclaimed one by one, whichever revision they run.
func TestGoodUpdateOutlastsHostTurnover(t *testing.T) {
	run(t, cluster.Config{Hosts: 6}, func(f fixture) {
		const job = "instances: 6, update_config: {watch: 1m}, " + onePerHost
		tasks := f.awaitRunning(f.create("web", job+cluster.Service("v1")), 6)
		f.Dewar("job", "update", f.JobFile("web", job+cluster.Service("v2")))
		time.Sleep(150 * time.Second)
		for _, instance := range []int{0, 5, 1} { // new, old, new
			host := tasks[instance].Host
			host.BeginShutdown()
			time.Sleep(5 * time.Second)
			host.PowerOff()
			time.Sleep(20 * time.Second)
			host.Recover()
			time.Sleep(10 * time.Second)
		}
		if u := f.awaitUpdate(web); u.Status != "ROLLED_FORWARD" {
			f.Fatalf("the update has ended as %+v", u)
		}
		f.expectVersion(6, "v2")
	})
}

func TestHostDiesWithMaster(t *testing.T) {
	needs.Time(t)
	const mount = "isolation: {volumes: [{source: /srv, target: /srv}]}"
	for _, test := range []struct {
		name, job, action string
		movesAfter        time.Duration
	}{
		{"service", cluster.Service(""), "", 3 * time.Minute},
		{"delay", "partition_policy: {delay_secs: 2m}, " + cluster.Service(""), "", 5 * time.Minute},
		{"drained", cluster.Service(""), "drain", 0},
		{"batch", taskOf("cpu: 1", "cmdline: work"), "", 10 * time.Minute},
		{"gone batch", taskOf("cpu: 1", "cmdline: work"), "gone", 15 * time.Minute},
		{"host mount", cluster.Service("", mount), "", 10 * time.Minute},
	} {
		t.Run(test.name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 2}, func(f fixture) {
				f.Dewar("job", "create", f.JobFile("web", test.job))
				host := f.awaitRunning(web, 1)[0].Host
				host.Crash()
				f.StartMaster()
				start := time.Now()
				time.Sleep(5 * time.Second)
				if _, metrics := f.Get(f.Nodes[0].URL + "/metrics"); !strings.Contains(metrics, `unconfirmed_tasks{key="www/prod/web"} 1`) {
					f.Errorf("the metrics lack the unconfirmed task:\n%s", metrics)
				}
				switch test.action {
				case "drain":
					f.Dewar("cluster", "drain", "--timeout", "1s", host.Name)
				case "gone":
					f.callMaster(`{"type": "MARK_AGENT_GONE", "mark_agent_gone": {"agent_id": {"value": %q}}}`, f.withStatus(web, "RUNNING")[0].Agent)
				}
				if took := f.awaitRunning(web, 1)[0].Launched.Sub(start); took < test.movesAfter || took > test.movesAfter+30*time.Second {
					f.Errorf("the task moved after %v, want %v", took, test.movesAfter)
				}
			})
		})
	}
}

func TestLateAgentsKeepTheirTasks(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		tasks := f.Tasks(f.create("web", "instances: 3, "+cluster.Service("ready=2m")))
		tasks = append(tasks, f.awaitRunning(f.create("logs", "instances: all, "+cluster.Service("")), 3)...)
		for _, host := range f.Hosts {
			host.Partition()
		}
		f.StartMaster()
		time.Sleep(4 * time.Minute)
		for _, host := range slices.Backward(f.Hosts) {
			host.Recover()
			time.Sleep(20 * time.Second)
		}
		time.Sleep(10 * time.Minute)
		f.awaitRunning(web, 3)
		if n := countAlive(tasks); n != len(tasks) {
			f.Errorf("%d of %d tasks have survived", n, len(tasks))
		}
	})
}

func TestCronInstancesSpreadAgain(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{}, func(f fixture) {
		f.Dewar("job", "create", f.JobFile("web", `instances: 3, cron_schedule: "5 */2 * * *", `+taskOf("cpu: 1", "cmdline: work exit=10m status=0")))
		time.Sleep(6 * time.Minute)
		first := f.Tasks(web)
		first[0].Exit(1)
		first[1].Exit(1)
		time.Sleep(2 * time.Hour)
		if n := f.countOn(web, first[2].Host.Name); n != 3 {
			f.Fatalf("%d instances of the next run are on the host without a failure, want 3", n)
		}
		time.Sleep(24 * time.Hour)
		for _, host := range f.Hosts {
			if f.countOn(web, host.Name) != 1 {
				f.Fatalf("after a day, the instances are not spread: %v", f.Tasks(web))
			}
		}
	})
}
