package cluster

import (
	"fmt"
	"strconv"
	"time"
)

// This file has the focuses in which an instance could stay down although the cluster can run it. It is also
// compiled into the last release; see compare_test.go.

// focusOnHeldExit ends the old task of an instance whose revision no host could take. A host may join later.
func (g *scenarioGenerator) focusOnHeldExit() {
	g.hosts = 2
	g.setInstances(anyOf(g, "1", "1", "2", "all"))
	g.changeBoth(func(r *webRevision) {
		r.overlap = false
		r.restarts = false
	})
	g.after.cpu = 6
	g.chooseTolerance()
	switch g.rng.IntN(5) {
	case 0: // the instance is in a backoff when the update reaches it
		g.addIncident(-15*time.Second, "exit 0")
		g.addIncident(-5*time.Second, "exit 0")
	case 1: // the master reports the loss during the hold
		g.addToBoth(anyOf(g, "", "", "partition_policy: {reschedule: false}"))
		g.addIncident(-60*time.Second, anyOf(g, "crash host1", "partition host1"))
	case 2:
		g.addIncident(5*time.Second, "dewar update pause "+webKey)
		g.addIncident(10*time.Second, "exit 0")
		g.addIncident(150*time.Second, anyOf(g, "dewar update resume "+webKey, abortAction))
	default:
		g.addIncident(10*time.Second, "exit 0")
	}
	switch g.rng.IntN(4) {
	case 0, 1:
		g.addIncident(g.anySeconds(11, 25, 45), "add-host 16")
	case 2:
		g.addFiller()
	}
}

// focusOnUnusableHost has a revision that only a drained or lost host could take, or that fits elsewhere too.
func (g *scenarioGenerator) focusOnUnusableHost() {
	g.hosts = 1
	g.setInstances(anyOf(g, "1", "1", "2"))
	g.after.cpu = anyOf(g, 6, 6, 6, 1.9)
	g.chooseTolerance()
	g.addKnownHost(16)
	back := "dewar cluster activate host2"
	switch g.rng.IntN(4) {
	case 0, 1:
		g.addIncident(-115*time.Second, anyOf(g, "crash host2", "partition host2"))
		back = "recover host2"
	case 2:
		g.addIncident(beforeUpdate, "dewar cluster drain host2")
	default: // only the update can empty host1, and host2 is activated after that
		g.addToBoth("sla_policy: {count: " + g.before.instances + "}")
		g.addIncident(beforeUpdate, "dewar cluster drain host2")
		g.addIncident(g.anySeconds(-20, 10), "dewar cluster drain host1")
		g.addIncident(25*time.Second, "maintain host1")
	}
	if !g.oneIn(3) {
		g.addIncident(g.anySeconds(30, 45), back)
	}
}

// focusOnHostSize ends a large neighbor around the start of the update, which must not change the estimated
// size of its host.
func (g *scenarioGenerator) focusOnHostSize() {
	g.hosts = 1
	g.setInstances("1")
	g.changeBoth(func(r *webRevision) { r.overlap = false })
	g.after.cpu = anyOf(g, 6, 6, 3.5, 3.99)
	batch := neighbor{at: -100 * time.Second, name: "batch", fields: "instances: 1", cpu: 2.5}
	if g.oneIn(2) {
		g.addIncident(-80*time.Second, "failover") // the new leader has never seen the whole host
	}
	if g.oneIn(3) {
		g.addIncident(-10*time.Second, "dewar job stop --wait www/prod/batch")
		g.addIncident(-5*time.Second, "dewar job rm www/prod/batch")
	} else {
		batch.behavior = fmt.Sprintf("exit=%v status=0", g.anySeconds(-2, -1, 0, 15)-batch.at)
	}
	g.neighbors = append(g.neighbors, batch)
}

// focusOnCoverage updates a job with instances: all while a host joins or returns, often on a full cluster.
func (g *scenarioGenerator) focusOnCoverage() {
	g.hosts = anyOf(g, 1, 2)
	g.setInstances("all")
	g.changeBoth(func(r *webRevision) { r.overlap = false })
	g.before.behavior = "stop=8s"
	g.after.cpu = anyOf(g, 0.4, 0.9, 0.9, 1.9)
	g.after.behavior = anyOf(g, "", "", "", "exit=5s", "exit=5s on=host1")
	if g.hosts > 1 && g.oneIn(2) {
		g.addIncident(-20*time.Second, "crash host2")
		g.addIncident(-15*time.Second, "restart-master")
		g.addIncident(g.anySeconds(-5, 30), "recover host2")
	} else {
		g.addIncident(3*time.Second, "add-host "+anyOf(g, "4", "8"))
	}
	if !g.oneIn(3) {
		g.neighbors = append(g.neighbors, neighbor{at: beforeUpdate, name: "filler", fields: "service: true, instances: 24", cpu: 0.9})
	}
}

// focusOnReturningHost loses the host of a volume just before the update. The host returns after its instance
// was skipped, and may be broken.
func (g *scenarioGenerator) focusOnReturningHost() {
	g.hosts = anyOf(g, 2, 2, 3)
	g.setInstances(strconv.Itoa(g.hosts))
	g.addToBoth("constraints: {host: 'limit:1'}")
	g.changeBoth(func(r *webRevision) {
		r.overlap = false
		r.hasStorage = true
	})
	g.addIncident(-60*time.Second, "crash host1")
	switch g.rng.IntN(4) {
	case 0:
		g.after.behavior = anyOf(g, "exit=700ms", "exit=5s", "ready=never")
	case 1, 2:
		g.addIncident(0, "break host1 "+anyOf(g, "programs", "programs", "executor", "user"))
	}
	g.addIncident(g.anySeconds(45, 70), "recover host1")
}

// focusOnDrops has hosts that cannot create sandboxes. Another host may have capacity, and a repair may come
// in time.
func (g *scenarioGenerator) focusOnDrops() {
	g.hosts = anyOf(g, 1, 2, 3, 3)
	g.setInstances(anyOf(g, "1", "2", "3", "all"))
	hasStorage := g.before.instances != "all" && g.oneIn(5)
	g.changeBoth(func(r *webRevision) {
		r.overlap = r.overlap && r.instances != "all" && !hasStorage
		r.hasStorage = hasStorage
	})
	g.chooseTolerance()
	broken := anyOf(g, 1, max(1, g.hosts-1), g.hosts)
	for i := range broken {
		g.addIncident(-10*time.Second, fmt.Sprintf("break host%d sandbox", i+1))
	}
	switch g.rng.IntN(4) {
	case 0:
		g.addIncident(g.anySeconds(20, 50), "add-host 4")
	case 1:
		g.addIncident(g.anySeconds(3, 50), "repair host1")
	}
	if g.oneIn(4) {
		g.addFiller()
	}
}
