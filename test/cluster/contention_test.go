package cluster_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestUnplaceablePriorityHoldsUpNobody(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		file := f.JobFile("etl", "instances: 60, "+taskOf("cpu: 1.9", "cmdline: work exit=2m status=0"))
		otherRole := strings.Replace(string(must(os.ReadFile(file))), "role: www", "role: data", 1)
		if err := os.WriteFile(file, []byte(otherRole), 0o644); err != nil {
			f.Fatal(err)
		}
		f.Dewar("job", "create", file)
		time.Sleep(time.Minute)
		f.Dewar("job", "create", f.JobFile("huge", "priority: 5, "+taskOf("cpu: 9", "cmdline: work")))
		f.expect(0, "job run --timeout 2m "+f.JobFile("web", cluster.Service("")))
	})
}

// The version fails twice for a reason that is not on any host, such as a database that is down.
func TestRetriedUpdateStaysSpread(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		f.create("web", serviceOf(3, "cmdline: serve v1"))
		file := f.JobFile("web", serviceOf(3, "cmdline: serve v2"))
		for range 2 {
			f.Dewar("job", "update", file)
			time.Sleep(15 * time.Second)
			f.Tasks(web)[0].Exit(1)
			f.awaitUpdate(web)
		}
		f.expect(0, "job run "+file)
		if tasks := f.Tasks(web); f.countOn(web, tasks[0].Host.Name) > 1 {
			f.Errorf("instances share a host: %v", tasks)
		}
	})
}

func TestRollbackKeepsCapacity(t *testing.T) {
	needs.Time(t)
	for name, task := range map[string]string{
		"larger revision":   taskOf("cpu: 2.5", "cmdline: serve"),
		"crashing revision": taskOf("cpu: 0.1", "cmdline: serve exit=40s"),
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 2}, func(f fixture) {
				f.create("web", halfHostService("v1"))
				f.fill("")
				f.expect(1, "job run "+f.JobFile("web", "service: true, instances: 2, "+task), "ROLLED_BACK")
				f.expectVersion(2, "v1")
			})
		})
	}
}

// The sick host is the only empty one, so it attracts the first replacement.
func TestReplacementReturnsFromSickHost(t *testing.T) {
	needs.Time(t)
	for _, defect := range []cluster.Defect{cluster.MissingExecutor, cluster.MissingUser, cluster.FailingPrograms} {
		t.Run(string(defect), func(t *testing.T) {
			run(t, cluster.Config{Hosts: 2}, func(f fixture) {
				f.create("web", halfHostService("v1"))
				f.Dewar("job", "create", f.JobFile("etl", "instances: 8, constraints: {host: '!host3'}, "+taskOf("cpu: 1.9", "cmdline: work")))
				f.AddHost().Break(defect)
				time.Sleep(time.Minute)
				deploy := "job run " + f.JobFile("web", halfHostService("v2"))
				if defect == cluster.FailingPrograms {
					f.expect(1, deploy, "ROLLED_BACK")
				} else {
					f.expect(0, "job restart --wait "+web)
				}
				time.Sleep(10 * time.Minute)
				f.expect(0, deploy)
				f.expectVersion(2, "v2")
			})
		})
	}
}

func TestBacklogSurvivesSickHost(t *testing.T) {
	needs.Time(t)
	for defect, attempts := range map[cluster.Defect]string{cluster.MissingUser: "1", cluster.FailingPrograms: "2"} {
		t.Run(string(defect), func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				f.Hosts[0].Break(defect)
				job := "instances: 30, max_task_failures: " + attempts + ", " + taskOf("cpu: 1.9", "cmdline: work exit=2m status=0")
				f.expect(0, "job run "+f.JobFile("web", job))
			})
		})
	}
}

func TestBacklogReturnsToRepairedHost(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		f.Hosts[0].Break(cluster.FailingPrograms)
		batch := f.fill("")
		f.Hosts[0].Repair()
		time.Sleep(6 * time.Minute)
		if n := len(f.Tasks(batch)); n != 4 {
			f.Errorf("%d tasks run, want 4", n)
		}
	})
}

func TestBacklogThatFailsEverywhereEnds(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		if n := len(f.withStatus(f.fill("exit=1s"), "FAILED")); n != 60 {
			f.Errorf("%d instances have failed after a minute, want 60", n)
		}
	})
}

func TestNewAgentAwaitsInstancesAll(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		const job = "instances: all, update_config: {canary: 1}, "
		f.awaitRunning(f.create("web", job+cluster.Service("v1")), 2)
		batch := f.fill("")
		f.Hosts[0].RenewID()
		f.awaitRunning(web, 2)

		f.expect(6, "job run "+f.JobFile("web", job+cluster.Service("v2")))
		host := f.AddHost()
		time.Sleep(5 * time.Minute)
		if n := f.countOn(batch, host.Name); n != 1 {
			f.Errorf("%d batch tasks run on the new host, want 1", n)
		}
		f.Dewar("job", "promote", web)
		f.awaitRunning(web, 3)
	})
}
