package cluster_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// The restart of one process is no failure, although the other still awaits its own.
func TestRunAfterRepairOfTwoProcesses(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		processes := "cmdline: serve, restart: always}, {name: worker, cmdline: work, restart: always, backoff: {max: 47s}"
		deploy := "job run " + f.appFile("web, "+serviceOf(1, processes))
		f.expect(0, deploy)
		for range 200 {
			f.Tasks(web)[0].Exit(1)
			f.Tasks(web)[0].ExitProcess("worker", 1)
			time.Sleep(time.Second)
		}
		f.expect(0, deploy, "waiting for a new attempt")
	})
}

// A job that was removed starts at revision 1 again.
func TestRunNoticesRecreatedJob(t *testing.T) {
	needs.Time(t)
	for _, existing := range []string{"web", "cache web"} {
		t.Run(existing, func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				file := func(version string) string {
					return f.appFile("cache, "+cluster.Service(""), "web, "+cluster.Service(version))
				}
				f.expect(0, "job run "+file("old")+" "+existing)
				pipeline := f.invoke("job run " + file("ready=2m"))
				time.Sleep(time.Minute)
				f.expect(0, "job stop --wait www/prod/cache")
				f.expect(0, "job rm www/prod/cache")
				f.create("cache", cluster.Service("other"))
				f.expectResult(pipeline, 5, "www/prod/cache was changed")
			})
		})
	}
}

func TestRunGivesUpOnTaskThatDoesNotStop(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		service := "service: true, task: {finalization_wait: 3h, resources: {cpu: 1, ram: 64MB}, processes: [{name: app, cmdline: serve stop=never, stop_timeout: 2h}]}"
		f.create("web", service)
		f.expect(0, "job stop "+web)
		f.expect(1, "job run "+f.appFile("web, update_config: {start_timeout: 1m}, "+cluster.Service("")), "(start_timeout)", "KILLING")
	})
}

func TestCronRunOutlastsNewConfiguration(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		deploy := func(version string) string {
			return "job run " + f.appFile("report, cron_schedule: 0 0 1 2 *, "+batchOf("exit=1m "+version))
		}
		f.expect(0, deploy("old"))
		wait := f.invoke("cron start --wait www/prod/report")
		time.Sleep(20 * time.Second)
		f.expect(0, deploy("new"))
		f.expectResult(wait, 0, "1 finished")
	})
}

// An update that only removes instances does not prove the version of the others.
func TestRunWatchesAfterRemovingInstances(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		deploy := func(instances int) string {
			return "job run " + f.appFile(fmt.Sprintf("web, instances: %d, update_config: {watch: 45s}, %s", instances, cluster.Service("exit=30s")))
		}
		f.expect(1, deploy(2))
		time.Sleep(15 * time.Second)
		f.expect(1, deploy(1))
		f.expect(0, "job restart --wait "+web)
		f.expect(1, deploy(1))
	})
}

// The scheduler takes longer than start_timeout to remove the instance of a drained host.
func TestRunOnAllHostsAfterDrain(t *testing.T) {
	needs.Time(t)
	for _, version := range []string{"old", "new"} {
		t.Run(version, func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				deploy := func(version string) string {
					return "job run " + f.appFile("web, service: true, instances: all, "+taskOf("cpu: 0.1", "cmdline: serve "+version))
				}
				f.expect(0, deploy("old"))
				f.expect(0, "cluster drain --wait "+f.awaitRunning(web, 3)[0].Host.Name)
				time.Sleep(10 * time.Second)
				f.expect(0, deploy(version))
				if tasks := f.Tasks(web); len(tasks) != 2 || !hasWord(tasks[0], version) || !hasWord(tasks[1], version) {
					f.Errorf("got the tasks %v, want two with version %s", tasks, version)
				}
			})
		})
	}
}

func TestRunDiscardsStatusFromBeforeOutage(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		deploy := "job run " + f.appFile("web, update_config: {start_timeout: 20s}, "+cluster.Service(""))
		f.expect(0, deploy)
		outageEnd := time.Now().Add(time.Minute)
		proxy := f.startProxy(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			if strings.HasSuffix(r.URL.Path, "/revisions") && time.Now().Before(outageEnd) {
				w.WriteHeader(http.StatusBadGateway)
				return
			}
			node.ServeHTTP(w, r)
		})
		pipeline := f.invoke(deploy + proxy)
		time.Sleep(10 * time.Second)
		f.Tasks(web)[0].SetUnready(true)
		f.expectResult(pipeline, 1, "is not ready")
	})
}
