package cluster_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// quickService returns a service of three instances that is ready soon after it has started, and
// has no watch.
func quickService(behavior string) string {
	const check = "check: {role: readiness, interval: 100ms, timeout: 100ms, tcp: {port: http}}"
	cmdline := "cmdline: 'serve {{ports.http}} ready=100ms " + behavior + "'"
	return "update_config: {watch: 0}, " + serviceOf(3, "restart: always, "+check+", "+cmdline)
}

func TestUpdateWithoutWatchCatchesCrashInFirstSecond(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		old := f.awaitRunning(f.create("web", quickService("")), 3)
		f.expect(1, "job update --wait "+f.JobFile("web", quickService("exit=700ms")), "is ROLLED_BACK")
		if tasks := f.awaitRunning(web, 3); tasks[1] != old[1] || tasks[2] != old[2] {
			f.Errorf("the update stopped more than one instance: %v", tasks)
		}
		f.expect(0, "job update --wait "+f.JobFile("web", quickService("v2")))
	})
}

// A server that may still crash within its first second gets no requests.
func TestTaskIsNotListedInFirstSecond(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.Dewar("job", "create", f.JobFile("web", quickService("")))
		if first := f.awaitAge(0, 900*time.Millisecond); first.Health().Listed {
			f.Errorf("%v is listed after 900ms", first)
		}
		if first := f.awaitAge(0, 1100*time.Millisecond); !first.Health().Listed {
			f.Errorf("%v is not listed after 1.1s", first)
		}
	})
}

// afterMigration adds a step of six seconds before the server of a quickService.
func afterMigration(fields string) string {
	const step = "processes: [{name: migrate, cmdline: 'migrate exit=6s status=0'}, {after: [migrate], "
	return strings.Replace(fields, "processes: [{", step, 1)
}

func TestCrashAfterStepIsCaught(t *testing.T) {
	needs.Time(t)
	working, crashing := afterMigration(quickService("")), afterMigration(quickService("exit=700ms"))
	for name, test := range map[string]func(fixture){
		"by a first deployment": func(f fixture) {
			f.expect(1, "job run "+f.JobFile("web", crashing), "crash loop")
			f.expect(0, "job run "+f.JobFile("api", working))
		},
		"by an update without a watch": func(f fixture) {
			old := f.awaitRunning(f.create("web", working), 3)
			f.expect(1, "job run "+f.JobFile("web", crashing))
			if alive := countAlive(old); alive != 2 {
				f.Errorf("%d old tasks are alive, want 2", alive)
			}
		},
		"by a drain": func(f fixture) {
			old := f.awaitRunning(f.create("web", "sla_policy: {count: 2}, "+afterMigration(quickService("on=host2 exit=700ms"))), 3)
			f.AddHost()
			f.Dewar("cluster", "drain", "host1")
			time.Sleep(time.Minute)
			if alive := countAlive(old); alive != 2 {
				f.Errorf("%d old tasks are alive, want 2", alive)
			}
		},
		"but tolerated once": func(f fixture) {
			f.create("web", working)
			f.Dewar("job", "update", f.JobFile("web", afterMigration(withWatch("3s", quickService("v2")))))
			f.awaitAge(3, 6700*time.Millisecond).ExitProcess("app", 1)
			if u := f.awaitUpdate(web); u.Status != "ROLLED_FORWARD" {
				f.Errorf("the update is %s, want ROLLED_FORWARD", u.Status)
			}
		},
	} {
		t.Run(name, func(t *testing.T) { run(t, cluster.Config{Hosts: 1}, test) })
	}
}

func withWatch(watch, fields string) string {
	return strings.Replace(fields, "watch: 0", "watch: "+watch, 1)
}

// The watch begins a second after the start, so it covers the third second.
func TestShortWatchCatchesCrashInItsLastSecond(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		old := f.awaitRunning(f.create("web", quickService("")), 3)
		f.expect(1, "job run "+f.JobFile("web", withWatch("2s", quickService("exit=2600ms"))))
		if alive := countAlive(old); alive != 2 {
			f.Errorf("%d old tasks are alive, want 2", alive)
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
		f.create("web", withWatch("3s", quickService("v1")))
		f.Dewar("job", "update", f.JobFile("web", withWatch("3s", quickService("v2"))))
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
