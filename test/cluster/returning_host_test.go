package cluster_test

import (
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// A service has two instances with storage. The host of one returns after an update has skipped it, and its
// new task fails there. The scheduler cannot tell whether the release or the host is at fault, so it keeps
// the other instance until that task serves, or its host is drained.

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
	for name, service := range map[string]storedPair{
		"no check":                   {},
		"readiness check":            {process: withReadiness},
		"liveness check":             {process: withLiveness},
		"policy":                     {job: policy},
		"policy and readiness check": {job: policy, process: withReadiness},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 2, SlowRaft: true}, func(f fixture) {
				f.updateWithoutHost(service, crashesAtStart).Recover()
				f.keepsReady(1, 14*time.Minute)
				if u := f.lastUpdate(web); u.Status != "ROLLED_BACK" {
					f.Errorf("the update is %s, want ROLLED_BACK", u.Status)
				}
				f.expectVersion(2, "v1")
			})
		})
	}
}

func TestBrokenReturningHostDelaysRelease(t *testing.T) {
	needs.Time(t)
	repair := func(_ fixture, host *cluster.Host) { host.Repair() }
	drain := func(f fixture, host *cluster.Host) { f.Dewar("cluster", "drain", host.Name) }
	for name, tt := range map[string]struct {
		service storedPair
		remedy  func(fixture, *cluster.Host) // after two minutes
		ready   string
	}{
		"no check":        {storedPair{}, drain, "v2"},
		"readiness check": {storedPair{process: withReadiness}, drain, "v2"},
		"startup check":   {storedPair{process: withStartup, restartless: true}, repair, "v2 v2"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 2, SlowRaft: true}, func(f fixture) {
				host := f.updateWithoutHost(tt.service, "v2 ready=3s")
				host.Break(cluster.FailingPrograms)
				host.Recover()
				time.Sleep(2 * time.Minute)
				if got := f.readyVersions(web); got != "v1" {
					f.Errorf("before the remedy, the ready tasks have the versions %q, want v1", got)
				}
				tt.remedy(f, host)
				f.expectUpdateResult("ROLLED_FORWARD")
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
		event func(fixture) // after the host's return
		want  string
	}{
		"returned":      {waitFor(0), returned},
		"failover":      {fixture.restartNode, returned},
		"new agent ID":  {func(f fixture) { f.Tasks(web)[0].Host.OrphanTasks() }, returned},
		"crashed again": {crashFirstHost, mayBeDead},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: 2, SlowRaft: true}, func(f fixture) {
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
