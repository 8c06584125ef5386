package cluster_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/local/minimesos/faults"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

const defaultWatch = 45 * time.Second

// awaitLaunch returns the task of web that is launched as number n, counted from 0, once it is ready.
func (f fixture) awaitLaunch(n int) *cluster.Task {
	f.Helper()
	f.Until("a new ready task", func() bool { return len(f.Launches(web)) > n && f.Launches(web)[n].Health().Ready })
	time.Sleep(time.Second)
	return f.Launches(web)[n]
}

// A release takes down each host on which it has become ready. All settings are the defaults.
func TestReleaseTakesDownAtMostTwoHosts(t *testing.T) {
	tests := map[string]struct {
		instances int
		takeDown  func(*cluster.Host)
	}{
		"two instances fall silent":   {2, (*cluster.Host).Partition},
		"three instances fall silent": {3, (*cluster.Host).Partition},
		"each loss is reported at once": {1, func(host *cluster.Host) {
			host.Crash()
			host.Recover()
		}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 4}, func(f fixture) {
				f.create("web", onePerHost+serviceOf(tt.instances, "cmdline: serve"))
				time.Sleep(time.Minute)
				f.Dewar("job", "update", f.JobFile("web", onePerHost+serviceOf(tt.instances, "cmdline: serve v=2")))
				var culprits []*cluster.Task
				for range 100 {
					time.Sleep(3 * time.Second)
					for _, task := range f.Tasks(web) {
						if strings.Contains(task.Spec.Processes[0].Cmdline, "v=2") && task.Health().Ready && !slices.Contains(culprits, task) {
							culprits = append(culprits, task)
							tt.takeDown(task.Host)
						}
					}
				}
				if u := f.lastUpdate(web); len(culprits) != 2 || u.Status != v1.UpdateRolledBack {
					f.Errorf("the update is %s after %v took down their hosts, want a rollback after two", u.Status, culprits)
				}
			})
		})
	}
}

// watchedRollouts are the rollouts of a service with two instances and no checks.
var watchedRollouts = []struct {
	name, config string
	restart      bool
	watches      int
}{
	{name: "update", watches: 2},
	{name: "update with overlap", config: "update_config: {overlap: true}, ", watches: 2},
	{name: "restart", restart: true, watches: 1},
	{name: "restart with overlap", config: "update_config: {overlap: true}, ", restart: true, watches: 2},
}

// forEachRollout calls test for each of the watchedRollouts, once that has begun.
func forEachRollout(t *testing.T, test func(f fixture, watches int)) {
	for _, r := range watchedRollouts {
		t.Run(r.name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 4}, func(f fixture) {
				f.awaitRunning(f.create("web", r.config+onePerHost+serviceOf(2, "cmdline: serve")), 2)
				time.Sleep(time.Minute)
				if r.restart {
					f.Dewar("job", "restart", web)
				} else {
					f.Dewar("job", "update", f.JobFile("web", r.config+onePerHost+serviceOf(2, "cmdline: serve v=2")))
				}
				test(f, r.watches)
			})
		})
	}
}

// The rollout stops nothing else while the host of its first new task is dead but not reported.
func TestWatchDoesNotPassOnSilence(t *testing.T) {
	needs.Time(t)
	forEachRollout(t, func(f fixture, _ int) {
		silent := f.awaitLaunch(2)
		silent.Host.Crash()
		alive := f.Tasks(web)
		time.Sleep(defaultWatch + 15*time.Second)
		if now := f.Tasks(web); !slices.Equal(now, alive) {
			f.Fatalf("the tasks have changed from %v to %v", alive, now)
		}
		f.expect(0, "job why "+web, silent.Host.Name+" may be down")
		f.Until("the end of the rollout", func() bool { return must(f.Client.JobStatus(f.Context(), web)).Rolling == "" })
	})
}

// A request that is lost is repeated. An executor that never responds, like those before version 0.4,
// passes after three minutes.
func TestWatchWithLostRequests(t *testing.T) {
	needs.Time(t)
	for lost, delay := range map[int]time.Duration{2: 10 * time.Second, 1000: 3 * time.Minute} {
		t.Run(fmt.Sprint(lost), func(t *testing.T) {
			forEachRollout(t, func(f fixture, _ int) {
				first := f.awaitLaunch(2)
				first.Host.ToAgent.Add(faults.Rule{Message: "ToExecutor", Fault: faults.Drop, Count: lost})
				time.Sleep(defaultWatch + delay + 10*time.Second)
				if got := f.awaitLaunch(3).Launched.Sub(first.Launched) - defaultWatch; got < delay || got > delay+7*time.Second {
					f.Errorf("the next instance started %v after the watch, want %v", got, delay)
				}
			})
		})
	}
}

// The request adds no noticeable time to a healthy rollout. The times are virtual, so they are exact.
func TestHealthyRolloutTakesItsWatches(t *testing.T) {
	needs.Time(t)
	forEachRollout(t, func(f fixture, watches int) {
		start := time.Now()
		time.Sleep(time.Duration(watches) * defaultWatch)
		for must(f.Client.JobStatus(f.Context(), web)).Rolling != "" {
			time.Sleep(10 * time.Millisecond)
		}
		took := time.Since(start)
		f.T.Logf("the rollout took %v", took)
		if took > time.Duration(watches)*defaultWatch+4*time.Second {
			f.Errorf("the rollout took %v with %d watches", took, watches)
		}
	})
}

// The master says nothing about a launch that never reached a dead host when that host returns.
func TestLaunchOnDeadHost(t *testing.T) {
	run(t, cluster.Config{Hosts: 1}, func(f fixture) {
		const migrate = "www/prod/migrate"
		time.Sleep(20 * time.Minute) // the periodic reconciliations become rare
		f.Hosts[0].Crash()
		f.Dewar("job", "create", f.JobFile("migrate", "partition_policy: {reschedule: false}, "+taskOf("cpu: 0.1", "cmdline: migrate exit=5s status=0")))
		f.Until("an unreachable task", func() bool { return len(f.withStatus(migrate, v1.TaskPartitioned)) == 1 })
		time.Sleep(time.Minute)
		f.Hosts[0].Recover()
		time.Sleep(time.Minute)
		if len(f.withStatus(migrate, v1.TaskFinished)) != 1 || len(f.Launches(migrate)) != 1 {
			f.Errorf("a minute after the host's return, the migration has not run exactly once: %v", f.Launches(migrate))
		}
	})
}
