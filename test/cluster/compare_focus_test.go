package cluster

import (
	"fmt"
	"strconv"
	"time"
)

// This file is also compiled into the last release; see compare_test.go.

// A break usually needs four or five particular choices at once, which independent choices would
// almost never make. So each scenario has a focus, which chooses related settings together.
//
// The scenarios of a focus have consecutive seeds, so that appending a focus changes no other scenario.
var focuses = []struct {
	choose    func(*scenarioGenerator)
	scenarios int
}{
	{(*scenarioGenerator).focusOnFailures, 56},
	{(*scenarioGenerator).focusOnStartup, 56},
	{(*scenarioGenerator).focusOnStorage, 56},
	{(*scenarioGenerator).focusOnSizes, 56},
	{(*scenarioGenerator).focusOnFullCluster, 56},
	{(*scenarioGenerator).focusOnLateHost, 56},
	{(*scenarioGenerator).focusOnIncidents, 56},
	{(*scenarioGenerator).focusOnPolicy, 56},
	{(*scenarioGenerator).focusOnEveryHost, 56},
	{(*scenarioGenerator).focusOnCommands, 56},
	{(*scenarioGenerator).focusOnQuorum, 56},
	{(*scenarioGenerator).focusOnTemporaryShortage, 56},
	{(*scenarioGenerator).focusOnLateFailure, 56},
	{(*scenarioGenerator).focusOnTolerance, 56},
	{(*scenarioGenerator).focusOnIncidentBeforeLateHost, 28},
	{(*scenarioGenerator).focusOnBlockedDrain, 20},
	{(*scenarioGenerator).focusOnConstraints, 16},
	{(*scenarioGenerator).focusOnAddedStorage, 16},
	{(*scenarioGenerator).focusOnThirdRelease, 24},
	{(*scenarioGenerator).focusOnReverts, 32},
	{(*scenarioGenerator).focusOnRepeatedAtomic, 24},
	{(*scenarioGenerator).focusOnHeldExit, 32},
	{(*scenarioGenerator).focusOnUnusableHost, 24},
	{(*scenarioGenerator).focusOnHostSize, 16},
	{(*scenarioGenerator).focusOnCoverage, 24},
	{(*scenarioGenerator).focusOnReturningHost, 16},
	{(*scenarioGenerator).focusOnDrops, 32},
	{(*scenarioGenerator).focusOnCompetingUpdate, 16},
	{(*scenarioGenerator).focusOnPendingSiblings, 12},
	{(*scenarioGenerator).focusOnPolicyDuringHold, 12},
	{(*scenarioGenerator).focusOnFullHost, 4},
	{(*scenarioGenerator).focusOnOverlapExit, 32},
	{(*scenarioGenerator).focusOnOverlapWithoutCapacity, 12},
}

// focusOnFailures combines broken releases with the settings that tolerate failures.
func (g *scenarioGenerator) focusOnFailures() {
	g.breakRelease()
	g.chooseTolerance()
	switch g.rng.IntN(4) {
	case 0:
		g.addCanary()
	case 1:
		g.addSetting("canary: 1, auto_promote: true")
	}
	if g.oneIn(3) {
		g.after.instances = anyOf(g, "1", "2", "5")
	}
}

// focusOnTolerance lets every instance fail, so that only the leader's verdict can stop a broken release.
func (g *scenarioGenerator) focusOnTolerance() {
	g.setInstances(anyOf(g, "1", "1", "2", "4"))
	g.after.instances = anyOf(g, g.before.instances, "1")
	g.after.watch = "20s"
	g.after.restarts = g.oneIn(2)
	g.addSetting("max_failures: 4")
	g.after.behavior = anyOf(g, "", "ready=never", "ready=90s", "exit=2s", "exit=5s", "exit=8s", "exit=15s")
	if g.after.behavior == "" {
		g.addIncident(0, "crash-once")
	}
}

// focusOnStartup has servers that pass their first check and then crash, with steps and short watches.
func (g *scenarioGenerator) focusOnStartup() {
	g.after.interval = anyOf(g, "10s", "10s", "10s", "")
	g.after.step = anyOf(g, "", "2s", "6s", "6s")
	g.after.watch = anyOf(g, "0", "0", "2s", "2s", "20s")
	g.after.behavior = anyOf(g, "", "exit=700ms", "exit=700ms", "exit=1500ms", "exit=2600ms")
	if g.after.behavior == "" {
		g.addIncident(0, "crash-once")
	}
	if g.oneIn(3) {
		g.before = nil
		g.after.watch = anyOf(g, "0", "0", "2s")
		g.command = "job run --timeout 10m FILE"
	}
}

// focusOnStorage adds, keeps or removes a volume, whose host may be unusable.
func (g *scenarioGenerator) focusOnStorage() {
	g.changeBoth(func(r *webRevision) {
		r.overlap = false
		r.hasStorage = !g.oneIn(6)
	})
	g.addToBoth(anyOf(g, "", "constraints: {host: 'limit:2'}"))
	g.after.cpu = anyOf(g, 0.4, 0.9, 0.9, 1.9, 9)
	g.sometimesBreakRelease()
	g.chooseTolerance()
	switch g.rng.IntN(5) {
	case 0:
		g.addIncident(beforeUpdate, "dewar cluster drain host1")
		g.addIncident(150*time.Second, "dewar cluster activate host1")
	case 1:
		g.addIncident(g.anySeconds(-100, 10), "crash host1")
		g.addIncident(200*time.Second, "recover host1")
	case 2:
		g.addFiller()
	}
}

// focusOnSizes changes the size of large tasks, while other jobs need the capacity that is left.
func (g *scenarioGenerator) focusOnSizes() {
	g.hosts = 3
	g.setInstances(anyOf(g, "1", "2", "2"))
	g.before.cpu = anyOf(g, 1.9, 3, 3)
	g.after.cpu = g.before.cpu + anyOf(g, -1, -0.2, -0.2, 0, 0.5)
	overlap := !g.oneIn(3)
	g.changeBoth(func(r *webRevision) { r.overlap = overlap })
	if g.oneIn(2) {
		g.addCanary()
	} else {
		g.after.watch = "70s"
	}
	g.sometimesBreakRelease()
	cpu := anyOf(g, 1.9, 3, 3)
	switch g.rng.IntN(3) {
	case 0:
		g.addCronJob(cpu)
	case 1:
		g.addBatchJob(g.anySeconds(40, 80), cpu, "")
	default: // it may preempt the bystander, but not web
		g.addToBoth("priority: 10")
		g.neighbors = append(g.neighbors, neighbor{at: beforeUpdate, name: "bystander", fields: "service: true, instances: 3", cpu: 0.5})
		g.addBatchJob(g.anySeconds(10, 80), cpu, ", priority: 5")
	}
}

// focusOnFullCluster changes the size or number of instances while other jobs wait for whatever is freed.
func (g *scenarioGenerator) focusOnFullCluster() {
	g.hosts = anyOf(g, 1, 2)
	g.setInstances(anyOf(g, "2", "3", "4"))
	switch g.rng.IntN(4) {
	case 0:
		g.after.cpu = anyOf(g, 0.4, 1.8)
	case 1:
		g.after.instances = anyOf(g, "1", "1", "5")
	case 2:
		g.after.instances = "1"
		g.after.cpu = 1.8
	}
	if g.oneIn(2) {
		g.breakRelease()
	}
	g.addFiller()
	switch g.rng.IntN(5) {
	case 0:
		g.addCronJob(0.9)
	case 1:
		g.addNewService(g.anySeconds(10, 30), 0.9, false)
	case 2:
		g.addToBoth("priority: 10")
	case 3:
		g.addIncident(g.anySeconds(10, 30), "failover")
	}
}

// focusOnLateHost has a revision that no host could take. One may join, and others may want it too.
func (g *scenarioGenerator) focusOnLateHost() {
	g.hosts = anyOf(g, 1, 2)
	g.setInstances(anyOf(g, "1", "1", "2", "3"))
	g.before.behavior = anyOf(g, "", "stop=4s", "stop=8s")
	g.after.cpu = 6
	if g.oneIn(3) {
		g.after.cpu = 0.9
		g.after.fields = append(g.after.fields, fmt.Sprintf("constraints: {host: host%d}", g.hosts+1))
	}
	g.chooseTolerance()
	if g.oneIn(4) {
		g.addIncident(20*time.Second, anyOf(g, "failover", "crash host1", "dewar update abort "+webKey))
		return
	}
	joins := g.anySeconds(15, 40, 80)
	g.addIncident(joins, "add-host 8")
	switch g.rng.IntN(4) {
	case 0:
		g.addFiller()
	case 1, 2:
		g.addNewService(joins+g.anySeconds(2, 3), anyOf(g, 5, 7.5), true)
	}
}

// focusOnIncidents loses a host, the leader or the master before or during an update.
func (g *scenarioGenerator) focusOnIncidents() {
	g.hosts = 3
	g.setInstances(anyOf(g, "2", "3", "4"))
	g.after.watch = "20s"
	g.sometimesBreakRelease()
	g.chooseTolerance()
	at := g.anySeconds(-100, -10, 10, 30)
	switch g.rng.IntN(6) {
	case 0:
		g.addIncident(at, "crash host1")
	case 1:
		g.addIncident(at, "partition host1")
		g.addIncident(at+g.anySeconds(50, 150), "recover host1")
	case 2:
		g.addIncident(at, "crash host1")
		g.addIncident(at, "crash host2")
	case 3:
		g.addIncident(at, "failover")
	case 4:
		g.addIncident(at, "restart-master")
	default:
		g.addIncident(at, "dewar cluster drain host1")
	}
	if g.oneIn(2) { // a lost instance then finds no other host
		g.setInstances("3")
		g.addToBoth("constraints: {host: 'limit:1'}")
	}
}

// focusOnQuorum has one instance on each host, and up to half of the hosts are away when the update begins.
func (g *scenarioGenerator) focusOnQuorum() {
	g.hosts = anyOf(g, 2, 3, 4, 4, 4, 5)
	g.setInstances(strconv.Itoa(g.hosts))
	g.addToBoth("constraints: {host: 'limit:1'}")
	hasStorage := g.oneIn(3)
	g.changeBoth(func(r *webRevision) {
		r.overlap = false
		r.hasStorage = hasStorage
	})
	if g.oneIn(2) {
		g.addToBoth(fmt.Sprintf("sla_policy: {count: %d}", (g.hosts+1)/2))
	}
	if g.oneIn(5) {
		g.breakRelease()
	}
	action := anyOf(g, "crash", "partition", "dewar cluster drain --timeout 0")
	for i := range anyOf(g, 1, g.hosts/2, g.hosts/2) {
		g.addIncident(-110*time.Second, fmt.Sprintf("%s host%d", action, i+1))
	}
}

// focusOnTemporaryShortage has a revision that needs more capacity, which a batch job frees during the update.
func (g *scenarioGenerator) focusOnTemporaryShortage() {
	g.hosts = 1
	g.setInstances(anyOf(g, "1", "1", "2"))
	hasStorage := g.oneIn(2)
	overlap := !hasStorage && g.oneIn(2)
	g.changeBoth(func(r *webRevision) {
		r.overlap = overlap
		r.hasStorage = hasStorage
	})
	if g.oneIn(3) {
		g.after.instances = "4"
	} else {
		g.after.cpu = 1.9
	}
	g.chooseTolerance()
	runTime := g.anySeconds(15, 30, 45, 80) - beforeUpdate
	g.neighbors = append(g.neighbors, neighbor{
		at:       beforeUpdate,
		name:     "batch",
		fields:   "instances: 1",
		cpu:      anyOf(g, 2.1, 2.1, 2.9),
		behavior: fmt.Sprintf("exit=%v status=0", runTime),
	})
}

// focusOnLateFailure has a long update on a full cluster, whose release fails after most of it has passed.
func (g *scenarioGenerator) focusOnLateFailure() {
	g.hosts = 2
	g.setInstances("4")
	g.before.cpu = 1.9
	g.after.cpu = anyOf(g, 0.4, 0.9, 1.9)
	g.changeBoth(func(r *webRevision) { r.overlap = false })
	g.after.instances = anyOf(g, "4", "4", "3")
	g.after.watch = anyOf(g, "45s", "70s")
	g.after.settings = nil // one instance at a time
	g.after.restarts = g.oneIn(3)
	g.after.behavior = anyOf(g, "exit=80s", "exit=130s", "exit=200s", "exit=200s", "hang=130s")
	if g.oneIn(4) {
		g.addIncident(time.Minute, "dewar update pause "+webKey)
		g.addIncident(g.anySeconds(100, 250), "dewar job rollback "+webKey)
	}
	g.addFiller()
}

// focusOnPolicy has an sla_policy to keep, although an instance may be down or a host drained.
func (g *scenarioGenerator) focusOnPolicy() {
	g.hosts = 3
	g.setInstances(anyOf(g, "3", "4"))
	g.changeBoth(func(r *webRevision) { r.interval = "10s" })
	g.addToBoth(anyOf(g, "sla_policy: {count: 2}", "sla_policy: {percentage: 70}", "sla_policy: {count: 2, duration: 15s}"))
	g.addToBoth(anyOf(g, "", "", "shutdown_delay: 6s", "restart_budget: {max_unavailable: 1}"))
	if !g.oneIn(4) {
		g.addSetting("sla_aware: true")
	}
	g.sometimesBreakRelease()
	g.chooseTolerance()
	switch g.rng.IntN(4) {
	case 0, 1:
		g.addIncident(beforeUpdate, "unready "+anyOf(g, "0", "2"))
	case 2:
		g.addIncident(g.anySeconds(-1, 10), "dewar cluster drain host1")
	default:
		g.after.instances = "2"
	}
}

// focusOnEveryHost has instances: all, before or after the update, and hosts that are excluded or join.
func (g *scenarioGenerator) focusOnEveryHost() {
	g.changeBoth(func(r *webRevision) {
		r.overlap = false
		if !g.oneIn(6) {
			r.instances = "all"
		}
	})
	if g.oneIn(2) {
		g.after.fields = append(g.after.fields, "constraints: {host: '"+anyOf(g, "!host1", "host2", "host9")+"'}")
	}
	g.sometimesBreakRelease()
	g.chooseTolerance()
	switch g.rng.IntN(4) {
	case 0:
		g.addIncident(g.anySeconds(10, 30), "add-host 4")
	case 1:
		g.addIncident(beforeUpdate, "dewar cluster drain host2")
	}
}

// focusOnCommands updates named instances or atomically, or lets an operator intervene.
func (g *scenarioGenerator) focusOnCommands() {
	g.setInstances(anyOf(g, "3", "4"))
	g.after.watch = "20s" // so that an intervention is in the middle of a watch
	if g.oneIn(2) {
		g.breakRelease()
	}
	g.chooseTolerance()
	at := g.anySeconds(10, 30)
	switch g.rng.IntN(6) {
	case 0, 1:
		g.command = "job update --wait --timeout 10m FILE " + webKey + "/" + anyOf(g, "0", "1-2")
	case 2:
		g.command = "job run --atomic --timeout 10m FILE"
	case 3:
		g.addIncident(at, "dewar job rollback "+webKey)
	case 4:
		g.addIncident(at, "dewar update abort "+webKey)
		g.addIncident(at+time.Minute, "dewar job revert "+webKey)
	default:
		g.addIncident(at, "dewar update pause "+webKey)
		g.addIncident(at+time.Minute, "dewar update resume "+webKey)
	}
}

// focusOnIncidentBeforeLateHost disturbs an update that is waiting for a host, which then joins in time.
func (g *scenarioGenerator) focusOnIncidentBeforeLateHost() {
	g.hosts = anyOf(g, 1, 2)
	g.setInstances(anyOf(g, "1", "1", "2"))
	g.after.cpu = 6
	g.chooseTolerance()
	at := g.anySeconds(10, 20)
	switch g.rng.IntN(4) {
	case 0, 1:
		g.before.restarts = false
		g.addIncident(at, "exit 0")
	case 2:
		g.addIncident(at, anyOf(g, "crash host1", "partition host1", "dewar cluster drain host1"))
	default:
		g.addIncident(at, anyOf(g, "failover", "restart-master", "unready 0"))
	}
	g.addIncident(at+g.anySeconds(10, 25), "add-host 16")
}

// focusOnBlockedDrain has an sla_policy that blocks a drain. Maintenance follows if the update empties the host.
func (g *scenarioGenerator) focusOnBlockedDrain() {
	g.hosts = anyOf(g, 1, 1, 2)
	g.setInstances(anyOf(g, "1", "1", "2"))
	g.addToBoth("sla_policy: {count: " + g.before.instances + "}")
	if g.hosts > 1 {
		g.addToBoth(anyOf(g, "constraints: {host: host1}", "constraints: {host: 'limit:1'}"))
	}
	g.addSetting(anyOf(g, "", "", "sla_aware: true"))
	if g.oneIn(5) {
		g.breakRelease()
	}
	g.addIncident(beforeUpdate, "dewar cluster drain host1")
	g.addIncident(g.anySeconds(15, 40), "maintain host1")
	g.addIncident(200*time.Second, "dewar cluster activate host1")
}

// focusOnConstraints has spare capacity that only a constraint keeps tasks from using.
func (g *scenarioGenerator) focusOnConstraints() {
	g.hosts = 2
	g.setInstances(anyOf(g, "2", "3", "5"))
	g.after.instances = anyOf(g, g.before.instances, "5")
	constraint := "constraints: {host: '" + anyOf(g, "limit:1", "limit:2", "limit:2", "host1", "!host1") + "'}"
	if g.oneIn(3) {
		g.after.fields = append(g.after.fields, constraint)
	} else {
		g.addToBoth(constraint)
	}
	g.sometimesBreakRelease()
	g.chooseTolerance()
}

// focusOnAddedStorage adds storage and CPUs, so that a reservation takes the capacity of several old tasks.
func (g *scenarioGenerator) focusOnAddedStorage() {
	g.hosts = anyOf(g, 1, 1, 2)
	g.setInstances(anyOf(g, "2", "3"))
	g.changeBoth(func(r *webRevision) { r.overlap = false })
	g.after.instances = anyOf(g, g.before.instances, g.before.instances, "1", "4")
	g.after.hasStorage = true
	g.after.cpu = anyOf(g, 1.9, 3.5, 3.5)
	g.after.settings = []string{anyOf(g, "batch_size: 2", "batch_size: 4")}
	g.sometimesBreakRelease()
}
