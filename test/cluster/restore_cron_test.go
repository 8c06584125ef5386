package cluster_test

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The job is due at minute 10 of each hour, and its process takes five minutes.
func TestRestoreRepeatsNoCronRun(t *testing.T) {
	needs.Time(t)
	const key = "www/prod/invoices"
	for _, test := range []struct {
		name                string
		backupAt, restoreAt time.Duration
		beforeBackup        func(fixture)
		afterBackup         func(fixture)
		launches            int // by the end of the restore's hour
		history, why        string
	}{
		{name: "due since", backupAt: time.Minute, restoreAt: 20 * time.Minute, launches: 1, history: "may have run before a backup was restored"},
		{name: "due several times since", backupAt: time.Minute, restoreAt: 140 * time.Minute, launches: 3, history: "may have run before"},
		{name: "due right after the restore", backupAt: time.Minute, restoreAt: 69 * time.Minute, launches: 2, history: "1 finished"},
		{name: "finished since", backupAt: 11 * time.Minute, restoreAt: 20 * time.Minute, launches: 1, history: "may have finished before", why: "the result is unknown"},
		{name: "still running", backupAt: 11 * time.Minute, restoreAt: 12 * time.Minute, launches: 1, history: "1 finished"},
		{
			name: "queued", backupAt: 11 * time.Minute, restoreAt: 30 * time.Minute, launches: 2, history: "may have run before",
			beforeBackup: func(f fixture) { f.Dewar("cron", "start", key) },
		},
		{
			name: "pending", backupAt: time.Minute, restoreAt: 9 * time.Minute, launches: 2, history: "may have finished before",
			beforeBackup: func(f fixture) {
				f.Dewar("cluster", "drain", f.Hosts[0].Name)
				f.Dewar("cron", "start", key)
			},
			afterBackup: func(f fixture) { f.AddHost() },
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				start := time.Now().Truncate(time.Hour)
				sleepUntil := func(at time.Duration) { time.Sleep(time.Until(start.Add(at))) }
				backup := filepath.Join(f.Dir, "backup")
				f.Dewar("job", "run", f.JobFile("invoices", "cron_schedule: 10 * * * *, cron_collision_policy: queue, "+batchOf("exit=5m status=0")))
				sleepUntil(test.backupAt)
				if test.beforeBackup != nil {
					test.beforeBackup(f)
				}
				f.Dewar("cluster", "backup", backup)
				if test.afterBackup != nil {
					test.afterBackup(f)
				}
				sleepUntil(test.restoreAt)
				f.Dewar("cluster", "restore", "--yes", backup)
				nextHour := test.restoreAt.Truncate(time.Hour) + time.Hour
				sleepUntil(nextHour)
				f.expectLaunches("invoices", test.launches)
				f.expect(0, "cron history "+key, test.history)
				f.expect(0, "job why "+key, test.why)
				sleepUntil(nextHour + 11*time.Minute)
				f.expectLaunches("invoices", test.launches+1)
			})
		})
	}
}

// Once its executor has reported, a task from the backup is like any other.
func TestCronRunIsRetriedAfterRestore(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		const key = "www/prod/invoices"
		backup := filepath.Join(f.Dir, "backup")
		f.Dewar("job", "run", f.JobFile("invoices", "cron_schedule: 0 0 1 6 *, "+batchOf("")))
		f.Dewar("cron", "start", key)
		f.awaitRunning(key, 1)
		f.Dewar("cluster", "backup", backup)
		f.Dewar("cluster", "restore", "--yes", backup)
		time.Sleep(time.Minute)
		f.Tasks(key)[0].Host.Crash()
		time.Sleep(10 * time.Minute)
		f.expectLaunches("invoices", 2)
	})
}
