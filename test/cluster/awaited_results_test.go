package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The next run begins in the instant in which the awaited one ends, and has the opposite result.
func TestWaitReportsItsOwnCronRun(t *testing.T) {
	needs.Time(t)
	const queue = "cron_collision_policy: queue, "
	for _, test := range []struct {
		name, policy string
		exits        []int // of the successive tasks after the due time
		status       int
	}{
		{"failed", queue, []int{1, 0}, 1},
		{"finished", queue, []int{0, 1}, 0},
		{"killed", "cron_collision_policy: kill, ", []int{0}, 3},
	} {
		t.Run(test.name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				f.Dewar("job", "run", f.JobFile("copy", "cron_schedule: '2 * * * *', "+test.policy+batchOf("")))
				start := f.invoke("cron start --wait " + copyJob)
				time.Sleep(time.Minute)
				wait := f.invoke("job wait " + copyJob)
				for _, status := range test.exits {
					time.Sleep(2 * time.Minute)
					f.Tasks(copyJob)[0].Exit(status)
				}
				f.expectResult(start, test.status, "1 "+test.name)
				f.expectResult(wait, test.status, "1 "+test.name)
				if test.status != 0 {
					f.expectResult(wait, test.status, "\ninstance 0: ")
				}
			})
		})
	}
}

func TestFailedWaitEndsWithCause(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.Dewar("job", "run", f.JobFile("copy", "cron_schedule: '@yearly', "+batchOf("exit=20s status=7")))
		f.expect(1, "cron start --wait "+copyJob, "instance 0: ", "status 7")
		f.Dewar("job", "create", f.JobFile("huge", taskOf("cpu: 64", "cmdline: run")))
		f.expect(111, "job wait --timeout 1m www/prod/huge", "timed out", "instance 0: ")
	})
}

func TestWaitForUpdateEndsWithCause(t *testing.T) {
	needs.Time(t)
	const service = "update_config: {start_timeout: 1h, watch: 30m}, "
	for name, test := range map[string]struct{ fields, cause string }{
		"not ready": {cluster.Service("ready=never"), "\ninstance 0: "},
		"too large": {"service: true, " + taskOf("cpu: 64", "cmdline: run"), "\ninstance 0: no agent fits"},
		"watched":   {cluster.Service("ready=1s"), "\nupdate to revision 2: ROLLING_FORWARD, 0 of 1 instance updated; each updated instance of www/prod/web must stay ready"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				key := f.create("web", cluster.Service(""))
				file := f.JobFile("web", service+test.fields)
				f.expect(111, "job update --wait --timeout 2m "+file, `"dewar update status www/prod/web"`+test.cause)
				f.expect(111, "job run --timeout 2m "+file, "run the same command again"+test.cause)
				wait := f.invoke("job run " + file)
				time.Sleep(time.Minute)
				f.Dewar("update", "pause", "--reason", "the database is slow", key)
				f.expectResult(wait, 5, `"dewar job rollback www/prod/web"`+"\nthe database is slow")
			})
		})
	}
}

func TestCronStartWaitsForQueuedRun(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.Dewar("job", "run", f.JobFile("copy", "cron_schedule: '2 * * * *', cron_collision_policy: kill, "+batchOf("exit=20s stop=10s")))
		for _, test := range []struct {
			overtaken bool
			status    int
			text      string
		}{{false, 0, "1 finished"}, {true, 3, "skipped"}} {
			f.expect(0, "cron start "+copyJob)
			f.awaitRunning(copyJob, 1)
			start := f.invoke("cron start --wait " + copyJob)
			if test.overtaken {
				time.Sleep(time.Second)
				f.expect(0, "cron start "+copyJob)
			}
			f.expectResult(start, test.status, test.text)
		}
	})
}

func TestStoppedBatchJobIsNoSuccess(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		for _, command := range []string{"job create --wait " + f.JobFile("copy", batchOf("")), "job restart --wait " + copyJob} {
			wait := f.invoke(command)
			time.Sleep(time.Minute)
			f.expect(0, "job stop "+copyJob)
			f.expectResult(wait, 3, "1 killed")
		}
	})
}

func TestRunStopsAtRemovedShard(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		deploy := f.invoke("job run " + f.appFile("copy, instances: 2, "+batchOf("exit=1m"), "delete, "+batchOf("exit=1s")))
		f.awaitRunning(copyJob, 2)[1].Exit(1)
		f.expect(0, fmt.Sprintf("job scale %s 1", copyJob))
		f.expectResult(deploy, 5, "was scaled down")
		f.expectLaunches("delete", 0)
	})
}
