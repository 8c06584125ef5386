package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// expectTasks checks that a job has n tasks that are alive, all with a word in their command line.
func (f fixture) expectTasks(name string, n int, word string) {
	f.Helper()
	tasks := f.Tasks("www/prod/" + name)
	if len(tasks) != n {
		f.Fatalf("%s has the tasks %v, want %d", name, tasks, n)
	}
	for _, task := range tasks {
		if !hasWord(task, word) {
			f.Fatalf("%v runs %q, want %s", task, task.Spec.Processes[0].Cmdline, word)
		}
	}
}

// skipWeekend advances the clock beyond the retention of tasks.
func (f fixture) skipWeekend() {
	f.Nodes[0].Kill() // which saves CPU time
	time.Sleep(49 * time.Hour)
	f.Nodes[0].Start()
	time.Sleep(time.Minute)
}

func TestStopWaitsForEveryTask(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		worker := func(behavior string) string {
			process := "cmdline: work " + behavior + ", stop_timeout: 50s"
			return f.appFile("web, service: true, instances: 2, update_config: {watch: 1s, overlap: true}, " + strings.Replace(taskOf("cpu: 0.1", process), "{", "{finalization_wait: 1m, ", 1))
		}
		f.expect(0, "job run "+worker("stop=40s"))
		f.expect(0, "job update "+worker("new"))
		time.Sleep(10 * time.Second)
		f.expect(0, "job stop --wait "+web, "earlier task")
		f.expectTasks("web", 0, "")

		f.expect(0, "job run "+worker("stop=40s"))
		f.expect(0, "job stop --wait "+web+"/0")
		f.expect(0, "job scale --force "+web+" 1")
		f.expect(0, "job stop --wait "+web+"/0")
		f.expectTasks("web", 1, "stop=40s") // the removed instance was not selected
		f.expect(0, "job stop --wait "+web, "1 earlier task still stopping")
		f.expectTasks("web", 0, "")

		f.expect(0, "job start --wait "+web)
		f.Tasks(web)[0].Host.Partition()
		f.expect(4, "job stop --wait "+web, "is lost; if host")
	})
}

func TestStopFailsUntilHostReturns(t *testing.T) {
	run(t, cluster.Config{Nodes: 1, Hosts: 2}, func(f fixture) {
		f.expect(0, "job run "+f.JobFile("web", cluster.Service("v1")))
		host := f.Tasks(web)[0].Host
		host.Partition()
		stop, lost := "job stop --wait "+web, "if host "+host.Name+" is only unreachable"
		f.expect(4, stop, lost)
		f.expect(4, stop, lost)
		f.restartNode() // the master does not repeat the loss
		time.Sleep(10 * time.Minute)
		f.expect(4, stop, lost)
		f.expectTasks("web", 1, "v1")

		host.Recover()
		time.Sleep(time.Minute)
		f.expect(0, stop)
		f.expectTasks("web", 0, "")
	})
}

// The task stays LOST, but its host has shown that it is gone.
func TestStopSucceedsAfterLostHostHasRebooted(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.expect(0, "job run "+f.JobFile("web", cluster.Service("v1")))
		f.Hosts[0].Crash()
		f.expect(4, "job scale --wait "+web+" 0", "is lost")
		f.Hosts[0].Recover()
		time.Sleep(6 * time.Minute)
		f.expect(0, "job stop --wait "+web)
	})
}

func TestScaleToZeroAndBack(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{}, func(f fixture) {
		file := func(behavior string) string {
			return f.appFile("web, instances: 2, update_config: {watch: 10s}, " + cluster.Service(behavior))
		}
		f.expect(0, "job run "+file("v1 stop=3s"))
		f.expect(100, "job scale "+web+" +1", "without a sign")
		f.expect(0, "job scale --wait "+web+" 0")
		f.expectTasks("web", 0, "")
		f.expect(0, "job list", "STOPPED")
		f.expect(0, "job why "+web, "no instances")
		f.expect(1, "job diff "+file("v1 stop=3s"), "instances: 0")
		f.expect(3, "job wait --ready "+web)
		f.expect(5, "job start "+web, "job scale")
		f.expect(5, "job restart "+web, "job scale")

		f.expect(1, "job update --wait "+file("exit=1s"), "ROLLED_BACK")
		f.expect(0, "job scale --wait "+web+" 3")
		f.expectTasks("web", 3, "v1")

		f.expect(0, "job scale --wait "+web+" 0")
		launches := len(f.Launches(web))
		f.expect(0, "job run --keep-scale "+file("v2"))
		f.expect(0, "job run --keep-scale "+file("v3"))
		f.expect(0, "job run --keep-scale "+file("v3"), "unchanged")
		f.expect(0, "job revert --wait --to 3 "+web)
		f.skipWeekend()
		f.expectLaunches("web", launches)
		f.expect(0, "job scale --wait "+web+" 3")
		f.expectTasks("web", 3, "v2")

		f.expect(0, "job run --keep-scale "+file("v2"), "unchanged")
		f.expect(0, "job run --keep-scale "+file("v4"))
		f.expectTasks("web", 3, "v4")
		f.expect(0, "job scale --wait "+web+" 0")
		f.expect(0, "job run "+file("v4"), "was scaled to 0 instances")
		f.expectTasks("web", 2, "v4")
	})
}

func TestScaleStartsNothingStopped(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		f.create("web", serviceOf(3, "cmdline: serve v1"))
		f.expect(0, "job stop --wait "+web)
		for _, count := range []string{"0", "1", "3"} {
			f.expect(5, "job scale --wait "+web+" "+count, "dewar job start "+web)
		}
		f.expect(5, "job scale "+web+" 0", "scaling it back from 0 would start it")
		f.expect(0, "job scale --force --wait "+web+" 2")
		f.expectLaunches("web", 3)
		f.expect(0, "job start --wait "+web+"/1")
		f.expect(0, "job scale --wait "+web+" 3", "2 of 2")
		if !f.runsExactly(web, []int{1, 2}) {
			t.Errorf("got the tasks %v, want those of instances 1 and 2", f.Tasks(web))
		}
	})
}

func TestStopScaleStart(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		f.create("web", serviceOf(3, "cmdline: serve v1"))
		f.expect(0, "job stop --wait "+web+"/0")
		f.expect(5, "job scale "+web+" 1", "would remove all instances that serve")
		f.expect(0, "job stop --wait "+web)
		for _, count := range []string{"3", "2"} {
			f.expect(0, "job scale "+web+" "+count, "warning", "dewar job start "+web)
		}
		time.Sleep(time.Minute)
		f.expectLaunches("web", 3)
		f.expect(0, "job start --wait "+web)
		f.expectTasks("web", 2, "v1")
	})
}

func TestPatternsSkipRetiredJobs(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{}, func(f fixture) {
		const all = "www/prod/*"
		for _, name := range []string{"web", "retired", "recent", "zero"} {
			f.create(name, serviceOf(1, "cmdline: serve v1"))
		}
		f.Dewar("job", "create", f.JobFile("report", "cron_schedule: 0 0 1 6 *, "+batchOf("v1")))
		f.expect(0, "job stop --wait www/prod/retired www/prod/report")
		f.skipWeekend()
		f.expect(0, "job stop --wait www/prod/recent")
		f.expect(0, "job scale --wait www/prod/zero 0")

		f.expect(3, "job wait --ready "+all) // because of the recent stop
		f.expect(0, "job restart --wait "+all, "skipping www/prod/retired", "skipping www/prod/report", "skipping www/prod/zero")
		f.expectLaunches("web", 2)
		f.expectTasks("recent", 1, "v1")
		f.expect(0, "job wait --ready "+all, "skipping www/prod/retired")
		f.expect(0, "job scale --wait "+all+" 2", "skipping www/prod/retired")
		f.expectTasks("zero", 2, "v1")
		f.Dewar("job", "create", f.JobFile("rerun", batchOf("exit=1m status=0")))
		f.expect(0, "job wait www/prod/re[tr]*", "skipping www/prod/retired")
		f.expectLaunches("retired", 1)
		f.expect(3, "job wait --ready "+all+" www/prod/retired")

		for _, command := range []string{"restart www/prod/ret*", "restart www/prod/retired", "start www/prod/[rw]e[tb]*"} {
			f.expect(0, "job "+command+" --wait")
			f.expectTasks("retired", 1, "v1")
			f.expect(0, "job stop --wait www/prod/retired")
			f.skipWeekend()
		}
	})
}

func TestScaleKeepsServing(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		f.create("web", "instances: 4, "+cluster.Service("v1"))
		f.Tasks(web)[0].SetUnready(true)
		time.Sleep(time.Minute)
		f.expect(5, "job scale "+web+" 1", "--force")
		time.Sleep(time.Minute)
		f.expectTasks("web", 4, "v1")
		f.expect(0, "job scale "+web+" 3")
		f.expect(0, "job scale --force "+web+" 1")
		f.awaitRunning(web, 1)
		f.expect(0, "job scale "+web+" 1") // nothing serves, so nothing is lost
	})
}

func TestBatchScaleJudgesOnlyNewStops(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		f.Dewar("job", "create", f.JobFile("copy", "instances: 2, "+batchOf("exit=1m")))
		f.expect(0, "job stop --wait "+copyJob+"/1")
		f.expect(0, "job scale --wait "+copyJob+" 3")
		scale := f.invoke("job scale --wait " + copyJob + " 4")
		time.Sleep(10 * time.Second)
		f.expect(0, "job stop "+copyJob+"/3")
		f.expectResult(scale, 3, "killed")
	})
}

func TestStoppedJobsOutlastTheirTasks(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		const db = "www/prod/db"
		f.expect(0, "quota set www --cpu 1.5")
		f.create("db", cluster.Service("v1", "storage: [{name: data, size: 100MB}]"))
		first := f.Tasks(db)[0]
		for _, name := range []string{"report", "web"} {
			f.Dewar("job", "create", f.JobFile(name, "cron_schedule: 0 0 1 6 *, "+batchOf("v1")))
		}
		f.expect(0, "job stop --wait www/prod/*")
		rival := f.JobFile("rival", "tier: preferred, "+cluster.Service("v1"))
		f.expect(5, "job run "+rival, "quota exceeded")

		f.skipWeekend()
		f.expect(0, "job list "+db, "STOPPED")
		f.expect(0, "job why "+db, "stopped")
		f.Until("only the volume to be reserved", func() bool { return len(first.Host.Reserved()) == 1 })
		f.expect(0, "job run "+rival)
		f.expect(5, "job start "+db, "quota exceeded")
		f.expect(0, "job stop --wait www/prod/rival")
		f.expect(0, "job start --wait "+db)
		if volumes := f.Tasks(db)[0].Volumes; volumes[0] != first.Volumes[0] {
			t.Errorf("got the volumes %q, want %q", volumes, first.Volumes)
		}

		f.expect(0, "job update --wait "+f.JobFile("web", serviceOf(1, "cmdline: serve v2")))
		f.expectTasks("web", 1, "v2")
		f.expect(0, "cron resume www/prod/report")
		f.expect(0, "cron start www/prod/report")
		f.awaitRunning("www/prod/report", 1)
		f.expect(0, "job rm www/prod/rival")
		f.expect(100, "job status www/prod/rival", "not found")
	})
}

func TestWhyExpectsNoReadinessBeforeFirstCronRun(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.Dewar("job", "create", f.JobFile("report", "cron_schedule: 0 0 1 6 *, "+batchOf("v1")))
		out := f.Dewar("job", "why", "www/prod/report")
		if !strings.Contains(out, "has not run yet") || strings.Contains(out, "0 of 1 ready") {
			t.Errorf("got %q, want the schedule and no readiness", out)
		}
	})
}

func TestStopFailsForTaskOnUnreachableHost(t *testing.T) {
	for name, command := range map[string]string{"stop": "job stop --wait " + web, "scale": "job scale --wait " + web + " 0"} {
		for _, delay := range []time.Duration{0, 3 * time.Minute} { // after the latter, the task has been replaced
			t.Run(fmt.Sprintf("%s after %v", name, delay), func(t *testing.T) {
				run(t, cluster.Config{}, func(f fixture) {
					host := f.awaitRunning(f.create("web", serviceOf(1, "cmdline: serve")), 1)[0].Host
					host.Partition()
					time.Sleep(delay)
					f.expect(4, command, "is lost; if host "+host.Name)
				})
			})
		}
	}
}
