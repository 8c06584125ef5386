package scheduler

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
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
	s.expectHold()
}

// Three schedulers go from 0.13 to this version, back, and forward again, while two services are held.
// The task of one never exits, and must not be restarted. That of the other exits under format 9, and
// is replaced once the log has format 10.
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
			steady.expectHold()
			crashing.expectHold()
		}
	}

	restartAll(tree, "env", "DEWAR_MAX_LOG_FORMAT=9")
	c.expectLogFormat(9)
	crashing.crash()
	crashing.waitForCause("the old task is gone")
	restartAll(released)

	restartAll(tree)
	c.expectLogFormat(10)
	c.waitFor("the old revision to start again", func() bool { return crashing.starts() == 2 })
	crashing.waitForCause(oldTaskRuns)
	steady.waitForCause(oldTaskRuns)
	steady.expectStarts(1)
	steady.crash() // which only a live process can do
}

// oldTaskRuns is what dewar job why says about a held instance that serves.
const oldTaskRuns = "old task keeps running"

// heldService is a service with one instance, whose update no host can take.
type heldService struct {
	cliUser
	key string
	dir string // the old revision appends a line to "starts" here, and exits if it can remove "crash"
}

// holdService creates a service, and updates it to a revision that is too large for the hosts.
func (f *fixture) holdService(name string) heldService {
	f.Helper()
	s := heldService{cliUser: f.newCLIUser(), key: f.ownRole() + "/test/" + name, dir: f.TempDir()}
	s.env = append(s.env, "DEWAR_SCHEDULER="+strings.Join(f.URLs, ","))
	const fields = "update_config: {watch: 0, start_timeout: 1h}"
	const oldTask = `resources: {cpu: 0.1, ram: 64MB, disk: 64MB},
  processes: [{name: p, cmdline: 'cd %s; echo >>starts; until rm crash 2>/dev/null; do sleep 0.2; done; exit 1'}]`
	s.dewar(0, "job", "create", "--wait", f.writeServiceFile(name, fields, fmt.Sprintf(oldTask, s.dir)))
	f.waitFor("the first start", func() bool { return s.starts() == 1 })

	unplaceable := f.writeServiceFile(name, fields+", constraints: {host: nowhere}", sleeperTask(0.1))
	f.waitFor("the leader to know its hosts", func() bool {
		return strings.Contains(s.dewar(1, "job", "diff", unplaceable), "no known host")
	})
	s.dewar(0, "job", "update", unplaceable)
	s.waitForCause(oldTaskRuns)
	return s
}

// starts returns how often the old revision has started.
func (s heldService) starts() int {
	s.Helper()
	text, err := os.ReadFile(filepath.Join(s.dir, "starts"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.Fatal(err)
	}
	return bytes.Count(text, []byte("\n"))
}

func (s heldService) expectStarts(want int) {
	s.Helper()
	if got := s.starts(); got != want {
		s.Fatalf("%s has started %d times, want %d", s.key, got, want)
	}
}

// expectHold checks that the update is still waiting for a host.
func (s heldService) expectHold() {
	s.Helper()
	var all v1.Updates
	s.mustDo(http.MethodGet, "/v1/jobs/"+s.key+"/updates", nil, &all)
	if len(all.Updates) != 1 || all.Updates[0].Status != "ROLLING_FORWARD" {
		s.Fatalf("%s has the updates %+v, want one that is ROLLING_FORWARD", s.key, all.Updates)
	}
}

// crash makes the running process exit with status 1.
func (s heldService) crash() {
	s.Helper()
	path := filepath.Join(s.dir, "crash")
	if err := os.WriteFile(path, nil, 0o644); err != nil {
		s.Fatal(err)
	}
	s.waitFor("the process to exit", func() bool { return !pathExists(path) })
}

func (s heldService) waitForCause(text string) {
	s.Helper()
	s.waitFor("dewar job why to say that "+text, func() bool {
		return strings.Contains(s.dewar(0, "job", "why", s.key), text)
	})
}
