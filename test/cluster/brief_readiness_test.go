package cluster_test

import (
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

func TestRestartCatchesCrashInFirstSecond(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		old := f.awaitRunning(f.create("web", quickService("")), 3)
		fail := f.failNewTasks(old, 600*time.Millisecond)
		if status := f.restartWhile(fail); status != 1 || countAlive(old) != 2 {
			f.Errorf("exit status %d with %d old tasks, want 1 with 2", status, countAlive(old))
		}
	})
}
