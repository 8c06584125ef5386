package cluster_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
)

// quickService returns a service of three instances that is ready soon after it has started, and
// has no watch.
func quickService(behavior string) string {
	const check = "check: {role: readiness, interval: 100ms, timeout: 100ms, tcp: {port: http}}"
	cmdline := "cmdline: 'serve {{ports.http}} ready=100ms " + behavior + "'"
	return "update_config: {watch: 0}, " + serviceOf(3, "restart: always, "+check+", "+cmdline)
}

// Before format 9, the scheduler does not request prompt reports, like one of an earlier release.
func TestUpdateWithoutWatchCatchesCrashInFirstSecond(t *testing.T) {
	for _, flag := range []string{"--max-log-format=8", "--max-log-format=9"} {
		t.Run(flag, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1, Flags: []string{flag}}, func(f fixture) {
				old := f.awaitRunning(f.create("web", quickService("")), 3)
				f.expect(1, "job update --wait "+f.JobFile("web", quickService("exit=700ms")), "is ROLLED_BACK")
				if tasks := f.awaitRunning(web, 3); tasks[1] != old[1] || tasks[2] != old[2] {
					f.Errorf("the update stopped more than one instance: %v", tasks)
				}
				f.expect(0, "job update --wait "+f.JobFile("web", quickService("v2")))
			})
		})
	}
}

func TestReadinessReachesSchedulerInFirstSecond(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.Dewar("job", "create", f.JobFile("web", quickService("")))
		first := f.awaitAge(0, 600*time.Millisecond)
		if f.countReady(web) == 0 || !*f.withStatus(web, "RUNNING")[first.Instance].Ready {
			f.Errorf("%v is not ready after 600ms", first)
		}
	})
}

// awaitAge waits until the nth task of web was launched the given time ago.
func (f fixture) awaitAge(n int, age time.Duration) *cluster.Task {
	f.Helper()
	for deadline := time.Now().Add(time.Minute); len(f.Launches(web)) <= n; time.Sleep(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			f.Fatalf("got %d launches, want %d", len(f.Launches(web)), n+1)
		}
	}
	task := f.Launches(web)[n]
	time.Sleep(time.Until(task.Launched.Add(age)))
	return task
}

func TestWaitCatchesCrashInFirstSecond(t *testing.T) {
	for _, command := range []string{"job run", "job create --wait"} {
		t.Run(command, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				f.expect(1, command+" "+f.JobFile("web", quickService("exit=700ms")), "crash loop")
			})
		})
	}
}

func TestUpdateToleratesOneCrashInFirstSecond(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		watched := func(version string) string { return strings.Replace(quickService(version), "watch: 0", "watch: 3s", 1) }
		f.create("web", watched("v1"))
		f.Dewar("job", "update", f.JobFile("web", watched("v2")))
		f.awaitAge(3, 700*time.Millisecond).Exit(1)
		if u := f.awaitUpdate(web); u.Status != "ROLLED_FORWARD" {
			f.Errorf("the update is %s, want ROLLED_FORWARD", u.Status)
		}
		f.expectVersion(3, "v2")
	})
}

func TestDrainDoesNotRelyOnFirstSecond(t *testing.T) {
	tests := map[string]struct {
		behavior string
		oldTasks int
	}{
		"the replacement crashes": {"on=host2 exit=700ms", 2},
		"the replacement works":   {"", 0},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				old := f.awaitRunning(f.create("web", "sla_policy: {count: 2}, "+quickService(tt.behavior)), 3)
				f.AddHost()
				f.Dewar("cluster", "drain", "host1")
				time.Sleep(15 * time.Second)
				if alive := countAlive(old); alive != tt.oldTasks {
					f.Errorf("%d old tasks are alive, want %d", alive, tt.oldTasks)
				}
			})
		})
	}
}

func TestRestartBudgetDoesNotRelyOnFirstSecond(t *testing.T) {
	const checks = "checks: [{role: readiness, interval: 100ms, timeout: 100ms, tcp: {port: http}}, " +
		"{name: alive, interval: 1s, initial_interval: 0s, tcp: {port: http}}]"
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		process := "cmdline: 'serve {{ports.http}} ready=400ms', " + checks
		old := f.awaitRunning(f.create("web", "restart_budget: {max_unavailable: 1}, "+serviceOf(3, process)), 3)
		time.Sleep(time.Minute)
		for _, task := range old {
			task.FailLiveness()
		}
		f.awaitAge(3, 700*time.Millisecond).Exit(1)
		time.Sleep(100 * time.Millisecond)
		kept := slices.DeleteFunc(old, func(task *cluster.Task) bool { return !task.Health().Listed })
		if len(kept) != 2 {
			f.Errorf("the old tasks %v still serve, want 2", kept)
		}
	})
}

func TestRestartCatchesCrashInFirstSecond(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		old := f.awaitRunning(f.create("web", quickService("")), 3)
		fail := f.failNewTasks(old, 600*time.Millisecond)
		if status := f.restartWhile(fail); status != 1 || countAlive(old) != 2 {
			f.Errorf("exit status %d with %d old tasks, want 1 with 2", status, countAlive(old))
		}
	})
}
