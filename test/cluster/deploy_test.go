package cluster_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// appFile writes a new job file. Each job is its name, a comma and its other fields.
func (f fixture) appFile(jobs ...string) string {
	file := must(os.CreateTemp(f.Dir, "app*.yaml"))
	defer file.Close()
	fmt.Fprintln(file, "jobs:")
	for _, job := range jobs {
		fmt.Fprintf(file, "- {role: www, environment: prod, name: %s}\n", job)
	}
	return file.Name()
}

func batchOf(behavior string) string { return taskOf("cpu: 0.1", "cmdline: run status=0 "+behavior) }

// invocation is a command that runs in the background. Its fields are set when done is closed.
type invocation struct {
	done   chan struct{}
	output string
	status int
	ended  time.Time
}

func (f fixture) invoke(command string) *invocation {
	in := &invocation{done: make(chan struct{})}
	go func() {
		defer close(in.done)
		in.output, in.status = f.TryDewar(strings.Fields(command)...)
		in.ended = time.Now()
	}()
	return in
}

func (f fixture) expectResult(in *invocation, wantStatus int, text string) {
	f.Helper()
	<-in.done
	if in.status != wantStatus || !strings.Contains(in.output, text) {
		f.Fatalf("got exit status %d, want %d and %q in:\n%s", in.status, wantStatus, text, in.output)
	}
}

// expectAfter is like expect, and checks that the command takes d, or up to 15 seconds more.
func (f fixture) expectAfter(d time.Duration, wantStatus int, command string, texts ...string) {
	f.Helper()
	start := time.Now()
	f.expect(wantStatus, command, texts...)
	if took := time.Since(start); took < d || took > d+15*time.Second {
		f.Fatalf("dewar %s took %v, want %v", command, took, d)
	}
}

func (f fixture) expectLaunches(name string, want int) {
	f.Helper()
	if got := f.Launches("www/prod/" + name); len(got) != want {
		f.Fatalf("got the launches %v, want %d", got, want)
	}
}

func hasWord(t *cluster.Task, word string) bool {
	return strings.Contains(t.Spec.Processes[0].Cmdline+" ", " "+word+" ")
}

func TestRunOverwritesNothingUnseen(t *testing.T) {
	needs.Time(t)
	for _, test := range []struct {
		name, command, behavior string
		status                  int
		text, runs              string
	}{
		{"hotfix", "job run FILE", "hotfix", 5, "was changed by ", "hotfix"},
		{"hotfix of one instance", "job update --wait FILE www/prod/web/0", "hotfix", 5, "was changed by ", "hotfix"},
		{"hotfix in progress", "job update FILE", "hotfix ready=5m", 5, "was changed by ", "hotfix"},
		{"same version", "job run FILE", "new", 0, "unchanged", "new"},
		{"rolled back", "job run FILE", "exit=1s", 0, "to update", "new"},
		{"scale", "job scale www/prod/web 3", "", 0, "was scaled to 3", "new"},
	} {
		t.Run(test.name, func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				service := func(behavior string) string { return "web, instances: 2, " + cluster.Service(behavior) }
				f.expect(0, "job run "+f.appFile(service("old")))
				pipeline := f.invoke("job run " + f.appFile("migrate, "+batchOf("exit=3m"), service("new")))
				time.Sleep(10 * time.Second)
				<-f.invoke(strings.Replace(test.command, "FILE", f.appFile(service(test.behavior)), 1)).done
				f.expectResult(pipeline, test.status, test.text)
				time.Sleep(10 * time.Second)
				if tasks := f.Tasks(web); len(tasks) != 2 || !hasWord(tasks[0], test.runs) {
					f.Errorf("got the tasks %v, want two with version %s", tasks, test.runs)
				}
			})
		})
	}
}

func TestRunWatchesUnprovenRevisions(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{}, func(f fixture) {
		deploy := func(watch, behavior string) string {
			return "job run " + f.appFile("web, update_config: {"+watch+" rollback_on_failure: false}, "+cluster.Service(behavior), "cleanup, "+batchOf("exit=1s"))
		}
		f.expectAfter(0, 0, deploy("", "")+" web") // a first deployment is exempt
		f.expect(1, deploy("", "exit=30s"), "is FAILED")
		f.expect(1, deploy("", "exit=30s"), "failed within 45s (watch): web exited with status 1", "waiting    www/prod/cleanup")
		f.expect(1, deploy("", "exit=30s"))
		f.expect(0, "job stop --wait "+web)
		f.expect(1, deploy("watch: 45s,", "exit=30s"), "(watch)")
		f.expectLaunches("cleanup", 0)

		f.expect(0, "job stop --wait "+web)
		f.expectAfter(time.Minute, 0, deploy("watch_secs: 60,", "first"))
		f.expectAfter(0, 0, deploy("watch: 1m,", "first"))
		f.expectAfter(time.Minute, 0, deploy("watch: 1m,", "second"))
		f.expect(0, "job restart --wait "+web)
		f.expectAfter(0, 0, deploy("watch: 1m,", "second")) // the revision has passed
	})
}

func TestRunJudgesNewAttempt(t *testing.T) {
	for name, process := range map[string]string{"task": "cmdline: serve", "process": "cmdline: serve, restart: always"} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				deploy := "job run " + f.appFile("web, update_config: {start_timeout: 5s}, "+serviceOf(1, process))
				breakFor := func(seconds int) {
					for range seconds {
						for _, task := range f.Tasks(web) {
							task.Exit(1)
						}
						time.Sleep(time.Second)
					}
				}
				f.expect(0, deploy)
				breakFor(100)
				unrepaired := f.invoke(deploy)
				breakFor(200)
				f.expectResult(unrepaired, 1, "is in a crash loop: app exited with status 1")
				f.expect(0, deploy, map[string]string{"task": "retrying in ", "process": "due within 1m"}[name])
				if f.countReady(web) != 1 {
					f.Error("the service is not ready")
				}
			})
		})
	}
}

func TestRunMigratesNewDatabase(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{}, func(f fixture) {
		db := "db, instances: 2, " + cluster.Service("", "storage: [{name: data, size: 10MB}]")
		deploy := "job run " + f.appFile("prepare, "+batchOf("exit=1s"), db, "migrate, "+batchOf("exit=1s"))
		remove := func(flag string, instances ...int) {
			f.expect(0, "job stop --wait www/prod/db")
			for _, i := range instances {
				f.expect(0, fmt.Sprintf("volume rm --yes %s www/prod/db/%d", flag, i))
			}
			time.Sleep(time.Minute)
		}
		f.expect(0, deploy)
		remove("", 1)
		f.expect(0, deploy)
		f.expectLaunches("migrate", 1) // a replica has the data

		remove("", 0, 1)
		f.expect(0, deploy+" --dry-run", "www/prod/migrate: run, and wait")
		f.expect(0, deploy+" db")
		f.expect(0, deploy+" migrate", "the volumes of www/prod/db are newer")
		f.expect(0, deploy)
		f.expectLaunches("migrate", 2)

		f.expect(0, "job stop --wait www/prod/db")
		for _, h := range f.Hosts {
			h.Partition()
		}
		time.Sleep(3 * time.Minute)
		remove("--abandon", 0, 1)
		for _, h := range f.Hosts {
			h.Recover()
		}
		time.Sleep(time.Minute)
		f.expect(0, deploy+" db") // with empty volumes
		f.expect(0, "job stop --wait www/prod/db")
		for _, v := range must(f.Client.ListVolumes(f.Context(), "")).Volumes {
			if v.Adopted {
				f.expect(0, "volume use --yes "+v.ID)
			}
		}
		f.expect(0, deploy)
		f.expectLaunches("migrate", 2) // the volumes were adopted
		f.expectLaunches("prepare", 1)
	})
}

func TestRunWaitsForEarlierServices(t *testing.T) {
	needs.Time(t)
	for _, test := range []struct {
		cache  string
		delay  time.Duration // of the update
		status int
	}{
		{"ready=1m", time.Minute, 0},
		{"ready=4m", 2 * time.Minute, 0}, // within the second start_timeout
		{"ready=never", 2 * time.Minute, 1},
		{"ready=never exit=1s", 0, 1},
	} {
		t.Run(test.cache, func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				f.create("web", cluster.Service("old"))
				file := f.appFile("cache, update_config: {start_timeout: 2m}, "+cluster.Service(test.cache), "web, "+cluster.Service("new"))
				start := time.Now()
				f.expect(0, "job create "+file+" cache")
				f.expect(test.status, "job run "+file)
				if delay := f.Launches(web)[0].Ended().Sub(start); delay < test.delay || delay > test.delay+30*time.Second {
					f.Errorf("the old task was stopped after %v, want %v", delay, test.delay)
				}
			})
		})
	}
}

func TestRunStatusFollowsOutcome(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Flags: []string{"--max-role-jobs=4"}}, func(f fixture) {
		standby := "job run " + f.appFile("standby, update_config: {start_timeout: 1m}, "+cluster.Service("ready=never"))
		f.expectAfter(time.Minute, 1, standby, "not ready within 1m (start_timeout)")
		f.expectAfter(30*time.Second, 111, standby+" --timeout 30s")
		f.expectAfter(2*time.Minute, 1, standby+" --timeout 2m")

		service := func(instances int, version string) string {
			return "web, update_config: {canary: 1, start_timeout: 10s}, " + serviceOf(instances, "stop_timeout: 1m, cmdline: serve stop=25s "+version)
		}
		for _, instances := range []int{4, 2, 5} {
			f.expect(0, "job run "+f.appFile(service(instances, "")))
			if !f.runsExactly(web, upTo(instances)) {
				f.Fatalf("got the tasks %v, want %d", f.Tasks(web), instances)
			}
		}
		f.expect(0, "job stop "+web)
		f.expect(0, "job run "+f.appFile(service(5, ""))) // the stop takes longer than start_timeout

		// These are reported before the migration runs.
		migrate := "migrate, " + batchOf("exit=1s")
		f.expect(5, "job run "+f.appFile(migrate, "a, "+cluster.Service(""), "b, "+cluster.Service("")), "max-role-jobs")
		file := f.appFile(migrate, service(5, "new"))
		f.expect(0, "job update "+file+" web")
		f.expect(0, "update pause web")
		f.expect(5, "job run "+file, "ROLL_FORWARD_PAUSED")
		f.expectLaunches("migrate", 0)
	})
}

func TestRunRequiresCurrentEvidence(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{}, func(f fixture) {
		deploy := "job run " + f.appFile("web, update_config: {start_timeout: 20s}, "+cluster.Service(""), "slow, "+cluster.Service("ready=1m"))
		pipeline := f.invoke(deploy)
		time.Sleep(30 * time.Second)
		f.Tasks(web)[0].SetUnready(true)
		f.expectResult(pipeline, 1, "www/prod/web is not ready")
		f.Tasks(web)[0].SetUnready(false)
		f.expect(0, deploy)

		f.StopMaster()
		time.Sleep(time.Second)
		f.expectAfter(2*time.Minute, 111, deploy, "is stale since", "run the same command again")
		f.expect(111, "job wait --ready --timeout 10s web", "stale since")
		f.expect(0, "job run "+f.appFile("report, cron_schedule: 0 0 1 2 *, "+batchOf("exit=1s")))
		pipeline = f.invoke(deploy)
		time.Sleep(time.Minute)
		f.StartMaster()
		f.expectResult(pipeline, 0, "")
	})
}

// A change of keep_logs reaches the tasks.
func TestDeployKeepLogs(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		plain := cluster.Service("v1")
		f.Dewar("job", "run", f.JobFile("web", plain))
		launches := 1
		for _, spec := range []string{
			cluster.Service("v1", "keep_logs: [web]"),
			plain,
			strings.Replace(plain, "restart: always", "restart: always, logger: {mode: standard}", 1),
		} {
			output, status := f.TryDewar("job", "run", f.JobFile("web", spec))
			if status != 0 || strings.Contains(output, "does not reach running tasks") || strings.Contains(output, "up to date") {
				f.Errorf("deploying %s: status %d\n%s", spec, status, output)
			}
			launches++
			f.expect(0, "job run "+f.JobFile("web", spec), "unchanged")
			f.expectLaunches("web", launches)
		}
	})
}
