package scheduler

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/user"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/local/minimesos"
	"github.com/dewarhq/dewar/local/minimesos/agent"
	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/soak"
)

// The leader of three nodes crashes at a random point during an update, a drain and a manual
// cron run. Each of them completes normally.
func TestChangesSurviveLeader(t *testing.T) {
	needs.AnyUser(t)
	t.Parallel()
	want := soak.Promised(t, 4, 300)
	soak.Record(t, "death of the leader of three schedulers during updates, drains and cron runs", want, "each update ended as it should, each host was drained, and each run took place once")
	c := newHACluster(t)
	c.fixture = newClusterOf(t, minimesos.Config{Agents: 3, ConfigureAgent: func(i int, a *agent.Config) { a.Hostname = hostName(i) }}, true)
	for range 3 {
		c.addLocalNode(c.newNode())
	}
	c.waitFor("three nodes", func() bool { return c.voters() == 3 })
	manualJob := c.createCronJob("by-hand", "0 0 29 2 *")
	size, crashes, start := 3, 0, time.Now()
	job := c.update("web", size, "serve", "watch: 0")
	c.updatedSince(job, start, &crashes)
	for i := 1; crashes < want; i++ {
		next, cmdline, status := 1+c.rng.IntN(5), fmt.Sprintf("serve %d", i), "ROLLED_FORWARD"
		if c.rng.IntN(3) == 0 {
			next, cmdline, status = size, "exit 1", "ROLLED_BACK"
		}
		before, requestDone, start, host := crashes, make(chan struct{}), time.Now(), hostName(c.rng.IntN(3))
		go func() {
			defer close(requestDone)
			config := fmt.Sprintf("watch: 0.2, batch_size: %d, overlap: %v, wait_for_batch_completion: %v", 1+c.rng.IntN(3), c.rng.IntN(2) == 0, c.rng.IntN(2) == 0)
			if status == "ROLLED_BACK" {
				c.updateNeverReady(job, next, cmdline, config)
			} else {
				c.update("web", next, cmdline, config)
			}
			c.mustDo(http.MethodPost, "/v1/cluster/drain", v1.Maintenance{Hosts: []string{host}}, nil)
			c.mustDo(http.MethodPost, manualJob+"/cron/start", v1.Reason{}, nil)
		}()
		time.Sleep(c.rng.Duration(time.Second))
		if c.revive(&crashes); crashes == before {
			if lost := c.leader(nil); lost != nil {
				_ = lost.process.Process.Kill() // it may have reached its crash point meanwhile
			}
		}
		c.waitUntilAvailable(requestDone, &crashes)
		if u := c.updatedSince(job, start, &crashes); u.Status != status || u.Failed > 1 {
			c.logHistory()
			t.Fatalf("%q on %d instances: %+v", cmdline, next, u)
		}
		size = next
		c.waitFor("all instances, and no others", func() bool {
			c.revive(&crashes)
			var now v1.JobStatus
			return c.Do(context.Background(), http.MethodGet, job, nil, &now) == nil && now.Tasks["RUNNING"] == size && c.countLiveTasks("web") == size
		})
		c.waitFor("an empty host", func() bool {
			c.revive(&crashes)
			var all v1.Drains
			return c.Do(context.Background(), http.MethodGet, "/v1/cluster/drains", nil, &all) == nil && slices.ContainsFunc(all.Drains, func(d v1.Drain) bool {
				return d.Host == host && !d.At.Before(start) && d.Tasks == 0
			})
		})
		var runs v1.Cron
		c.waitFor("the end of a run", func() bool {
			c.revive(&crashes)
			return c.Do(context.Background(), http.MethodGet, manualJob+"/cron", nil, &runs) == nil && len(runs.Runs) > 0 && !runs.Runs[0].Due.Before(start) && runs.Runs[0].Status == "ended"
		})
		if ran := c.countStartedTasks("by-hand"); ran != i || runs.Runs[0].Tasks["FINISHED"] != 1 {
			c.logHistory()
			t.Fatalf("a job that was started %d times has run %d times: %+v", i, ran, runs.Runs)
		}
		activated := make(chan struct{})
		go func() {
			defer close(activated)
			c.mustDo(http.MethodPost, "/v1/cluster/activate", v1.Activation{Hosts: []string{host}}, nil)
		}()
		c.waitUntilAvailable(activated, &crashes)
	}
	c.clearCrashPoints()
}

// updateNeverReady is like update for the job at a path in the API, but adds a readiness check,
// which an idle executor never reports as passing. Without it, a task that exits at once would
// pass a short watch whenever the report of its exit is delayed.
func (f *fixture) updateNeverReady(job string, instances int, cmdline, config string) {
	f.Helper()
	key := strings.Split(strings.TrimPrefix(job, "/v1/jobs/"), "/")
	f.mustDo(http.MethodPost, job+"/update", fmt.Appendf(nil, `{"jobs": [{"role": %q, "environment": %q, "name": %q, "cluster": "here", "instances": %d, "service": true,
		"update_config": {%s}, "task": {"processes": [{"name": "p", "cmdline": %q, "check": {"role": "readiness", "tcp": {"port": 1}}}],
		"resources": {"cpu": 0.1, "ram": "64MB", "disk": "64MB"}}}]}`, key[0], key[1], key[2], instances, config, cmdline), nil)
}

// revive restarts the nodes that have crashed, and returns their number. Each crashes again at
// some point while it is the leader.
func (c *haCluster) revive(crashes *int) {
	c.Helper()
	for _, n := range c.nodes {
		select {
		case <-n.exited:
			*crashes++
			n.start(fmt.Sprintf("DEWAR_CRASH_AT=%d", 1+c.rng.IntN(100)))
		default:
		}
	}
}

// waitUntilAvailable waits until the API serves requests.
func (c *haCluster) waitUntilAvailable(responded chan struct{}, crashes *int) {
	c.Helper()
	c.waitFor("a response", func() bool {
		c.revive(crashes)
		select {
		case <-responded:
			return true
		default:
			return false
		}
	})
}

func hostName(agent int) string { return fmt.Sprintf("host%d", agent) }

// clearCrashPoints restarts all nodes without crash points.
func (c *haCluster) clearCrashPoints() {
	c.Helper()
	for _, n := range c.nodes {
		n.kill()
		n.start()
	}
	c.waitFor("a leader", c.agreeOnLeader)
}

// updatedSince waits until an update that started after the given time has ended. The node that
// responds may not know of it yet.
func (c *haCluster) updatedSince(job string, start time.Time, crashes *int) v1.Update {
	c.Helper()
	var all v1.Updates
	c.waitFor("the end of an update", func() bool {
		c.revive(crashes)
		return c.Do(context.Background(), http.MethodGet, job+"/updates", nil, &all) == nil && len(all.Updates) > 0 && all.Updates[0].Over && !all.Updates[0].Steps[0].At.Before(start)
	})
	return all.Updates[0]
}

// countLiveTasks returns the number of live tasks of a job.
func (f *fixture) countLiveTasks(name string) (n int) {
	f.Helper()
	for _, id := range f.liveTaskIDs() {
		if strings.Contains(id, "-"+name+"-") {
			n++
		}
	}
	return n
}

// countStartedTasks returns how many tasks of a job were ever started.
func (f *fixture) countStartedTasks(name string) (n int) {
	f.Helper()
	notes, err := os.ReadDir(f.notes)
	if err != nil {
		f.Fatal(err)
	}
	for _, note := range notes {
		if strings.Contains(note.Name(), "-"+name+"-") {
			n++
		}
	}
	return n
}

// createCronJob creates a job that runs one task at these times, and returns its path in the API.
func (f *fixture) createCronJob(name, schedule string) string {
	f.Helper()
	me, err := user.Current()
	if err != nil {
		f.Fatal(err)
	}
	f.mustDo(http.MethodPost, "/v1/jobs", fmt.Appendf(nil, `{"jobs": [{"role": %q, "environment": "test", "name": %q, "cluster": "here", "cron_schedule": %q, "cron_collision_policy": "queue",
		"task": {"processes": [{"name": "p", "cmdline": "exit 0"}], "resources": {"cpu": 0.1, "ram": "64MB", "disk": "64MB"}}}]}`, me.Username, name, schedule), nil)
	return "/v1/jobs/" + me.Username + "/test/" + name
}
