package cluster

import (
	"slices"
	"time"
)

// This file has the focuses whose scenarios continue after the deployment. It is also compiled into the last
// release; see compare_test.go.

const (
	abortAction  = "dewar update abort " + webKey
	revertAction = "dewar job revert --wait --timeout 2m " + webKey
)

func (g *scenarioGenerator) addFollowUps(actions ...string) {
	g.followUps = append(g.followUps, actions...)
}

// addThirdRelease adds a revision that differs from the second, as that is now, only in its version.
func (g *scenarioGenerator) addThirdRelease() {
	third := g.after
	third.version = "v3"
	third.settings = slices.Clone(third.settings)
	third.fields = slices.Clone(third.fields)
	g.third = &third
}

// focusOnThirdRelease deploys a hotfix, which may fail too, after an update that was aborted or has failed.
func (g *scenarioGenerator) focusOnThirdRelease() {
	g.setInstances(anyOf(g, "2", "3"))
	g.addThirdRelease()
	g.after.watch = "20s"
	switch g.rng.IntN(3) {
	case 0:
		g.after.cpu = 9
	case 1:
		g.after.behavior = anyOf(g, "ready=never", "exit=15s")
	}
	works := g.after.cpu < hostCPUs && g.after.behavior == ""
	if works || g.oneIn(2) {
		g.addIncident(10*time.Second, abortAction)
	} else {
		g.addSetting("rollback_on_failure: false")
	}
	g.addFollowUps("dewar " + anyOf(g, "job run", "job run --atomic", "job update --wait") + " --timeout 10m THIRD")
	g.intended = "v3"
	if g.oneIn(3) {
		g.third.behavior = "exit=5s"
		g.third.watch = "20s"
		g.addFollowUps(revertAction)
		g.intended = "v1"
	}
}

// focusOnReverts aborts a third release, which may be held. One revert returns to the second release, and
// another to the first.
func (g *scenarioGenerator) focusOnReverts() {
	g.setInstances(anyOf(g, "1", "2", "3"))
	g.changeBoth(func(r *webRevision) { r.interval = "10s" })
	g.addThirdRelease()
	if g.oneIn(3) {
		g.third.watch = "45s"
		g.third.behavior = anyOf(g, "", "ready=never")
	} else {
		g.third.cpu = 9
	}
	g.addFollowUps("dewar job update THIRD", abortAction)
	switch g.rng.IntN(4) {
	case 0:
		g.addFollowUps("outage")
	case 1:
		if g.third.cpu > hostCPUs && !g.third.overlap { // without a hold, this could undo the third release
			g.addFollowUps("dewar job update --wait FILE " + webKey + "/0")
		}
	case 2:
		g.addFollowUps("failover")
	}
	g.addFollowUps(revertAction)
	if !g.oneIn(3) {
		g.addFollowUps(revertAction)
		g.intended = "v1"
	}
}

// focusOnRepeatedAtomic repeats an atomic deployment of two services. If that fails, it must undo a release
// that has never succeeded, and no other.
func (g *scenarioGenerator) focusOnRepeatedAtomic() {
	const promote = "dewar job promote --wait --timeout 10m " + webKey
	g.setInstances(anyOf(g, "2", "3"))
	g.hasDatabase = true
	g.command = "job run --atomic --timeout 2m FILE"
	repeat := "dewar " + g.command
	switch g.rng.IntN(6) {
	case 0: // the release has succeeded
		g.addFollowUps(anyOf(g, "db-unready 0", "failover"), repeat)
	case 1: // it has succeeded while no command was running
		g.addSetting("canary: 1")
		g.addFollowUps(promote, "db-unready 0", repeat)
	case 2: // it has never been completely ready
		g.addSetting("canary: 1")
		g.addFollowUps("db-unready 1", promote, "db-unready 0", repeat)
		g.intended = "v1"
	case 3: // it was undone, and the cause is gone
		g.addIncident(beforeUpdate, "db-unready 0")
		g.addFollowUps("db-ready 0", repeat)
	case 4: // it was aborted
		g.after.watch = "20s"
		g.addIncident(10*time.Second, abortAction)
		g.addFollowUps(repeat)
	default: // the next release is undone twice, and a revert must not bring it back
		g.addThirdRelease()
		const deployThird = "dewar job run --atomic --timeout 2m THIRD"
		g.addFollowUps("db-unready 0", deployThird, deployThird, revertAction)
	}
}
