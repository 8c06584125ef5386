package cluster_test

import (
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// startProxy puts a proxy before the first node, and returns the flag that makes a command use it.
func (f fixture) startProxy(serve func(w http.ResponseWriter, r *http.Request, node http.Handler)) (flag string) {
	return f.startProxyAt("proxy:80", serve)
}

func (f fixture) startProxyAt(address string, serve func(w http.ResponseWriter, r *http.Request, node http.Handler)) (flag string) {
	node := httputil.NewSingleHostReverseProxy(must(url.Parse(f.Client.URLs[0])))
	node.Transport = &http.Transport{DialContext: f.Client.Dial, DisableKeepAlives: true}
	node.ErrorLog = log.New(io.Discard, "", 0)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Host = ""
		serve(w, r, node)
	})}
	go server.Serve(must(f.Net.Host("proxy").Listen(address)))
	f.Cleanup(func() { server.Close() })
	return " --scheduler http://" + address
}

// failAtRandom returns a proxy function that rejects requests, loses or truncates the responses to
// applied ones, and has outages that are long enough for another deployment.
func failAtRandom(seed uint64) func(http.ResponseWriter, *http.Request, http.Handler) {
	var mu sync.Mutex
	random := rand.New(rand.NewPCG(seed, 1))
	var outageEnd time.Time
	return func(w http.ResponseWriter, r *http.Request, node http.Handler) {
		mu.Lock()
		n := random.IntN(200)
		if n == 0 && time.Since(outageEnd) > time.Minute {
			outageEnd = time.Now().Add(30 * time.Second)
		}
		isDown := time.Now().Before(outageEnd)
		mu.Unlock()
		switch {
		case isDown || n < 20:
			w.WriteHeader([]int{429, 502, 503, 504}[n%4])
		case n >= 50 || r.URL.Path == "/v1/events":
			node.ServeHTTP(w, r)
		case n < 35:
			node.ServeHTTP(httptest.NewRecorder(), r)
			w.WriteHeader(http.StatusGatewayTimeout)
		default:
			node.ServeHTTP(httptest.NewRecorder(), r)
			w.Header().Set("Content-Length", "100")
			fmt.Fprint(w, "{")
		}
	}
}

// appRelease is a version of an application with a migration, a service and a post-deployment job.
type appRelease struct {
	version          string
	migration, serve string // behaviors; both are empty in a good release
}

const (
	releaseInstances = 2
	releaseWatch     = 10 * time.Second
)

func (r appRelease) isGood() bool { return r.migration+r.serve == "" }

func (f fixture) releaseFile(r appRelease, rollback bool) string {
	settings := fmt.Sprintf("instances: %d, update_config: {watch: %v, start_timeout: 30s, rollback_on_failure: %v}", releaseInstances, releaseWatch, rollback)
	return f.appFile(
		"migrate, "+batchOf("exit=3s "+r.version+" "+r.migration),
		"web, "+settings+", "+cluster.Service(r.version+" "+r.serve),
		"announce, "+batchOf("exit=1s "+r.version))
}

func (f fixture) launchesOf(name string, r appRelease) []*cluster.Task {
	return slices.DeleteFunc(f.Launches("www/prod/"+name), func(t *cluster.Task) bool { return !hasWord(t, r.version) })
}

func wasAlive(t *cluster.Task, at time.Time) bool {
	return !t.Launched.After(at) && (t.Ended().IsZero() || !t.Ended().Before(at))
}

// checkPipeline judges the exit status of a pipeline by the tasks that ran.
func (f fixture) checkPipeline(r appRelease, in *invocation, hasRival bool) {
	f.Helper()
	migrations, announcements := f.launchesOf("migrate", r), f.launchesOf("announce", r)
	fail := func(problem string) {
		f.Fatalf("%+v exited with status %d, but %s:\n%s", r, in.status, problem, in.output)
	}
	switch {
	case !r.isGood() && len(announcements) > 0:
		fail("its post-deployment job ran")
	case !r.isGood() && in.status != 1 && in.status != 5:
		fail("it is bad")
	case r.isGood() && in.status != 0 && (in.status != 5 || !hasRival):
		fail("it is good")
	case in.status != 0:
		return
	case len(migrations) != 1 || len(announcements) != 1:
		fail("its batch jobs did not run exactly once")
	case announcements[0].Ended().IsZero() || announcements[0].Ended().After(in.ended):
		fail("its post-deployment job had not finished")
	}
	// These may be different tasks, if the rival's update was rolled back in between.
	watched, serving := map[int]bool{}, map[int]bool{}
	for _, t := range f.launchesOf("web", r) {
		watchEnd := t.Launched.Add(releaseWatch)
		if !t.Launched.Before(migrations[0].Ended()) && wasAlive(t, watchEnd) && !announcements[0].Launched.Before(watchEnd) {
			watched[t.Instance] = true
		}
		if wasAlive(t, in.ended) {
			serving[t.Instance] = true
		}
	}
	if len(watched) != releaseInstances || len(serving) != releaseInstances {
		fail(fmt.Sprintf("%d instances passed watch between its batch jobs, and %d ran it at the end", len(watched), len(serving)))
	}
}

func TestPairsOfPipelines(t *testing.T) {
	needs.FullCheck(t)
	needs.Time(t)
	kinds := []appRelease{{}, {}, {}, {}, {serve: "exit=7s"}, {serve: "exit=0s"}, {serve: "ready=never"}, {migration: "status=1"}}
	statuses := map[int]int{}
	const seeds = 6
	ran := 0
	for seed := range uint64(seeds) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			run(t, cluster.Config{}, func(f fixture) {
				random := rand.New(rand.NewPCG(seed, 0))
				proxy := f.startProxy(failAtRandom(seed))
				for round := range 8 {
					var pair [2]appRelease
					var pipelines [2]*invocation
					for i := range pair {
						pair[i] = kinds[random.IntN(len(kinds))]
						pair[i].version = fmt.Sprintf("v%d.%d", round, i)
						if random.IntN(3) == 0 {
							pair[i] = pair[0]
						}
						pipelines[i] = f.invoke("job run " + f.releaseFile(pair[i], seed%2 == 0) + proxy)
						time.Sleep(time.Duration(random.IntN(2)*random.IntN(50)) * time.Second)
					}
					if random.IntN(4) == 0 {
						f.restartNode()
					}
					<-pipelines[0].done
					<-pipelines[1].done
					for i, in := range pipelines {
						f.checkPipeline(pair[i], in, pair[0] != pair[1])
						statuses[in.status]++
					}
				}
			})
			ran++
		})
	}
	t.Logf("pipelines by exit status: %v", statuses)
	if ran < seeds {
		return // -run has selected only some seeds, or one has failed
	}
	for _, status := range []int{0, 1, 5} {
		if statuses[status] < 5 {
			t.Errorf("%d pipelines exited with status %d, want at least 5", statuses[status], status)
		}
	}
}

// A command loses contact after its request, and another one succeeds in the meantime.
func TestWaitFollowsOwnChange(t *testing.T) {
	needs.Time(t)
	for command, status := range map[string]int{"job run FILE": 1, "job update --wait FILE": 1, "job create --wait FILE": 5} {
		for _, losesResponse := range []bool{false, true} {
			t.Run(fmt.Sprint(command, " ", losesResponse), func(t *testing.T) {
				run(t, cluster.Config{}, func(f fixture) {
					file := func(behavior string) string {
						return f.appFile("web, update_config: {watch: 5s}, " + cluster.Service(behavior))
					}
					if status == 1 {
						f.expect(0, "job run "+file("old"))
					}
					var isDown, submitted atomic.Bool
					proxy := f.startProxy(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
						isChange := strings.HasSuffix(r.URL.Path, "/update") || r.URL.String() == "/v1/jobs"
						if isDown.Load() {
							w.WriteHeader(http.StatusBadGateway)
							return
						}
						if isChange && !submitted.Swap(true) {
							isDown.Store(true)
							if losesResponse {
								w.WriteHeader(http.StatusGatewayTimeout)
								w = httptest.NewRecorder()
							}
						}
						node.ServeHTTP(w, r)
					})
					bad := f.invoke(strings.Replace(command, "FILE", file("exit=1s"), 1) + proxy)
					time.Sleep(time.Minute)
					f.expect(0, "job run "+file("good"))
					launches := len(f.Launches(web))
					isDown.Store(false)
					f.expectResult(bad, status, "")
					f.expectLaunches("web", launches)
				})
			})
		}
	}
}

func TestWaitForManyJobs(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{}, func(f fixture) {
		var streams atomic.Int32
		var rejected atomic.Value // a prefix of paths
		rejected.Store("none")
		proxy := f.startProxy(func(w http.ResponseWriter, r *http.Request, node http.Handler) {
			if strings.HasPrefix(r.URL.Path, rejected.Load().(string)) {
				w.WriteHeader(http.StatusTooManyRequests)
				return
			}
			if r.URL.Path == "/v1/events" {
				streams.Add(1)
				defer streams.Add(-1)
			}
			node.ServeHTTP(w, r)
		})
		var jobs []string
		for i := range 40 {
			jobs = append(jobs, fmt.Sprintf("job%d, %s", i, batchOf("exit=200s")))
		}
		f.expectAfter(20*time.Second, 111, "job create --wait --timeout 20s "+f.appFile(jobs...)+proxy)

		wait := f.invoke("job wait www/prod/*" + proxy)
		time.Sleep(time.Second)
		if n := streams.Load(); n < 1 || n > 16 {
			f.Errorf("%d streams are open", n)
		}
		rejected.Store("/")
		start := time.Now()
		f.expectResult(wait, 111, `when the scheduler is back, run "dewar job wait`)
		if took := time.Since(start); took < 2*time.Minute || took > 130*time.Second {
			f.Errorf("the command gave up after %v", took)
		}
		rejected.Store("/v1/events")
		f.expect(0, "job wait www/prod/*"+proxy)
	})
}

func TestRunOutlastsFailover(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Nodes: 3}, func(f fixture) {
		release := appRelease{version: "v1"}
		pipeline := f.invoke("job run " + f.releaseFile(release, true))
		time.Sleep(2 * time.Second)
		heal := f.Net.Partition(f.Leader().Name, "")
		defer heal()
		<-pipeline.done
		f.checkPipeline(release, pipeline, false)
	})
}
