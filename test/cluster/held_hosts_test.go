package cluster_test

import (
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

// addKnownLargeHost adds host2 with 8 CPUs. An idle leader would not notice it for minutes.
func addKnownLargeHost(f fixture) {
	addLargeHost(f)
	f.restartNode()
}

// inSequence returns an event that consists of others.
func inSequence(events ...func(fixture)) func(fixture) {
	return func(f fixture) {
		for _, event := range events {
			event(f)
		}
	}
}

func waitFor(d time.Duration) func(fixture) { return func(fixture) { time.Sleep(d) } }

// sizedService returns a service without checks that has the given fields and resources.
func sizedService(fields, resources, version string) string {
	process := "{name: web, cmdline: 'serve {{ports.http}} " + version + "'}"
	return "service: true, " + fields + ", task: {resources: {" + resources + "}, processes: [" + process + "]}"
}

// createNeighbor returns an event that creates a batch job with 2.5 CPUs, which succeeds after some time.
func createNeighbor(runTime string) func(fixture) {
	return func(f fixture) {
		f.Dewar("job", "create", f.JobFile("batch", taskOf("cpu: 2.5", "cmdline: work status=0 exit="+runTime)))
		time.Sleep(10 * time.Second)
	}
}

var (
	drainLargeHost = inSequence(addKnownLargeHost, dewar("cluster drain host2"))
	loseLargeHost  = inSequence(addKnownLargeHost, func(f fixture) { f.Host("host2").Crash() }, waitFor(2*time.Minute))
	removeNeighbor = inSequence(dewar("job stop --wait www/prod/batch"), dewar("job rm www/prod/batch"))
)

func TestHoldDespiteMisleadingHosts(t *testing.T) {
	needs.Time(t)
	held := func(name string, prepare func(fixture), events timeline) release {
		return release{name: name, before: smallOld, after: largeNew, prepare: prepare, events: events,
			status: 1, output: noHostWarning, took: 10 * time.Minute, fewest: 1, readyAtEnd: "v1"}
	}
	neighborRanOnce := func(f fixture) { f.expectLaunches("batch", 1) }
	largeOld := restartless("instances: 1", "3", "v1")
	exitUnnoticed := func(f fixture) {
		f.Nodes[0].Kill()
		exitFirstTask(f)
		f.Nodes[0].Start()
	}
	runReleases(t, []release{
		held("neighbor exits during the hold", createNeighbor("1m"), at(5*time.Minute, neighborRanOnce)),
		held("neighbor has just exited", createNeighbor("9s"), nil),
		held("neighbor was just removed", inSequence(createNeighbor("1h"), fixture.restartNode, removeNeighbor), nil),
		held("large host is drained", drainLargeHost, at(time.Minute, func(f fixture) { f.expect(0, "job why "+web, "drained or lost") })),
		held("large host is lost", loseLargeHost, nil),
		{name: "old task exits", before: largeOld, after: largeNew, events: afterExit(1, nil), status: 1, readyAtEnd: "v1"},
		{name: "old task exits during a failover", before: largeOld, after: largeNew, status: 1, readyAtEnd: "v1",
			events: timeline{time.Minute: exitUnnoticed, 90 * time.Second: oldServes(1)}},
	})
}

func TestHoldEndsWhenHostIsUsable(t *testing.T) {
	needs.Time(t)
	const guarded = "instances: 1, sla_policy: {count: 1}"
	activate := dewar("cluster activate host2")
	maintain := inSequence(func(f fixture) { f.expectTasks("web", 0, "") }, dewar("cluster activate host1 host2"))
	runReleases(t, []release{
		{name: "activated", before: smallOld, after: largeNew, prepare: drainLargeHost, took: 4 * time.Minute, readyAtEnd: "v2",
			events: timeline{3 * time.Minute: inSequence(oldServes(1), activate), 183 * time.Second: hasLaunched(2)}},
		{name: "returned", before: smallOld, after: largeNew, prepare: loseLargeHost, took: 4 * time.Minute, readyAtEnd: "v2",
			events: timeline{3 * time.Minute: inSequence(oldServes(1), func(f fixture) { f.Host("host2").Recover() }), 185 * time.Second: hasLaunched(2)}},
		{name: "a drain waits for the update", before: checked(guarded, "1", "v1"), after: checked(guarded, "6", "v2"), readyAtEnd: "v2",
			prepare: inSequence(drainLargeHost, dewar("cluster drain host1")), events: at(time.Minute, maintain)},
		{name: "a drain begins during the hold", before: checked(guarded, "1", "v1"), after: checked(guarded, "6", "v2"), readyAtEnd: "v2",
			prepare: drainLargeHost, events: timeline{time.Minute: dewar("cluster drain host1"), 2 * time.Minute: maintain}},
	})
}

// The large host makes no offer when it returns, because one task fills it.
func TestHoldWhenFullHostReturns(t *testing.T) {
	needs.Time(t)
	const staysPut = "partition_policy: {reschedule: false}"
	filling := func(fields, version string) string {
		return sizedService(fields+", "+staysPut, "cpu: 7.99, ram: 4064MB, disk: 64MB", version)
	}
	twoGuardedHalves := sizedService("instances: 2, tier: preemptible, sla_policy: {count: 1}, "+staysPut, "cpu: 3.99, ram: 2016MB, disk: 64MB", "")
	partition := inSequence(func(f fixture) { f.Host("host2").Partition() }, waitFor(2*time.Minute))
	loseFilledHost := func(tier string) func(fixture) {
		return inSequence(addKnownLargeHost, func(f fixture) { f.create("filler", filling("tier: "+tier, "")) }, partition)
	}
	comeBack := inSequence(oldServes(1), func(f fixture) { f.Host("host2").Recover() })
	afterFailover := timeline{30 * time.Second: fixture.restartNode, time.Minute: comeBack}
	small, large := restartless("tier: preferred", "1", "v1"), restartless("tier: preferred", "6", "v2")
	runReleases(t, []release{
		{name: "preemption", before: small, after: large, prepare: loseFilledHost("preemptible"), events: at(time.Minute, comeBack), readyAtEnd: "v2"},
		{name: "preemption after a failover", before: small, after: large, prepare: loseFilledHost("preemptible"), events: afterFailover, readyAtEnd: "v2"},
		{name: "its own task after a failover", before: filling("instances: 1", "v1"), after: filling("instances: 1", "v2"),
			prepare: inSequence(addKnownLargeHost, waitFor(time.Minute), partition), events: afterFailover, readyAtEnd: "v2"},
		{name: "no victim", before: small, after: large, prepare: loseFilledHost("preferred"), events: afterFailover,
			status: 1, fewest: 1, readyAtEnd: "v1"},
		{name: "the victims' policy allows too few", before: small, after: large, events: afterFailover,
			prepare: inSequence(addKnownLargeHost, func(f fixture) { f.create("filler", twoGuardedHalves) }, partition),
			status:  1, fewest: 1, readyAtEnd: "v1"},
		{name: "too large for that host too", before: small, after: restartless("tier: preferred", "9", "v2"),
			prepare: loseFilledHost("preemptible"), events: afterFailover, status: 1, fewest: 1, readyAtEnd: "v1"},
	})
}

// The leader has never seen the whole host, and the revision needs nearly all of it.
func TestFittingUpdateIsNotHeld(t *testing.T) {
	needs.Time(t)
	whole := restartless("instances: 1", "3.9", "v2")
	expectNoWarning := func(f fixture) { f.expectNoHostWarning("job diff "+f.JobFile("web", whole), "") }
	fits := func(name string, prepare ...func(fixture)) release {
		return release{name: name, before: smallOld, after: whole,
			prepare: inSequence(inSequence(prepare...), expectNoWarning), events: at(3*time.Second, hasLaunched(2)), readyAtEnd: "v2"}
	}
	runReleases(t, []release{
		fits("neighbor has just exited", createNeighbor("40s"), fixture.restartNode, waitFor(26*time.Second)),
		fits("neighbor was just removed", createNeighbor("1h"), fixture.restartNode, removeNeighbor),
		fits("another host is drained", drainLargeHost),
		fits("another host is lost", loseLargeHost),
	})
}

// Mesos does not offer the full host to the new leader, but it has the disk that the revision requires.
func TestUpdateOnFullHostIsNotHeld(t *testing.T) {
	needs.Time(t)
	fillHost := func(f fixture) {
		f.create("filler", sizedService("instances: 1", "cpu: 2.98, ram: 3968MB, disk: 64MB", ""))
	}
	moreDisk := sizedService("instances: 1", "cpu: 1, ram: 64MB, disk: 1GB", "v2")
	runReleases(t, []release{{name: "more disk", before: smallOld, after: moreDisk,
		prepare: inSequence(fillHost, fixture.restartNode, waitFor(time.Minute)), readyAtEnd: "v2"}})
}
