package cluster_test

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/dewarhq/dewar/local/minimesos/faults"
	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// delayExecutorExits makes the master free the resources of an executor later than those of its task, as in Mesos.
func (f fixture) delayExecutorExits() {
	for _, host := range f.Hosts {
		host.ToMaster.Add(faults.Rule{Message: "ExecutorExited", Fault: faults.Delay, Duration: 100 * time.Millisecond})
	}
}

// The role has used up its Mesos quota, so what a task frees is offered on any agent, and in pieces.
func TestReplacementAtMesosQuota(t *testing.T) {
	needs.Time(t)
	const (
		instances   = 4
		maxDowntime = 5 * time.Second
		exactCPUs   = instances * 1.01 // with the executors
	)
	for name, c := range map[string]struct {
		hosts   int
		limits  map[string]float64
		fields  string
		backlog bool
	}{
		"three hosts":    {hosts: 3, limits: map[string]float64{"cpus": exactCPUs}},
		"eight hosts":    {hosts: 8, limits: map[string]float64{"cpus": exactCPUs}},
		"memory":         {hosts: 8, limits: map[string]float64{"mem": instances * (64 + 32)}},
		"all resources":  {hosts: 8, limits: map[string]float64{"cpus": exactCPUs, "mem": 1024, "disk": 1024}},
		"two at a time":  {hosts: 8, limits: map[string]float64{"cpus": exactCPUs}, fields: "update_config: {watch: 2s, batch_size: 2}"},
		"one per host":   {hosts: instances, limits: map[string]float64{"cpus": exactCPUs}, fields: "constraints: {host: 'limit:1'}"},
		"beside backlog": {hosts: 8, limits: map[string]float64{"cpus": exactCPUs + 1.2}, backlog: true},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, cluster.Config{Hosts: c.hosts, SlowRaft: true}, func(f fixture) {
				fields := fmt.Sprintf("instances: %d, %s", instances, cmp.Or(c.fields, "update_config: {watch: 2s}"))
				f.delayExecutorExits()
				f.create("web", sized(fields, 1, "v1"))
				f.SetQuota("dewar", c.limits)
				if c.backlog {
					f.Dewar("job", "create", f.JobFile("batch", "instances: 20, "+taskOf("cpu: 0.5", "cmdline: work")))
				}
				time.Sleep(time.Minute)
				for _, command := range [][]string{
					{"job", "update", "--wait", f.JobFile("web", sized(fields, 1, "v2"))},
					{"job", "restart", "--wait", web},
				} {
					before := f.awaitRunning(web, instances)
					f.Dewar(command...)
					for i, task := range f.awaitRunning(web, instances) {
						if task == before[i] {
							f.Errorf("job %s did not replace instance %d", command[1], i)
						} else if down := task.Launched.Sub(before[i].Ended()); down >= maxDowntime {
							f.Errorf("job %s: instance %d was down for %v", command[1], i, down)
						}
					}
				}
			})
		})
	}
}

// While the task of a service stops, a new job may use the rest of the Mesos quota, but not what that task frees.
func TestMesosQuotaIsKeptOnlyForReplacement(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		f.delayExecutorExits()
		f.create("web", checked("shutdown_delay: 40s", "1", "v1"))
		f.SetQuota("dewar", map[string]float64{"cpus": 2.02})
		f.Dewar("job", "update", f.JobFile("web", checked("shutdown_delay: 40s", "1", "v2")))
		old := f.Tasks(web)[0]
		time.Sleep(time.Second)

		f.create("small", sized("instances: 1", 1, ""))
		f.Dewar("job", "create", f.JobFile("rival", sized("instances: 1", 1, "")))
		time.Sleep(time.Second)
		if !old.Ended().IsZero() {
			f.Fatal("a job that fits into the quota has waited for the update")
		}
		f.expect(0, "job why www/prod/rival", "the rest of the Mesos quota is kept")

		time.Sleep(time.Minute)
		if f.awaitRunning(web, 1)[0] == old || len(f.Tasks("www/prod/rival")) > 0 {
			f.Error("the replacement did not get the quota of the old task")
		}
		f.Dewar("job", "stop", "--wait", "www/prod/small")
		f.awaitRunning("www/prod/rival", 1)
	})
}
