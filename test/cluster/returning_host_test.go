package cluster_test

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A service has two instances with storage. The host of one returns after an update has skipped it, and its
// new task fails there. The scheduler cannot tell whether the release or the host is at fault, so any rule
// that protects the other instance from the former fails a working release because of the latter.

const (
	withLiveness  = ", check: {interval: 1s, tcp: {port: http}}"
	withReadiness = ", check: {role: readiness, interval: 1s, tcp: {port: http}}"
	withStartup   = ", check: {role: startup, interval: 1s, max_consecutive_failures: 30, tcp: {port: http}}"

	crashesAtStart = "v2 ready=never exit=100ms"
)

// storedPair is such a service.
type storedPair struct {
	job, process string // further fields
	restartless  bool   // the task fails when its process exits
}

func (s storedPair) fields(behavior string) string {
	process := "name: web, cmdline: 'serve {{ports.http}} " + behavior + "'" + s.process
	if !s.restartless {
		process += ", restart: always"
	}
	return "service: true, instances: 2, " + onePerHost + "update_config: {watch: 10s}" + s.job +
		", task: {resources: {cpu: 1, ram: 64MB, disk: 64MB}, " + withData + ", processes: [{" + process + "}]}"
}

// updateWithoutHost creates the service, crashes the host of instance 0, and returns it once an update has skipped
// that instance.
func (f fixture) updateWithoutHost(s storedPair, behavior string) *cluster.Host {
	f.Helper()
	host := f.awaitRunning(f.create("web", s.fields("v1")), 2)[0].Host
	host.Crash()
	f.Dewar("job", "update", f.JobFile("web", s.fields(behavior)))
	f.Until("the skip", func() bool { return len(f.lastUpdate(web).Skipped) > 0 })
	return host
}

func TestBadReleaseOnReturningHostIsRolledBack(t *testing.T) {
	needs.Time(t)
	const policy = ", sla_policy: {count: 1}"
	for name, tt := range map[string]struct {
		service storedPair
		fewest  int // ready instances at any time; 0 is the known bug
	}{
		"no check":                   {storedPair{}, 0},
		"readiness check":            {storedPair{process: withReadiness}, 0},
		"liveness check":             {storedPair{process: withLiveness}, 1},
		"policy":                     {storedPair{job: policy}, 1},
		"policy and readiness check": {storedPair{job: policy, process: withReadiness}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 2, SlowRaft: true}, func(f fixture) {
				f.updateWithoutHost(tt.service, crashesAtStart).Recover()
				f.keepsReady(tt.fewest, 14*time.Minute)
				if u := f.lastUpdate(web); u.Status != "ROLLED_BACK" {
					f.Errorf("the update is %s, want ROLLED_BACK", u.Status)
				}
				f.expectVersion(2, "v1")
			})
		})
	}
}

func TestBrokenReturningHostFailsNoRelease(t *testing.T) {
	needs.Time(t)
	for name, tt := range map[string]struct {
		service storedPair
		repair  bool // after two minutes
		ready   string
	}{
		"no check":        {service: storedPair{}, ready: "v2"},
		"readiness check": {service: storedPair{process: withReadiness}, ready: "v2"},
		"startup check":   {service: storedPair{process: withStartup, restartless: true}, repair: true, ready: "v2 v2"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 2, SlowRaft: true}, func(f fixture) {
				host := f.updateWithoutHost(tt.service, "v2 ready=3s")
				host.Break(cluster.FailingPrograms)
				host.Recover()
				if tt.repair {
					time.Sleep(2 * time.Minute)
					if got := f.readyVersions(web); got != "v1" {
						f.Errorf("before the repair, the ready tasks have the versions %q, want v1", got)
					}
					host.Repair()
				}
				if u := f.awaitUpdate(web); u.Status != "ROLLED_FORWARD" {
					f.Errorf("the update is %s, want ROLLED_FORWARD", u.Status)
				}
				if got := f.readyVersions(web); got != tt.ready {
					f.Errorf("the ready tasks have the versions %q, want %q", got, tt.ready)
				}
			})
		})
	}
}

func TestWhyKnowsThatHostHasReturned(t *testing.T) {
	needs.Time(t)
	const (
		mayBeDead = "if their hosts are dead, drain them"
		returned  = "has returned, but instance 0 does not serve yet"
	)
	for name, tt := range map[string]struct {
		format string
		event  func(fixture) // after the host's return
		want   string
	}{
		"returned":      {"10", waitFor(0), returned},
		"failover":      {"10", fixture.restartNode, returned},
		"new agent ID":  {"10", func(f fixture) { f.Tasks(web)[0].Host.OrphanTasks() }, returned},
		"crashed again": {"10", crashFirstHost, mayBeDead},
		"format 9":      {"9", waitFor(0), mayBeDead}, // 0.13 must be able to print the stored failure
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 2, SlowRaft: true, Flags: []string{"--max-log-format=" + tt.format}}, func(f fixture) {
				host := f.updateWithoutHost(storedPair{process: withLiveness}, crashesAtStart)
				f.expect(0, "job why "+web, mayBeDead)
				host.Recover()
				time.Sleep(20 * time.Second)
				tt.event(f)
				time.Sleep(2 * time.Minute)
				f.expect(0, "job why "+web, tt.want)

				f.awaitUpdate(web)
				if status := f.Dewar("update", "status", web); !strings.Contains(status, tt.want) {
					f.Errorf("want %q in:\n%s", tt.want, status)
				}
			})
		})
	}
}
