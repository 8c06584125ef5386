package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// replicated returns a service named db with one instance on each of three hosts.
func replicated(version string, hasStorage bool) string {
	var storage []string
	if hasStorage {
		storage = []string{"storage: [{name: data, size: 10MB}]"}
	}
	return "db, instances: 3, update_config: {watch: 10s, start_timeout: 2m}, " + onePerHost + cluster.Service(version, storage...)
}

func (f fixture) deployAtomically(version string, jobs ...string) string {
	return strings.Replace(f.deployWebAfter(version, jobs...), "job run", "job run --atomic", 1)
}

func (f fixture) expectReplicas(want int, version string) {
	f.Helper()
	got := 0
	for _, t := range f.Tasks("www/prod/db") {
		if hasWord(t, version) && t.Health().Ready {
			got++
		}
	}
	if got != want {
		f.Fatalf("%d replicas serve %s, want %d: %v", got, version, want, f.Tasks("www/prod/db"))
	}
}

func (f fixture) expectNoLaunchOfWeb(version string) {
	f.Helper()
	if launches := f.launchesOf("web", appRelease{version: version}); len(launches) > 0 {
		f.Fatalf("web has got %s: %v", version, launches)
	}
}

func TestReleaseContinuesWithoutSkippedReplica(t *testing.T) {
	needs.Time(t)
	for name, remove := range map[string]func(fixture){
		"drained":  func(f fixture) { f.expect(0, "cluster drain --wait --timeout 2s host3") },
		"draining": func(f fixture) { f.expect(0, "cluster drain --timeout 2h host3") },
		"dead": func(f fixture) {
			f.Hosts[2].Crash()
			time.Sleep(3 * time.Minute)
		},
		"dead but not reported": func(f fixture) { f.Hosts[2].Crash() },
	} {
		for _, hasStorage := range []bool{true, false} {
			t.Run(fmt.Sprint(name, ", storage ", hasStorage), func(t *testing.T) {
				run(t, cluster.Config{}, func(f fixture) {
					f.expect(0, f.deployAtomically("v1", replicated("v1", hasStorage)))
					remove(f)
					f.expect(1, f.deployAtomically("v2", replicated("v2", hasStorage)), "has no host for instance", "--atomic has undone nothing")
					f.expectWebVersion("v2")
					f.expectReplicas(2, "v2")

					// A real failure is still undone, even if it takes longer to show than the absence.
					slow := "cache, update_config: {start_timeout: 10m}, " + serviceOf(1, "cmdline: serve ready=never, checks: [{role: readiness, shell: check}]")
					f.expect(1, f.deployAtomically("v3", replicated("v3", hasStorage)), "has no host for instance")
					release := f.appFile(replicated("v4", hasStorage), "web, update_config: {watch: 1s}, "+serviceOf(1, "cmdline: serve v4"), slow)
					f.expect(1, "job run --atomic "+release, "undoing the deployment: job www/prod/cache is not ready")
					f.expectWebVersion("v3")
					f.expectReplicas(2, "v3")
				})
			})
		}
	}
}

func TestReleaseSucceedsIfSkippedReplicaReturns(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		f.expect(0, f.deployAtomically("v1", replicated("v1", true)))
		f.expect(0, "cluster drain --wait --timeout 2s host3")
		pipeline := f.invoke(f.deployAtomically("v2", replicated("v2", true)))
		time.Sleep(time.Minute)
		f.expectWebVersion("v2")
		f.expect(0, "cluster activate host3")
		f.expectResult(pipeline, 0, "3 of 3")
		f.expectReplicas(3, "v2")
	})
}

func TestReleaseStopsWithoutMajority(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{}, func(f fixture) {
		f.expect(0, f.deployAtomically("v1", replicated("v1", true)))
		f.expect(0, "cluster drain --wait --timeout 2s host2 host3")
		f.expect(1, f.deployAtomically("v2", replicated("v2", true)), "undoing")
		f.expectNoLaunchOfWeb("v2")
	})
}

// A host that dies under the new version is not excused, whether or not the command has seen that.
func TestReleaseStopsAtHostThatItLoses(t *testing.T) {
	needs.Time(t)
	for _, isKilled := range []bool{false, true} {
		t.Run(fmt.Sprint("killed=", isKilled), func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				db := func(version string) string { return strings.Replace(replicated(version, false), "10s", "2m", 1) }
				f.expect(0, "job run "+f.appFile(db("v1"), versioned("web", 1, "v1", "")))
				command := f.deployAtomically("v2", db("v2"))
				var kill killPoint
				if isKilled {
					kill.after = 20 * time.Second
				}
				pipeline, _ := (&attempts{fixture: f}).start(command, kill)
				time.Sleep(10 * time.Second)
				for _, task := range f.Tasks("www/prod/db") {
					if hasWord(task, "v2") {
						task.Host.Crash()
					}
				}
				if isKilled {
					f.awaitUpdate("www/prod/db")
					pipeline = f.invoke(command)
				}
				f.expectResult(pipeline, 1, "undoing the deployment: the update of www/prod/db skipped")
				f.expectNoLaunchOfWeb("v2")
				f.expectReplicas(2, "v1")
			})
		})
	}
}
