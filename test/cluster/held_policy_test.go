package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

const byCoordinator = "coordinator_url: '" + cluster.CoordinatorURL + "'"

// slaAware returns the fields of a job whose updates obey a policy, and have a start_timeout of one minute.
func slaAware(instances int, policy string, settings ...string) string {
	settings = append(settings, "sla_aware: true", "start_timeout: 1m", "watch: 5s")
	return fmt.Sprintf("instances: %d, sla_policy: {%s}, update_config: {%s}", instances, policy, strings.Join(settings, ", "))
}

func setCoordinator(allows bool) func(fixture) { return func(f fixture) { f.SetCoordinator(allows) } }

func makeUnready(instance int) func(fixture) {
	return func(f fixture) { f.Tasks(web)[instance].SetUnready(true) }
}

// expectWaitForPolicy checks that the views name the policy, and not the CPUs that the old task occupies.
func expectWaitForPolicy(f fixture) {
	for _, command := range []string{"job list", "job status web", "job why web", "update status web"} {
		output := f.Dewar(strings.Fields(command)...)
		if !strings.Contains(output, "the old task may not stop yet") || strings.Contains(output, "CPUs") {
			f.Errorf("dewar %s does not blame the policy alone:\n%s", command, output)
		}
	}
}

func TestHoldWaitsForPolicy(t *testing.T) {
	needs.Time(t)
	const mature = "count: 1, duration: 3m"
	loseOnlyHost := inSequence(func(f fixture) { f.Host("host1").Partition() }, waitFor(2*time.Minute))
	recoverOnlyHost := func(f fixture) { f.Host("host1").Recover() }
	runReleases(t, []release{
		{name: "duration", before: checked("instances: 2", "1.5", "v1"), after: checked(slaAware(2, mature), "1.5", "v2"),
			prepare: loseOnlyHost, events: timeline{5 * time.Second: recoverOnlyHost, 2 * time.Minute: expectWaitForPolicy},
			fewest: 1, readyAtEnd: "v2 v2"},
		{name: "host returns just in time", before: checked("instances: 2", "1.5", "v1"), after: checked(slaAware(2, mature), "1.5", "v2"),
			prepare: loseOnlyHost, events: at(55*time.Second, recoverOnlyHost), fewest: 1, readyAtEnd: "v2 v2"},
		{name: "one batch is released in turn", before: checked("instances: 3", "1", "v1"),
			after:   checked(slaAware(3, "count: 2, duration: 3m", "batch_size: 3"), "1", "v2"),
			prepare: loseOnlyHost, events: at(5*time.Second, recoverOnlyHost), fewest: 2, readyAtEnd: "v2 v2 v2"},
		{name: "coordinator", before: checked("instances: 1", "1", "v1"), after: checked(slaAware(1, byCoordinator), "6", "v2"),
			prepare: drainLargeHost, readyAtEnd: "v2",
			events: timeline{
				10 * time.Second: inSequence(setCoordinator(false), dewar("cluster activate host2")),
				9 * time.Minute:  oldServes(1),
				10 * time.Minute: setCoordinator(true),
			}},
	})
}

// Instance 1 becomes unready during the hold of instance 0, so the policy never lets that stop.
func TestBlockedHoldFails(t *testing.T) {
	needs.Time(t)
	two := checked("instances: 2", "1", "v1")
	block := timeline{5 * time.Second: inSequence(makeUnready(1), setCoordinator(false)), 10 * time.Second: dewar("cluster activate host2")}
	runReleases(t, []release{
		{name: "count", before: two, after: checked(slaAware(2, "count: 1")+onlyHost2, "1", "v2"), prepare: drainLargeHost, events: block,
			status: 1, output: "the old task may not stop: the sla_policy (count: 1)", took: 2 * time.Minute, fewest: 1, readyAtEnd: "v1"},
		{name: "coordinator", before: two, after: checked(slaAware(2, byCoordinator)+onlyHost2, "1", "v2"), prepare: drainLargeHost, events: block,
			status: 1, output: "the SLA coordinator has not allowed the old task to stop", took: 2 * time.Minute, fewest: 1, readyAtEnd: "v1"},
		{name: "tolerated, so that the other instance is repaired", before: two,
			after:   checked(slaAware(2, "count: 1", "max_failures: 1")+onlyHost2, "1", "v2"),
			prepare: drainLargeHost, events: block, fewest: 1, readyAtEnd: "v2 v2"},
	})
}

// The host of api crashes while a coordinator blocks the hold of web. Only the host that is kept for web has capacity.
func TestBlockedHoldYieldsToServices(t *testing.T) {
	needs.Time(t)
	createAPI := inSequence(addHost, func(f fixture) { f.create("api", checked("instances: 1", "3", "v1")) })
	prepare := inSequence(createAPI, addKnownLargeHost, dewar("cluster drain host3"))
	block := inSequence(setCoordinator(false), dewar("cluster activate host3"))
	crashAPI := func(f fixture) { f.Tasks(api)[0].Host.Crash() }
	blocked := func(name, startTimeout string, events timeline) release {
		fields := "sla_policy: {" + byCoordinator + "}, update_config: {sla_aware: true, start_timeout: " + startTimeout + "}"
		return release{name: name, before: checked("instances: 1", "3", "v1"), after: checked(fields, "6", "v2"),
			command: "job update", prepare: prepare, events: events, fewest: 1, readyAtEnd: "v1"}
	}
	onHost3 := func(cpu string) string { return checked("constraints: {host: host3}", cpu, "v1") }
	withTaskField := func(job, field string) string { return strings.Replace(job, "task: {", "task: {"+field+", ", 1) }
	allowedBeside := func(name, service string) release {
		create := func(f fixture) { f.create("other", service) }
		return blocked(name, "1m", timeline{10 * time.Second: block, 3 * time.Minute: create, 4 * time.Minute: setCoordinator(true)})
	}
	besideTwoServices := allowedBeside("a small service is too much beside an earlier one", onHost3("1.5"))
	besideTwoServices.events[15*time.Second] = func(f fixture) { f.create("earlier", onHost3("1")) }
	const port = "ports: {http: 31500}"
	besidePort := allowedBeside("a small service has the fixed port", withTaskField(onHost3("1"), port))
	besidePort.after = withTaskField(besidePort.after, port)
	besideStorage := allowedBeside("a service with storage is not preempted", withTaskField(onHost3("3"), "storage: [{name: data, size: 10MB}]"))
	besideStorage.after = "priority: 10, " + besideStorage.after
	allowedBesideSmallService := allowedBeside("a small service leaves enough", onHost3("1.5"))
	allowedBesideSmallService.fewest = 0
	allowedBesideSmallService.readyAtEnd = "v2"
	runReleases(t, []release{
		allowedBesideSmallService,
		besideTwoServices,
		besidePort,
		besideStorage,
		blocked("web is not stopped in vain", "1m", timeline{10 * time.Second: block, 3 * time.Minute: crashAPI, 270 * time.Second: setCoordinator(true)}),
		blocked("after start_timeout", "1m", timeline{10 * time.Second: block, 3 * time.Minute: crashAPI, 280 * time.Second: apiServes("v1")}),
		blocked("at start_timeout", "4m", timeline{
			10 * time.Second:  inSequence(block, crashAPI),
			230 * time.Second: apiServes(""),
			250 * time.Second: apiServes("v1"),
		}),
	})
}
