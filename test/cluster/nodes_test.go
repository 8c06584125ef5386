package cluster_test

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// requireHealth checks the status of a node's health routes.
func (f fixture) requireHealth(n *cluster.Node, want int, routes ...string) {
	f.Helper()
	for _, route := range routes {
		if status, body := f.Get(n.URL + route); status != want {
			f.Errorf("%s of %s = %d %s, want %d", route, n.Name, status, body, want)
		}
	}
}

func TestLeaderDiskHangs(t *testing.T) {
	needs.Time(t)
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint("nodes=", nodes), func(t *testing.T) {
			run(t, cluster.Config{Nodes: nodes}, func(f fixture) {
				f.create("web", serviceOf(2, "cmdline: serve"))
				time.Sleep(time.Minute)
				hung := f.Leader()
				hung.HangDisk()
				f.TryDewar("job", "scale", web, "3") // its write hangs
				time.Sleep(15 * time.Second)
				f.requireHealth(hung, http.StatusServiceUnavailable, "/health", "/leader", "/leaderhealth")
				f.expect(0, "cluster status", "disk does not complete writes")
				if nodes == 1 {
					hung.ResumeDisk()
				}
				must(f.Client.ScaleJob(f.Context(), web, 4)) // from now on, the client reads from the leader
				f.awaitRunning(web, 4)
				hung.ResumeDisk()
				time.Sleep(time.Minute)
				f.requireHealth(hung, http.StatusOK, "/health")
				f.requireHealth(f.Leader(), http.StatusOK, "/leader", "/leaderhealth")
				if tasks := f.Launches(web); len(tasks) != 4 {
					f.Errorf("launched %v, want 4 tasks", tasks)
				}
			})
		})
	}
}

func TestClientOutlastsSlowFailover(t *testing.T) {
	run(t, cluster.Config{Nodes: 3, Flags: []string{"--raft-multiplier", "10"}}, func(f fixture) {
		f.create("web", serviceOf(1, "cmdline: serve"))
		lost := f.Leader()
		others := slices.DeleteFunc(slices.Clone(f.Nodes), func(n *cluster.Node) bool { return n == lost })
		lost.Kill()
		time.AfterFunc(15*time.Second, f.Net.Partition(others[0].Name, others[1].Name)) // a failover may take less by chance
		f.expect(0, "job scale www/prod/web 2", "retrying for 1m15s")
	})
}

// Whichever node survives, and whether or not it has restarted, commands explain the outage.
func TestCommandsWithoutMajority(t *testing.T) {
	needs.Time(t)
	for i := range 3 {
		t.Run(fmt.Sprint("survivor=", i), func(t *testing.T) {
			run(t, cluster.Config{Nodes: 3, SlowRaft: true}, func(f fixture) {
				f.create("web", serviceOf(1, "cmdline: serve"))
				daily, latest := filepath.Join(f.Dir, "daily"), filepath.Join(f.Dir, "latest")
				f.Dewar("cluster", "backup", daily)
				time.Sleep(time.Hour)
				f.create("late", serviceOf(2, "cmdline: serve"))
				time.Sleep(3 * time.Second) // until the followers have the commit index
				survivor := f.Nodes[i]
				lost := slices.Delete(slices.Clone(f.Nodes), i, i+1)
				for _, n := range lost {
					n.Kill()
				}
				const needsTwo = "an election requires 2 of the 3 nodes"
				f.expect(111, "cluster peers remove "+lost[0].Name, needsTwo, `"dewar cluster status" shows what to do`)
				lost[0].Empty()
				lost[0].Start()
				time.Sleep(time.Minute)
				f.expect(0, "cluster status", needsTwo, "2 of 3 nodes do not respond", lost[1].PeerAddress(), "another node, "+lost[0].Name, "dewar cluster backup --scheduler "+survivor.URL)
				f.expect(0, "cluster status --scheduler "+lost[0].URL, "waiting to join", lost[1].PeerAddress(), survivor.PeerAddress())
				f.expect(0, "cluster backup "+latest, "2 jobs and 3 tasks; the last entry is from 2000-01-01T01:0")
				f.expect(0, "cluster restore --dry-run "+daily, "from 2000-01-01T00:0", "kills 2 running tasks", "www/prod/late/0", "www/prod/late/1")
				f.expect(0, "cluster restore --dry-run "+latest, "has every running task")

				survivor.Kill()
				survivor.Flags = append(survivor.Flags, "--peers", survivor.Name+":9000")
				survivor.Start()
				time.Sleep(time.Minute)
				f.expect(0, "cluster status", "address has changed from "+survivor.PeerAddress()+" to "+survivor.Name+":9000", "dewar-scheduler recover")
				if output, status := f.TryDewar("cluster", "backup", latest); status == 0 || !strings.Contains(output, "cluster status") {
					f.Errorf("a node that has not loaded its state wrote a backup: %s", output)
				}
				f.requireHealth(survivor, http.StatusServiceUnavailable, "/health", "/leader")
				f.requireHealth(lost[0], http.StatusServiceUnavailable, "/health", "/leader")
			})
		})
	}
}

// A script restores nothing without --yes, unless the scheduler is empty.
func TestRestoreRequiresConfirmation(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		empty, backup := filepath.Join(f.Dir, "empty"), filepath.Join(f.Dir, "backup")
		f.Dewar("cluster", "backup", empty)
		f.Dewar("job", "run", f.JobFile("report", "cron_schedule: 0 0 1 6 *, "+batchOf("v1")))
		f.Dewar("cluster", "backup", backup)
		f.Dewar("job", "run", f.JobFile("report", "cron_schedule: 0 0 1 6 *, "+batchOf("v2")))
		f.Dewar("job", "run", f.JobFile("dump", "cron_schedule: 0 0 1 6 *, "+batchOf("v1")))
		f.create("web", serviceOf(1, "cmdline: serve"))
		task := f.Tasks(web)[0]

		f.expect(100, "cluster restore "+backup, "removes 2 jobs", "www/prod/dump", "configuration of 1 job", "www/prod/report", task.ID, "use --yes")
		time.Sleep(time.Minute)
		f.expect(0, "job list", "www/prod/dump")
		if !slices.Contains(f.Tasks(web), task) {
			f.Fatalf("%v was killed without a confirmation", task)
		}

		f.expect(0, "cluster restore --yes "+empty)
		f.Until("the task to be killed", func() bool { return len(f.Tasks(web)) == 0 })
		f.expect(0, "cluster restore "+backup)
		f.expect(0, "job list", "www/prod/report")
	})
}

// A dry run lists exactly the tasks that the restore then kills.
func TestDryRunPredictsRestore(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.create("web", serviceOf(3, "cmdline: serve"))
		f.Dewar("job", "create", f.JobFile("big", "service: true, instances: 2, "+taskOf("cpu: 3", "cmdline: serve")))
		time.Sleep(time.Minute)
		backup := filepath.Join(f.Dir, "backup")
		f.Dewar("cluster", "backup", backup) // one task is pending
		f.AddHost()
		f.Dewar("job", "restart", web+"/1")
		f.create("late", serviceOf(1, "cmdline: serve"))
		time.Sleep(5 * time.Minute)
		alive := func() []*cluster.Task {
			return slices.Concat(f.Tasks(web), f.Tasks("www/prod/big"), f.Tasks("www/prod/late"))
		}
		before := alive()
		output := f.Dewar("cluster", "restore", "--dry-run", backup)
		time.Sleep(5 * time.Minute)
		if !slices.Equal(alive(), before) || !strings.Contains(output, "kills 3 running tasks") {
			f.Fatalf("tasks changed from %v to %v after:\n%s", before, alive(), output)
		}
		f.Dewar("cluster", "restore", "--yes", backup)
		time.Sleep(20 * time.Minute)
		for _, task := range before {
			if killed := !slices.Contains(alive(), task); killed != strings.Contains(output, task.ID) {
				f.Errorf("%v: killed = %v after:\n%s", task, killed, output)
			}
		}
	})
}
