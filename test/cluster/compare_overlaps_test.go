package cluster

import "time"

// This file has the focuses in which the old task of an overlap ends early. It is also compiled into the last
// release; see compare_test.go.

// chooseOverlap chooses an update with overlap whose tasks fail when their server exits.
func (g *scenarioGenerator) chooseOverlap() {
	g.changeBoth(func(r *webRevision) {
		r.overlap = true
		r.restarts = false
		r.interval = "10s"
	})
}

// focusOnOverlapExit ends the old tasks while the new revision is slow or never serves. The update may be paused
// or over by then.
func (g *scenarioGenerator) focusOnOverlapExit() {
	g.chooseOverlap()
	g.setInstances(anyOf(g, "1", "1", "2"))
	g.after.behavior = anyOf(g, "", "ready=25s", "ready=45s", "ready=never", "ready=never", "exit=5s ready=never")
	if g.oneIn(4) {
		g.after.cpu = 9
	}
	g.chooseTolerance()
	at := g.anySeconds(10, 15)
	switch g.rng.IntN(4) {
	case 0:
		g.addIncident(5*time.Second, "dewar update pause "+webKey)
		g.addIncident(150*time.Second, "dewar update resume "+webKey)
	case 1:
		g.addIncident(5*time.Second, abortAction)
		at = g.anySeconds(10, 100)
	}
	switch g.rng.IntN(5) {
	case 0:
		g.addIncident(at, "dewar cluster drain --timeout 10s host1")
	case 1:
		g.addIncident(at-80*time.Second, "crash host1")
	case 2:
		g.addIncident(at, "exit-old")
		g.addIncident(at+5*time.Second, "exit-old")
	default:
		g.addIncident(at, "exit-old")
	}
}

// focusOnOverlapWithoutCapacity has a new revision that fits only once the old task has exited or was drained.
func (g *scenarioGenerator) focusOnOverlapWithoutCapacity() {
	g.chooseOverlap()
	g.hosts = 1
	g.setInstances("1")
	g.after.behavior = anyOf(g, "", "ready=25s", "ready=25s", "exit=5s")
	if g.oneIn(3) {
		g.addToBoth("constraints: {host: 'limit:1'}")
	} else {
		g.before.cpu = anyOf(g, 1.5, 3)
		g.after.cpu = 3
	}
	g.before.fields = append(g.before.fields, anyOf(g, "priority: 0", "priority: 10"))
	if g.oneIn(3) {
		g.addIncident(10*time.Second, "dewar cluster drain --timeout 0 host1")
		g.addIncident(g.anySeconds(12, 30), anyOf(g, "add-host 4", "dewar cluster activate host1"))
	} else {
		g.addIncident(g.anySeconds(5, 25), "exit-old")
	}
}
