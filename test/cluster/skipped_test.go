package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// createBehindFiller creates web with two instances, of which one is pending because another job fills host2.
func (f fixture) createBehindFiller() {
	f.Helper()
	f.create("filler", "service: true, constraints: {host: host2}, "+taskOf("cpu: 3.5", "cmdline: serve"))
	f.Dewar("job", "create", f.JobFile("web", "instances: 2, "+onePerHost+cluster.Service("v1")))
	time.Sleep(3 * time.Minute)
	f.expectVersion(1, "v1")
}

// preemptingJob is web with a priority above the filler's. Its argument is the start_timeout.
const preemptingJob = "instances: 2, priority: 5, update_config: {watch: 10s, start_timeout: %s}, " + onePerHost

func TestUpdateWatchesInstanceThatPreempts(t *testing.T) {
	needs.Time(t)
	for _, timeout := range []string{"5m", "30s"} { // the latter expires before a task may preempt
		t.Run(timeout, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 2}, func(f fixture) {
				f.createBehindFiller()
				f.expect(0, "job run "+f.JobFile("web", fmt.Sprintf(preemptingJob, timeout)+cluster.Service("v2")))
				f.expectVersion(2, "v2")
			})
			run(t, cluster.Config{Hosts: 2}, func(f fixture) {
				f.createBehindFiller()
				f.Dewar("job", "update", f.JobFile("web", fmt.Sprintf(preemptingJob, timeout)+cluster.Service("v2 exit=1s on=host2")))
				if u := f.awaitUpdate(web); u.Status != "ROLLED_BACK" {
					f.Errorf("the update has ended as %+v, although the preempting instance crashes", u)
				}
			})
		})
	}
}

func TestUpdatePreemptsBeforeItStopsServingInstance(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		f.createBehindFiller()
		f.Dewar("job", "update", f.JobFile("web", fmt.Sprintf(preemptingJob, "5m")+cluster.Service("v2 ready=10s")))
		f.keepsReady(1, 3*time.Minute)
		f.expectVersion(2, "v2")
	})
}

func TestUpdateSkipsInstanceThatCannotPreempt(t *testing.T) {
	for name, c := range map[string]struct {
		constraint string
		timeout    time.Duration
	}{
		"no host is eligible":     {constraint: onePerHost, timeout: time.Minute},
		"the victim is too small": {timeout: 3 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 1, CPUs: 1.5}, func(f fixture) {
				job := "instances: 2, priority: 5, update_config: {watch: 10s}, " + c.constraint
				f.create("small", serviceOf(1, "cmdline: serve"))
				f.Dewar("job", "create", f.JobFile("web", job+cluster.Service("v1")))
				time.Sleep(time.Minute)
				f.expect(1, fmt.Sprintf("job run --timeout %s %s", c.timeout, f.JobFile("web", job+cluster.Service("v2"))), "skipped instance 1")
				f.expectVersion(1, "v2")
			})
		})
	}
}

// The instance waits for its host, but the other instances do not.
func TestUpdateSkipsHostThatHasShutDown(t *testing.T) {
	needs.Time(t)
	const job = "instances: all, update_config: {watch: 10s}, "
	for instance := range 3 {
		t.Run(fmt.Sprint("instance=", instance), func(t *testing.T) {
			run(t, cluster.Config{Hosts: 3}, func(f fixture) {
				host := f.awaitRunning(f.create("web", job+cluster.Service("v1")), 3)[instance].Host
				host.BeginShutdown()
				time.Sleep(10 * time.Second)
				host.PowerOff()
				f.Dewar("job", "update", f.JobFile("web", job+cluster.Service("v2")))
				f.awaitBriefly(time.Minute, "the end of the update", func() bool { return f.lastUpdate(web).Over })
				f.expectVersion(2, "v2")
				f.expect(0, "update status "+web, "ROLLED_FORWARD", fmt.Sprint("skipped instance ", instance))
				host.Recover()
				time.Sleep(15 * time.Second)
				f.expectVersion(3, "v2")
			})
		})
	}
}

// A pulse permits the replacement of instances. Once the last one has begun, none is required.
func TestUpdateWithSkippedInstanceEndsWithoutPulse(t *testing.T) {
	run(t, cluster.Config{Hosts: 3}, func(f fixture) {
		f.createWithPending(1, "")
		f.Dewar("job", "update", f.JobFile("web", "instances: 3, update_config: {pulse_interval: 1m, watch: 2m}, "+onePerHost+cluster.Service("v2")))
		for _, want := range []string{"ROLL_FORWARD_AWAITING_PULSE", "ROLLED_FORWARD"} {
			f.Dewar("update", "pulse", web)
			time.Sleep(3 * time.Minute)
			if u := f.lastUpdate(web); u.Status != want {
				f.Fatalf("got %+v, want %s", u, want)
			}
		}
		f.expectVersion(2, "v2")
	})
}

// While the only serving instance is on watch, the unknown ones are neither replaced nor skipped. Starting on
// one of them would fail this update, because its start_timeout would expire before the watch.
func TestUpdateSparesUnknownInstancesDuringOnlyWatch(t *testing.T) {
	const job = "instances: 4, update_config: {batch_size: 2, max_failures: 1, watch: 5m, start_timeout: 1m}, " + onePerHost
	run(t, cluster.Config{Hosts: 4}, func(f fixture) {
		tasks := f.awaitRunning(f.create("web", job+cluster.Service("v1")), 4)
		tasks[2].Host.Crash()
		tasks[3].Host.Crash()
		time.Sleep(3 * time.Minute)
		f.Dewar("job", "update", f.JobFile("web", job+cluster.Service("v2 ready=never on="+tasks[1].Host.Name)))
		time.Sleep(4 * time.Minute)
		if u := f.lastUpdate(web); u.Status != "ROLLING_FORWARD" || u.Failed != 1 || len(u.Skipped) > 0 {
			f.Fatalf("during the watch: got %+v, want one failed instance and none skipped", u)
		}
		if u := f.awaitUpdate(web); u.Status != "ROLLED_FORWARD" || len(u.Skipped) != 2 || f.countReady(web) != 1 {
			f.Errorf("got %+v with %d ready instances, want a success with one, and two skipped", u, f.countReady(web))
		}
	})
}
