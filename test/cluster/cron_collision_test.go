package cluster_test

import (
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/cluster"
)

const slowCronJob = "cron_schedule: '*/5 * * * *', "

func TestSlowCronRunFinishes(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.Dewar("job", "run", f.JobFile("dump", slowCronJob+batchOf("exit=7m status=0")))
		time.Sleep(21 * time.Minute)
		f.expectRuns("dump", 2, 0)
	})
}

// A job that was stored with the default of 0.15 keeps it, until its file is deployed again.
func TestStoredCronJobKeepsPolicy(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		dump := slowCronJob + batchOf("exit=7m status=0")
		f.Dewar("job", "run", f.JobFile("dump", "cron_collision_policy: kill, "+dump))
		file := f.JobFile("dump", dump)

		f.Nodes[0].Kill()
		f.Nodes[0].Start()
		time.Sleep(16 * time.Minute)
		f.expectRuns("dump", 0, 2)
		if output, _ := f.TryDewar("job", "diff", file); !strings.Contains(output, `cron_collision_policy: "kill" → "queue" (new default)`) {
			f.Errorf("the diff does not name the new default:\n%s", output)
		}
		f.Dewar("job", "run", file)
		time.Sleep(7 * time.Minute)
		f.expectRuns("dump", 1, 2)
	})
}

// expectRuns checks how many recent runs of a cron job have finished, and how many were killed.
func (f fixture) expectRuns(name string, finished, killed int) {
	f.Helper()
	counts := map[string]int{}
	for _, run := range must(f.Client.CronStatus(f.Context(), "www/prod/"+name, 0)).Runs {
		for status, n := range run.Tasks {
			counts[status] += n
		}
	}
	if counts[v1.TaskFinished] != finished || counts[v1.TaskKilled] != killed {
		f.Errorf("got the results %v, want %d finished and %d killed", counts, finished, killed)
	}
}
