package cluster_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/host/cmdio"
	"github.com/dewarhq/dewar/test/cluster"
)

// preferredJobs writes a file of preferred jobs, each given as NAME=CPUS. Those whose name starts with
// "migrate" are batch jobs, and "daemon" runs on every host.
func (f fixture) preferredJobs(jobs string) string {
	text := "jobs:\n"
	for job := range strings.FieldsSeq(jobs) {
		name, cpus, _ := strings.Cut(job, "=")
		fields := "service: true, " + taskOf("cpu: "+cpus, "cmdline: serve")
		if strings.HasPrefix(name, "migrate") {
			fields = taskOf("cpu: "+cpus, "cmdline: migrate exit=5s status=0")
		}
		if name == "daemon" {
			fields += ", instances: all"
		}
		text += fmt.Sprintf("- {role: www, environment: prod, name: %s, tier: preferred, %s}\n", name, fields)
	}
	path := filepath.Join(f.Dir, "jobs.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		f.Fatal(err)
	}
	return path
}

// A file whose jobs exceed the quota only together changes nothing. What counts is the usage at each
// step of the deployment.
func TestQuotaCoversWholeFile(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		f.Dewar("quota", "set", "www", "--cpu", "3")
		for _, command := range []string{"job run ", "job run --dry-run ", "job create "} {
			f.expect(cmdio.ExitConflict, command+f.preferredJobs("db=2 web=1.5"), "with www/prod/web, role www would use 3.5 CPUs, but its quota is 3 CPUs")
		}
		f.expect(cmdio.ExitConflict, "job create "+f.preferredJobs("migrate=2 web=2"), "quota exceeded")
		f.expect(cmdio.ExitConflict, "job run "+f.preferredJobs("web=2 migrate=2"), "with www/prod/migrate,")
		f.expect(cmdio.ExitUsage, "job status www/prod/db")

		f.expect(cmdio.ExitSuccess, "job run "+f.preferredJobs("db=1.9 migrate=1.1 web=1.1")) // a batch job returns its share
		f.expect(cmdio.ExitSuccess, "job run "+f.preferredJobs("db=1.9 migrate=1.1 web=1.1"))
		f.expect(cmdio.ExitSuccess, "job run "+f.preferredJobs("db=1 web=1"))
		f.expect(cmdio.ExitConflict, "job run "+f.preferredJobs("db=2 web=2"), "would use 4 CPUs")
		if revision := must(f.Client.JobStatus(f.Context(), "www/prod/db")).Revision; revision != 2 {
			f.Errorf("db has revision %d, want 2", revision)
		}
	})
}

func TestQuotaCountsEveryHost(t *testing.T) {
	run(t, cluster.Config{Hosts: 3}, func(f fixture) {
		f.Dewar("quota", "set", "www", "--cpu", "3")
		f.expect(cmdio.ExitSuccess, "job run "+f.preferredJobs("daemon=0.5"))
		f.awaitRunning("www/prod/daemon", 3)
		f.expect(cmdio.ExitConflict, "job run "+f.preferredJobs("web=1 daemon=0.9"), "would use 3.7 CPUs")
		f.expect(cmdio.ExitUsage, "job status "+web)
	})
}

func TestKillNowOfRemovedInstance(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.create("web", "shutdown_delay: 8m, "+serviceOf(4, "cmdline: serve"))
		f.Dewar("job", "scale", web, "2")
		f.expect(cmdio.ExitSuccess, "job kill --now "+web+"/3")
		time.Sleep(5 * time.Second)
		if tasks := f.Tasks(web); len(tasks) != 3 || len(f.withStatus(web, "RUNNING")) != 2 {
			f.Fatalf("%v are alive, want two that run and one that is stopping", tasks)
		}
		f.expect(cmdio.ExitUsage, "job kill --now "+web+"/2,3", "has no instance 3")
		f.expect(cmdio.ExitSuccess, "job kill --now "+web+"/1,2")
		time.Sleep(5 * time.Second)
		if !f.runsExactly(web, []int{0}) {
			f.Errorf("%v are alive, want only instance 0", f.Tasks(web))
		}
	})
}

// job why counts only the victims on hosts that the task could use.
func TestWhyCountsUsefulVictims(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		f.create("filler", "service: true, instances: 2, "+taskOf("cpu: 3", "cmdline: serve"))
		for host, want := range map[string]int{"host1": 1, "host9": 0} {
			f.Dewar("job", "create", f.JobFile(host, fmt.Sprintf("tier: preferred, constraints: {host: %s}, %s", host, taskOf("cpu: 2", "cmdline: serve"))))
			time.Sleep(10 * time.Second)
			why := f.Dewar("job", "why", host)
			if strings.Count(why, "may be preempted") != want || strings.Count(why, "1 task may be preempted") != want {
				f.Errorf("want %d victims in:\n%s", want, why)
			}
		}
	})
}
