package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

func TestPreemptionOnBusyCluster(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	for _, c := range []struct {
		name    string
		hosts   int
		cpu     float64 // of a batch task
		seconds int     // that the shortest batch tasks run
	}{
		{name: "offers expire every second", hosts: 60, cpu: 0.45, seconds: 40},
		{name: "tasks change on every host", hosts: 5, cpu: 0.1, seconds: 15},
	} {
		t.Run(c.name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: c.hosts}, func(f fixture) {
				// The hosts are drained while the jobs are created, so that each gets tasks of all lengths.
				var hosts []string
				for _, host := range f.Hosts {
					hosts = append(hosts, host.Name)
				}
				f.Dewar(append([]string{"cluster", "drain"}, hosts...)...)
				for i := range 20 {
					task := taskOf(fmt.Sprint("cpu: ", c.cpu), fmt.Sprintf("cmdline: work exit=%dms status=0", 1000*c.seconds+1900*i))
					f.Dewar("job", "create", f.JobFile(fmt.Sprint("etl", i), "instances: 150, "+task))
				}
				f.Dewar(append([]string{"cluster", "activate"}, hosts...)...)
				time.Sleep(20 * time.Second)

				f.Dewar("job", "create", f.JobFile("web", "service: true, tier: preferred, "+taskOf("cpu: 3", "cmdline: serve")))
				time.Sleep(59 * time.Second)
				if len(f.Tasks(web)) > 0 {
					f.Fatal("the service runs before it may preempt")
				}
				time.Sleep(31 * time.Second)
				if len(f.Tasks(web)) == 0 {
					f.Error("the service does not run after 90s")
				}
			})
		})
	}
}

// Small batch tasks keep starting on every host, but none of them has to wait.
func TestPreemptionWithoutBacklog(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Hosts: 5}, func(f fixture) {
		minor := f.create("minor", "service: true, instances: 5, "+taskOf("cpu: 1", "cmdline: serve"))
		f.Dewar("job", "create", f.JobFile("web", "service: true, instances: 2, tier: preferred, "+taskOf("cpu: 3.2", "cmdline: serve")))
		for i := range 22 {
			f.Dewar("job", "create", f.JobFile(fmt.Sprint("etl", i), "instances: 5, "+taskOf("cpu: 0.1", "cmdline: work exit=6s status=0")))
			time.Sleep(4 * time.Second)
		}
		if tasks := f.Tasks(web); len(tasks) != 2 {
			f.Errorf("the service has the tasks %v after 88s, want 2", tasks)
		}
		if tasks := f.Launches(minor); len(tasks) != 7 {
			f.Errorf("the minor service has had the tasks %v, want 2 of 5 replaced", tasks)
		}
	})
}

// The least important victim is on a host where short batch tasks come and go.
func TestPreemptionPrefersBatchOnBusyHost(t *testing.T) {
	needs.Time(t)
	for _, length := range []string{"1s", "2s", "7s"} {
		t.Run(length, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 2}, func(f fixture) {
				const onBusyHost = "constraints: {host: host2}, "
				api := f.create("api", sized("priority: 10, constraints: {host: host1}", 3.8, ""))
				f.Dewar("job", "create", f.JobFile("large", onBusyHost+taskOf("cpu: 2.5", "cmdline: work")))
				f.awaitRunning("www/prod/large", 1)
				f.Dewar("job", "create", f.JobFile("small", "instances: 400, "+onBusyHost+taskOf("cpu: 0.6", "cmdline: work status=0 exit="+length)))
				f.Dewar("job", "create", f.JobFile("web", sized("tier: preferred", 2.4, "v1")))
				time.Sleep(90 * time.Second)
				f.expectVersion(1, "v1")
				if len(f.Tasks(api)) != 1 {
					f.Error("the service with priority 10 was preempted instead of a batch task")
				}
			})
		})
	}
}
