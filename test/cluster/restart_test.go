package cluster_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// restartWhile runs job restart --wait, calls observe until that exits, and returns its exit status.
func (f fixture) restartWhile(observe func()) int {
	done := make(chan int)
	go func() {
		_, status := f.TryDewar("job", "restart", "--wait", web)
		done <- status
	}()
	for {
		select {
		case status := <-done:
			return status
		case <-time.After(200 * time.Millisecond):
			observe()
		}
	}
}

// failNewTasks returns a function that makes the processes of all but the old tasks exit at an interval,
// as after the rotation of a secret to a wrong value.
func (f fixture) failNewTasks(old []*cluster.Task, interval time.Duration) func() {
	exits := map[*cluster.Task]time.Duration{}
	return func() {
		for _, task := range f.Tasks(web) {
			if !slices.Contains(old, task) && time.Since(task.Launched) >= (exits[task]+1)*interval {
				exits[task]++
				task.Exit(1)
			}
		}
	}
}

func countAlive(tasks []*cluster.Task) int {
	return len(slices.DeleteFunc(slices.Clone(tasks), func(task *cluster.Task) bool { return !task.Ended().IsZero() }))
}

func TestRestartStopsAtFailingReplacement(t *testing.T) {
	needs.Time(t)
	for _, process := range []string{"cmdline: work", "cmdline: work, restart: always"} {
		for _, interval := range []time.Duration{10 * time.Second, 40 * time.Second} {
			t.Run(fmt.Sprint(process, " ", interval), func(t *testing.T) {
				run(t, cluster.Config{}, func(f fixture) {
					old := f.Tasks(f.create("web", serviceOf(3, process)))
					fail := f.failNewTasks(old, interval)
					if status := f.restartWhile(fail); status != 1 || countAlive(old) != 2 {
						f.Errorf("exit status %d with %d old workers, want 1 with 2", status, countAlive(old))
					}
					if status := f.restartWhile(fail); status != 1 || countAlive(old) == 0 {
						f.Errorf("a second restart has exit status %d with %d old workers", status, countAlive(old))
					}
				})
			})
		}
	}
}

// The watch is longer than start_timeout and the default --timeout.
func TestRestartWatchesOnlyOnce(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{}, func(f fixture) {
		f.create("web", "update_config: {watch: 15m}, "+serviceOf(4, "cmdline: work"))
		for target, want := range map[string]time.Duration{web: 15 * time.Minute, web + "/0-3": 0} {
			old, start := f.Tasks(web), time.Now()
			f.Dewar("job", "restart", "--wait", target)
			if took := time.Since(start); took < want || took > want+20*time.Second || countAlive(old) > 0 {
				f.Errorf("the restart of %s took %v and left %d tasks, want about %v", target, took, countAlive(old), want)
			}
		}
	})
}

func TestRestartOverlaps(t *testing.T) {
	for hosts, wantReady := range map[int]int{3: 2, 2: 1} { // with two hosts, no replacement fits
		t.Run(fmt.Sprint("hosts=", hosts), func(t *testing.T) {
			run(t, cluster.Config{Hosts: hosts}, func(f fixture) {
				f.create("web", "instances: 2, shutdown_delay: 20s, update_config: {overlap: true}, "+onePerHost+cluster.Service("ready=5s"))
				old, ready := f.Tasks(web), 2
				status := f.restartWhile(func() { ready = min(ready, f.countReady(web)) })
				if status != 0 {
					f.Errorf("exit status = %v, want 0", status)
				}
				if ready != wantReady {
					f.Errorf("%d instances stayed ready, want %d", ready, wantReady)
				}
				if n := countAlive(old); n > 0 {
					f.Errorf("%d old tasks remain, want none", n)
				}
			})
		})
	}
}

func TestFailedRestartKeepsOverlappedTask(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		old := f.Tasks(f.create("web", "update_config: {overlap: true}, "+cluster.Service("ready=5s")))
		status := f.restartWhile(f.failNewTasks(old, 10*time.Second))
		time.Sleep(2 * time.Minute)
		if status != 1 || !slices.Equal(f.Tasks(web), old) {
			f.Errorf("exit status %d with the tasks %v, want 1 with %v", status, f.Tasks(web), old)
		}
	})
}

// The scheduler restarts while an instance is down.
func TestBatchRestartContinuesOnceRunning(t *testing.T) {
	const key = "www/prod/copy"
	run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
		f.Dewar("job", "create", f.JobFile("copy", "instances: 3, "+batchOf("exit=1h stop=4s")))
		time.Sleep(time.Minute)
		f.Dewar("job", "restart", key)
		time.Sleep(2 * time.Second)
		f.expectLaunches("copy", 3)
		time.Sleep(5 * time.Second)
		f.expectLaunches("copy", 4)
		f.restartNode()
		f.Until("the restart to end", func() bool { return must(f.Client.JobStatus(f.Context(), key)).Rolling == "" })
		f.expectLaunches("copy", 6)
	})
}

// The process takes 58 of the 60 seconds that a preempted task has to stop.
func TestPreemptionHonorsShutdownDelay(t *testing.T) {
	for delay, want := range map[string]time.Duration{"0s": 58 * time.Second, "6s": 64 * time.Second, "8m": 68 * time.Second} {
		t.Run("shutdown_delay="+delay, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				const task = "task: {finalization_wait: 5m, resources: {cpu: 3, ram: 64MB}, processes: [{name: app, stop_timeout: 4m, cmdline: serve stop=58s}]}"
				victim := f.Tasks(f.create("web", "service: true, shutdown_delay: "+delay+", "+task))[0]
				f.Dewar("job", "create", f.JobFile("api", "service: true, tier: preferred, "+task))
				for start := time.Now(); victim.Health().Listed && time.Since(start) < time.Hour; {
					time.Sleep(100 * time.Millisecond)
				}
				unlisted := time.Now()
				f.awaitRunning("www/prod/api", 1)
				if got := victim.Ended().Sub(unlisted).Round(time.Second); got != want {
					f.Errorf("the task exited %v after it was unlisted, want %v", got, want)
				}
			})
		})
	}
}

func TestRestartProgressCountsRestartedInstances(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		f.create("web", "instances: 3, "+cluster.Service("ready=10s"))
		f.expect(0, "job restart --wait "+web, " 0 of 3", " 1 of 3", " 2 of 3", " 3 of 3")
	})
}

func TestRestartWaitsForPartitionDelay(t *testing.T) {
	run(t, cluster.Config{Hosts: 4}, func(f fixture) {
		f.create("web", "instances: 3, partition_policy: {delay_secs: 1m}, "+onePerHost+cluster.Service("v1 ready=12s"))
		restart := f.invoke("job restart --wait " + web)
		time.Sleep(5 * time.Second)
		f.Tasks(web)[0].Host.Crash()
		f.keepsReady(2, 5*time.Minute)
		f.expectResult(restart, 0, "")
		f.expectVersion(3, "v1")
	})
}

// Each crash makes the restart wait for the lost instance again, which is no progress.
func TestBlockedRestartEndsDespiteCrashes(t *testing.T) {
	const job = "instances: 2, shutdown_delay: 10s, sla_policy: {percentage: 60}, update_config: {start_timeout: 2m}, " + onePerHost
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		tasks := f.awaitRunning(f.create("web", job+cluster.Service("v1")), 2)
		f.Dewar("job", "restart", "--batch-size", "2", web)
		time.Sleep(5 * time.Second)
		tasks[0].Host.Crash() // while its task is stopping
		for range 4 {
			time.Sleep(90 * time.Second)
			tasks[1].Exit(1)
		}
		time.Sleep(time.Minute)
		if rolling := must(f.Client.JobStatus(f.Context(), web)).Rolling; rolling != "" || countAlive(tasks[1:]) != 1 {
			f.Errorf("got the rollout %q and the tasks %v, want none and only %v", rolling, f.Tasks(web), tasks[1])
		}
		f.expect(0, "job status "+web, "no instance could be stopped within 2m")
	})
}
