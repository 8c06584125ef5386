package cluster_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/dewarhq/dewar/test/cluster"
	"github.com/dewarhq/dewar/test/support/needs"
)

// expectStale checks that the views of web on a node give a reason for being stale, or none if it is empty.
func (f fixture) expectStale(node *cluster.Node, reason string, commands ...string) {
	f.Helper()
	views := map[string]string{}
	for _, command := range append(commands, "job list", "job status "+web) {
		views[command] = f.Dewar(strings.Fields(command + " --scheduler " + node.URL)...)
	}
	for _, page := range []string{"/", "/jobs/" + web, "/jobs/" + web + "/0"} {
		_, views[page] = f.Get(node.URL + page)
	}
	for name, view := range views {
		if strings.Contains(view, "stale since 2000-01-01") != (reason != "") || !strings.Contains(view, reason) {
			f.Fatalf("%s on %s: want the reason %q in:\n%s", name, node.Name, reason, view)
		}
	}
}

func TestStaleWithoutMaster(t *testing.T) {
	needs.Time(t)
	run(t, cluster.Config{Nodes: 3, Hosts: 2}, func(f fixture) {
		expectOnAllNodes := func(reason string) {
			for _, node := range f.Nodes {
				f.expectStale(node, reason, "job why", "job why "+web)
			}
		}
		f.create("web", "constraints: {host: 'limit:1'}, "+serviceOf(2, "cmdline: serve"))
		finished := f.create("batch", taskOf("cpu: 0.1", "cmdline: work exit=1s status=0"))
		time.Sleep(10 * time.Second)
		expectOnAllNodes("")

		start := time.Now()
		f.StopMaster()
		host := f.Tasks(web)[1].Host
		host.Partition()
		time.Sleep(10 * time.Second)
		expectOnAllNodes("not connected to the Mesos master")
		if stale := must(f.Client.JobStatus(f.Context(), finished)).Stale; stale != nil {
			f.Errorf("a finished job is %v", stale)
		}

		f.StartMaster()
		time.Sleep(45 * time.Second)
		expectOnAllNodes("has not confirmed the status of 1 instance")
		stale := must(f.Client.JobStatus(f.Context(), web)).Stale
		if !slices.Equal(stale.Instances, []int{1}) || stale.Since.Sub(start).Abs() > time.Second {
			f.Errorf("instances %v are %v, want instance 1 since %v", stale.Instances, stale, start)
		}

		host.Recover()
		time.Sleep(30 * time.Second)
		expectOnAllNodes("")

		f.Net.Partition(f.Nodes[0].Name, f.Nodes[1].Name)
		f.Net.Partition(f.Nodes[0].Name, f.Nodes[2].Name)
		time.Sleep(10 * time.Second)
		f.expectStale(f.Nodes[0], "knows no leader")
	})
}

func TestStaleWhileDiskHangs(t *testing.T) {
	run(t, cluster.Config{}, func(f fixture) {
		node := f.Nodes[0]
		f.create("web", serviceOf(1, "cmdline: serve"))
		node.HangDisk()
		defer node.ResumeDisk()
		f.Tasks(web)[0].Exit(1)
		time.Sleep(time.Minute)
		f.expectStale(node, "cannot record status updates", "job why "+web)
		node.ResumeDisk()
		time.Sleep(10 * time.Second)
		f.expectStale(node, "", "job why "+web)
	})
}
