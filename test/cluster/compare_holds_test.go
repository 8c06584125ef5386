package cluster

import (
	"fmt"
	"time"
)

// This file has the focuses in which something stands in the way when a hold could end. It is also compiled into
// the last release; see compare_test.go.

// chooseHeldUpdate chooses a revision that only host2 could take, which is drained or lost. It returns the action
// that brings the host back.
func (g *scenarioGenerator) chooseHeldUpdate(cpu float64) (back string) {
	g.hosts = 1
	g.changeBoth(func(r *webRevision) { r.overlap = false })
	g.after.cpu = cpu
	g.addKnownHost(8)
	if g.oneIn(3) {
		g.addIncident(-115*time.Second, "partition host2")
		return "recover host2"
	}
	g.addIncident(-115*time.Second, "dewar cluster drain host2")
	return "dewar cluster activate host2"
}

// focusOnCompetingUpdate updates another service around the end of a hold. That fits elsewhere, or only on the
// same host.
func (g *scenarioGenerator) focusOnCompetingUpdate() {
	g.setInstances("1")
	g.addToBoth(anyOf(g, "shutdown_delay: 8s", "shutdown_delay: 15s"))
	g.addIncident(20*time.Second, g.chooseHeldUpdate(anyOf(g, 7.8, 7.8, 5)))
	const fields = "service: true, update_config: {watch: 2s, start_timeout: 1m}, instances: "
	update := &neighbor{at: g.anySeconds(21, 22, 24), fields: fields + anyOf(g, "1", "2", "3"), cpu: 0.5, behavior: "v2"}
	if g.oneIn(4) {
		update.fields = fields + "1"
		update.cpu = 5
	}
	g.neighbors = append(g.neighbors, neighbor{at: -10 * time.Second, name: "service", fields: fields + "1", cpu: 0.5, update: update})
}

// focusOnPendingSiblings takes the host of the old revision away during a hold, so that the other instance is
// pending when it ends. A host for that one joins only after the start_timeout of the first.
func (g *scenarioGenerator) focusOnPendingSiblings() {
	g.setInstances("2")
	g.after.watch = "70s"
	g.after.settings = nil // one instance at a time
	back := g.chooseHeldUpdate(anyOf(g, 6, 7.5, 7.5))
	if g.oneIn(2) {
		g.addIncident(10*time.Second, "dewar cluster drain --timeout 0 host1")
	} else {
		g.addIncident(-60*time.Second, "crash host1") // the master reports that during the hold
	}
	g.addIncident(g.anySeconds(40, 50), anyOf(g, back, "add-host 8"))
	g.addIncident(105*time.Second, "add-host 8")
}

// focusOnPolicyDuringHold restarts an instance during the hold of another, so that the sla_policy delays the
// release, sometimes beyond start_timeout.
func (g *scenarioGenerator) focusOnPolicyDuringHold() {
	g.setInstances("2")
	g.changeBoth(func(r *webRevision) { r.restarts = false })
	back := g.chooseHeldUpdate(0.9)
	g.after.settings = []string{"sla_aware: true"}
	policy := fmt.Sprintf("sla_policy: {count: 1, duration: %v}", g.anySeconds(20, 70, 100))
	g.after.fields = append(g.after.fields, "constraints: {host: host2}", policy)
	g.addIncident(g.anySeconds(5, 15), "exit-last")
	g.addIncident(g.anySeconds(20, 45), back)
}

// focusOnFullHost loses the only host, which the old task fills. It returns without making an offer, often to a
// leader that has never seen it.
func (g *scenarioGenerator) focusOnFullHost() {
	g.hosts = 1
	g.setInstances("1")
	g.addToBoth("partition_policy: {reschedule: false}")
	g.changeBoth(func(r *webRevision) {
		r.overlap = false
		r.restarts = true
		r.cpu = 3.99
		r.ram = "4064MB"
	})
	g.addIncident(-100*time.Second, "partition host1")
	g.addIncident(5*time.Second, "exit 0") // so that the instance is briefly down even if the update does nothing
	g.addIncident(10*time.Second, anyOf(g, "failover", "failover", "restart-master"))
	g.addIncident(g.anySeconds(25, 40), "recover host1")
}
