package cluster_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
)

func TestDrainWaitRejectsUnknownHost(t *testing.T) {
	run(t, cluster.Config{Hosts: 2}, func(f fixture) {
		f.expect(0, "job run "+f.JobFile("web", "instances: 2, "+cluster.Service("v1")))
		f.expect(100, "cluster drain --wait host1 hots2", `"hots2" is unknown`, `did you mean "host2"?`, "omit --wait")
		f.expect(0, "cluster drain", "no hosts are being drained")
		f.expectLaunches("web", 2)

		f.expect(0, "cluster drain hots2", "recorded anyway")
		f.expect(100, "cluster drain --wait hots2", "is unknown")
	})
}

func TestDrainWaitFindsIdleHost(t *testing.T) {
	run(t, cluster.Config{Nodes: 1, Hosts: 1}, func(f fixture) {
		time.Sleep(time.Minute) // until offers are suppressed
		joined := f.AddHost()
		time.Sleep(time.Minute)
		if agents := must(f.Client.ListAgents(f.Context())); len(agents) != 1 {
			f.Fatalf("the scheduler already knows %+v", agents)
		}
		f.expect(0, "cluster drain --wait "+joined.Name, "drained")

		f.StopMaster()
		f.restartNode()
		drain := f.invoke("cluster drain --wait host1")
		time.Sleep(30 * time.Second)
		f.StartMaster()
		f.expectResult(drain, 0, "drained")
	})
}

// expectMetrics checks samples of the leader, whose names lack the common prefix. An absent one counts as 0.
func (f fixture) expectMetrics(want map[string]float64) {
	f.Helper()
	_, metrics := f.Get(f.Leader().URL + "/metrics")
	for name, value := range want {
		got := 0.0
		if _, rest, found := strings.Cut(metrics, "\ndewar_scheduler_"+name+" "); found {
			sample, _, _ := strings.Cut(rest, "\n")
			got = must(strconv.ParseFloat(sample, 64))
		}
		if got < value-1e-6 || got > value+1e-6 {
			f.Errorf("%s is %v, want %v", name, got, value)
		}
	}
}

func TestAgentMetrics(t *testing.T) {
	run(t, cluster.Config{Nodes: 1, Hosts: 3}, func(f fixture) {
		f.expect(0, "job run "+f.JobFile("web", "service: true, task: {resources: {cpu: 1, ram: 96MB, disk: 64MB}, processes: [{name: web, cmdline: serve}]}"))
		var freeMemory, freeDisk float64
		for _, a := range must(f.Client.ListAgents(f.Context())) {
			freeMemory += float64(a.Free.RAM)
			freeDisk += float64(a.Free.Disk)
		}
		f.expectMetrics(map[string]float64{
			`agents{state="active"}`: 1, `agents{state="idle"}`: 2, `agents{state="lost"}`: 0,
			"placed_cpus": 1.01, "placed_memory_bytes": 128 << 20, "placed_disk_bytes": 64 << 20,
			"free_cpus": 10.99, "free_memory_bytes": freeMemory, "free_disk_bytes": freeDisk,
		})

		dead := f.Tasks(web)[0].Host
		isLost := `agent_lost{host="` + dead.Name + `"}`
		afterLoss := map[string]float64{`agents{state="lost"}`: 1, isLost: 1, "placed_cpus": 1.01, "free_cpus": 6.99}
		dead.Crash()
		time.Sleep(5 * time.Minute)
		f.expectMetrics(afterLoss)
		f.restartNode()
		time.Sleep(time.Minute)
		f.expectMetrics(afterLoss)

		f.expect(0, "cluster drain --wait "+dead.Name+" "+f.Tasks(web)[0].Host.Name)
		time.Sleep(time.Minute)
		f.expectMetrics(map[string]float64{`agents{state="lost"}`: 1, `agents{state="drained"}`: 1, isLost: 0, "free_cpus": 2.99})
	})
}
