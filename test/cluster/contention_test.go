package cluster_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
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
	for _, task := range []string{taskOf("cpu: 2.5", "cmdline: serve"), taskOf("cpu: 0.1", "cmdline: serve exit=40s")} {
		run(t, cluster.Config{Hosts: 2}, func(f fixture) {
			f.create("web", halfHostService("v1"))
			f.fill("")
			f.expect(1, "job run "+f.JobFile("web", "service: true, instances: 2, "+task), "ROLLED_BACK")
			f.expectVersion(2, "v1")
		})
	}
}

// The sick host is the only empty one, so it attracts the first replacement.
func TestReplacementReturnsFromSickHost(t *testing.T) {
	for _, defect := range []cluster.Defect{cluster.MissingExecutor, cluster.MissingUser, cluster.FailingPrograms} {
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
	}
}
