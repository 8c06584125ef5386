package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/support/needs"
)

func TestLostHostAndLeader(t *testing.T) {
	needs.Smoke(t)
	Run(t, Config{Nodes: 3}, func(t *testing.T, c *Cluster) {
		const job = "www/prod/web"
		c.Dewar("job", "create", "--wait", c.JobFile("web", "instances: 2, "+Service("ready=20s")))
		lost := c.Tasks(job)[0]
		lost.Host.Crash()
		c.Leader().Kill()
		time.Sleep(3 * time.Minute)

		var want []int
		for _, task := range c.Tasks(job) {
			if task.Health().Ready {
				want = append(want, task.Ports["http"])
			}
		}
		slices.Sort(want)
		got, err := c.Leader().LookupSRV("_http._tcp.web.prod.www.dewar.internal")
		if err != nil || len(want) != 2 || !slices.Equal(got, want) {
			t.Errorf("DNS has the ports %v (error: %v), and the ready tasks have %v", got, err, want)
		}
	})
}

func TestRollbackKeepsVolumes(t *testing.T) {
	Run(t, Config{}, func(t *testing.T, c *Cluster) {
		const job, data = "www/prod/db", "storage: [{name: data, size: 100MB}]"
		c.Dewar("job", "create", "--wait", c.JobFile("db", Service("", data)))
		output, status := c.TryDewar("job", "update", "--wait", c.JobFile("db", Service("exit=10s", data)))
		if status != 1 || !strings.Contains(output, "ROLLED_BACK") {
			t.Errorf("the update exited with status %d:\n%s", status, output)
		}
		tasks := c.Launches(job)
		if len(tasks) != 3 || !tasks[2].Health().Ready || !slices.Equal(tasks[2].Volumes, tasks[0].Host.Volumes()) {
			t.Errorf("unexpected launches: %v", tasks)
		}
	})
}
