package cluster

import (
	"testing"
	"time"
)

func TestWhyNamesSingleHost(t *testing.T) {
	const note = `all 2 instances run on host1; "dewar job restart `
	Run(t, Config{Nodes: 1, Hosts: 1, CPUs: 8}, func(t *testing.T, c *Cluster) {
		jobs := map[string]string{"web": "", "packed": "placement: pack, ", "pinned": "constraints: {host: host1}, "}
		for name, fields := range jobs {
			c.Dewar("job", "create", "--wait", c.JobFile(name, "instances: 2, "+fields+Service("")))
		}
		time.Sleep(time.Minute)
		wantInWhy(t, c, "web", note, false)
		c.AddHost()
		time.Sleep(15 * time.Minute)
		for name := range jobs {
			wantInWhy(t, c, name, note, name == "web")
		}
		c.Dewar("job", "restart", "www/prod/web")
		time.Sleep(5 * time.Minute)
		if tasks := c.Tasks("www/prod/web"); tasks[0].Host == tasks[1].Host {
			t.Errorf("the restart has not spread %v", tasks)
		}
		wantInWhy(t, c, "web", "spreads", false)
	})
}

func TestWhyMentionsRescheduleAfter(t *testing.T) {
	Run(t, Config{Nodes: 1, Hosts: 2}, func(t *testing.T, c *Cluster) {
		c.Dewar("job", "create", c.JobFile("one", "instances: 2, "+Service("on=host2 ready=never exit=3s")))
		c.Dewar("job", "create", c.JobFile("both", "instances: 2, "+Service("ready=never exit=3s")))
		time.Sleep(2 * time.Minute)
		wantInWhy(t, c, "one", "only on host2; with reschedule_after", true)
		wantInWhy(t, c, "both", "reschedule_after", false)
	})
}
