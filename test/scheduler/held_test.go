package scheduler

import (
	"strings"
	"testing"

	"github.com/dewarhq/dewar/scheduler/core"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// The old task of a held instance exits during a pause, which has no timeout.
func TestHeldTaskIsReplacedDuringPause(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	s := newStableFixture(t, 1, false).holdService("web")
	s.dewar(0, "update", "pause", s.key)
	s.crash()
	s.waitFor("the old revision to start again", func() bool { return s.starts() == 2 })
	s.dewar(0, "update", "resume", s.key)
	s.waitForCause(oldTaskRuns)
	s.expectUpdateWaits()
}

// Three schedulers go from 0.13 to this version, back, and forward again, while two services are held.
// The task of one never exits, and must not be restarted. That of the other exits under format 9, and
// is replaced once the log has a later format.
func TestUpgradeDuringHold(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	const release013 = 12
	const tree = ""
	released := programs.Releases[release013].Dir(t)
	c := &haCluster{workload: workload{fixture: newCluster(t, 1, false)}, doors: map[*node]*masterProxy{}}
	for range 3 {
		n := c.newNode()
		n.bin = released
		c.addLocalNode(n)
	}
	c.waitFor("three nodes", func() bool { return c.voters() == 3 })
	steady := c.holdService("steady")
	crashing := c.holdService("crashing")

	// restartAll restarts the nodes one by one, and checks that this starts no process.
	restartAll := func(bin string, wrapper ...string) {
		t.Helper()
		for _, n := range c.nodes {
			crashing.expectStarts(1)
			n.wrapper = wrapper
			c.restartAs(n, bin)
			steady.expectStarts(1)
			steady.expectUpdateWaits()
			crashing.expectUpdateWaits()
		}
	}

	restartAll(tree, "env", "DEWAR_MAX_LOG_FORMAT=9")
	c.expectLogFormat(9)
	crashing.crash()
	crashing.waitForCause("the old task is gone")
	restartAll(released)

	restartAll(tree)
	c.expectLogFormat(core.Format)
	c.waitFor("the old revision to start again", func() bool { return crashing.starts() == 2 })
	crashing.waitForCause(oldTaskRuns)
	steady.waitForCause(oldTaskRuns)
	steady.expectStarts(1)
	steady.crash() // which only a live process can do
}

// oldTaskRuns is what dewar job why says about a held instance that serves.
const oldTaskRuns = "old task keeps running"

// holdService creates a service, and updates it to a revision that no host could take.
func (f *fixture) holdService(name string) waitingService {
	f.Helper()
	const fields = "update_config: {watch: 0, start_timeout: 1h}"
	s := f.createWaitingService(name, fields, 0.1)
	unplaceable := f.writeServiceFile(name, fields+", constraints: {host: nowhere}", sleeperTask(0.1))
	f.waitFor("the leader to know its hosts", func() bool {
		return strings.Contains(s.dewar(1, "job", "diff", unplaceable), "no known host")
	})
	s.dewar(0, "job", "update", unplaceable)
	s.waitForCause(oldTaskRuns)
	return s
}
