package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// versioned returns a service for appFile. settings are further fields of its update_config.
func versioned(name string, instances int, behavior, settings string) string {
	return fmt.Sprintf("%s, update_config: {watch: 10s, %s}, %s", name, settings, serviceOf(instances, "cmdline: serve "+behavior))
}

func nightly(instances int, version string) string {
	return fmt.Sprintf("report, instances: %d, cron_schedule: 0 0 1 6 *, cron_collision_policy: kill, %s", instances, batchOf(version))
}

// expectRow checks the version that the summary of "job run" reports for a job.
func (f fixture) expectRow(output, name, version string) {
	f.Helper()
	for line := range strings.Lines(output) {
		if fields := strings.Fields(line); len(fields) > 2 && fields[1] == "www/prod/"+name && fields[2] == version {
			return
		}
	}
	f.Errorf("%s is not listed as %s in:\n%s", name, version, output)
}

// runUndoCommands runs the commands that "job run" has suggested.
func (f fixture) runUndoCommands(output string) {
	f.Helper()
	for line := range strings.Lines(output) {
		if command, found := strings.CutPrefix(line, "  dewar "); found {
			first, second, hasFallback := strings.Cut(command, " || dewar ")
			if !hasFallback {
				f.expect(0, first)
			} else if _, status := f.TryDewar(strings.Fields(first)...); status != 0 {
				f.expect(0, second)
			}
		}
	}
	time.Sleep(time.Minute)
}

func TestAtomicUndoesFailedRelease(t *testing.T) {
	needs.Smoke(t)
	run(t, cluster.Config{}, func(f fixture) {
		proxy := versioned("proxy", 1, "v1", "")
		f.expect(0, "job run "+f.appFile(proxy, versioned("web", 2, "v1", "canary: 1"), versioned("api", 2, "v1", ""),
			versioned("idle", 1, "v1", ""), nightly(1, "v1"), versioned("worker", 1, "v1", "")))
		f.expect(0, "job scale "+web+" 3")
		f.expect(0, "job scale --wait www/prod/idle 0")
		release := f.invoke("job run --atomic " + f.appFile(proxy, "migrate, "+batchOf("exit=1s"), versioned("cache", 1, "v2", ""),
			versioned("web", 2, "v2", "canary: 1"), versioned("api", 3, "v2", ""), versioned("idle", 1, "v2", ""), nightly(2, "v2"),
			versioned("worker", 1, "v2 exit=1s", "rollback_on_failure: false"), "announce, "+batchOf("exit=1s")))
		f.expectResult(release, 6, "dewar job rollback --wait "+web)
		f.expectRow(release.output, "web", "mixed")
		if tasks := f.Tasks(web); !slices.ContainsFunc(tasks, func(task *cluster.Task) bool { return hasWord(task, "v2") }) {
			t.Fatalf("the canary is not among %v", tasks)
		}
		f.runUndoCommands(release.output)
		f.expectTasks("web", 3, "v1")
		f.expectTasks("cache", 0, "")

		// This version has no canary, but the one to which the undo returns has.
		release = f.invoke("job run --atomic " + f.appFile(proxy, "migrate, "+batchOf("v2 exit=1s"), versioned("queue", 1, "v2", ""),
			versioned("web", 2, "v2", ""), versioned("api", 3, "v2", ""), versioned("idle", 1, "v2", ""), nightly(2, "v2"),
			versioned("worker", 1, "v2 exit=1s", "rollback_on_failure: false"), "announce, "+batchOf("exit=1s")))
		f.expectResult(release, 1, "dewar job stop www/prod/queue")
		for name, instances := range map[string]int{"proxy": 1, "web": 3, "api": 2, "idle": 0, "worker": 1} {
			f.expectTasks(name, instances, "v1")
		}
		for name, version := range map[string]string{"proxy": "unchanged", "migrate": "new", "queue": "new", "web": "old", "report": "old", "announce": "old"} {
			f.expectRow(release.output, name, version)
		}
		f.expectLaunches("proxy", 1)
		f.expectTasks("queue", 1, "v2")
		order := []time.Time{f.Tasks("www/prod/worker")[0].Launched, f.Tasks("www/prod/api")[0].Launched, f.Tasks(web)[0].Launched}
		if !slices.IsSortedFunc(order, time.Time.Compare) {
			t.Errorf("worker, api and web were restored at %v, want that order", order)
		}
		f.expect(0, "cron start www/prod/report")
		f.expect(0, "job scale --wait www/prod/idle 1")
		time.Sleep(time.Minute)
		f.expectTasks("report", 1, "v1")
		f.expectTasks("idle", 1, "v1")
	})
}

func TestAtomicBesideOtherCommands(t *testing.T) {
	needs.Time(t)
	for _, test := range []struct {
		name, command, behavior string
		instances               int
		runs, version           string
	}{
		{"hotfix", "job run FILE", "hotfix", 2, "hotfix", "other"},
		{"hotfix in progress", "job update FILE", "hotfix ready=4m", 2, "hotfix", "other"},
		{"hotfix of one instance", "job update --wait FILE www/prod/web/0", "hotfix", -1, "hotfix", "other"},
		{"rolled back", "job run FILE", "exit=1s", 1, "v1", "old"},
		{"scale", "job scale www/prod/web 4", "", 4, "v1", "old"},
		{"stop", "job stop www/prod/web", "", 0, "", "other"},
	} {
		t.Run(test.name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				f.expect(0, "job run "+f.appFile(versioned("api", 1, "v1", ""), versioned("web", 1, "v1", "")))
				release := f.invoke("job run --atomic " + f.appFile(versioned("api", 1, "v2", ""), versioned("web", 2, "v2", ""), "check, "+batchOf("exit=3m status=1")))
				f.Until("the batch job", func() bool { return len(f.Tasks("www/prod/check")) > 0 })
				<-f.invoke(strings.Replace(test.command, "FILE", f.appFile(versioned("web", 2, test.behavior, "batch_size: 2")), 1)).done
				if strings.Contains(test.behavior, "ready=") {
					f.expect(0, "update pause "+web)
				}
				f.expectResult(release, 1, "undoing the deployment")
				f.expectRow(release.output, "web", test.version)
				f.expectTasks("api", 1, "v1")
				if test.instances >= 0 {
					f.expectTasks("web", test.instances, test.runs)
				} else if !hasWord(f.Tasks(web)[0], test.runs) {
					t.Errorf("instance 0 has lost the hotfix:\n%s", release.output)
				}
			})
		})
	}
}

func TestAtomicLeavesJoinedUpdate(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.expect(0, "job run "+f.appFile(versioned("web", 2, "v1", "")))
		f.expect(0, "job update "+f.appFile(versioned("web", 2, "v2", "")))
		f.expect(1, "job run --atomic "+f.appFile(versioned("web", 2, "v2", ""), "check, "+batchOf("exit=1s status=1")), "another command has started this update")
		f.expectTasks("web", 2, "v2")
	})
}

func TestAtomicReportsFailedUndo(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		f.expect(0, "job create "+f.appFile(versioned("web", 1, "v1 exit=5s", "")))
		f.expect(1, "job run --atomic "+f.appFile(versioned("web", 1, "v2", ""), "check, "+batchOf("exit=1s status=1")),
			"the revert did not complete", "dewar job revert --wait --to 1 "+web)
		f.expectTasks("web", 1, "v2")
	})
}

func TestEarlyEndListsUndoCommands(t *testing.T) {
	needs.Time(t)
	for flags, status := range map[string]int{"": 1, "--atomic --timeout 55s": 111} {
		t.Run(fmt.Sprint("exit status ", status), func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				f.expect(0, "job run "+f.appFile(versioned("web", 1, "v1", ""), versioned("worker", 1, "v1", "")))
				worker := "worker, update_config: {watch: 2m}, " + serviceOf(1, "cmdline: serve v2 exit=1m")
				release := f.invoke("job run " + flags + " " + f.appFile(versioned("web", 2, "v2", ""), worker))
				f.expectResult(release, status, "the deployment is incomplete")
				f.expectRow(release.output, "web", "new")
				f.expectRow(release.output, "worker", map[int]string{1: "old", 111: "mixed"}[status])
				f.expectTasks("web", 2, "v2")
				f.runUndoCommands(release.output)
				f.expectTasks("web", 1, "v1")
				f.expectTasks("worker", 1, "v1")
			})
		})
	}
}

func TestAtomicNamesUnconfirmedProcesses(t *testing.T) {
	needs.Time(t)
	const checked = "{name: web, cmdline: serve, restart: always, checks: [{shell: 'true'}]}"
	for _, test := range []struct{ name, processes, want string }{
		{"checked", checked, ""},
		{"unchecked worker", checked + ", {name: worker, cmdline: serve, restart: always}", "worker;"},
		{"sidecar", checked + ", {name: logs, cmdline: serve, restart: always, ephemeral: true}", ""},
		{"no restart policy", "{name: prepare, cmdline: run exit=1s status=0}, {name: web, cmdline: serve, after: [prepare]}", "web;"},
		{"slow watchdog", "{name: worker, cmdline: serve, checks: [{notify: {max_age: 10m}}]}", "worker (its watchdog"},
		{"fast watchdog", "{name: worker, cmdline: serve, checks: [{notify: {max_age: 10s}}]}", ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				file := f.appFile("web, service: true, update_config: {watch: 2m}, task: {resources: {cpu: 0.1, ram: 64MB}, processes: [" + test.processes + "]}")
				output, status := f.TryDewar("job", "run", "--atomic", file)
				_, names, found := strings.Cut(output, "nothing has confirmed these processes of job "+web+": ")
				if status != 0 || found != (test.want != "") || !strings.HasPrefix(names, test.want) {
					t.Errorf("got exit status %d, want 0 and the names %q:\n%s", status, test.want, output)
				}
			})
		})
	}
}

// The cause ends the output. Before that, it is printed only once, when the rollback or the undo begins.
func TestAtomicStatesCauseOnce(t *testing.T) {
	needs.Time(t)
	for name, c := range map[string]struct{ web, check, cause string }{
		"update":    {"exit=1s status=7", "exit=1s", "instance 0: "},
		"batch job": {"", "exit=1s status=7", "job www/prod/check is FAILED"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1}, func(f fixture) {
				f.expect(0, "job run "+f.appFile(versioned("api", 1, "v1", ""), versioned("web", 1, "v1", "")))
				release := f.invoke("job run --atomic " + f.appFile(versioned("api", 1, "v2", ""), versioned("web", 1, "v2 "+c.web, ""), "check, "+batchOf(c.check)))
				f.expectResult(release, 1, "undoing the deployment")
				progress, final, _ := strings.Cut(release.output, "dewar: ")
				if strings.Count(progress, c.cause) != 1 || !strings.Contains(final, c.cause) {
					t.Errorf("got\n%s\nwant %q in the final error, and once before it", release.output, c.cause)
				}
			})
		})
	}
}
