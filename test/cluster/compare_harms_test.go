package cluster

import "slices"

// harm is a way in which an outcome is worse than another.
type harm string

const (
	workingReleaseFails   harm = "a working release fails"
	brokenReleaseSucceeds harm = "a broken release succeeds"
	fewerServeMeanwhile   harm = "fewer instances serve meanwhile"
	downtimeIsLonger      harm = "instances are down for longer"
	fewerServeAtEnd       harm = "fewer instances serve in the end"
	takesLonger           harm = "the command takes much longer"
	constraintIsViolated  harm = "more tasks violate a constraint"
	wrongVersionServes    harm = "fewer instances serve the intended version after the follow-ups"
	laterStatusDiffers    harm = "a later command has another exit status, without a better result"
	neighborWaits         harm = "a neighbor waits much longer"
	neighborRunsLess      harm = "a neighbor gets fewer runs"
	neighborIsStopped     harm = "more of a neighbor's tasks are stopped"
)

// comparison is a scenario with two of its outcomes.
type comparison struct {
	scenario
	release string  // its abbreviated commit
	want    outcome // with the release
	got     outcome // with the tree
}

// harms returns how c.got is worse than c.want. An outcome that is only different has none.
func (c comparison) harms() (harms []harm) {
	check := func(h harm, isWorse bool) {
		if isWorse && !slices.Contains(harms, h) {
			harms = append(harms, h)
		}
	}
	want, got := c.want, c.got
	check(workingReleaseFails, want.hasDeployed() && (got.Status != 0 || got.New < want.New))
	check(brokenReleaseSucceeds, got.isFalseSuccess() && !want.isFalseSuccess())
	check(fewerServeMeanwhile, got.Fewest < want.Fewest)
	check(downtimeIsLonger, c.comparesDowntime() && got.Served < want.Served-servedTolerance)
	check(fewerServeAtEnd, got.Old+got.New < want.Old+want.New)
	check(takesLonger, got.Status == want.Status && isMuchLonger(got.Took, want.Took))
	check(constraintIsViolated, got.Misplaced > want.Misplaced)
	check(wrongVersionServes, len(c.followUps) > 0 && got.New < want.New)
	check(laterStatusDiffers, !slices.Equal(got.LaterStatuses, want.LaterStatuses) && got.New <= want.New)
	for i, n := range got.Neighbors {
		check(neighborWaits, isMuchLonger(n.Wait, want.Neighbors[i].Wait))
		check(neighborRunsLess, n.Runs < want.Neighbors[i].Runs-c.runsAtWebsExpense(i))
		check(neighborIsStopped, n.Stopped > want.Neighbors[i].Stopped)
	}
	return harms
}

// comparesDowntime is false where more downtime is no harm of its own. A working release that is now deployed
// stops more instances than one that was rolled back. And after a false success, only slowness has kept
// instances serving.
func (c comparison) comparesDowntime() bool {
	deploysMore := c.got.hasDeployed() && !c.want.hasDeployed()
	return !deploysMore && !c.want.isFalseSuccess()
}

// runsAtWebsExpense returns how many of a neighbor's runs with the release had the place of an instance that
// now serves. Only the filler takes such a place, and keeps it.
func (c comparison) runsAtWebsExpense(neighbor int) int {
	if c.neighbors[neighbor].name != "filler" {
		return 0
	}
	return max(0, (c.got.Old+c.got.New)-(c.want.Old+c.want.New))
}

// servedTolerance is by how many seconds outcome.Served may be less. Each new task may wait up to a second for
// the master's next offer.
const servedTolerance = 10

// isMuchLonger reports whether a number of seconds exceeds another by more than a tenth plus 10 seconds.
func isMuchLonger(got, want int) bool { return got > want+want/10+10 }

// hasDeployed reports whether the command has succeeded with a release that works.
func (o outcome) hasDeployed() bool { return o.Status == 0 && o.New > 0 && o.Broken == 0 }

// isFalseSuccess reports whether the command has succeeded, although tasks of the release do not work or
// nothing serves.
func (o outcome) isFalseSuccess() bool { return o.Status == 0 && (o.Broken > 0 || o.Old+o.New == 0) }
