package cluster_test

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// expectCronFailing checks that every view reports a problem of a cron job, or none if problem is "".
func (f fixture) expectCronFailing(key, problem string) {
	f.Helper()
	row := regexp.MustCompile(key + " .*")
	_, page := f.Get(f.Nodes[0].URL + "/jobs/" + key)
	for _, view := range []string{f.Dewar("job", "why", key), row.FindString(f.Dewar("cron", "list")), page} {
		got := regexp.MustCompile("the run of .*").FindString(view)
		if (got == "") != (problem == "") || !strings.Contains(got, problem) {
			f.Fatalf("%s: %s has the problem %q, want %q in:\n%s", time.Now(), key, got, problem, view)
		}
	}
	if problem != "" {
		f.expect(0, "job list "+key, "FAILING")
	}
}

func TestFailingCronJobs(t *testing.T) {
	needs.Time(t)
	promtool := needs.Program(t, "promtool")
	const often = "cron_schedule: '*/10 * * * *', "
	const rarely = "cron_schedule: '10,30 * * * *', "
	const skip = "cron_collision_policy: skip, "
	const kill = "cron_collision_policy: kill, "
	tooLarge := taskOf("cpu: 64", "cmdline: run")
	jobs := map[string]struct{ fields, problem string }{
		"fails":     {often + batchOf("exit=1s status=1"), "failed"},
		"killed":    {often + kill + batchOf(""), "was killed because the next run was due"},
		"hangs":     {often + skip + batchOf(""), "has not finished"},
		"queues":    {often + "cron_collision_policy: queue, " + batchOf(""), "has not finished"},
		"pending":   {often + skip + tooLarge, "has not finished"},
		"corrected": {often + skip + tooLarge, ""},
		"paused":    {often + batchOf(""), ""},
		"stopped":   {rarely + kill + batchOf(""), ""},
		"replaced":  {"cron_schedule: '10 * * * *', " + kill + batchOf(""), ""},
		"skipped":   {rarely + skip + batchOf(""), ""},
		"weekly":    {"cron_schedule: '10 0 * * 6', " + batchOf("exit=1m"), ""},
		"new":       {"cron_schedule: '@weekly', " + batchOf(""), ""},
	}
	series := map[string]string{} // one value for each minute
	run(t, cluster.Config{}, func(f fixture) {
		for name, job := range jobs {
			f.Dewar("job", "run", f.JobFile(name, job.fields))
		}
		for minute := range 39 {
			if minute == 25 {
				f.Dewar("job", "run", f.JobFile("corrected", often+skip+batchOf("exit=1s")))
				f.expect(0, "cron pause www/prod/paused")
				f.expect(0, "job stop www/prod/stopped/0")
				f.expect(0, "cron start www/prod/replaced", "stopping the current run")
			}
			_, metrics := f.Get(f.Nodes[0].URL + "/metrics")
			for _, m := range regexp.MustCompile(`(?m)^(dewar_scheduler_cron_\S+)( .*)`).FindAllStringSubmatch(metrics, -1) {
				if series[m[1]] == "" {
					series[m[1]] = strings.Repeat(" _", minute)
				}
				series[m[1]] += m[2]
			}
			time.Sleep(time.Minute)
		}
		f.expectLaunches("corrected", 1)
		f.expectLaunches("weekly", 1)
		for name, job := range jobs {
			f.expectCronFailing("www/prod/"+name, job.problem)
		}
		wait := f.invoke("cron start --wait www/prod/new")
		time.Sleep(10 * time.Second)
		f.expect(0, "job stop www/prod/new/0")
		f.expectResult(wait, 3, "1 killed")
	})

	var b strings.Builder
	fmt.Fprintf(&b, "rule_files: [%q]\ntests:\n- interval: 1m\n  input_series:\n", must(filepath.Abs("../../docs/alerts.yaml")))
	for name, values := range series {
		fmt.Fprintf(&b, "  - {series: %q, values: %q}\n", name, strings.TrimSpace(values))
	}
	b.WriteString("  promql_expr_test:\n  - expr: count by (key) (ALERTS{alertstate='firing'})\n    eval_time: 38m\n    exp_samples:\n")
	for name, job := range jobs {
		if job.problem != "" {
			fmt.Fprintf(&b, "    - {labels: '{key=\"www/prod/%s\"}', value: 1}\n", name)
		}
	}
	file := filepath.Join(t.TempDir(), "test.yaml")
	if err := os.WriteFile(file, []byte(b.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command(promtool, "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}

// scriptedCron is a cron job with two instances, whose processes run until the test ends them.
// Instance 0 exits on the first day of a run, and instance 1 after days more.
type scriptedCron struct {
	name, schedule string
	days           int
	plan           string // by run, repeating: . succeeds, f fails in instance 0, h hangs in instance 1

	exits map[*cluster.Task]string // the status that the test has caused
}

// runs returns the tasks that were launched, by run.
func (c *scriptedCron) runs(f fixture) [][]*cluster.Task {
	return slices.Collect(slices.Chunk(f.Launches("www/prod/"+c.name), 2))
}

// endProcesses makes the processes exit whose time has come.
func (c *scriptedCron) endProcesses(f fixture) {
	plan := c.plan[(len(c.runs(f))-1)%len(c.plan)]
	for _, task := range f.Tasks("www/prod/" + c.name) {
		isDue := time.Since(task.Launched) >= time.Duration(c.days)*24*time.Hour
		switch {
		case task.Instance == 0 && plan == 'f':
			task.Exit(1)
			c.exits[task] = v1.TaskFailed
		case task.Instance == 0, isDue && plan != 'h':
			task.Exit(0)
			c.exits[task] = v1.TaskFinished
		}
	}
}

func (c *scriptedCron) trueStatus(task *cluster.Task) string {
	switch {
	case task.Ended().IsZero():
		return v1.TaskRunning
	case c.exits[task] == "":
		return v1.TaskKilled
	}
	return c.exits[task]
}

// check compares what the scheduler reports with what the processes did.
func (c *scriptedCron) check(f fixture) {
	key := "www/prod/" + c.name
	runs := c.runs(f)
	reported := must(f.Client.CronStatus(f.Context(), key, 1)).Runs
	problem := ""
	counts := map[string]int{}
	for n, tasks := range runs {
		want := map[string]int{}
		for _, task := range tasks {
			want[c.trueStatus(task)]++
		}
		switch {
		case want[v1.TaskRunning] > 0:
			clear(want)
		case want[v1.TaskFailed] > 0:
			problem = "failed"
			counts[problem]++
		case want[v1.TaskKilled] > 0:
			problem = "killed"
			counts[problem]++
		default:
			problem = ""
			counts["succeeded"]++
		}
		if age := len(runs) - 1 - n; age < 20 && !maps.Equal(reported[age].Tasks, want) {
			f.Fatalf("%s: run %d of %s is %+v, want %v", time.Now(), n, key, reported[age], want)
		}
	}
	f.expectCronFailing(key, problem)
	_, metrics := f.Get(f.Nodes[0].URL + "/metrics")
	for _, result := range []string{"succeeded", "failed", "killed"} {
		if want := fmt.Sprintf("cron_runs_total{key=%q,result=%q} %d\n", key, result, counts[result]); !strings.Contains(metrics, want) {
			f.Fatalf("%s: the metrics lack %s", time.Now(), want)
		}
	}
	for _, task := range runs[len(runs)-1] {
		want := c.trueStatus(task)
		got := f.withStatus(key, want)[task.Instance]
		if got.ID != task.ID || got.Directory == "" || (want == v1.TaskFailed && !strings.Contains(got.Message, "status 1")) {
			f.Fatalf("%s: %s is %s, but the scheduler has %+v", time.Now(), task, want, got)
		}
	}
}

// The scheduler is down between the nights, because an idle day costs over a second of CPU time.
func TestFiveWeeksOfCronRuns(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	jobs := []*scriptedCron{
		{name: "nightly", schedule: "5 0 * * *", plan: "f..hh.f"},
		{name: "weekly", schedule: "5 0 * * 6", plan: "f.h.."},
		{name: "three-day", schedule: "5 0 * * 6", days: 3, plan: ".fh.f"},
	}
	run(t, cluster.Config{Hosts: 1, SlowRaft: true}, func(f fixture) {
		for _, c := range jobs {
			c.exits = map[*cluster.Task]string{}
			f.Dewar("job", "run", f.JobFile(c.name, fmt.Sprintf("instances: 2, cron_schedule: %q, cron_collision_policy: kill, %s", c.schedule, batchOf(""))))
		}
		checkAfter := func(d time.Duration) {
			time.Sleep(d)
			for _, c := range jobs {
				c.check(f)
			}
		}
		backup := filepath.Join(f.Dir, "backup")
		var peakSize [5]int64 // by week
		for day := range 35 {
			checkAfter(10 * time.Minute)
			f.expectLaunches("nightly", 2*(day+1))
			f.expectLaunches("three-day", 2*(day/7+1))
			if day%4 == 0 { // the processes exit without a leader
				f.Nodes[0].Kill()
			}
			for _, c := range jobs {
				c.endProcesses(f)
			}
			if day%4 == 0 {
				f.StartMaster()
				f.Nodes[0].Start()
			}
			checkAfter(time.Hour)
			f.Dewar("cluster", "backup", backup)
			peakSize[day/7] = max(peakSize[day/7], must(os.Stat(backup)).Size())
			if day == 9 { // a run is in progress, and its failure is over two days old
				f.Dewar("cluster", "restore", "--yes", backup)
				checkAfter(time.Minute)
			}
			f.Nodes[0].Kill()
			time.Sleep(time.Until(time.Now().Truncate(24 * time.Hour).Add(24 * time.Hour)))
			f.Nodes[0].Start()
			checkAfter(time.Minute)
		}
		f.T.Logf("state size by week: %v", peakSize)
		if peakSize[4] > peakSize[3]*105/100 { // the weekly jobs have not filled their lists of runs
			f.Errorf("the state keeps growing: %v bytes by week", peakSize)
		}
	})
}
