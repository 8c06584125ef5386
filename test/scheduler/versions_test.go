package scheduler

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/dewarhq/dewar/scheduler/api/v1"
	"github.com/dewarhq/dewar/scheduler/client"
	"github.com/dewarhq/dewar/test/support/needs"
	"github.com/dewarhq/dewar/test/support/programs"
)

// Three released schedulers are upgraded one at a time while a service runs. A leader of either
// version can change it. Updates and cron jobs are rejected until all nodes are upgraded, and from
// then on old nodes cannot join.
func TestMixedVersions(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	old := programs.Releases[0].Dir(t)
	c := newStableHACluster(t)
	for range 3 {
		n := c.newNode()
		n.bin = old
		c.addLocalNode(n)
	}
	c.waitFor("three nodes", func() bool { return c.voters() == 3 })
	web := c.create("web", 3, "serve")
	c.waitFor("a service", func() bool { return len(c.running(web)) == 3 })
	first := c.liveTaskIDs()
	for i, n := range c.nodes {
		c.stop(n)
		n.bin = ""
		n.start()
		c.waitFor("three nodes and a leader", func() bool { return c.voters() == 3 && c.agreeOnLeader() })
		if i == 2 {
			break
		}
		for _, bin := range []string{old, ""} {
			c.forceLeader(bin)
			c.checkScaling(web, 3)
			c.forceLeader(bin) // a stall may have caused an election
			for what, file := range map[string]string{"update": "watch: 0", "schedule": ""} {
				if err := c.sendNewRequest(what, file); err == nil {
					t.Errorf("with %d of 3 schedulers upgraded, the request succeeded: %s", i+1, what)
				} else if t.Logf("%s: %v", what, err); bin == "" && !strings.Contains(err.Error(), "supports only format 1") {
					t.Errorf("with %d of 3 schedulers upgraded: %v", i+1, err)
				}
			}
		}
	}
	if now := c.liveTaskIDs(); !slices.Equal(now, first) {
		t.Errorf("the upgrade replaced tasks: got %q, want %q", now, first)
	}
	for what, file := range map[string]string{"update": "watch: 0", "schedule": ""} {
		if err := c.sendNewRequest(what, file); err != nil {
			t.Errorf("with all schedulers upgraded: %v", err)
		}
	}
	c.waitFor("the new version", func() bool {
		var all v1.Updates
		c.mustDo(http.MethodGet, web+"/updates", nil, &all)
		return len(all.Updates) > 0 && all.Updates[0].Status == "ROLLED_FORWARD"
	})
	if now := c.liveTaskIDs(); slices.ContainsFunc(first, func(id string) bool { return slices.Contains(now, id) }) {
		t.Errorf("tasks of the old version remain after the update: %q", now)
	}

	downgraded := c.nodes[2]
	c.stop(downgraded)
	downgraded.bin = old
	downgraded.start()
	select {
	case err := <-downgraded.exited:
		t.Logf("a scheduler that went back to the release: %v", err)
	case <-time.After(waitTimeout):
		t.Error("a scheduler keeps running with a log that it cannot read")
		c.stop(downgraded)
	}
	c.waitFor("a leader", func() bool { return c.leader(nil) != nil })
	c.checkScaling(web, 3)
	downgraded.bin = ""
	downgraded.start()
	c.waitFor("three nodes again", func() bool { return c.voters() == 3 && c.agreeOnLeader() })
}

// stop stops a node and ignores its exit status, which depends on its version.
func (f *fixture) stop(n *node) {
	f.Helper()
	n.kill()
	f.waitFor("a leader", func() bool { return f.leader(n) != nil })
}

// forceLeader kills the leader until it is one of a version.
func (c *haCluster) forceLeader(bin string) {
	c.Helper()
	for {
		c.waitFor("a leader", c.agreeOnLeader)
		n := c.leader(nil)
		if n != nil && n.bin == bin {
			return
		}
		if n != nil {
			c.stop(n)
			n.start()
		}
	}
}

// checkScaling scales a service up and down, and checks that all nodes report the same status.
func (c *haCluster) checkScaling(job string, size int) {
	c.Helper()
	for _, n := range []int{size + 1, size} {
		c.mustDo(http.MethodPost, job+"/scale", v1.Scale{Instances: n}, nil)
		c.waitFor("another size", func() bool { return len(c.running(job)) == n && len(c.liveTaskIDs()) == n })
	}
	c.waitFor("identical responses from all nodes", func() bool {
		var tasks []string
		for _, n := range c.nodes {
			var is v1.JobStatus
			one := client.Client{URLs: []string{n.url}, RetryTimeout: time.Nanosecond}
			if one.Do(c.Context(), http.MethodGet, job, nil, &is) != nil {
				continue // it is not running
			}
			tasks = append(tasks, fmt.Sprint(is.Tasks, is.Each[0].Task.ID, is.Revision))
		}
		return len(slices.Compact(tasks)) == 1
	})
}

// sendNewRequest makes a request that the release does not support.
func (c *haCluster) sendNewRequest(what, config string) error {
	c.Helper()
	me, err := user.Current()
	if err != nil {
		c.Fatal(err)
	}
	const task = `"task": {"processes": [{"name": "p", "cmdline": "serve anew"}], "resources": {"cpu": 0.1, "ram": "64MB", "disk": "64MB"}}}]}`
	head := fmt.Sprintf(`{"jobs": [{"role": %q, "environment": "test", "cluster": "here", `, me.Username)
	if what == "schedule" {
		return c.Do(c.Context(), http.MethodPost, "/v1/jobs", []byte(head+`"name": "sum", "cron_schedule": "@yearly", `+task), nil)
	}
	return c.Do(c.Context(), http.MethodPost, "/v1/jobs/"+me.Username+"/test/web/update",
		fmt.Appendf(nil, `%s"name": "web", "instances": 3, "service": true, "update_config": {%s}, %s`, head, config, task), nil)
}

// The released dewar works with this scheduler, and this dewar with the released scheduler, for
// all that both know.
func TestOldCommands(t *testing.T) {
	needs.AnyUser(t)
	needs.Time(t)
	t.Parallel()
	old := programs.Releases[0].Dir(t)
	for name, one := range map[string]struct{ scheduler, dewar string }{
		"old dewar":     {"", filepath.Join(old, "dewar")},
		"old scheduler": {old, programs.Path(t, "dewar")},
	} {
		t.Run(name, func(t *testing.T) {
			f := newCluster(t, 2, true)
			n := f.newNode()
			n.bin = one.scheduler
			f.startNode(n)
			f.node = n
			c := f.newCLIUser()
			c.program = one.dewar
			c.runCommonCommands()
			if one.scheduler == "" {
				c.showsNewer()
			}
		})
	}
}

// runCommonCommands types the commands that the release has.
func (c cliUser) runCommonCommands() {
	c.Helper()
	me, err := user.Current()
	if err != nil {
		c.Fatal(err)
	}
	key, dir := me.Username+"/test/web", c.TempDir()
	file := func(instances int) string {
		path := filepath.Join(dir, fmt.Sprintf("web%d.yaml", instances))
		text := fmt.Sprintf("jobs: [{name: web, role: %s, environment: test, cluster: here, service: true, instances: %d,\n"+
			"  task: {resources: {cpu: 0.1, ram: 64MB, disk: 64MB}, processes: [{name: p, cmdline: serve}]}}]\n", me.Username, instances)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			c.Fatal(err)
		}
		return path
	}
	for _, step := range []struct {
		status int
		says   string
		args   []string
	}{
		{0, "created with 2 instances", []string{"job", "create", "--wait", file(2)}},
		{5, key, []string{"job", "create", file(2)}},
		{0, "2 running", []string{"job", "list"}},
		{0, "RUNNING", []string{"job", "status", key}},
		{0, " all ", []string{"job", "why", key}}, // all instances are ready, in either version's words
		{0, "", []string{"job", "diff", file(2)}},
		{1, "instances", []string{"job", "diff", file(3)}},
		{0, "serve", []string{"job", "inspect", key}},
		{0, "", []string{"job", "scale", "--wait", key, "3"}},
		{0, "", []string{"job", "restart", "--wait", key + "/0,2"}},
		{0, "restarted", []string{"job", "history", key + "/0"}},
		{0, "lead", []string{"cluster", "status"}},
		{0, "HOST", []string{"cluster", "agents"}},
		{0, "", []string{"cluster", "offers"}},
		{0, "", []string{"job", "kill", "--wait", "--reason", "enough", key}},
		{0, "enough", []string{"job", "why", key}},
		{0, "", []string{"job", "create", "--wait", file(2)}},
	} {
		if output := c.dewar(step.status, step.args...); !strings.Contains(output, step.says) {
			c.Errorf("dewar %q did not print %q:\n%s", step.args, step.says, output)
		}
	}
}

// showsNewer uses the released dewar to show and kill jobs with features that it predates: an
// update in progress and a cron schedule.
func (c cliUser) showsNewer() {
	c.Helper()
	web := c.update("web", 2, "serve anew", "watch: 60, overlap: true")
	sum := c.createCronJob("sum", "@yearly")
	c.waitFor("two tasks of an instance", func() bool {
		var is v1.JobStatus
		c.mustDo(http.MethodGet, web, nil, &is)
		return is.Each[0].Older != nil
	})
	keys := map[string]string{strings.TrimPrefix(web, "/v1/jobs/"): "RUNNING", strings.TrimPrefix(sum, "/v1/jobs/"): "SCHEDULED"}
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if output := c.dewar(0, "job", "status", key); !strings.Contains(output, keys[key]) {
			c.Errorf("unexpected output for %s:\n%s", key, output)
		}
		c.dewar(0, "job", "why", key)
		c.dewar(0, "job", "kill", key) // with --wait it would miss the second job, which is forgotten at once
	}
}
