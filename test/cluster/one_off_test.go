package cluster_test

import (
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// startOneOff starts a command that runs until it is stopped, and returns its job and its task.
func (f fixture) startOneOff(job string) (string, *cluster.Task) {
	f.Helper()
	key := must(f.Client.Exec(f.Context(), job, v1.Exec{Command: []string{"migrate"}, Interactive: true})).Job
	return key, f.awaitRunning(key, 1)[0]
}

// keepAlive acts as the client of a one-off job for a while.
func (f fixture) keepAlive(job string, d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(30 * time.Second) {
		if err := f.Client.KeepAlive(f.Context(), job); err != nil {
			f.T.Log(err)
		}
	}
}

func TestOneOffRunsAtMostOnce(t *testing.T) {
	needs.Time(t)
	for name, disturb := range map[string]func(fixture, string, *cluster.Task){
		"failure":   func(_ fixture, _ string, task *cluster.Task) { task.Exit(7) },
		"lost shim": func(_ fixture, _ string, task *cluster.Task) { task.LoseShim() },
		"dead host": func(_ fixture, _ string, task *cluster.Task) { task.Host.Crash() },
		"reboot": func(_ fixture, _ string, task *cluster.Task) {
			task.Host.Crash()
			task.Host.Recover()
		},
		"drain":   func(f fixture, _ string, task *cluster.Task) { f.TryDewar("cluster", "drain", task.Host.Name) },
		"restart": func(f fixture, job string, _ *cluster.Task) { f.TryDewar("job", "restart", job) },
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 2}, func(f fixture) {
				job, task := f.startOneOff(f.create("web", serviceOf(1, "cmdline: serve")))
				disturb(f, job, task)
				f.keepAlive(job, 15*time.Minute)
				if launches := f.Launches(job); len(launches) != 1 {
					f.Errorf("the command was launched as %v", launches)
				}
			})
		})
	}
}

func TestOneOffLastsAsLongAsItsClient(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Nodes: 3}, func(f fixture) {
		job, _ := f.startOneOff(f.create("web", serviceOf(1, "cmdline: serve")))
		f.keepAlive(job, 5*time.Minute)
		f.Leader().Kill()
		f.keepAlive(job, 5*time.Minute)
		if len(f.Tasks(job)) != 1 {
			f.Fatal("the command was stopped while its client was alive")
		}
		for pattern, want := range map[string]string{"": web, "www/prod/web*": web, "*/*/*.exec*": job} {
			if list := must(f.Client.ListJobs(f.Context(), pattern)); len(list) != 1 || list[0].Key != want {
				f.Errorf("the jobs for %q are %+v, want %s", pattern, list, want)
			}
		}
		if list := must(f.Client.ListAllEndpoints(f.Context(), "", "")); len(list) != 1 || list[0].Job != web {
			f.Errorf("the endpoints are %+v, want only that of %s", list, web)
		}

		time.Sleep(3 * time.Minute)
		if alive := f.Tasks(job); len(alive) != 0 {
			f.Errorf("without a client, %v still runs", alive)
		}
		time.Sleep(time.Hour)
		if _, err := f.Client.JobStatus(f.Context(), job); !client.IsNotFound(err) {
			f.Errorf("the job was not removed: %v", err)
		}
		if launches := f.Launches(web); len(launches) != 1 || !launches[0].Ended().IsZero() {
			f.Errorf("the service was disturbed: %v", launches)
		}
	})
}

func TestOneOffObeysConstraints(t *testing.T) {
	run(t, cluster.Config{Hosts: 3}, func(f fixture) {
		f.create("web", "constraints: {host: host2}, "+serviceOf(1, "cmdline: serve"))
		for range 4 {
			if _, task := f.startOneOff(web); task.Host.Name != "host2" {
				f.Fatalf("the command runs on %s, want host2", task.Host.Name)
			}
		}
	})
}

// Even the command of a job that may preempt others waits for capacity.
func TestOneOffInFullCluster(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.create("web", "service: true, priority: 5, "+taskOf("cpu: 1.5", "cmdline: serve"))
		other := f.create("other", "service: true, "+taskOf("cpu: 1.5", "cmdline: serve"))
		f.expect(111, "job exec --new -i --timeout 30m web -- migrate", "waiting for a host: ", "not enough CPUs", "did not start within 30m", "\ninstance 0: no agent fits")
		if launches := f.Launches(other); len(launches) != 1 || !launches[0].Ended().IsZero() {
			f.Errorf("another service was preempted: %v", launches)
		}
		if list := must(f.Client.ListJobs(f.Context(), "*/*/*.exec*")); len(list) != 0 {
			f.Errorf("the command may still start later: %+v", list)
		}
	})
}
